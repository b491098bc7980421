// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A sync is pending from the moment that a node keeps a config with other manifests, until it has succeeded. New
// manifests are applied in StepSync, after the node has passed its checks. Restored ones cannot wait for that, because
// the node may need them to recover.

// PendingSync returns what a sync has to do now.
func (o *Operation) PendingSync() nodeops.ManifestSync { return withPendingSync(o).History.Sync }

// withPendingSync updates History.Sync, which lists what must still be done so that the cluster's objects match the
// node's manifests.
func withPendingSync(o *Operation) nodeops.State {
	s := o.State
	record := &s.Record
	work := &s.Record.Work
	sync := nodeops.ManifestSync{Since: nodeops.Stamp(o.Now), UndoneChangeBegan: s.History.Trial.Manifests.Since}

	switch {
	case !work.SyncsManifests(), record.Manifests.QueuedForWork == work.Key: // nothing is left to record
	case o.keepsNewConfig(), record.Step == nodeops.StepSync: // the config is confirmed, so its manifests are to be applied
		sync.Manifests, sync.ExtraManifests, sync.Before = work.Manifests, work.ExtraManifests, record.Before.Manifests
		if work.TakesBack() {
			sync.ToRevert = objectsToRevert(o, &s, sync.Before.Objects)
			sync.Before.Objects = nil
		}

		record.Manifests = nodeops.ManifestProgress{QueuedForWork: work.Key}
		s.History.Sync = sync.Including(s.History.Sync)
	case o.Proven: // Another node is healthy with the change and needs its objects, so an undo on this node must not revert them.
	case o.runsNewConfig() && len(o.Manifests.Objects) > 0: // Talos already creates objects in try mode
		record.Manifests.TriedObjects = o.Manifests.Objects
	case record.Step == nodeops.StepRecover && len(record.Manifests.TriedObjects) > 0: // undone, so revert those objects
		tried := nodeops.Without(record.Manifests.TriedObjects, record.Before.Manifests.Objects)
		sync.ToRevert = objectsToRevert(o, &s, tried)
		record.Manifests.TriedObjects = nil
	}

	// Objects that stayed during an investigation are reverted too, once the change has failed or been edited.
	if trial := &s.History.Trial; o.Verdict.FailedRollouts[trial.Rollout] || o.Assessment.Supersedes(nodeops.KindConfig, trial.Goal) {
		sync.ToRevert = slices.Concat(sync.ToRevert, trial.Manifests.UnrevertedObjects)
		trial.Manifests.UnrevertedObjects = nil
	}

	if len(sync.ToRevert) > 0 {
		s.History.Sync = sync.Including(s.History.Sync)
	}

	return s
}

// objectsToRevert returns which objects of an undone change to revert now. That is all of them, unless the undo is only
// the test of an investigation. It then returns none, and records them in s, in case the change fails later.
func objectsToRevert(o *Operation, s *nodeops.State, objects []nodeops.ObjectRef) []nodeops.ObjectRef {
	if trial := &s.History.Trial; trial.Investigation.AwaitsComparison() {
		trial.Manifests.UnrevertedObjects = nodeops.Without(objects, o.Manifests.Objects)

		return nil
	}

	return objects
}

// failIfAddedObjectsRemain fails the rollout if the undo for an investigation left objects of the change in the
// cluster. Callers have seen the problem outlast that undo, so those objects may be its cause.
func failIfAddedObjectsRemain(s nodeops.State, problem string) nodeops.State {
	if trial := &s.History.Trial; len(trial.Manifests.UnrevertedObjects) > 0 {
		s.Failure = cmp.Or(s.Failure, trial.Failure(problem))
	}

	return s
}

// syncDue reports whether pending manifests are to be applied now, outside StepSync, as after an undo or a failed
// attempt. Talos first gets time to render and download them.
func syncDue(o *Operation) bool {
	sync := &o.State.History.Sync
	if !sync.Pending() || o.Now.Before(sync.Retry) {
		return false
	}

	prevented := o.Deleting || o.State.Abort || o.Unreachable != "" || o.Settings.Prohibition.Blocks()
	rendering := len(sync.Manifests) > 0 && o.Now.Sub(sync.Since) < o.Timing.Settle
	downloading := len(unchangedDownloads(o)) > 0 && o.Now.Sub(sync.Since) < downloadPeriod

	return configIsSettled(o) && !prevented && !rendering && !downloading
}

// configIsSettled reports whether the node will keep its current config, so that its manifests may be applied: it has
// been restored by an undo or a take-back, or it is the desired one and has not failed.
func configIsSettled(o *Operation) bool {
	switch s := &o.State; s.Record.Step {
	case nodeops.StepRecover, nodeops.StepRetest:
		return true
	case nodeops.StepVerify:
		return s.Record.NeverUndone()
	case nodeops.StepEnd:
		return s.History.Trial.TakenBack || (o.Assessment.InSync && !s.Failed())
	default:
		return false
	}
}

// syncStep applies the changed manifests, once Talos has had time to download those with a new URL.
func syncStep(o *Operation) Decision {
	if o.mustYieldToRevert() {
		return storeOnly(o.abandon(o.State))
	}

	if unchanged := unchangedDownloads(o); len(unchanged) > 0 && o.elapsed() < downloadPeriod {
		return o.wait("waiting for Talos to download manifest %s", prose.Names(unchanged))
	}

	return attemptSync(o, withManifestWorkloads(o, o.State))
}

// attemptSync decides to apply the pending manifests, with a warning if Talos may have failed to download one.
func attemptSync(o *Operation, s nodeops.State) Decision {
	if unchanged := prose.Names(unchangedDownloads(o)); unchanged != "" {
		s = s.WithWarning("manifest "+unchanged+" has a new URL, but the node still has its old content", "unless both URLs serve the same content, Talos has failed to download it; check that the node can reach the new URL")
	}

	return Decision{s, SyncManifests{}}
}

// afterSync clears the pending sync, which has succeeded. In StepSync, the operation goes on to return the node to service.
func afterSync(o *Operation, s nodeops.State) nodeops.State {
	s.History.Sync = nodeops.ManifestSync{}

	switch s.Record.Step {
	case nodeops.StepSync:
		return returnToService(o, s)
	case nodeops.StepRecover:
		return s.At(nodeops.StepRecover, o.Now) // Restart the deadline, because the node may have needed these manifests to recover.
	default:
		return s
	}
}

// afterFailedSync keeps what a failed sync has recorded, because it may have applied some objects. Outside StepSync,
// which has its own retries, it also schedules the next attempt.
func afterFailedSync(o *Operation, attempted nodeops.State, problem string) nodeops.State {
	s := o.State
	s.Record.Workloads = attempted.Record.Workloads
	s.Record.Manifests = attempted.Record.Manifests
	s.History.Sync = attempted.History.Sync
	s.History.Trial = attempted.History.Trial
	s.History.Awaited = attempted.History.Awaited

	if s.Record.Step != nodeops.StepSync {
		s.History.Sync.Problem = prose.Shorten(problem)
		s.History.Sync.Retry = nodeops.Stamp(o.Now.Add(o.Timing.Tolerance))
	}

	return s
}

// downloadPeriod is how long Talos may take to replace the content of a manifest whose URL has changed.
const downloadPeriod = 30 * time.Second

// unchangedDownloads names the manifests that Talos may not have downloaded again. It keeps the old content until that
// succeeds, which looks the same as a new URL with equal content.
func unchangedDownloads(o *Operation) []string {
	var names []string

	for name, digest := range o.Manifests.Downloads {
		if o.State.History.Sync.Before.Downloads[name] == digest {
			names = append(names, name)
		}
	}

	slices.Sort(names)

	return names
}

// withManifestWorkloads records the workloads that the manifests update, so that the operation waits for them.
func withManifestWorkloads(o *Operation, s nodeops.State) nodeops.State {
	recorded := slices.ContainsFunc(s.Record.Workloads, func(w nodeops.Workload) bool { return w.InManifests })

	for _, w := range o.Workloads {
		switch {
		case w.New && !o.Proven: // it had no available pod, so only the first node checks it, after the operation
			s = s.Awaiting(nodeops.Outages{{Workload: w}})
		case !w.New && !recorded: // record them only once, before the first sync changes them
			s.Record.Workloads = append(slices.Clip(s.Record.Workloads), w)
		}
	}

	return s
}

// manifestTrialOf returns the record of a change's manifests: that of its earlier stage, or a new one if the work
// changes manifests. With such a record, the failure of any node that was healthy counts against the change.
func manifestTrialOf(o *Operation, work nodeops.Work, rollout string, earlier nodeops.ManifestTrial) nodeops.ManifestTrial {
	earlier.UnrevertedObjects = nil
	earlier.RevertedObjects = nodeops.RevertedObjects{}

	// A plain Kubernetes upgrade gets no record, or the failure of a node that it has not reached would take it back.
	onlyUpgrades := work.Component != "" && len(work.ExtraManifests) == 0
	if !earlier.Since.IsZero() || !work.SyncsManifests() || onlyUpgrades {
		return earlier
	}

	// All nodes of a rollout share the first node's start time, so that the objects which it created count as new for them too.
	trial := nodeops.ManifestTrial{Since: cmp.Or(o.Verdict.ManifestsSince[rollout], nodeops.Stamp(o.Now))}

	for machine, orders := range o.Verdict.Orders {
		if orders.NodeHasSymptom {
			trial.Unhealthy = append(trial.Unhealthy, machine)
		}
	}

	slices.Sort(trial.Unhealthy)

	return trial
}
