// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A Machine is deleted and replaced only after its etcd member is removed, whether or not the member can leave by itself. The controller
// does not wait for a member that is already gone. The machines run no Kubernetes, so there is nothing to drain.
//
// contract: the pre-terminate hook is held until the Machine's member has left etcd.
func TestMachineIsDeletedOnlyAfterItsEtcdMemberIsRemoved(t *testing.T) {
	t.Parallel()

	tests := map[string]func(*talossim.Node){
		"it leaves":                  func(*talossim.Node) {},
		"it leaves, and dies of it":  func(n *talossim.Node) { n.CrashAfter("EtcdLeaveCluster") },
		"it dies before it has left": func(n *talossim.Node) { n.CrashBefore("EtcdLeaveCluster") },
		"it cannot leave":            func(n *talossim.Node) { n.SetFaults(talossim.Faults{LeaveFails: "etcdserver: unhealthy cluster"}) },
		"its node is dead":           func(n *talossim.Node) { n.PowerOff() },
		"its node does not answer":   func(n *talossim.Node) { n.SetFaults(talossim.Faults{Unreachable: true}) },
	}

	for name, spoil := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newScenario(t)
			s.play(situation{})
			s.bootstrappedOnce()
			s.add(second, infrav1.Faults{})
			s.hasVote(second)
			s.add(odd, infrav1.Faults{})
			s.hasVote(odd)
			s.initialized()
			s.link(odd)

			node := s.Node(second)
			member := node.EtcdMemberID()
			spoil(node)
			s.goesAlone(second, member)

			s.Eventually(func() []string { return names(s.ControlPlaneMachines()) }).Should(And(HaveLen(3), Not(ContainElement(second))), "no replacement was created")
			s.countBootstraps()
			s.goes()
		})
	}
}

// While scaling from one to three, a user deletes the second machine, whose node is up and waiting to join etcd.
//
// contract: a node that has not joined etcd does not join after its Machine's hook is removed.
func TestMachineDeletedWhileStartingNeverJoinsEtcd(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityFull, 1))
	first := s.settled(1)[0].Name

	// Machines of this template do not join until their time is synchronized.
	s.Create(builder.These{builder.Sim{MachineSpec: infrav1.SimMachineSpec{Faults: infrav1.Faults{TimeUnsynced: true}}}.Template("timeless")})
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Replicas = new(int32(3))
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.OnDeleteRollout
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "timeless"
	})

	coming := ""

	s.Eventually(func(g Gomega) {
		list := s.ControlPlaneMachines()
		g.Expect(list).To(HaveLen(2))

		coming = list[1].Name
		g.Expect(s.machineCondition(coming, controlplanev1.MachineEtcdMemberHealthyCondition)).To(ContainSubstring("no etcd member"))
	}).Should(Succeed())

	node := s.Node(coming)
	s.Expect(node.EtcdMemberID()).To(BeZero())

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "cp"
	})
	s.Delete(&clusterv1.Machine{}, coming)
	s.Expect(node.CallCount("Shutdown")).To(Equal(1))
	s.Expect(node.EtcdMemberID()).To(BeZero())

	s.Expect(names(s.settled(3))).To(And(ContainElement(first), Not(ContainElement(coming))))
	s.DeleteCluster()
}

// goesAlone deletes a Machine, and checks that its infrastructure remains while its etcd member is listed.
func (s *scenario) goesAlone(name string, member uint64) {
	s.t.Helper()

	machine := &clusterv1.Machine{}
	s.Annotate(machine, name, clusterv1.ExcludeNodeDrainingAnnotation, "")
	s.Annotate(machine, name, clusterv1.ExcludeWaitForNodeVolumeDetachAnnotation, "")
	s.Expect(s.Client.Delete(s.Ctx, machine)).To(Succeed())

	first := s.Node(s.first())

	s.Eventually(func(g Gomega) {
		infrastructure := &infrav1.SimMachine{}
		err := s.Client.Get(s.Ctx, s.Key(name), infrastructure)
		going := apierrors.IsNotFound(err) || !infrastructure.DeletionTimestamp.IsZero()

		view, asked := first.AskEtcd(s.Ctx)
		if asked == nil && going {
			for _, each := range view.Members {
				s.Expect(each.GetId()).NotTo(Equal(member), "the machine is deleted while its member is listed")
			}
		}

		g.Expect(apierrors.IsNotFound(s.Client.Get(s.Ctx, s.Key(name), machine))).To(BeTrue(), "Machine %s is there", name)
	}).Should(Succeed())

	s.Eventually(func(g Gomega) {
		view, err := first.AskEtcd(s.Ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(slices.ContainsFunc(view.Members, func(m *machineapi.EtcdMember) bool { return m.GetId() == member })).To(BeFalse())
	}).Should(Succeed())
}
