// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Talos chooses the hostnames, and the platform reports a shared address for every node. The control plane still comes up, replaces the
// etcd leader's machine, and is deleted.
func TestControlPlaneWorksWithTalosGeneratedHostnamesAndASharedAddress(t *testing.T) {
	s := parallel(t)

	machines := infrav1.SimMachineSpec{Platform: infrav1.PlatformMetal, Faults: infrav1.Faults{VirtualAddress: virtual}}
	s.Create(builder.Cluster(play.Cluster).On(builder.Sim{Fidelity: infrav1.FidelityFull}).ControlPlane(replaced(machines, 3).With(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.TalosConfigSpec.Hostname.Source = bootstrapv1.HostnameSourceAutomatic
		tcp.Spec.TalosConfigSpec.Install = bootstrapv1.InstallSpec{Disk: "/dev/sda", Image: "ghcr.io/siderolabs/installer:" + builder.TalosVersion}
	})))

	all := s.settled(3)
	for i := range all {
		s.Expect(all[i].Status.NodeRef.Name).To(And(Not(BeEmpty()), Not(Equal(all[i].Name))))
	}

	leader := s.leader(all)
	s.Delete(&clusterv1.Machine{}, leader)
	s.settled(3)
	s.DeleteCluster()
}

// troubles lists faults to inject into one machine of a healthy control plane, with the expected messages. Faults that show only on a new
// connection, such as a different CA or a wrong clock, are in TestEveryStuckControlPlaneReportsItsCause.
var troubles = map[string]struct {
	faults infrav1.Faults
	words  []string
}{
	"overloaded":              {infrav1.Faults{DelayMilliseconds: 4000}, []string{"did not respond in time"}},
	"no response any more":    {infrav1.Faults{BlackHole: true}, []string{"check that the machine is powered on"}},
	"connections are refused": {infrav1.Faults{Unreachable: true}, []string{"connection refused"}},
}

// One of three machines gets a fault. The Machine and the plan report it, no other machine is disrupted, and everything recovers
// afterwards.
func TestFaultOnOneMachineIsReportedAndDisruptsNoOtherMachine(t *testing.T) {
	t.Parallel()

	for name, trouble := range troubles {
		t.Run(name, func(t *testing.T) {
			s := parallel(t, clusterOf(infrav1.FidelityInMemory, 3))

			there := names(s.settled(3))
			s.faults(there[1], trouble.faults)
			s.awaitTalosHealthy(there[1], metav1.ConditionUnknown, trouble.words...)
			s.Plans(controlplanev1.PlanMachineUnhealthyReason, append([]string{there[1]}, trouble.words...)...)
			s.AwaitCondition(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.AvailableCondition, metav1.ConditionTrue)
			s.held(there)

			s.faults(there[1], infrav1.Faults{})
			s.Expect(names(s.settled(3))).To(ConsistOf(there))
			s.goes()
		})
	}
}

func TestLabelsPropagateWhileMachineCreationFails(t *testing.T) {
	s := newScenario(t)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))
	first := s.settled(1)[0].Name

	s.Intercept(installation.ControlPlane, func(request play.Request) play.Fate {
		if request.Writes() && request.Resource == "simmachines" && request.Name != first {
			return play.Drop
		}

		return play.Pass
	})
	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Replicas = new(int32(3))
		tcp.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold"}
	})

	s.Eventually(s.ControlPlaneMachines).Should(ConsistOf(HaveField("Labels", HaveKeyWithValue("tier", "gold"))))
	s.Eventually(s.ControlPlane).Should(HaveField("Status.Plan", And(HaveField("Action", "CreateMachine"), HaveField("Message", ContainSubstring("SimMachine")))))
}

// Two TalosClusterConfigs could specify different ways to reach the nodes. The conflict is reported, and neither is used.
func TestConflictingClusterConfigsAreReported(t *testing.T) {
	const conflict = "TalosClusterConfigs a, c both target Cluster c"

	s := parallel(t, clusterOf(infrav1.FidelityInMemory, 1))
	machine := s.settled(1)[0].Name

	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	config.Spec.ClusterName = play.Cluster
	s.Create(builder.These{config})

	s.Eventually(s.ControlPlane).Should(HaveField("Status.Plan.Message", ContainSubstring(conflict)))
	s.AwaitCondition(&clusterv1.Machine{}, machine, controlplanev1.MachineTalosHealthyCondition, metav1.ConditionUnknown, conflict)
}
