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

// Update takes the new state of a Machine, and frees its slot if its work is done. It returns false for any other
// change, after which the caller must drop the Queue and read all Machines again.
func (q *Queue) Update(m *nodeops.Machine) bool {
	hasSlot := q.scheduler.light[m.Name]
	healthy := !m.Unavailable && m.Unhealthy == "" && !m.Assessment.Problem.Blocks()
	troubled := m.Deleting || m.State.Failed() || m.State.Record.Stuck || m.State.History.Trial.Investigation.AwaitsComparison()

	switch {
	case m.ControlPlane, q.waits[m.Name], !healthy, troubled:
		return false
	case m.Leased:
		return hasSlot
	case m.Work().Pending():
		return false
	default:
		delete(q.scheduler.light, m.Name)

		return true
	}
}

// HasFreeSlot reports whether Admit can grant anything.
func (q *Queue) HasFreeSlot() bool { return len(q.scheduler.light) < MaxLightOperations }

// Admit fills the free slots, and reports whether the Queue is still valid. Each Machine passes all preconditions again.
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
