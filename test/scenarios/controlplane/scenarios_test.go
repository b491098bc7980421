// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"google.golang.org/grpc/codes"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The control plane scales to one, three, one and zero machines. Along the way, its status is dropped as in a move.
//
// contract: status that a move loses is rebuilt, and the kubeconfig is repaired.
func TestScaleUpAndDownSurvivesStatusLoss(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityFull, 1))
	first := s.settled(1)
	s.quiet()

	s.loseStatus()
	s.settled(1)
	s.renewKubeconfig()

	// CI has TestControlPlaneScalesToFiveAndBackToOne, and scales down in TestRunningClusterIsRolledBackToAnEtcdSnapshot.
	if tier.Long {
		s.change(replicas(3))
		s.Expect(names(s.settled(3))).To(ContainElement(first[0].Name))

		s.change(replicas(1))
		s.Eventually(s.talosconfigEndpoints).Should(Equal(addressesOf(s.settled(1))))
	}

	s.DeleteCluster()
}

// A user deletes the etcd leader's Machine, whose drain is slow. Then a machine dies, and a MachineHealthCheck has it
// replaced. The cluster then serves to show that the invariants can fail.
//
// contract: a user's deletion waits at the hook until the member has left; an unhealthy machine is remediated.
func TestDeletedAndDeadMachinesAreReplaced(t *testing.T) {
	sim := builder.Sim{Fidelity: infrav1.FidelityFull, FailureDomains: domains}
	s := parallel(t, builder.Cluster(play.Cluster).On(sim).ControlPlane(replaced(infrav1.SimMachineSpec{}, 3)))

	all := s.settled(3)
	s.spread(all)

	leader := s.leader(all)
	s.deleteGuarded(leader, all)

	after := s.settled(3)
	s.Expect(names(after)).NotTo(ContainElement(leader))

	s.Create(builder.HealthCheck(play.Cluster, "cp"))

	dead := after[len(after)-1].Name
	s.Node(dead).PowerOff()
	s.Eventually(func(g Gomega) { g.Expect(names(s.ControlPlaneMachines())).NotTo(ContainElement(dead)) }).Should(Succeed())
	s.settled(3)

	tcp := s.ControlPlane()
	s.Expect(tcp.Status.LastRemediation.Machine).To(Equal(dead))
	s.Expect(tcp.Annotations).NotTo(HaveKey(controlplanev1.RemediationInProgressAnnotation))

	s.breaksEachInvariant()
}

// The rollouts are triggered by a new Kubernetes version and then by a new infrastructure template.
func TestRolloutReplacesMachinesOneByOne(t *testing.T) {
	tier.OnlyLong(t) // CI has the story of the same name, and a rollout on bare metal.

	s := parallel(t, clusterOf(infrav1.FidelityFull, 3))
	before := names(s.settled(3))

	s.change(func(tcp *controlplanev1.TalosControlPlane) { tcp.Spec.Version = "v1.36.2" })
	after := s.settled(3)

	for i := range after {
		s.Expect(before).NotTo(ContainElement(after[i].Name))
		s.Expect(after[i].Spec.Version).To(Equal("v1.36.2"))
	}

	s.Create(builder.These{builder.Sim{MachineSpec: infrav1.SimMachineSpec{Hypervisor: "other"}}.Template("other")})
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "other"
		tcp.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = ptr.To[int32](0)
	})

	before = names(after)
	for _, name := range names(s.settled(3)) {
		s.Expect(before).NotTo(ContainElement(name))
	}

	s.DeleteCluster()
}

// The control plane must become healthy at each size, with real etcd members and API servers. Finally, the test
// violates each invariant on purpose, to show that those checks can fail on real servers too.
func TestControlPlaneScalesUpAndDownOnRealEtcd(t *testing.T) {
	tier.OnlyLong(t) // CI has TestRunningClusterIsRolledBackToAnEtcdSnapshot, and breaks the invariants in memory.
	tier.OnlyReal(t)

	s := parallel(t, clusterOf(infrav1.FidelityFull, 1))
	s.settled(1)

	for _, n := range []int32{3, 5, 3, 1, 3} {
		s.change(replicas(n))
		s.settled(int(n))
	}

	s.breaksEachInvariant()
}

// The simulated machine runs no Kubernetes and waits for its API server indefinitely, which does not prevent in-place changes.
//
// contract: metadata, timeouts, taints and readiness gates are added to and removed from machines in place.
func TestTemplateChangesPropagateWithoutARollout(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityLight, 1))
	s.bootstrappedOnce()

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		template := &tcp.Spec.MachineTemplate
		template.ObjectMeta.Labels = map[string]string{"tier": "gold", "node.cluster.x-k8s.io/zone": "a"}
		template.ObjectMeta.Annotations = map[string]string{"example.com/note": "x"}
		template.Spec.Deletion.NodeDrainTimeoutSeconds = ptr.To[int32](60)
		template.Spec.Taints = []clusterv1.MachineTaint{{
			Key: "example.com/busy", Effect: corev1.TaintEffectNoSchedule, Propagation: clusterv1.MachineTaintPropagationAlways,
		}}
		template.Spec.ReadinessGates = []clusterv1.MachineReadinessGate{{ConditionType: "example.com/checked"}}
	})

	s.Eventually(func(g Gomega) {
		for _, object := range s.threeOf(g) {
			g.Expect(object.GetLabels()).To(HaveKeyWithValue("tier", "gold"), object.GetName())
			g.Expect(object.GetAnnotations()).To(HaveKeyWithValue("example.com/note", "x"))
		}

		machine := s.ControlPlaneMachines()[0]
		g.Expect(machine.Spec.Deletion.NodeDrainTimeoutSeconds).To(HaveValue(BeEquivalentTo(60)))
		g.Expect(machine.Spec.Taints).To(HaveLen(1))
		g.Expect(machine.Spec.ReadinessGates).To(ContainElement(clusterv1.MachineReadinessGate{ConditionType: "example.com/checked"}))
	}).Should(Succeed())

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.ObjectMeta = clusterv1.ObjectMeta{}
		tcp.Spec.MachineTemplate.Spec = controlplanev1.TalosControlPlaneMachineTemplateSpec{
			InfrastructureRef: tcp.Spec.MachineTemplate.Spec.InfrastructureRef,
		}
	})

	s.Eventually(func(g Gomega) {
		for _, object := range s.threeOf(g) {
			g.Expect(object.GetLabels()).NotTo(HaveKey("tier"), object.GetName())
			g.Expect(object.GetAnnotations()).NotTo(HaveKey("example.com/note"))
			g.Expect(object.GetLabels()).To(HaveKey(clusterv1.MachineControlPlaneLabel))
		}

		machine := s.ControlPlaneMachines()[0]
		g.Expect(machine.Spec.Deletion.NodeDrainTimeoutSeconds).To(BeNil())
		g.Expect(machine.Spec.Taints).To(BeEmpty())
		g.Expect(machine.Annotations).To(HaveKey(controlplanev1.PreTerminateHookAnnotation))
	}).Should(Succeed())

	s.Expect(s.ControlPlaneMachines()).To(HaveLen(1), "nothing was rolled out")
	s.DeleteCluster()
}

// Each case leaves the control plane waiting for something that never comes. The plan must report the right reason, and
// deleting the Cluster must still remove everything.
//
// contract: a control plane can be deleted from any state.
func TestClusterCanBeDeletedFromAnyState(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		machines      infrav1.SimMachineSpec
		noTemplate    bool
		unprovisioned bool
	}{
		"nodes that never answer":    {machines: infrav1.SimMachineSpec{Faults: infrav1.Faults{Unreachable: true}}},
		"machines that never boot":   {machines: neverBoots},
		"no infrastructure template": {noTemplate: true},
		"no infrastructure":          {unprovisioned: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := parallel(t)

			cluster := clusterOn(infrav1.FidelityLight, test.machines, 1)
			reason := controlplanev1.PlanWaitingForMachineReason
			if test.noTemplate {
				cluster.ControlPlane(builder.These(replaced(test.machines, 1).Objects()[1:]))

				reason = controlplanev1.PlanWaitingForTemplateReason
			}

			objects := builder.These(cluster.Objects())
			if test.unprovisioned {
				// Mark the SimCluster as externally managed, so that it is never provisioned.
				objects[0].SetAnnotations(map[string]string{clusterv1.ManagedByAnnotation: "nobody"})

				reason = controlplanev1.PlanWaitingForInfrastructureReason
			}

			s.Create(objects)

			s.Eventually(func(g Gomega) { g.Expect(s.ControlPlane().Status.Plan.Reason).To(Equal(reason)) }).Should(Succeed())

			if test.noTemplate {
				s.Expect(s.ControlPlane().Status.Plan.Message).To(ContainSubstring("SimMachineTemplate cp does not exist"))
			}

			if reason == controlplanev1.PlanWaitingForMachineReason {
				s.Expect(s.ControlPlaneMachines()).To(HaveLen(1))
			} else {
				s.Expect(s.ControlPlaneMachines()).To(BeEmpty())
			}

			s.DeleteCluster()
		})
	}
}

// contract: nothing is done while the Cluster is paused.
func TestControlPlaneIsReconciledOnlyAfterItsClusterIsUnpaused(t *testing.T) {
	tier.OnlyLong(t) // CI has TestLabelsPropagateOnlyAfterTheClusterIsUnpaused.

	s := parallel(t, clusterOf(infrav1.FidelityLight, 1))
	s.bootstrappedOnce()

	cluster := &clusterv1.Cluster{}
	pause := func(paused bool) { s.Patch(cluster, "c", func() { cluster.Spec.Paused = new(paused) }) }

	pause(true)
	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.Status.Plan.Reason).To(Equal(controlplanev1.PlanPausedReason))
		g.Expect(play.Describe(tcp)).To(ContainSubstring("Paused=True"))
	}).Should(Succeed())

	before := s.ControlPlane().ResourceVersion
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold"}
	})
	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.ResourceVersion).NotTo(Equal(before))
		g.Expect(tcp.Status.ObservedGeneration).To(Equal(tcp.Generation))
	}).Should(Succeed())
	s.Consistently(func() map[string]string { return s.ControlPlaneMachines()[0].Labels }).WithTimeout(play.Quiet).ShouldNot(HaveKey("tier"))

	pause(false)
	s.Eventually(func() map[string]string { return s.ControlPlaneMachines()[0].Labels }).Should(HaveKey("tier"))
	s.DeleteCluster()
}

// The response to Bootstrap is lost. The node then reports existing etcd data, so the controller treats the earlier
// call as successful and proceeds.
//
// contract: etcd is bootstrapped once, even if the response is lost.
func TestLostBootstrapResponseDoesNotBootstrapAgain(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityLight, 1))
	s.Eventually(func(g Gomega) { g.Expect(s.ControlPlaneMachines()).To(HaveLen(1)) }).Should(Succeed())

	name := s.ControlPlaneMachines()[0].Name

	var node *talossim.Node

	s.Eventually(func(g Gomega) {
		machine, err := s.Machine(s.Ctx, s.Key(name))
		g.Expect(err).NotTo(HaveOccurred())

		node = machine.Node
		node.CrashAfter("Bootstrap")
	}).Should(Succeed())

	s.bootstrappedOnce()
	s.Expect(node.Calls()).To(ContainElement(And(HaveField("Method", "Bootstrap"), HaveField("Code", Not(Equal(codes.OK))))), "the answer was lost")
	s.DeleteCluster()
}
