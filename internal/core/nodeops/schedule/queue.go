// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Queue holds the workers whose light work waits for a slot, in their order. It continues a call of Admit without
// reading all Machines again, and is valid only while nothing changes but the progress of light work.
type Queue struct {
	scheduler *scheduler
	waiting   []queued

	// waits holds the names in waiting.
	waits map[string]bool
}

// Update tells the Queue the new state of a Machine, and frees its slot if its light work is done. It returns false for
// anything but running or finished light work. The caller must then drop the Queue and read all Machines again.
func (q *Queue) Update(m *nodeops.Machine) bool {
	hasSlot := q.scheduler.slotHolders[m.Name]
	healthy := !m.Unavailable && m.Unhealthy == "" && !m.Assessment.Problem.Blocks()
	troubled := m.Deleting || m.State.Failed() || m.State.Record.Stuck || m.State.History.Trial.Investigation.AwaitsComparison()

	switch {
	case m.ControlPlane, q.waits[m.Name], !healthy, troubled:
		return false
	case m.Leased:
		return hasSlot
	case m.Work().Pending(): // new work, which the Queue does not have
		return false
	default:
		delete(q.scheduler.slotHolders, m.Name)

		return true
	}
}

// HasFreeSlot reports whether Admit can grant anything.
func (q *Queue) HasFreeSlot() bool { return len(q.scheduler.slotHolders) < MaxLightOperations }

// Admit gives the free slots to the next waiting Machines, each of which must pass all preconditions again. valid is
// false if one does not, or none is left: the caller must then read all Machines again.
func (q *Queue) Admit(now time.Time, gates nodeops.Blocker) (granted []Admission, valid bool) {
	s := q.scheduler
	s.Now = now
	s.Checks.Gates = gates
	clear(s.windows)

	for len(q.waiting) > 0 && q.HasFreeSlot() {
		admission := s.admit(q.waiting[0])
		if !admission.Granted {
			return granted, false
		}

		granted = append(granted, admission)
		q.waiting = q.waiting[1:]
		delete(q.waits, admission.Machine.Name)
	}

	return granted, len(q.waiting) > 0
}
