// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The limits of the schemas. The API server would reject a whole status that exceeds one.
const (
	maxText    = 8192
	maxVersion = 256
	maxItems   = 100
)

func clipText(text string) string    { return prose.ShortenTo(text, maxText) }
func clipVersion(text string) string { return prose.ShortenTo(text, maxVersion) }

func clipList[T any](items []T) []T { return items[:min(len(items), maxItems)] }

// storedTime returns a time as the API server returns it.
func storedTime(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }

// Status returns the summary as the TalosControlPlane stores it.
func (s Summary) Status() controlplanev1.NodeOperationsStatus {
	status := controlplanev1.NodeOperationsStatus{
		Reason:           s.Reason,
		Message:          prose.Message(s.Message),
		TalosVersion:     clipVersion(s.TalosVersion),
		UpToDate:         int32(s.UpToDate), //nolint:gosec // It counts Machines.
		Total:            int32(s.Total),    //nolint:gosec // It counts Machines.
		Hops:             xslices.Map(clipList(s.Path.Hops), func(hop upgradepath.Hop) controlplanev1.UpgradeHop { return controlplanev1.UpgradeHop(hop) }),
		PathProblem:      clipText(s.Path.Problem),
		Unapplied:        clipList(s.Unapplied),
		Aftermath:        clipText(s.Aftermath),
		CARotation:       clipText(s.CARotation),
		WatchedUntil:     storedTime(s.WatchedUntil),
		InsistID:         s.InsistID,
		EndpointDown:     clipText(s.EndpointDown),
		Warnings:         xslices.Map(clipList(s.Warnings), clipText),
		Stage:            controlplanev1.StageStatus{Number: s.Stage.Number, Waiting: clipText(s.Stage.Waiting), Until: storedTime(s.Stage.Until)},
		Runs:             s.Runs,
		SettingsRevision: s.Settings,
		LeaderLease:      s.Leader,
	}

	if s.TakingBack {
		status.TakingBack = new(true)
	}

	return status
}

// SummaryOf returns the summary that a TalosControlPlane stores. It is empty until one has been published.
func SummaryOf(tcp *controlplanev1.TalosControlPlane) Summary {
	status := tcp.Status.NodeOperations.DeepCopy()
	hops := xslices.Map(status.Hops, func(hop controlplanev1.UpgradeHop) upgradepath.Hop { return upgradepath.Hop(hop) })

	return Summary{
		Reason:       status.Reason,
		Message:      status.Message,
		TalosVersion: status.TalosVersion,
		UpToDate:     int(status.UpToDate),
		Total:        int(status.Total),
		Path:         upgradepath.Route{Hops: hops, Problem: status.PathProblem},
		Unapplied:    status.Unapplied,
		TakingBack:   ptr.Deref(status.TakingBack, false),
		Aftermath:    status.Aftermath,
		CARotation:   status.CARotation,
		WatchedUntil: status.WatchedUntil.UTC(),
		InsistID:     status.InsistID,
		EndpointDown: status.EndpointDown,
		Warnings:     status.Warnings,
		Stage:        Stage{Number: status.Stage.Number, Waiting: status.Stage.Waiting, Until: status.Stage.Until.UTC()},
		Runs:         status.Runs,
		Settings:     status.SettingsRevision,
		Leader:       status.LeaderLease,
	}
}
