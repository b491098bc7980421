// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// newQueue returns 48 workers with a proven light change. w00 to w15 fill all slots, and w16 to w47 wait in the queue.
func newQueue() (*fleet, *schedule.Queue) {
	f := newFleet()
	for i := range 3 * schedule.MaxLightOperations {
		f.Machines = append(f.Machines, nodeops.Machine{Name: fmt.Sprintf("w%02d", i)})
	}

	f.onlyNeeds("w", lightChange)
	f.finished("a1", lightChange)
	f.Each("w", func(m *nodeops.Machine) {
		m.Settings.Windows = []controlplanev1.MaintenanceWindow{{Name: "now", Cron: now.UTC().Format("4 15 * * *"), DurationMinutes: 60}} // it opens now
	})

	input := f.Input
	input.Machines = slices.Clone(f.Machines)

	admissions, queue := schedule.AdmitAndQueue(input)
	f.lease(admissions)

	return f, queue
}

func (f *fleet) lease(admissions []schedule.Admission) {
	for _, name := range grantedIn(admissions) {
		f.Get(name).Leased = true
	}
}

func (f *fleet) finish(m *nodeops.Machine) {
	f.finished(m.Name, lightChange)
	m.Leased = false
}

// setbacks can happen to a Machine during a rollout.
var setbacks = map[string]func(*nodeops.Machine){
	"lease lost":   func(m *nodeops.Machine) { m.Leased = false },
	"deleted":      func(m *nodeops.Machine) { m.Deleting = true },
	"unavailable":  func(m *nodeops.Machine) { m.Unavailable = true },
	"unhealthy":    func(m *nodeops.Machine) { m.Unhealthy = "under pressure" },
	"blocked":      func(m *nodeops.Machine) { m.Assessment.Problem = blocked },
	"investigated": func(m *nodeops.Machine) { m.State.History.Trial.Investigation.Phase = nodeops.InvestigationUndoing },
	"failed":       func(m *nodeops.Machine) { m.State.Failure = nodeops.Failure{Kind: lightChange.Kind, Message: "failed"} },
	"stuck":        func(m *nodeops.Machine) { m.State.Record = nodeops.Record{ID: "id", Work: lightChange, Stuck: true} },
}

// The queue grants light changes without reading all Machines again, so any event but ordinary progress must invalidate
// it. Update takes a changed Machine, and reports whether the queue is still valid. w00 to w15 run a light change, w16
// to w47 wait, and a1 has finished. setbacks are events such as a failure or a lost lease.
func TestOnlyTheProgressOfLightWorkKeepsAQueueValid(t *testing.T) {
	for name, setback := range setbacks {
		t.Run(name, func(t *testing.T) {
			f, queue := newQueue()
			setback(f.Get("w00"))
			check.EqualIn(t, name, false, queue.Update(f.Get("w00")))
		})
	}

	f, queue := newQueue()
	f.finish(f.Get("w01"))
	f.Get("a2").Leased = true

	check.EqualIn(t, "a worker still runs", true, queue.Update(f.Get("w00")))
	check.EqualIn(t, "a worker has just finished", true, queue.Update(f.Get("w01")))
	check.EqualIn(t, "a worker had finished before", true, queue.Update(f.Get("a1")))
	check.EqualIn(t, "a queued worker changes", false, queue.Update(f.Get("w47")))
	check.EqualIn(t, "another worker takes the lease", false, queue.Update(f.Get("a2")))
	check.EqualIn(t, "a control-plane Machine changes", false, queue.Update(f.Get("cp1")))
}

// The queue fills the slots for light changes without reading all Machines again. It must agree with Admit for as long
// as it is valid.
func TestQueueGrantsWhatAFullPassWould(t *testing.T) {
	for seed := range uint64(200) {
		g := NewWithT(t)
		random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // The runs must be reproducible.
		f, queue := newQueue()

		for valid := true; valid; {
			m := &f.Machines[random.IntN(len(f.Machines))]
			event := f.finish

			switch rare := random.IntN(100); {
			case rare == 0:
				event = setbacks[slices.Sorted(maps.Keys(setbacks))[random.IntN(len(setbacks))]]
			case rare == 1: // the maintenance window closes
				f.Now = f.Now.Add(time.Hour)
			case rare == 2:
				f.Checks.Gates = nodeops.Blocked("Reason", "a closed gate")
			case !m.Leased:
				continue
			}

			if event(m); !queue.Update(m) {
				break
			}

			var granted []schedule.Admission

			granted, valid = queue.Admit(f.Now, f.Checks.Gates)
			g.Expect(grantedIn(granted)).To(Equal(f.granted()), "seed %d", seed)
			f.lease(granted)
		}
	}
}

// MaxLightOperations workers run a light change, and twice as many wait in the queue. Each time one finishes, exactly
// the next waiting worker is granted its slot.
func TestQueueFillsEachFreedSlotUntilItIsEmpty(t *testing.T) {
	const waiting = 2 * schedule.MaxLightOperations

	g := NewWithT(t)
	_, queue := newQueue()

	for i := range waiting { // worker i ends its change, and the first in the queue takes its slot
		g.Expect(queue.HasFreeSlot()).To(BeFalse())
		g.Expect(queue.Update(&nodeops.Machine{Name: fmt.Sprintf("w%02d", i)})).To(BeTrue())

		granted, valid := queue.Admit(now, nodeops.Blocker{})
		g.Expect(grantedIn(granted)).To(ConsistOf(fmt.Sprintf("w%02d", i+schedule.MaxLightOperations)))
		g.Expect(valid).To(Equal(i < waiting-1), "the queue is valid until it is empty")
	}
}
