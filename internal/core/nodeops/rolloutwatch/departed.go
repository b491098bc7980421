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

// RecallFailures sets c.FailedChanges to the stored copies that are readable. Each of a failure and its copy stands in
// for the other if that is unreadable. It returns the unreadable copies of Machines that no longer exist.
func RecallFailures(c *nodeops.Cluster, stored nodeops.FailedChanges) (unreadable nodeops.FailedChanges) {
	c.FailedChanges = nodeops.FailedChanges{}
	unreadable = nodeops.FailedChanges{}

	for name, change := range stored {
		if change.Unreadable == "" {
			c.FailedChanges[name] = change
		} else {
			unreadable[name] = change
		}
	}

	for i := range c.Machines {
		m := &c.Machines[i]
		delete(unreadable, m.Name)

		if len(m.State.Unreadable) > 0 && !m.State.Failed() {
			m.State.Failure = c.FailedChanges[m.Name].Failure
		}
	}

	return unreadable
}

// TrackFailures returns the cluster's FailedChanges, brought up to date. They are copies of the Machines' failures, and
// keep a rollout stopped if a failed Machine is deleted. Such a copy stays until the user edits or retries the change.
func TrackFailures(c *nodeops.Cluster) nodeops.FailedChanges {
	tracked := nodeops.FailedChanges{}
	gone := maps.Clone(c.FailedChanges)

	for i := range c.Machines {
		m := &c.Machines[i]

		// An existing Machine's entry is renewed below. That of an earlier Machine with the same name stays in gone.
		if m.Deleting || !gone[m.Name].MachineDeleted {
			delete(gone, m.Name)
		}

		if change, failed := failedChangeOf(c, m); failed {
			tracked[m.Name] = change
		}
	}

	for name, change := range gone {
		_, failedAgain := tracked[name]
		if change = markMachineDeleted(c, change); !failedAgain && !mayForget(c, &change) {
			tracked[name] = change
		}
	}

	return tracked
}

// failedChangeOf returns the FailedChanges entry for a Machine that still exists. failed is false if the Machine has no
// failure, or if the user has since edited the change that failed.
func failedChangeOf(c *nodeops.Cluster, m *nodeops.Machine) (_ nodeops.FailedChange, failed bool) {
	entry, hadEntry := c.FailedChanges[m.Name]
	failure, stuck := failureOf(m)

	switch {
	case m.Deleting && hadEntry && (entry.Stuck || failure.Kind != ""): // the deletion ends a stuck operation without a failure
		return markMachineDeleted(c, entry), true
	case failure.Kind == "", m.Assessment.Supersedes(failure.Kind, failure.Goal) && !m.Deleting:
		return entry, false
	}

	// The goals of all Machines identify the failed change. Record them for a new failure. Later, update them only while
	// this node's goal is still the failed one, because otherwise they may be those of a later edit.
	sameChange := hadEntry && entry.Failure.Kind == failure.Kind && entry.Failure.Goal == failure.Goal
	if !sameChange || m.Assessment.Goals[failure.Kind] == failure.Goal {
		entry = nodeops.FailedChange{Goals: goalsOf(c, failure), Revision: c.Revision}
	}

	entry.Failure = failure
	entry.Stuck = stuck

	if failure.Kind == nodeops.KindUpgrade {
		entry.Target = cmp.Or(entry.Target, m.State.Record.Work.Target, m.Assessment.Target)
	}

	if m.Deleting {
		return markMachineDeleted(c, entry), true
	}

	return entry, true
}

// stepsWithChange are those in which a node that is stuck has got the new image or config.
var stepsWithChange = []nodeops.Step{
	nodeops.StepReboot, nodeops.StepVerify, nodeops.StepRollback, nodeops.StepRebootAgain, nodeops.StepUndo,
	nodeops.StepRecover, nodeops.StepHeal, nodeops.StepCanaryAfter,
}

// failureOf returns the failure of an upgrade or a config change on a Machine, or the zero value. An operation that is
// stuck after the change counts too, and sets stuck. A request never counts: it concerns no other node.
func failureOf(m *nodeops.Machine) (_ nodeops.Failure, stuck bool) {
	record := &m.State.Record
	mayBeReclaimed := m.Interruptible || m.State.History.Trial.MayBeReclaimed() // a spot instance can vanish by itself

	switch {
	case m.State.Failed() && !m.State.Failure.Kind.OnRequest():
		return m.State.Failure, false
	case record.Stuck && !mayBeReclaimed && !record.Work.Kind.OnRequest() && slices.Contains(stepsWithChange, record.Step):
		return m.State.WithFailure("failed to %s: the operation was stuck at step %s", record.Work.Summary, record.Step).Failure, true
	default:
		return nodeops.Failure{}, false
	}
}

// goalsOf returns the failure's goal and the current goals of all Machines for that kind of work, sorted.
func goalsOf(c *nodeops.Cluster, failure nodeops.Failure) []nodeops.Goal {
	goals := []nodeops.Goal{failure.Goal}

	for i := range c.Machines {
		if goal, known := c.Machines[i].Assessment.Goals[failure.Kind]; known {
			goals = append(goals, goal)
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(goals)))
}

// markMachineDeleted marks a failed change as that of a deleted Machine. To keep the rollout stopped, another Machine must
// then store the failure (see inheritFailure). HandedOver is set once one has, or the user has insisted on the change.
func markMachineDeleted(c *nodeops.Cluster, change nodeops.FailedChange) nodeops.FailedChange {
	causesTakeBack := change.Failure.Rollout != ""
	overruled := causesTakeBack && insisted(c)
	change.MachineDeleted = true
	change.HandedOver = change.HandedOver || change.RecordedOnAny(c.Machines) || overruled

	return change
}

// mayForget reports whether the failed change of a deleted Machine no longer matters.
func mayForget(c *nodeops.Cluster, change *nodeops.FailedChange) bool {
	if change.HandedOver { // another Machine has stored the failure, until a retry or an edit clears it there
		return !change.RecordedOnAny(c.Machines)
	}

	mayStillWantIt := func(m nodeops.Machine) bool {
		goal, known := m.Assessment.Goals[change.Failure.Kind]

		return !m.Deleting && (!known || goal == change.Failure.Goal)
	}

	// The user must have edited the inputs, and no remaining Machine may have the change or still want it.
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

// hasRolloutOf reports whether the Machine has a config change that belongs to the failed change's rollout.
func hasRolloutOf(m *nodeops.Machine, change *nodeops.FailedChange) bool {
	return hasCurrentChange(m) && m.State.History.Trial.Rollout == change.Failure.Rollout
}

// inheritFailure finds a deleted Machine's failure that no other Machine stores yet, and blames a successor for it.
func (w *watcher) inheritFailure() {
	for _, name := range slices.Sorted(maps.Keys(w.FailedChanges)) {
		change := w.FailedChanges[name]
		if !change.MachineDeleted || change.HandedOver {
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

// inherited adapts the failure of a deleted Machine to the Machine that is to store it (successor). It resets what
// described only the deleted node, such as the failed check.
func inherited(machine string, change *nodeops.FailedChange, successor *nodeops.Machine) nodeops.Failure {
	failure := change.Failure
	failure.Goal = successor.Work().Goal // each Machine has its own goal for the same change
	failure.Check = ""
	failure.Workload = nodeops.Workload{}
	failure.Retest = nodeops.Retest{}

	if hasRolloutOf(successor, change) { // it already has the change, and must take it back
		failure.Goal = successor.State.History.Trial.Goal
		failure.Check = health.CheckTalos
	}

	if failure.InheritedFrom == "" {
		failure.InheritedFrom = machine
		failure.Message = prose.Shorten(fmt.Sprintf("on Machine %s, which has been deleted: %s", machine, failure.Message))
	}

	return failure
}
