// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// awaitsDrain reports whether a Machine is still to be drained in a rollout that is not stopped.
func (s *scheduler) awaitsDrain(m queued) bool {
	switch work := m.Work(); {
	case m.Deleting, !work.Reboots(), work.Urgent(), work.Kind == nodeops.KindMaintenance, s.notStopped(m).Blocks():
		return false
	case m.State.Running():
		return m.State.Record.Step.BeforeDrain()
	default:
		return !s.notProhibited(m).Blocks() && (purposeOf(m) != admission.Planned || !s.window(m).Blocks())
	}
}

// TaintChanges returns the Nodes that are to gain (true) or lose (false) the taint that steers evicted pods away from
// nodes that are drained later. tainted tells for each existing Node whether it has the taint now.
func TaintChanges(admissions []Admission, tainted map[string]bool) map[string]bool {
	operates := func(a Admission) bool { return a.Granted || a.Machine.Leased }
	drainAhead := slices.ContainsFunc(admissions, func(a Admission) bool { return operates(a) && a.AwaitsDrain })
	postponed := func(a Admission) bool { return a.Blocker.Reason == controlplanev1.OperationPostponedReason }
	stalled := slices.ContainsFunc(admissions, postponed) && !slices.ContainsFunc(admissions, operates)
	changes := map[string]bool{}

	// A Node that awaits its drain gains the taint when another is about to be drained. It then keeps the taint between
	// operations, unless the rollout has stalled.
	for _, a := range admissions {
		has, exists := tainted[a.Machine.NodeName]
		gains := drainAhead && !operates(a)

		wanted := a.AwaitsDrain && !stalled && (has || gains)
		if exists && wanted != has {
			changes[a.Machine.NodeName] = wanted
		}
	}

	return changes
}
