// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

func (o *Operation) syncManifests() Decision {
	if o.mustYieldToRevert() {
		return store(o.abandon(o.State))
	}

	return Decision{o.State, SyncManifests{}}
}

func (o *Operation) restore() Decision { return Decision{o.State, Restore{}} }

func (o *Operation) restored() nodeops.State {
	if o.State.Record.Hooks.Open() || o.State.Record.Storage == nil || o.Deleting {
		return o.finish(o.State)
	}

	return o.State.At(nodeops.StepHeal, o.Now)
}

func (o *Operation) heal() Decision {
	s := o.State
	if o.Disruption.Storage == nil || s.Record.Storage == nil {
		return store(o.conclude(s))
	}

	verdict := o.Disruption.Storage.Healed(o.Disruption.Request.Node, *s.Record.Storage)

	// Healing may depend on that work or that deletion. Each has to pass its own storage verdict.
	workMayHelp := verdict.Has(storage.ReasonStorageNotReady) && o.Assessment.Work.Pending() && o.elapsed() > o.Timing.Backoff
	deletionMayHelp := o.DeletionWaits && o.elapsed() > o.Settings.ReadyTimeout

	switch {
	case verdict.OK():
		return store(o.conclude(s))
	case o.mustYieldToRevert():
		return store(s.End())
	case verdict.Has(storage.ReasonDiskChanged):
		return store(s.WithFailure("%s", verdict.Message()).End())
	case workMayHelp, deletionMayHelp:
		s.Record.Verified = false

		return store(s.WithFailure("storage did not recover after the reboot: %s", verdict.Message()).End())
	default:
		return store(o.tracking(verdict).WithMessage("waiting for storage to recover: %s", verdict.Message()))
	}
}

// tracking restarts the step's deadline if Longhorn has less left to do than ever before, or has found more volumes to work on. A
// rebuild that starts over is no progress.
func (o *Operation) tracking(verdict storage.Verdict) nodeops.State {
	s := o.State
	best := s.Record.Progress
	volumes := len(verdict.Blocking())
	remaining := 100*volumes - verdict.Progress

	foundMore := volumes > best.Volumes
	advanced := volumes > 0 && remaining < best.Remaining

	if foundMore || advanced {
		s.Record.Progress = nodeops.Progress{Time: nodeops.Stamp(o.Now), Volumes: max(volumes, best.Volumes), Remaining: remaining}
	}

	return s
}

func namesOf(workloads []nodeops.Workload) string {
	names := make([]string, len(workloads))
	for i, workload := range workloads {
		names[i] = workload.String()
	}

	return prose.Names(names)
}

var (
	workloadsDeadline = Deadline{"`drain.workloadsTimeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.WorkloadsTimeout }}

	// An application can fail for its own reasons, and its PodDisruptionBudget still protects it from the next drain.
	workloadsReported = Consequence{"The operation ends, and the plan names the workloads", func(o *Operation, _ string) nodeops.State {
		return o.State.WithWarning("workloads did not become available again after the drain", namesOf(o.State.Record.Workloads)).End()
	}}
)

// awaitWorkloads ends the operation, by way of StepWorkloads if its drain has moved any.
func (o *Operation) awaitWorkloads(s nodeops.State) nodeops.State {
	s.Record.Canary = nodeops.CanaryRecord{}

	if len(s.Record.Workloads) == 0 {
		return s.End()
	}

	return s.At(nodeops.StepWorkloads, o.Now)
}

func (o *Operation) workloads() Decision {
	s := o.State
	if len(o.Workloads) == 0 || o.mustYieldToRevert() || o.Settings.WorkloadsTimeout == 0 {
		return store(s.End())
	}

	s.Record.Workloads = o.Workloads

	return store(s.WithMessage("waiting up to %s for workloads to become available again: %s", o.Settings.WorkloadsTimeout, namesOf(o.Workloads)))
}
