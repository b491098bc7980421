// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"strconv"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Hook is one of the two Jobs around a reboot. Its value is part of the Job's name.
type Hook string

// The hooks of an operation.
const (
	HookBeforeDrain Hook = "before-drain"
	HookAfterReboot Hook = "after-reboot"
)

// HookRecord is stored before the first Job is created. It copies the settings, so that editing them cannot drop the second Job.
type HookRecord struct {
	Started time.Time `json:"started"`

	// Kind is that of the work at the start. Both Jobs get it, even if urgent work takes over between them.
	Kind Kind `json:"kind"`

	BeforeDrain controlplanev1.CronJobReference `json:"beforeDrain,omitzero"`
	AfterReboot controlplanev1.CronJobReference `json:"afterReboot,omitzero"`
}

// Open reports whether the first hook may have started, and the second has not succeeded.
func (h HookRecord) Open() bool { return !h.Started.IsZero() }

// Template returns the CronJob of a hook, which may be undefined.
func (h HookRecord) Template(hook Hook) controlplanev1.CronJobReference {
	if hook == HookBeforeDrain {
		return h.BeforeDrain
	}

	return h.AfterReboot
}

// JobName returns the name of a hook's Job. An operation ID alone repeats on other Machines, and on a replacement with the same name.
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

var (
	hookDeadline = Deadline{"`hooks.timeoutSeconds`, or at once if the Job fails", func(o *Operation) time.Duration {
		if o.awaitedJob().Phase == JobFailed {
			return -1
		}

		return o.Settings.hookTimeout()
	}}

	hookStuck = Consequence{"Stuck", func(o *Operation, cause string) State {
		remedy := "Resolve that, or abort the operation"

		if phase := o.awaitedJob().Phase; phase == JobFailed || phase == JobRunning {
			remedy = "Delete the Job to run it again, or abort the operation"
		}

		return stuck(remedy).apply(o, cause)
	}}
)

// awaitedJob returns the Job whose result the running step needs.
func (o *Operation) awaitedJob() Job {
	if o.State.Record.Step == StepBeforeHook {
		return o.Jobs[HookBeforeDrain]
	}

	return o.Jobs[HookAfterReboot]
}

// beforeDrainHook precedes StepPrepare, so that the checks before the drain are as fresh after a slow Job as without one.
func (o *Operation) beforeDrainHook() Decision {
	switch {
	case !o.State.Record.Hooks.Open():
		return o.openHooks()
	case o.hookDone(HookBeforeDrain):
		return store(o.State.At(StepPrepare, o.Now))
	default:
		return o.awaitHook(HookBeforeDrain)
	}
}

// openHooks needs both templates, so that the first Job starts only if the second can be created too.
func (o *Operation) openHooks() Decision {
	s := o.State

	switch {
	case o.Disruption.Unused, !o.Settings.hasHooks():
		return store(s.At(StepPrepare, o.Now))
	case o.TemplateProblem != "":
		return o.wait("%s", o.TemplateProblem)
	}

	s.Record.Hooks = HookRecord{
		Started: stamp(o.Now), Kind: s.Record.Work.Kind,
		BeforeDrain: o.Settings.Hooks.BeforeDrain, AfterReboot: o.Settings.Hooks.AfterReboot,
	}

	return store(s.At(StepBeforeHook, o.Now))
}

// afterRebootHook waits until the first Job has no Pods left, which could otherwise redo what the second undoes.
func (o *Operation) afterRebootHook() Decision {
	if o.State.Record.Hooks.BeforeDrain.IsDefined() {
		switch first := o.Jobs[HookBeforeDrain]; first.Phase {
		case JobRunning:
			return Decision{o.State.waiting("stopping Job %s", first.Name), StopHook{}}
		case JobUnknown, JobTerminating:
			return o.awaitHook(HookBeforeDrain)
		case JobAbsent, JobFailed, JobSucceeded:
		}
	}

	if !o.hookDone(HookAfterReboot) {
		return o.awaitHook(HookAfterReboot)
	}

	closed := *o
	closed.State.Record.Hooks = HookRecord{}

	return store(closed.restored())
}

func (o *Operation) hookDone(hook Hook) bool {
	return !o.State.Record.Hooks.Template(hook).IsDefined() || o.Jobs[hook].Phase == JobSucceeded
}

func (o *Operation) awaitHook(hook Hook) Decision {
	job := o.Jobs[hook]

	switch job.Phase {
	case JobAbsent:
		return Decision{o.State, StartHook{hook}}
	case JobTerminating:
		return o.wait("waiting until Job %s is deleted", job.Name)
	case JobFailed:
		return o.wait("%s", joined("Job "+job.Name+" failed", ": ", job.Detail))
	case JobUnknown:
		return o.wait("failed to read Job %s: %s", job.Name, job.Detail)
	case JobRunning, JobSucceeded:
	}

	return o.wait("%s", joined("waiting for Job "+job.Name, ": ", job.Detail))
}
