// SPDX-License-Identifier: Apache-2.0

package power

import (
	"encoding/json"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Lifetime is how long a request waits for its shutdown to begin. A manifest may be applied again years later.
const Lifetime = time.Hour

// RemediationSuspended is a shutdown's value of the skip-remediation annotation, so that it never removes another.
const RemediationSuspended = "ichor-shutdown"

// Record is the value of ShutdownAnnotation on a TalosControlPlane. Each step is stored before it changes anything.
type Record struct {
	// Request is the last spec.shutdown.time that was accepted.
	Request time.Time `json:"request,omitzero"`

	// Step is empty once the cluster is back in service. Since is when it began, and Started when the shutdown or the start did.
	Step    Step      `json:"step,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	Started time.Time `json:"started,omitzero"`

	// Boots holds the boot ID of each control-plane Machine before the shutdown. Another one shows that it was switched on.
	Boots map[string]string `json:"boots,omitempty"`

	// Skipped describes the waits that were cut short.
	Skipped []string `json:"skipped,omitempty"`

	// ChangedCeph is true from StepStopCeph until the start has ended.
	ChangedCeph bool `json:"ceph,omitempty"`
}

// RecordOf returns the record of a control plane. An unreadable one gives a start, which finds what it has to undo.
func RecordOf(tcp *controlplanev1.TalosControlPlane) (record Record) {
	value, stored := tcp.Annotations[controlplanev1.ShutdownAnnotation]
	if stored && (json.Unmarshal([]byte(value), &record) != nil || (record.Step != "" && record.Step.index() < 0)) {
		return Record{Request: tcp.Spec.Shutdown.Time.Time, Step: StepAwaitNodes, ChangedCeph: true}
	}

	return record
}

// Active reports whether the cluster is being shut down, is off, or is starting.
func (r Record) Active() bool { return r.Step != "" }

// Suspends reports whether a shutdown keeps all other controllers from changing the cluster, and from checking its nodes.
func Suspends(tcp *controlplanev1.TalosControlPlane) bool {
	record := RecordOf(tcp)

	return record.Active() && record.Step != StepFinishOperations
}

// Awaits reports whether a request has been neither accepted nor has expired. Its time may lie ahead.
func (r Record) Awaits(spec controlplanev1.ShutdownSpec, now time.Time) bool {
	return r.isNew(spec) && now.Sub(spec.Time.Time) <= Lifetime
}

// Due reports whether a request is to begin now.
func (r Record) Due(spec controlplanev1.ShutdownSpec, now time.Time) bool {
	return r.Awaits(spec, now) && !now.Before(spec.Time.Time)
}

func (r Record) isNew(spec controlplanev1.ShutdownSpec) bool {
	return !spec.Time.IsZero() && !spec.Time.Time.Equal(r.Request)
}

// Warning returns the plan's warning about a request whose time lies ahead or has passed, or "".
func (r Record) Warning(spec controlplanev1.ShutdownSpec, now time.Time) string {
	requested := spec.Time.UTC().Format(time.RFC3339)

	switch {
	case !r.isNew(spec), r.Due(spec, now):
		return ""
	case r.Awaits(spec, now):
		return "The cluster shuts down at " + requested
	default:
		return "The request to shut the cluster down at " + requested + " has expired; remove spec.shutdown of the TalosControlPlane"
	}
}
