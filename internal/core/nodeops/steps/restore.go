// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

func restoreStep(o *Operation) Decision { return Decision{o.State, Restore{}} }

func afterRestore(o *Operation) nodeops.State {
	if o.State.Record.Hooks.Open() || o.State.Record.Storage == nil || o.Deleting {
		return finishWithHook(o, o.State)
	}

	return o.State.At(nodeops.StepHeal, o.Now)
}

func healStep(o *Operation) Decision {
	s := o.State
	if o.Disruption.Longhorn == nil || s.Record.Storage == nil {
		return store(finishWithTests(o, s))
	}

	verdict := o.Disruption.Longhorn.Healed(o.Disruption.Request.Node, *s.Record.Storage)

	// Healing may depend on that work or that deletion. Each has to pass its own storage verdict.
	workMayHelp := verdict.Has(storage.ReasonStorageNotReady) && o.Assessment.Work.Pending() && o.elapsed() > o.Timing.Backoff
	deletionMayHelp := o.DeletionWaits && o.elapsed() > o.Settings.ReadyTimeout

	switch {
	case verdict.OK():
		return store(finishWithTests(o, s))
	case o.mustYieldToRevert():
		return store(s.End())
	case verdict.Has(storage.ReasonDiskChanged):
		return store(s.WithFailure("%s", verdict.Message()).End())
	case workMayHelp, deletionMayHelp:
		s.Record.Verified = false

		return store(s.WithFailure("storage did not recover after the reboot: %s", verdict.Message()).End())
	default:
		return store(withProgress(o, verdict).WithMessage("waiting for storage to recover: %s", verdict.Message()))
	}
}

// withProgress restarts the step's deadline if Longhorn has less left to do than ever before, or has found more volumes to work on. A
// rebuild that starts over is no progress.
func withProgress(o *Operation, verdict storage.Verdict) nodeops.State {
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
