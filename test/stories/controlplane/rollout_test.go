// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

type spec = controlplanev1.TalosControlPlaneSpec

var (
	serviceWaits = talossim.Faults{ServiceWaits: bubble.Extension}
	guestService = "ext-" + bubble.Extension + " is waiting"
)

func withoutSurge(s *spec) { s.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(0)) }

func setVersion(p *bubble.ControlPlane, version string) {
	p.Change(func(s *spec) { s.Version = version })
}

// replaced waits until none of the old Machines is left.
func replaced(p *bubble.ControlPlane, old []string) []string {
	p.T.Helper()

	now := p.Settled(len(old))
	p.Expect(now).NotTo(ContainElement(BeElementOf(old)))

	return now
}

func TestControlPlaneScalesToFiveAndBackToOne(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Scale(3)
		p.Expect(p.Settled(3)).To(ContainElement("cp1"))

		for _, replicas := range []int32{5, 3, 1} {
			p.Scale(replicas)
			p.Settled(int(replicas))
		}
	})
}

// A new Kubernetes version replaces three Machines with a surge of one, so there are never more than four. A new
// infrastructure template then replaces them without surge, so there are never more than three.
func TestRolloutReplacesMachinesOneByOne(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		old := p.Names()
		most := 4
		p.EachTick(func() { p.Expect(len(p.Machines())).To(BeNumerically("<=", most)) })

		setVersion(p, bubble.KubernetesNext)
		old = replaced(p, old)
		most = 3
		p.Expect(p.Machines()).To(HaveEach(HaveField("Spec.Version", bubble.KubernetesNext)))

		p.Change(withoutSurge)
		p.UseTemplate("other", bubble.Template{})
		replaced(p, old)
	})
}

// With OnDelete, an outdated Machine stays until the user deletes it, and is then replaced before its etcd member
// leaves. After a switch to RollingUpdate, rollout.after replaces the Machine at that time, and not before. p.Holds
// checks that exactly the named Machines stay.
func TestOnDeleteKeepsOutdatedMachinesUntilDeleted(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Change(func(s *spec) {
			s.Rollout.Strategy.Type = controlplanev1.OnDeleteRollout
			s.Version = bubble.KubernetesNext
		})
		p.Plans(controlplanev1.PlanOnDeleteReason, "cp1")
		p.Holds("cp1")
		p.Expect(p.Object().Status.UpToDateReplicas).To(HaveValue(BeEquivalentTo(0)))

		p.DeleteMachine("cp1")
		p.Gone("cp1")

		second := p.Settled(1)[0]
		p.Expect(p.Machine(second).Spec.Version).To(Equal(bubble.KubernetesNext))
		p.Expect(p.Watch.Left("cp1")).To(BeTrue())

		p.Change(func(s *spec) {
			s.Rollout.Strategy.Type = controlplanev1.RollingUpdateRollout
			s.Rollout.After = metav1.NewTime(time.Now().Add(2 * time.Minute))
		})
		p.Holds(second)
		p.Gone(second)
		p.Settled(1)
	})
}

// The first machine of a minor upgrade never becomes healthy. Once the version is reverted, only that machine is deleted.
//
// contract: an upgrade that fails on its first machine can be reverted.
func TestFailedUpgradeCanBeReverted(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		faults  talossim.Faults
		reason  string
		message []string
		voters  int
	}{
		"it never boots": {
			faults: talossim.Faults{BootFails: ":" + bubble.TalosFirst}, reason: controlplanev1.PlanWaitingForMachineReason, message: []string{"has no Node yet"}, voters: 3,
		},
		"it stays a learner": {faults: talossim.Faults{EtcdNeverCatchesUp: true}, reason: controlplanev1.PlanWaitingForMachineReason, message: []string{"is a learner"}, voters: 3},
		"it votes, and its kubelet is unhealthy": {
			faults: talossim.Faults{NeverReady: ":" + bubble.TalosFirst}, reason: unhealthy, message: []string{"TalosHealthy", "kubelet"}, voters: 4,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
				old := p.Names()
				version := p.Object().Spec.Version

				p.UseTemplate(bubble.FirstTemplate, faulty(test.faults))
				setVersion(p, bubble.KubernetesNext)

				fresh := p.Added(3)
				p.Plans(test.reason, append(test.message, fresh)...)
				p.Holds(append(old, fresh)...)
				p.Expect(bubble.Count(p.Nodes(""), func(node *talossim.Node) bool { return votes(p, node) })).To(Equal(test.voters))

				p.UseTemplate(bubble.FirstTemplate, bubble.Template{})
				setVersion(p, version)
				p.Gone(fresh)
				p.Expect(p.Settled(3)).To(Equal(old))

				setVersion(p, bubble.KubernetesNext)
				replaced(p, old)
			})
		})
	}
}

func votes(p *bubble.ControlPlane, node *talossim.Node) bool {
	for _, member := range p.Etcd().Members {
		if member.GetId() == node.EtcdMemberID() {
			return !member.GetIsLearner()
		}
	}

	return false
}

// Without a network plugin no Node becomes ready. Talos reports that, but it does not count as a failure.
//
// contract: a cluster without a network plugin gets all of its machines.
func TestControlPlaneScalesUpWithoutANetworkPlugin(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Node("cp1").SetFaults(bubble.NotReady)
		p.UseTemplate(bubble.FirstTemplate, faulty(bubble.NotReady))
		p.Shows("cp1", talosHealthy, metav1.ConditionTrue, "Install a network plugin", "is not ready")

		p.Scale(3)
		p.Added(2)

		for _, name := range p.Names() {
			p.Shows(name, talosHealthy, metav1.ConditionTrue, "Install a network plugin", "is not ready")
			p.Shows(name, memberHealthy, metav1.ConditionTrue)
		}

		p.Repair()
		p.Settled(3)
	})
}

// An extension's service waits for a missing device. On a node that has booted, that blocks nothing. A new one never
// finishes booting.
//
// contract: a Talos problem stops a rollout at its first machine, but does not block the correction.
func TestExtensionServiceThatBlocksBootStopsTheRolloutUntilFixed(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Scale(3) // New machines have the extension.

		old := p.Settled(3)
		p.Node(old[1]).SetFaults(serviceWaits)
		p.Shows(old[1], talosHealthy, metav1.ConditionTrue, guestService)

		p.UseTemplate("waits", faulty(serviceWaits))

		fresh := p.Added(3)
		p.Shows(fresh, talosHealthy, metav1.ConditionFalse, "node is still booting", guestService, "Provide what they need")
		p.Plans(unhealthy, fresh, "TalosHealthy", guestService)
		p.Holds(append(slices.Clone(old), fresh)...)

		p.UseTemplate("fixed", bubble.Template{})
		p.Gone(fresh)
		p.Expect(p.Names()).To(ContainElements(old), "a machine was deleted before the unhealthy one")
		replaced(p, old)
	})
}

// No Machine is added while the Node of cp2 is not ready. A rollout must still be able to proceed, and must delete cp2
// before a healthy Machine.
func TestNotReadyNodeHoldsAScaleUpAndIsReplacedFirst(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		old := p.Names()

		p.Node("cp2").SetFaults(bubble.NotReady)
		p.Shows("cp2", talosHealthy, metav1.ConditionFalse, "is not ready")
		p.Scale(5)
		p.Plans(unhealthy, "cp2", "TalosHealthy", "is not ready")
		p.Holds(old...)

		p.Scale(3)
		p.Change(withoutSurge)
		p.UseTemplate("other", bubble.Template{})
		p.Gone("cp2")
		p.Expect(p.Names()).To(ContainElements("cp1", "cp3"), "a machine was deleted before the unhealthy one")
		replaced(p, old)
	})
}
