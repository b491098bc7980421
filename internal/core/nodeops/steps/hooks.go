// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	hookDeadline = Deadline{"`hooks.timeoutSeconds`. A Job that fails ends the wait at once", func(o *Operation) time.Duration {
		if awaitedJob(o).Phase == nodeops.JobFailed {
			return -1 // overdue at once
		}

		return o.Settings.HookTimeout()
	}}

	hookStuck = Consequence{"Stuck", func(o *Operation, cause string) nodeops.State {
		remedy := "Fix the cause, or abort the operation"

		if phase := awaitedJob(o).Phase; phase == nodeops.JobFailed || phase == nodeops.JobRunning {
			remedy = "Delete the Job to run it again, or abort the operation"
		}

		return stuck(remedy).apply(o, cause)
	}}
)

func awaitedJob(o *Operation) nodeops.Job {
	if o.State.Record.Step == nodeops.StepBeforeHook {
		return o.Jobs[nodeops.HookBeforeDrain]
	}

	return o.Jobs[nodeops.HookAfterReboot]
}

// beforeHookStep runs the Job of hooks.beforeDrain. It precedes the safety checks, which a slow Job would make stale.
func beforeHookStep(o *Operation) Decision {
	switch {
	case !o.State.Record.Hooks.InProgress():
		return startHooks(o)
	case hookDone(o, nodeops.HookBeforeDrain):
		return storeOnly(o.State.At(nodeops.StepPrepare, o.Now))
	default:
		return awaitHook(o, nodeops.HookBeforeDrain)
	}
}

// startHooks records the hooks of the operation, once both CronJobs are usable. The first Job must not start unless the
// second can be created too.
func startHooks(o *Operation) Decision {
	s := o.State

	switch {
	case o.Disruption.NeverServed, !o.Settings.HasHooks(): // without an API server, no Job can run
		return storeOnly(s.At(nodeops.StepPrepare, o.Now))
	case o.TemplateProblem != "":
		return o.wait("%s", o.TemplateProblem)
	}

	s.Record.Hooks = nodeops.HookRecord{
		Started: nodeops.Stamp(o.Now), Kind: s.Record.Work.Kind,
		BeforeDrain: o.Settings.Hooks.BeforeDrain, AfterReboot: o.Settings.Hooks.AfterReboot,
	}

	return storeOnly(s.At(nodeops.StepBeforeHook, o.Now))
}

// afterHookStep runs the Job of hooks.afterReboot. It first stops the before-drain Job, which could redo its work.
func afterHookStep(o *Operation) Decision {
	if o.State.Record.Hooks.BeforeDrain.IsDefined() {
		switch first := o.Jobs[nodeops.HookBeforeDrain]; first.Phase {
		case nodeops.JobRunning:
			return Decision{o.State.WithMessage("stopping Job %s", first.Name), StopHook{}}
		case nodeops.JobUnknown, nodeops.JobTerminating:
			return awaitHook(o, nodeops.HookBeforeDrain)
		case nodeops.JobAbsent, nodeops.JobFailed, nodeops.JobSucceeded:
		}
	}

	if !hookDone(o, nodeops.HookAfterReboot) {
		return awaitHook(o, nodeops.HookAfterReboot)
	}

	// Both hooks are done. Clear their record, so that afterRestore goes on to what follows them.
	withoutHooks := *o
	withoutHooks.State.Record.Hooks = nodeops.HookRecord{}

	return storeOnly(afterRestore(&withoutHooks))
}

// hookDone reports whether the hook's Job has succeeded, or the operation has no such hook.
func hookDone(o *Operation, hook nodeops.Hook) bool {
	return !o.State.Record.Hooks.Template(hook).IsDefined() || o.Jobs[hook].Phase == nodeops.JobSucceeded
}

// awaitHook starts the hook's Job if it does not exist, and otherwise waits with the Job's status as the message.
func awaitHook(o *Operation, hook nodeops.Hook) Decision {
	job := o.Jobs[hook]

	switch job.Phase {
	case nodeops.JobAbsent:
		return Decision{o.State, StartHook{hook}}
	case nodeops.JobTerminating:
		return o.wait("waiting until Job %s is deleted", job.Name)
	case nodeops.JobFailed:
		return o.wait("%s", prose.WithCause("Job "+job.Name+" failed", job.Detail))
	case nodeops.JobUnknown:
		return o.wait("failed to read Job %s: %s", job.Name, job.Detail)
	case nodeops.JobRunning, nodeops.JobSucceeded:
	}

	return o.wait("%s", prose.WithCause("waiting for Job "+job.Name, job.Detail))
}
