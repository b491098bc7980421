// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// awayFor is how long a node stays unreachable: several poll periods.
const awayFor = 10 * time.Second

// A control plane moves to another management cluster without its status while the etcd node is unreachable. The
// controller must not assume that the node is empty, create another machine or bootstrap. It resumes once the node
// responds. Both management clusters share the same machines.
func TestMoveWithAnUnreachableNodeDoesNotBootstrapAgain(t *testing.T) {
	tier.OnlyLong(t) // CI has TestRestoreWithAnUnreachableNodeDoesNotBootstrapAgain.
	tier.OnlyReal(t)

	// The test is not parallel, to limit the number of management clusters to two.
	there := secondStage(t)

	unreachable := func(machine *infrav1.SimMachine, away bool) { machine.Spec.Faults.Unreachable = away }
	off := func(machine *infrav1.SimMachine, away bool) {
		machine.Spec.Power = infrav1.PowerOn
		if away {
			machine.Spec.Power = infrav1.PowerOff
		}
	}

	tests := map[string]struct {
		replicas int
		away     func(machine *infrav1.SimMachine, away bool)
		bring    func(s *scenario, to *stage.Stage)

		// reason is the plan's reason while the first machine's node is unreachable.
		reason string
	}{
		"by clusterctl, its Talos API is unreachable": {replicas: 1, away: unreachable, bring: (*scenario).Move, reason: controlplanev1.PlanMachineUnhealthyReason},
		"from a backup, it is off": {
			replicas: 1, away: off, bring: func(s *scenario, to *stage.Stage) { s.restore(to, s.backUp()) }, reason: controlplanev1.PlanWaitingForMachineReason,
		},
		"from a backup without records, it is off": {
			replicas: 1, away: off, bring: func(s *scenario, to *stage.Stage) { s.restore(to, s.backUp().withoutRecords()) }, reason: controlplanev1.PlanWaitingForMachineReason,
		},
		"from a backup without records, one of three is off": {
			replicas: 3, away: off, bring: func(s *scenario, to *stage.Stage) { s.restore(to, s.backUp().withoutRecords()) }, reason: controlplanev1.PlanMachineUnhealthyReason,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t)
			s.Create(clusterOf(infrav1.FidelityFull, int32(test.replicas)))

			all := names(s.settled(test.replicas))
			machine := all[0]
			object := &infrav1.SimMachine{}
			s.Patch(object, machine, func() { test.away(object, true) })
			s.Eventually(func() bool { return s.answers(machine) }).Should(BeFalse())
			test.bring(s, there)

			moved := s.at(there)
			moved.Eventually(func(g Gomega) {
				tcp := moved.ControlPlane()
				g.Expect(tcp.Status.Plan.Action).To(Equal("Wait"), play.Describe(tcp))
				g.Expect(tcp.Status.Plan.Reason).To(Equal(test.reason), play.Describe(tcp))
			}).Should(Succeed())
			moved.Consistently(func(g Gomega) {
				g.Expect(moved.ControlPlane().Status.Plan.Action).To(Equal("Wait"))
				g.Expect(names(moved.ControlPlaneMachines())).To(ConsistOf(all))
				g.Expect(s.Bootstraps()).To(Equal(1))
			}).WithTimeout(awayFor).Should(Succeed())

			moved.Patch(object, machine, func() { test.away(object, false) })
			s.Expect(names(moved.settled(test.replicas))).To(ConsistOf(all))
			moved.recorded()
		})
	}
}

// secondStage starts another management cluster for the same machines.
func secondStage(t *testing.T) *stage.Stage {
	t.Helper()
	tier.Select(t)

	there, err := stage.Start(context.WithoutCancel(t.Context()), stage.Options{Farm: suite.Farm})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { NewWithT(t).Expect(there.Stop()).To(Succeed()) })

	return there
}

// at returns a copy of the scenario for another management cluster with the same machines.
func (s *scenario) at(other *stage.Stage) *scenario {
	there := *s
	there.Scenario = s.At(other)

	return &there
}

// answers reports whether a machine is on and reachable.
func (s *scenario) answers(name string) bool {
	node := s.Node(name)

	return node.On() && !node.Faults().Unreachable
}
