// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/protobuf/types/known/emptypb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const unhealthy = controlplanev1.PlanMachineUnhealthyReason

// troubles are faults of a machine that has been healthy. Those that show only on a new connection are among the situations.
var troubles = map[string]struct {
	faults  talossim.Faults
	message string
}{
	"overloaded":              {talossim.Faults{Delay: 4 * time.Second}, "did not respond in time"},
	"no response any more":    {talossim.Faults{BlackHole: true}, "check that the machine is powered on"},
	"connections are refused": {talossim.Faults{Unreachable: true}, "connection refused"},
}

// Each entry of troubles keeps Ichor from reading the health of cp2. Its condition and the plan must name the cause,
// while the control plane stays available and no Machine is created or deleted (p.Holds).
func TestFaultOnOneMachineIsReportedAndDisruptsNoOtherMachine(t *testing.T) {
	t.Parallel()

	for name, trouble := range troubles {
		t.Run(name, func(t *testing.T) {
			bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
				all := p.Names()

				p.Node("cp2").SetFaults(trouble.faults)
				p.Shows("cp2", talosHealthy, metav1.ConditionUnknown, trouble.message)
				p.Plans(unhealthy, "cp2", trouble.message)
				p.Shows(bubble.ClusterName, controlplanev1.AvailableCondition, metav1.ConditionTrue)
				p.Holds(all...)

				p.Repair()
				p.Expect(p.Settled(3)).To(Equal(all))
			})
		})
	}
}

// The conditions must report a powered-off node and then a NOSPACE alarm, and clear when each ends. A scale-down must
// still work afterward. p.Shows waits for a condition of the control plane, and p.Settled for that many healthy
// Machines.
func TestControlPlaneRecoversFromAnOutageAndAnEtcdAlarm(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		p.Node("cp2").PowerOff()
		p.Shows(bubble.ClusterName, controlplanev1.MachinesReadyCondition, metav1.ConditionFalse, "cp2")
		p.Shows(bubble.ClusterName, controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionUnknown, "cp2")
		p.Shows(bubble.ClusterName, controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionUnknown, "cp2")
		p.Shows(bubble.ClusterName, controlplanev1.AvailableCondition, metav1.ConditionTrue)
		p.Repair()
		p.Settled(3)

		bubble.Must(p.Node("cp1").RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE))
		p.Shows(bubble.ClusterName, controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse, "NOSPACE")
		p.Plans(controlplanev1.PlanEtcdAlarmReason, "NOSPACE", "quota-backend-bytes")
		p.Talosctl("cp1", func(api machineapi.MachineServiceClient) error {
			_, err := api.EtcdAlarmDisarm(p.Ctx, &emptypb.Empty{})

			return err
		})
		p.Settled(3)

		p.Scale(1)
		p.Holds(p.Settled(1)...)
	})
}

// The plan must report a powered-off Machine at once. The Machine's own condition stays true for a grace period, and
// only then becomes unknown.
func TestPlanReportsAPoweredOffMachineImmediately(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Node("cp1").PowerOff()
		p.Plans(unhealthy)
		p.Expect(conditions.IsTrue(p.Machine("cp1"), talosHealthy)).To(BeTrue())

		p.Shows("cp1", talosHealthy, metav1.ConditionUnknown)
		p.Expect(conditions.GetReason(p.Machine("cp1"), talosHealthy)).To(Equal(controlplanev1.MachineConnectionDownReason))
	})
}

func TestPendingKubeletCSRIsReported(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.Node("cp1").SetFaults(talossim.Faults{KubeletCSRPending: true})
		p.Shows("cp1", controlplanev1.MachineAPIServerPodHealthyCondition, metav1.ConditionUnknown, "CertificateSigningRequest")
		p.Repair()
		p.Settled(1)
	})
}

// Two TalosClusterConfigs could specify different ways to reach the nodes, so neither is used.
func TestConflictingClusterConfigsAreReported(t *testing.T) {
	const conflict = "TalosClusterConfigs a, c both target Cluster c"

	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		config.Spec.ClusterName = bubble.ClusterName

		p.Create(config)
		p.Plans("", conflict)
		p.Shows("cp1", talosHealthy, metav1.ConditionUnknown, conflict)
	})
}

// loseStatus stops the manager, and drops what a move does not take along.
func loseStatus(p *bubble.ControlPlane) {
	p.KillManager()
	p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) { tcp.Status = controlplanev1.TalosControlPlaneStatus{} })
	p.EditMachines("", func(m *clusterv1.Machine) {
		m.Status.Conditions = nil
		m.Status.NodeRef = clusterv1.MachineNodeReference{}
	})
}

// After a restart with all status lost, the manager's first write must already report every readiness gate of a healthy
// Machine as true. It must not read Talos' events for that, because a node keeps only the latest ones.
func TestRestartedManagerKnowsNodeHealthImmediately(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		loseStatus(p)

		before := len(p.Node("cp1").Calls())

		p.RestartManagerAfter(bubble.Tick)

		// The first write must have all conditions. Reconciles are a second apart.
		p.Eventually(func() bool { return conditions.Has(p.Machine("cp1"), talosHealthy) }, time.Minute, 100*time.Millisecond).Should(BeTrue())

		machine := p.Machine("cp1")
		p.Expect(machine.Spec.ReadinessGates).NotTo(BeEmpty())

		for _, gate := range machine.Spec.ReadinessGates {
			p.Expect(conditions.IsTrue(machine, gate.ConditionType)).To(BeTrue(), gate.ConditionType)
		}

		p.Settled(1)
		p.Expect(p.Node("cp1").Calls()[before:]).NotTo(ContainElement(HaveField("Method", "Events")))
	})
}

// The objects are restored without their status and Ichor's records. The node that is off must not count as empty.
func TestRestoreWithAnUnreachableNodeDoesNotBootstrapAgain(t *testing.T) {
	t.Parallel()

	for name, replicas := range map[string]int{"the only node": 1, "one of three": 3} {
		t.Run(name, func(t *testing.T) {
			bubble.RunControlPlane(t, replicas, func(p *bubble.ControlPlane) {
				all := p.Names()

				p.Node("cp1").PowerOff()
				loseStatus(p)
				p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
					delete(tcp.Annotations, controlplanev1.BootstrapAnnotation)
				})
				p.EditMachines("", func(m *clusterv1.Machine) { delete(m.Annotations, controlplanev1.EtcdMembersAnnotation) })
				bubble.Edit(p.Cluster, secrets.BundleName(bubble.ClusterName), &corev1.Secret{}, func(bundle *corev1.Secret) {
					delete(bundle.Annotations, controlplanev1.BootstrapAnnotation)
				})
				p.StartManager()

				p.Holds(all...)
				p.Expect(p.Object().Status.Plan.Action).To(Equal("Wait"))

				p.Repair()
				p.Expect(p.Settled(replicas)).To(Equal(all))
				p.Expect(p.Object().Annotations).To(HaveKey(controlplanev1.BootstrapAnnotation))
			})
		})
	}
}

// contract: Machines without an owner are adopted.
func TestMachineWithoutAnOwnerIsAdopted(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.EditMachines("cp1", func(m *clusterv1.Machine) { m.OwnerReferences = nil })
		p.RunUntil("cp1 is adopted", func() bool { return metav1.IsControlledBy(p.Machine("cp1"), p.Object()) })
		p.Holds("cp1")
	})
}
