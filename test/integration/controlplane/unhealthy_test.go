// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// guest is the schematic with the QEMU guest agent, whose service waits forever on a machine without its device.
var (
	guest      = strings.Repeat("0e", 32)
	guestImage = "factory.talos.dev/metal-installer/" + guest + ":" + builder.TalosVersion
	schematics = map[string][]string{guest: {"siderolabs/qemu-guest-agent"}}
)

const guestService = "ext-qemu-guest-agent is waiting"

// Without a network plugin no Node becomes ready. Talos reports that, but it does not count as a failure.
//
// contract: a cluster without a network plugin gets all of its machines.
func TestControlPlaneScalesUpWithoutANetworkPlugin(t *testing.T) {
	s := parallel(t, clusterOn(infrav1.FidelityInMemory, infrav1.SimMachineSpec{Faults: infrav1.Faults{NodeNotReady: true}}, 1))
	s.upToDate(1)
	s.change(replicas(3))

	all := s.upToDate(3)
	s.Voters(all, 3)
	s.countBootstraps()

	for i := range all {
		s.awaitTalosHealthy(all[i].Name, metav1.ConditionTrue, "Install a network plugin", "is not ready")
	}

	for i := range all {
		s.faults(all[i].Name, infrav1.Faults{})
	}

	s.settled(3)
	s.DeleteCluster()
}

// An extension's service waits for a missing device. On nodes that have booted, that is reported and blocks nothing. Machines of a new
// template never finish booting, so the rollout stops at the first. With a fixed template it resumes, replacing the unhealthy machine
// first.
//
// contract: a Talos problem stops a rollout at its first machine, but does not block the correction.
func TestExtensionServiceThatBlocksBootStopsTheRolloutUntilFixed(t *testing.T) {
	s := parallel(t, clusterOn(infrav1.FidelityInMemory, infrav1.SimMachineSpec{Image: guestImage}, 3))

	old := names(s.settled(3))
	for _, name := range old {
		s.faults(name, infrav1.Faults{ServiceWaits: "qemu-guest-agent"})
	}

	s.template("waits", infrav1.SimMachineSpec{Image: guestImage, Faults: infrav1.Faults{ServiceWaits: "qemu-guest-agent"}})

	fresh := s.another(old)
	s.awaitTalosHealthy(fresh, metav1.ConditionFalse, "node is still booting", guestService, "Provide what they need")
	s.Plans(controlplanev1.PlanMachineUnhealthyReason, fresh, "TalosHealthy", guestService)

	for _, name := range old {
		s.awaitTalosHealthy(name, metav1.ConditionTrue, guestService)
	}

	s.held(append(slices.Clone(old), fresh))

	s.template("fixed", infrav1.SimMachineSpec{Image: guestImage})
	s.Gone(&clusterv1.Machine{}, fresh)
	s.Expect(names(s.ControlPlaneMachines())).To(ContainElements(old), "a machine was deleted before the unhealthy one")
	s.Expect(names(s.settled(3))).NotTo(ContainElements(old))
	s.DeleteCluster()
}

// While one of three Nodes is not ready, a scale-up creates no machine. After a template change, the unready Node's machine is replaced
// before the others.
func TestNotReadyNodeIsReplacedFirst(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 3))

	old := names(s.settled(3))
	s.faults(old[1], infrav1.Faults{NodeNotReady: true})
	s.awaitTalosHealthy(old[1], metav1.ConditionFalse, "is not ready")

	s.change(replicas(5))
	s.Plans(controlplanev1.PlanMachineUnhealthyReason, old[1], "TalosHealthy", "is not ready")
	s.held(old)

	s.change(replicas(3))
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(0))
	})
	s.template("other", infrav1.SimMachineSpec{})
	s.Gone(&clusterv1.Machine{}, old[1])
	s.Expect(names(s.ControlPlaneMachines())).To(ContainElements(old[0], old[2]), "a machine was deleted before the unhealthy one")
	s.Expect(names(s.settled(3))).NotTo(ContainElements(old))
	s.DeleteCluster()
}

// The only machine never finishes booting, and the user deletes it. A replacement is created before the old machine leaves etcd, although
// Talos is unhealthy on both.
func TestDeletedSoleMachineIsReplacedEvenIfTalosIsUnhealthy(t *testing.T) {
	s := parallel(t, clusterOn(infrav1.FidelityInMemory, infrav1.SimMachineSpec{Image: guestImage, Faults: infrav1.Faults{ServiceWaits: "qemu-guest-agent"}}, 1))
	s.Plans(controlplanev1.PlanMachineUnhealthyReason, "TalosHealthy", guestService)

	first := s.ControlPlaneMachines()[0].Name
	s.Delete(&clusterv1.Machine{}, first)
	s.Expect(s.Watch.Left(first)).To(BeTrue())

	second := names(s.ControlPlaneMachines())
	s.Expect(second).To(HaveLen(1))
	s.awaitTalosHealthy(second[0], metav1.ConditionFalse, "node is still booting", guestService)

	s.faults(second[0], infrav1.Faults{})
	s.settled(1)
	s.DeleteCluster()
}

// upToDate waits until there are the given number of machines and no pending action, regardless of their conditions.
func (s *scenario) upToDate(n int) []clusterv1.Machine {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		tcp := s.ControlPlane()
		g.Expect(tcp.Status.ObservedGeneration).To(Equal(tcp.Generation))
		g.Expect(tcp.Status.Plan.Action).To(Equal("None"), "%+v%s", tcp.Status.Plan, play.Describe(tcp))
		g.Expect(tcp.Status.Replicas).To(HaveValue(BeEquivalentTo(n)))
	}).Should(Succeed())

	return s.ControlPlaneMachines()
}

// awaitTalosHealthy waits for the expected TalosHealthy condition on a Machine.
func (s *scenario) awaitTalosHealthy(name string, status metav1.ConditionStatus, words ...string) {
	s.t.Helper()
	s.AwaitCondition(&clusterv1.Machine{}, name, controlplanev1.MachineTalosHealthyCondition, status, words...)
}

// faults sets a simulated machine's faults through its spec.
func (s *scenario) faults(name string, faults infrav1.Faults) {
	s.t.Helper()

	object := &infrav1.SimMachine{}
	s.Patch(object, name, func() { object.Spec.Faults = faults })
}

// template switches the control plane to another infrastructure template.
func (s *scenario) template(name string, machines infrav1.SimMachineSpec) {
	s.t.Helper()
	s.Create(builder.These{builder.Sim{MachineSpec: machines}.Template(name)})
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = name
	})
}

// another waits for a control-plane Machine whose name is not in some, and returns its name.
func (s *scenario) another(some []string) string {
	s.t.Helper()

	var out string

	s.Eventually(func() string {
		for _, name := range names(s.ControlPlaneMachines()) {
			if !slices.Contains(some, name) {
				out = name
			}
		}

		return out
	}).ShouldNot(BeEmpty(), "no machine was created in addition to %v", some)

	return out
}

// held checks that the control plane takes no further action, and that these Machines exist and are not being deleted.
func (s *scenario) held(all []string) {
	s.t.Helper()
	s.Steady()

	list := s.ControlPlaneMachines()
	s.Expect(names(list)).To(ConsistOf(all))

	for i := range list {
		s.Expect(list[i].DeletionTimestamp).To(BeNil(), list[i].Name)
	}

	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed())
}

// The Machine's conditions stay unchanged for the grace period, but status.plan reports the outage at once.
func TestPlanReportsAPoweredOffMachineImmediately(t *testing.T) {
	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 1))
	name := s.settled(1)[0].Name

	s.Watch.Pause(invariants.Quorum)
	s.Power(name, infrav1.PowerOff)
	s.Plans(controlplanev1.PlanMachineUnhealthyReason)
	s.Expect(s.machineCondition(name, controlplanev1.MachineTalosHealthyCondition)).To(HavePrefix("True"))

	machine := &clusterv1.Machine{}
	s.AwaitCondition(machine, name, controlplanev1.MachineTalosHealthyCondition, metav1.ConditionUnknown)
	s.Expect(conditions.GetReason(machine, controlplanev1.MachineTalosHealthyCondition)).To(Equal(controlplanev1.MachineConnectionDownReason))
}

// A Talos node keeps only its latest events, so the health check must not depend on them, however long ago the node booted.
func TestRestartedManagerKnowsNodeHealthImmediately(t *testing.T) {
	s := newScenario(t)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))
	machine := s.settled(1)[0]
	node := s.Node(machine.Name)

	s.Expect(s.StopManager(installation.ControlPlane)).To(Succeed())
	s.loseStatus()

	before := len(node.Calls())

	var firstWrite atomic.Pointer[[]byte]

	s.Intercept(installation.ControlPlane, func(request play.Request) play.Fate {
		if request.Resource == "machines/status" {
			firstWrite.CompareAndSwap(nil, &request.Body)
		}

		return play.Pass
	})
	s.settled(1)

	written := &clusterv1.Machine{}
	s.Expect(json.Unmarshal(*firstWrite.Load(), written)).To(Succeed())
	s.Expect(machine.Spec.ReadinessGates).NotTo(BeEmpty())

	for _, gate := range machine.Spec.ReadinessGates {
		s.Expect(conditions.IsTrue(written, gate.ConditionType)).To(BeTrue(), "after one reconcile: %s", play.Describe(written))
	}

	s.Expect(node.Calls()[before:]).NotTo(ContainElement(HaveField("Method", "Events")))
}
