// SPDX-License-Identifier: Apache-2.0

package rolloutwatch_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// wanting returns a worker that is waiting for the config with a goal.
func wanting(name, goal string) nodeops.Machine {
	return nodeops.Machine{Name: name, Assessment: nodeops.Assessment{
		Work: nodeops.Work{Kind: nodeops.KindConfig, Goal: nodeops.Goal(goal)}, Goals: map[nodeops.Kind]nodeops.Goal{nodeops.KindConfig: nodeops.Goal(goal)},
	}}
}

// pass is one pass of the scheduler over some Machines. It returns the one that inherits a failure.
func pass(c *nodeops.Cluster, machines ...nodeops.Machine) (successor string) {
	c.Machines = machines
	c.FailedChanges = rolloutwatch.TrackFailures(c)

	return rolloutwatch.Watch(*c, nil).BlamedMachine
}

// Deleting w1 must not resume a rollout whose change failed on it, so w2 inherits the failure (successor). Nothing is
// inherited if w1's state is no evidence against the current change. wanting(name, goal) is a Machine that awaits a
// config, and pass reconciles the given Machines and returns the one that inherits a failure.
func TestOnlyAFailedImageOrConfigOutlivesItsMachine(t *testing.T) {
	stuckAt := func(step nodeops.Step) nodeops.State {
		return nodeops.State{Record: nodeops.Record{ID: "id", Work: wanting("", "a").Assessment.Work, Step: step, Stuck: true}}
	}

	for name, test := range map[string]struct {
		state         nodeops.State
		interruptible bool
		successor     string
	}{
		"a failed config":          {state: nodeops.State{Failure: nodeops.Failure{Kind: nodeops.KindConfig, Goal: "a"}}, successor: "w2"},
		"one that has been edited": {state: nodeops.State{Failure: nodeops.Failure{Kind: nodeops.KindConfig, Goal: "earlier"}}},
		"a failed reboot":          {state: nodeops.State{Failure: nodeops.Failure{Kind: nodeops.KindReboot, Goal: "a"}}},
		"stuck with the change":    {state: stuckAt(nodeops.StepReboot), successor: "w2"},
		"stuck before the change":  {state: stuckAt(nodeops.StepEvict)},
		"perhaps reclaimed":        {state: stuckAt(nodeops.StepReboot), interruptible: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := &nodeops.Cluster{Now: now}
			failed := wanting("w1", "a")
			failed.State = test.state
			failed.Interruptible = test.interruptible

			NewWithT(t).Expect(pass(c, failed, wanting("w2", "b"))).To(BeEmpty(), name)
			// w1 has been deleted.
			NewWithT(t).Expect(pass(c, wanting("w2", "b"))).To(Equal(test.successor), name)
		})
	}
}

// A change has failed on w1, which is then deleted. The failure passes to another Machine until the user edits the
// change or retries it. pass returns the Machine that inherits the failure, and wanting(name, goal) is a Machine that
// awaits that change.
func TestFailureOfADeletedMachineEndsOnlyWithARetryOrAnEdit(t *testing.T) {
	g := NewWithT(t)
	failed := wanting("w1", "a")
	failed.State.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Goal: "a"}

	afterFailure := func() *nodeops.Cluster {
		c := &nodeops.Cluster{Now: now}
		pass(c, failed, wanting("w2", "b"))

		return c
	}

	c := afterFailure()
	// The failure survives a time without any Machines.
	g.Expect(pass(c)).To(BeEmpty())
	g.Expect(pass(c, wanting("w1", "a"))).To(Equal("w1"), "a later Machine, even of the same name, inherits it")

	c = afterFailure()
	// Only a new goal for the remaining Machine counts as an edit.
	c.Revision = "moved"
	g.Expect(pass(c, wanting("w2", "b"))).To(Equal("w2"), "a new revision alone is no edit")
	g.Expect(pass(c, wanting("w2", "edited"))).To(BeEmpty())
	g.Expect(c.FailedChanges).To(BeEmpty())

	c = afterFailure()
	// w2 has inherited the failure, and the user then clears it there with a retry.
	successor := wanting("w2", "b")
	deleted := failed
	successor.State.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Goal: "b"}
	deleted.Deleting = true
	g.Expect(pass(c, deleted, successor)).To(BeEmpty())
	g.Expect(pass(c, deleted, wanting("w2", "b"))).To(BeEmpty(), "the retry on the successor counts, although the first Machine still exists")
	g.Expect(pass(c, wanting("w2", "b"))).To(BeEmpty())
	g.Expect(c.FailedChanges).To(BeEmpty())
}

func TestFailureAndItsCopyStandInForEachOther(t *testing.T) {
	g := NewWithT(t)
	failure := nodeops.Failure{Kind: nodeops.KindConfig, Goal: "bad"}
	damagedCopy := nodeops.FailedChange{Unreadable: "?", MachineDeleted: true}

	c := &nodeops.Cluster{Machines: []nodeops.Machine{wanting("w1", "bad"), wanting("w2", "bad")}}
	c.Machines[0].State.Unreadable = []string{"an annotation"}
	c.Machines[1].State.Failure = failure

	unreadable := rolloutwatch.RecallFailures(c, nodeops.FailedChanges{"w1": {Failure: failure}, "w2": damagedCopy, "gone": damagedCopy})

	g.Expect(unreadable).To(Equal(nodeops.FailedChanges{"gone": damagedCopy}))
	g.Expect(c.Machines[0].State.Failure).To(Equal(failure))
	g.Expect(rolloutwatch.TrackFailures(c)).To(And(HaveLen(2), HaveEach(HaveField("Failure", failure))))
}
