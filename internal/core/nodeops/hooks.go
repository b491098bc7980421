// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"strconv"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Hook is a reboot hook: one of the two Jobs around a reboot. Its value is part of the Job's name.
type Hook string

// The hooks of an operation.
const (
	HookBeforeDrain Hook = "before-drain"
	HookAfterReboot Hook = "after-reboot"
)

// HookRecord is stored before the first Job is created. It copies the settings, so that editing them cannot drop the second Job.
type HookRecord struct {
	Started time.Time `json:"started"`

	// Kind is that of the work when the first hook started. Both Jobs get it, even if urgent work intervenes.
	Kind Kind `json:"kind"`

	BeforeDrain controlplanev1.CronJobReference `json:"beforeDrain,omitzero"`
	AfterReboot controlplanev1.CronJobReference `json:"afterReboot,omitzero"`
}

// InProgress reports whether the operation is between its hooks: Started is set before the first Job, and cleared once the
// after-reboot hook has succeeded.
func (h HookRecord) InProgress() bool { return !h.Started.IsZero() }

// Template returns the CronJob from which a hook's Job is created. It is undefined if the hook is not set.
func (h HookRecord) Template(hook Hook) controlplanev1.CronJobReference {
	if hook == HookBeforeDrain {
		return h.BeforeDrain
	}

	return h.AfterReboot
}

// JobName returns the name of a hook's Job. It includes the Machine and the start time, as an operation ID can recur.
func (r *Record) JobName(machine string, hook Hook) string {
	return "ichor-" + string(hook) + "-" + Digest(machine, r.ID, strconv.FormatInt(r.Hooks.Started.UnixMilli(), 10))
}

// JobPhase is the state of a hook's Job.
type JobPhase int

// The phases of a Job. One that is being deleted is JobTerminating whatever its result was, because deleting it asks for a retry.
const (
	JobUnknown JobPhase = iota
	JobAbsent
	JobRunning
	JobTerminating
	JobFailed
	JobSucceeded
)

// Job is the observed Job of a hook.
type Job struct {
	// Name has the form NAMESPACE/NAME.
	Name  string
	Phase JobPhase

	// Detail is why the phase is unknown, or the state of the Job's Pod and the end of its log.
	Detail string
}
