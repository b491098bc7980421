// SPDX-License-Identifier: Apache-2.0

package rolloutwatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A failure outlives its Machine. TrackFailures keeps a copy of it, and Watch stores that on the Machine that would get
// the change next. From there, a retry or an edit ends it like any other.

// TrackFailures brings the cluster's FailedChanges up to date. Those are copies of the Machines' failures, which keep a
// rollout stopped if a failed Machine is deleted. The copy of a deleted Machine stays until its change has ended.
func TrackFailures(c *nodeops.Cluster) nodeops.FailedChanges {
	tracked := nodeops.FailedChanges{}
	gone := maps.Clone(c.FailedChanges)

	for i := range c.Machines {
		m := &c.Machines[i]

		// failedChangeOf handles the entry of an existing Machine, unless an earlier Machine of that name left it.
		if m.Deleting || !gone[m.Name].Departed {
			delete(gone, m.Name)
		}

		if change, failed := failedChangeOf(c, m); failed {
			tracked[m.Name] = change
		}
	}

	for name, change := range gone {
		_, failedAgain := tracked[name]
		if change = markDeparted(c, change); !failedAgain && !ended(c, &change) {
			tracked[name] = change
		}
	}

	return tracked
}

// failedChangeOf returns the FailedChanges entry for a Machine that still exists. failed is false if the Machine has no
// failure, or if the user has since edited the change that failed.
func failedChangeOf(c *nodeops.Cluster, m *nodeops.Machine) (_ nodeops.FailedChange, failed bool) {
	known, wasKnown := c.FailedChanges[m.Name]
	failure, stuck := failureOf(m)

	switch {
	case m.Deleting && wasKnown && (known.Stuck || failure.Kind != ""): // the deletion ends a stuck operation without a failure
		return markDeparted(c, known), true
	case failure.Kind == "", m.Assessment.Supersedes(failure.Kind, failure.Goal) && !m.Deleting:
		return known, false
	}

	// Record the goals of all Machines for a new failure. Renew them only while this node shows that the failed change
	// is still desired: if the node is unreachable, the others' goals may already be those of a later edit.
	sameChange := wasKnown && known.Failure.Kind == failure.Kind && known.Failure.Goal == failure.Goal
	if !sameChange || m.Assessment.Goals[failure.Kind] == failure.Goal {
		known = nodeops.FailedChange{Goals: goalsOf(c, failure), Revision: c.Revision}
	}

	known.Failure = failure
	known.Stuck = stuck

	if failure.Kind == nodeops.KindUpgrade {
		known.Target = cmp.Or(known.Target, m.State.Record.Work.Target, m.Assessment.Target)
	}

	if m.Deleting {
		return markDeparted(c, known), true
	}

	return known, true
}

// stepsWithChange are those in which a node that is stuck has got the new image or config.
var stepsWithChange = []nodeops.Step{
	nodeops.StepReboot, nodeops.StepVerify, nodeops.StepRollback, nodeops.StepRebootAgain, nodeops.StepUndo,
	nodeops.StepRecover, nodeops.StepHeal, nodeops.StepCanaryAfter,
}

// failureOf returns the failure of an image or a config on a Machine, or the zero value. A failed reboot concerns only
// its own node, and so may the loss of a worker that its provider can reclaim.
func failureOf(m *nodeops.Machine) (_ nodeops.Failure, stuck bool) {
	record := &m.State.Record
	mayBeReclaimed := m.Interruptible || m.State.History.Trial.MayBeReclaimed()

	switch {
	case m.State.Failed() && m.State.Failure.Kind != nodeops.KindReboot:
		return m.State.Failure, false
	case record.Stuck && !mayBeReclaimed && record.Work.Kind != nodeops.KindReboot && slices.Contains(stepsWithChange, record.Step):
		return m.State.WithFailure("failed to %s: the operation was stuck at step %s", record.Work.Summary, record.Step).Failure, true
	default:
		return nodeops.Failure{}, false
	}
}

func goalsOf(c *nodeops.Cluster, failure nodeops.Failure) []nodeops.Goal {
	goals := []nodeops.Goal{failure.Goal}

	for i := range c.Machines {
		if goal, known := c.Machines[i].Assessment.Goals[failure.Kind]; known {
			goals = append(goals, goal)
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(goals)))
}

// markDeparted marks a failed change as that of a deleted Machine. Another Machine must then store the failure, so that
// the rollout stays stopped (see inheritFailure). HandedOver records that this is no longer needed: a remaining Machine
// has stored the failure, or the user has overruled the take-back with the insist command.
func markDeparted(c *nodeops.Cluster, change nodeops.FailedChange) nodeops.FailedChange {
	causesTakeBack := change.Failure.Rollout != ""
	overruled := causesTakeBack && insisted(c)
	change.Departed = true
	change.HandedOver = change.HandedOver || change.HeldIn(c.Machines) || overruled

	return change
}

// ended reports whether the failed change of a deleted Machine can be forgotten. If another Machine has stored the
// failure, that is once a retry or an edit has cleared it there. Otherwise, the user must have edited the inputs, and
// no remaining Machine may have the change or still want it.
func ended(c *nodeops.Cluster, change *nodeops.FailedChange) bool {
	if change.HandedOver {
		return !change.HeldIn(c.Machines)
	}

	mayStillWantIt := func(m nodeops.Machine) bool {
		goal, known := m.Assessment.Goals[change.Failure.Kind]

		return !m.Deleting && (!known || goal == change.Failure.Goal)
	}

	return change.Revision != c.Revision && successorOf(c, change) == nil && !slices.ContainsFunc(c.Machines, mayStillWantIt)
}

// successorOf chooses the Machine that is to store the failure of a deleted one: a Machine that has the failed change
// and must take it back, or else one that is waiting to get the change. It returns nil if there is neither.
func successorOf(c *nodeops.Cluster, change *nodeops.FailedChange) *nodeops.Machine {
	var waiting *nodeops.Machine

	for i := range c.Machines {
		m := &c.Machines[i]

		switch {
		case hasRolloutOf(m, change):
			return m
		case waiting == nil && !m.Deleting && !m.Leased && change.Covers(m.Work().Kind, m.Work().Goal):
			waiting = m
		}
	}

	return waiting
}

func hasRolloutOf(m *nodeops.Machine, change *nodeops.FailedChange) bool {
	return onTrial(m) && m.State.History.Trial.Rollout == change.Failure.Rollout
}

// inheritFailure moves the failure of a Machine that is being deleted or gone to another one, so that the rollout stays stopped.
func (w *watcher) inheritFailure() {
	for _, name := range slices.Sorted(maps.Keys(w.FailedChanges)) {
		change := w.FailedChanges[name]
		if !change.Departed || change.HandedOver {
			continue
		}

		successor := successorOf(w.Cluster, &change)
		if successor == nil {
			continue
		}

		w.BlamedMachine = successor.Name
		w.Failure = inherited(name, &change, successor)

		if w.Failure.Rollout != "" {
			w.FailedRollouts[w.Failure.Rollout] = true
		}

		return
	}
}

// inherited adapts the failure of a deleted Machine to its successor. Goals differ between Machines, so the failure
// gets the successor's goal for the same change. What described only the deleted node, such as its failed check, is
// reset.
func inherited(machine string, change *nodeops.FailedChange, successor *nodeops.Machine) nodeops.Failure {
	failure := change.Failure
	failure.Goal = successor.Work().Goal
	failure.Check = ""
	failure.Workload = nodeops.Workload{}
	failure.Retest = nodeops.Retest{}

	if hasRolloutOf(successor, change) {
		failure.Goal = successor.State.History.Trial.Goal
		failure.Check = health.CheckTalos
	}

	if failure.From == "" {
		failure.From = machine
		failure.Message = prose.Shorten(fmt.Sprintf("on Machine %s, which has been deleted: %s", machine, failure.Message))
	}

	return failure
}
