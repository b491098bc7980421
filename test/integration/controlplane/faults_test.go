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
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Talos chooses the hostnames, and the platform reports a shared address for every node. The control plane still comes up, replaces the
// etcd leader's machine, and is deleted.
func TestControlPlaneWorksWithTalosGeneratedHostnamesAndASharedAddress(t *testing.T) {
	tier.OnlyLong(t)

	s := newScenario(t)
	t.Parallel()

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
	s.Gone(&clusterv1.Machine{}, leader)
	s.settled(3)
	s.deleteCluster()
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
// afterwards. All faults run concurrently, each on its own control plane, because an unreachable node is reported only after minutes.
func TestFaultOnOneMachineIsReportedAndDisruptsNoOtherMachine(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()

	all, machines := map[string]*scenario{}, map[string][]string{}

	for name := range troubles {
		all[name] = newScenario(t)
		all[name].Create(clusterOf(infrav1.FidelityInMemory, 3))
	}

	for name, trouble := range troubles {
		machines[name] = names(all[name].settled(3))
		all[name].faults(machines[name][1], trouble.faults)
	}

	for name, trouble := range troubles {
		t.Run(name, func(t *testing.T) {
			s, there := all[name].of(t), machines[name]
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
