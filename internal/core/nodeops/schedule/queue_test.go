// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// newQueue returns a fleet in which a proven light change has filled all slots, and the queue of the other workers.
func newQueue() (*fleet, *schedule.Queue) {
	f := newFleet()
	for i := range 3 * schedule.MaxLightOperations {
		f.Machines = append(f.Machines, nodeops.Machine{Name: fmt.Sprintf("w%02d", i)})
	}

	f.only("w", sysctl)
	f.finished("a1", sysctl)
	f.each("w", func(m *nodeops.Machine) {
		m.Settings.Windows = []controlplanev1.MaintenanceWindow{{Name: "now", Cron: now.UTC().Format("4 15 * * *"), DurationMinutes: 60}}
	})

	input := f.Input
	input.Machines = slices.Clone(f.Machines)

	admissions, queue := schedule.AdmitAndQueue(input)
	f.lease(admissions)

	return f, queue
}

func (f *fleet) lease(admissions []schedule.Admission) {
	for _, name := range grantedIn(admissions) {
		f.get(name).Leased = true
	}
}

// events happen to a Machine during a rollout. The first one is the normal end of its operation.
var events = []func(*fleet, *nodeops.Machine){
	func(f *fleet, m *nodeops.Machine) { f.finished(m.Name, sysctl); m.Leased = false },
	func(_ *fleet, m *nodeops.Machine) { m.Leased = false },
	func(_ *fleet, m *nodeops.Machine) { m.Deleting = true },
	func(_ *fleet, m *nodeops.Machine) { m.Unavailable = true },
	func(_ *fleet, m *nodeops.Machine) { m.Unhealthy = "under pressure" },
	func(_ *fleet, m *nodeops.Machine) { m.Assessment.Problem = nodeops.Blocked("Reason", "a problem") },
	func(_ *fleet, m *nodeops.Machine) {
		m.State.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Message: "failed"}
	},
	func(_ *fleet, m *nodeops.Machine) {
		m.State.Record = nodeops.Record{ID: "id", Work: sysctl, Stuck: true}
	},
}

func TestOnlyTheProgressOfLightWorkKeepsAQueueValid(t *testing.T) {
	for i, event := range events {
		f, queue := newQueue()
		event(f, f.get("w00"))
		NewWithT(t).Expect(queue.Update(f.get("w00"))).To(Equal(i == 0), "event %d", i)
	}

	f, queue := newQueue()
	f.get("a2").Leased = true

	for name, valid := range map[string]bool{"w00": true, "a1": true, "w47": false, "a2": false, "cp1": false} {
		NewWithT(t).Expect(queue.Update(f.get(name))).To(Equal(valid), name)
	}
}

func TestQueueGrantsWhatAFullPassWould(t *testing.T) {
	for seed := range uint64(200) {
		g, random := NewWithT(t), rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // The runs must be reproducible.
		f, queue := newQueue()

		for valid := true; valid; {
			m, event := &f.Machines[random.IntN(len(f.Machines))], events[0]

			switch rare := random.IntN(100); {
			case rare == 0:
				event = events[random.IntN(len(events))]
			case rare == 1:
				f.Now = f.Now.Add(time.Hour)
			case rare == 2:
				f.Checks.Gates = nodeops.Blocked("Reason", "a closed gate")
			case !m.Leased:
				continue
			}

			if event(f, m); !queue.Update(m) {
				break
			}

			var granted []schedule.Admission

			granted, valid = queue.Admit(f.Now, f.Checks.Gates)
			g.Expect(grantedIn(granted)).To(Equal(grantedIn(schedule.Admit(f.Input))), "seed %d", seed)
			f.lease(granted)
		}
	}
}

func TestQueueFillsEachFreedSlotUntilItIsEmpty(t *testing.T) {
	const waiting = 2 * schedule.MaxLightOperations

	g := NewWithT(t)
	_, queue := newQueue()

	for i := range waiting {
		g.Expect(queue.HasFreeSlot()).To(BeFalse())
		g.Expect(queue.Update(&nodeops.Machine{Name: fmt.Sprintf("w%02d", i)})).To(BeTrue())

		granted, valid := queue.Admit(now, nodeops.Blocker{})
		g.Expect(grantedIn(granted)).To(ConsistOf(fmt.Sprintf("w%02d", i+schedule.MaxLightOperations)))
		g.Expect(valid).To(Equal(i < waiting-1))
	}
}
