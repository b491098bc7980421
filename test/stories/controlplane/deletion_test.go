// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// In each case, cp2 is deleted and its node behaves as the name says. Its member must leave or be removed after the
// drain (Watch.Left), and only cp2 may be replaced. The bubble fails the test if a machine is destroyed while its
// member is listed.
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
			bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
				spoil(p.Node("cp2"))
				p.DeleteMachine("cp2")
				p.Gone("cp2")
				p.Expect(p.Settled(3)).To(ContainElements("cp1", "cp3"))
				p.Expect(p.Watch.Left("cp2")).To(BeTrue())
			})
		})
	}
}

// Ichor must match an etcd member to its Machine even if the hostname differs from the Machine's name, and all Machines
// report one shared address. The test makes such a Machine the leader of three, and deletes it. The control plane must
// become healthy again.
func TestEtcdLeaderWithAnotherHostnameAndASharedAddressIsReplaced(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.UseTemplate(bubble.FirstTemplate, bubble.Template{SharedAddress: virtual, Faults: talossim.Faults{Hostname: "talos-x1y-z2"}})
		p.DeleteMachine("cp1")
		p.Gone("cp1")

		leader := p.Settled(1)[0]
		p.Expect(p.Machine(leader).Status.NodeRef.Name).To(Equal("talos-x1y-z2"))

		p.UseTemplate(bubble.FirstTemplate, bubble.Template{SharedAddress: virtual})
		p.Scale(3)
		p.Settled(3)
		p.Expect(p.Etcd().Leader).To(Equal(p.Node(leader).EtcdMemberID()))

		p.DeleteMachine(leader)
		p.Gone(leader)
		p.Settled(3)
	})
}

// contract: a node that has not joined etcd does not join after its Machine's hook is removed.
func TestMachineDeletedWhileStartingNeverJoinsEtcd(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.UseTemplate(bubble.FirstTemplate, faulty(talossim.Faults{TimeUnsynced: true})) // It joins once its time is synchronized.
		p.Scale(3)

		coming := p.Added(1)
		p.Shows(coming, memberHealthy, metav1.ConditionFalse, "no etcd member")

		node := p.Node(coming)

		p.UseTemplate(bubble.FirstTemplate, bubble.Template{})
		p.DeleteMachine(coming)
		p.Gone(coming)
		p.Expect(node.CallCount("Shutdown")).To(Equal(1))
		p.Expect(node.EtcdMemberID()).To(BeZero())
		p.Expect(p.Settled(3)).To(ContainElement("cp1"))
	})
}

// A replacement is created before the old machine leaves etcd, although Talos is unhealthy on both.
func TestDeletedSoleMachineIsReplacedEvenIfTalosIsUnhealthy(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.UseTemplate(bubble.FirstTemplate, faulty(serviceWaits))

		for range 2 {
			old := p.Names()[0]
			p.DeleteMachine(old)
			p.Gone(old)
			p.Expect(p.Watch.Left(old)).To(BeTrue())
			p.Expect(p.Names()).To(HaveLen(1))
			p.Shows(p.Names()[0], talosHealthy, metav1.ConditionFalse, "node is still booting", guestService)
			p.Plans(unhealthy, "TalosHealthy", guestService)
		}

		p.Repair()
		p.Settled(1)
	})
}

// Some providers lose their Machines' addresses, for example in a move. Ichor must then reach the nodes at the
// addresses that it last recorded, so that it can still replace a deleted Machine.
func TestMachineIsReplacedAfterTheProviderLostAllAddresses(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		p.EditMachines("", func(m *clusterv1.Machine) {
			known := talos.MachineOf(m)
			m.Annotations[controlplanev1.LastKnownNodeAnnotation] = known.NextLastKnown(nil) // as node operations do
			m.Status.Addresses = nil
		})

		p.DeleteMachine("cp2")
		p.Gone("cp2")
		p.Expect(p.Settled(3)).To(ContainElements("cp1", "cp3"))
	})
}
