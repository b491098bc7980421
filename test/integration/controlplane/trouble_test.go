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
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Talos itself names the nodes, and their platform reports an address that they share beside their own. Neither keeps a control plane from coming
// up, from replacing the machine that leads etcd, or from going.
func TestNodesOfOtherNames(t *testing.T) {
	onlyLong(t)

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

// troubles are what may come over a machine of a control plane that is well, and the words in which it is told then. What shows with a new connection
// only, as another authority and a wrong clock do, is among the situations of TestWords.
var troubles = map[string]struct {
	faults infrav1.Faults
	words  []string
}{
	"overloaded":              {infrav1.Faults{DelayMilliseconds: 4000}, []string{"did not respond in time"}},
	"no response any more":    {infrav1.Faults{BlackHole: true}, []string{"check that the machine is powered on"}},
	"connections are refused": {infrav1.Faults{Unreachable: true}, []string{"connection refused"}},
}

// One of three machines gets into trouble. It is told on the Machine and by the plan, nobody is disturbed for it, and when it is over all is as it was.
// All troubles come at the same time, each over a control plane of its own: a node must be silent for minutes before that is told.
func TestTroubleOfOne(t *testing.T) {
	onlyLong(t)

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
			s.talosSays(there[1], metav1.ConditionUnknown, trouble.words...)
			s.Plans(controlplanev1.PlanMachineUnhealthyReason, append([]string{there[1]}, trouble.words...)...)
			s.Says(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.AvailableCondition, metav1.ConditionTrue)
			s.held(there)

			s.faults(there[1], infrav1.Faults{})
			s.Expect(names(s.settled(3))).To(ConsistOf(there))
			s.goes()
		})
	}
}
