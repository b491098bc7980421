// SPDX-License-Identifier: Apache-2.0

package power

import (
	"cmp"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// IsReason reports whether a reason is that of a cluster which is being shut down, is off, or is starting.
func IsReason(reason string) bool {
	switch reason {
	case controlplanev1.ShuttingDownReason, controlplanev1.ShutDownReason, controlplanev1.StartingUpReason, controlplanev1.StartOverdueReason:
		return true
	default:
		return false
	}
}

// Reason returns the reason of an active record, unless its start is overdue.
func (r Record) Reason() string {
	switch {
	case r.Step.Stops():
		return controlplanev1.ShuttingDownReason
	case r.Step == StepOff:
		return controlplanev1.ShutDownReason
	default:
		return controlplanev1.StartingUpReason
	}
}

// Status describes an active record whose step waits for something.
func (r Record) Status(in *Input, waitsFor string) admission.Blocker {
	status := admission.Blocker{Reason: r.Reason()}

	switch {
	case r.Step.Stops():
		status.Message = prose.WithCause("Shutting the cluster down, step "+string(r.Step), waitsFor)
	case r.Step == StepOff:
		status.Message = "The cluster is shut down. To start it, switch its machines on, in any order"
	default:
		status.Message = prose.WithCause("Starting the cluster, step "+string(r.Step), waitsFor)
	}

	if status.Reason == controlplanev1.StartingUpReason && in.Now.Sub(r.Since) > in.ReadyTimeout {
		status.Reason = controlplanev1.StartOverdueReason
	}

	status.Message = prose.JoinNonEmpty(". ", status.Message, r.skipped())

	return status
}

func (r Record) skipped() string {
	if len(r.Skipped) == 0 {
		return ""
	}

	return "Did not wait for " + strings.Join(r.Skipped, ", ")
}

// Describe reports whether the node runs.
func (m *Machine) Describe() string {
	switch {
	case m.Boot.GoingDown:
		return "the node is shutting down"
	case m.Boot.Responds:
		return "the node runs"
	default:
		return "the node is off or unreachable"
	}
}

// maxMessage is the limit of a history entry's message.
const maxMessage = 1024

// Entry returns the history entry that is due when next replaces the record, if any. That of a shutdown precedes its
// last step, after which a cluster that manages itself can store nothing.
func (r Record) Entry(next Record, in *Input) (_ controlplanev1.HistoryEntry, due bool) {
	entry := controlplanev1.HistoryEntry{
		Kind: "Shutdown", Description: "shut the cluster down", Result: nodeops.OutcomeSucceeded, Message: r.skipped(),
		StartTime: metav1.NewTime(cmp.Or(r.Started, in.Now)).Rfc3339Copy(), EndTime: metav1.NewTime(in.Now).Rfc3339Copy(),
	}

	switch {
	case r.Step == StepWorkers && next.Step == StepControlPlane:
		entry.Message = next.skipped()
	case r.Step.Before(StepControlPlane) && !next.Step.Stops():
		entry.Result = nodeops.OutcomeAborted
		entry.Message = "the request was removed, or the control plane restarted, at step " + string(r.Step)
	case r.Active() && !next.Active():
		entry.Kind = "Start"
		entry.Description = "return the cluster to service"
	default:
		return entry, false
	}

	entry.ID = fmt.Sprintf("%s-%d", strings.ToLower(entry.Kind), entry.StartTime.Unix())
	entry.Message = prose.ShortenTo(entry.Message, maxMessage)

	return entry, true
}
