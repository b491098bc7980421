// SPDX-License-Identifier: Apache-2.0

package nodeops

import "github.com/maesh-dev/ichor/internal/storage"

func (o *Operation) syncManifests() Decision {
	if o.awaitedElsewhere() {
		return store(o.State.abandon(o.Now))
	}

	return Decision{o.State, SyncManifests{}}
}

func (o *Operation) restore() Decision { return Decision{o.State, Restore{}} }

func (o *Operation) restored() State {
	if o.State.Record.Hooks.Open() || o.State.Record.Storage == nil || o.Deleting {
		return o.State.finish(o.Now)
	}

	return o.State.At(StepHeal, o.Now)
}

func (o *Operation) heal() Decision {
	s := o.State
	if o.Disruption.Storage == nil || s.Record.Storage == nil {
		return store(s.conclude(o.Now))
	}

	verdict := o.Disruption.Storage.Healed(o.Disruption.Request.Node, *s.Record.Storage)

	// Healing may depend on that work or that deletion. Each has to pass its own storage verdict.
	workMayHelp := verdict.Has(storage.ReasonStorageNotReady) && o.Assessment.Work.Pending() && o.elapsed() > o.Timing.Backoff
	deletionMayHelp := o.DeletionWaits && o.elapsed() > o.Settings.ReadyTimeout

	switch {
	case verdict.OK():
		return store(s.conclude(o.Now))
	case o.awaitedElsewhere():
		return store(s.end())
	case verdict.Has(storage.ReasonDiskChanged):
		return store(s.failed("%s", verdict.Message()).end())
	case workMayHelp, deletionMayHelp:
		s.Record.Verified = false

		return store(s.failed("storage did not recover after the reboot: %s", verdict.Message()).end())
	default:
		return store(s.tracking(verdict, o.Now).waiting("waiting for storage to recover: %s", verdict.Message()))
	}
}
