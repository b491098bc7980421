// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// earlier is the Kubernetes minor version before builder.KubernetesVersion.
const earlier = "v1.35.4"

// The first machine of a minor upgrade never becomes healthy. The user reverts the version and that machine is deleted, while the old
// machines and quorum remain. The upgrade is then repeated with working machines.
//
// contract: an upgrade that fails on its first machine can be reverted.
func TestFailedUpgradeCanBeReverted(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		fidelity infrav1.Fidelity
		faults   infrav1.Faults
		reason   string
		message  []string

		// votes is true if the upgrade's failed machine is an etcd voter when the version is reverted. again repeats the upgrade.
		votes, again bool
	}{
		"it never boots": {
			fidelity: infrav1.FidelityInMemory, faults: neverBoots.Faults,
			reason: controlplanev1.PlanWaitingForMachineReason, message: []string{"has no Node yet"},
		},
		"it stays a learner": {
			fidelity: infrav1.FidelityFull, faults: infrav1.Faults{EtcdNeverCatchesUp: true},
			reason: controlplanev1.PlanWaitingForMachineReason, message: []string{"is a learner"}, again: true, // its kubelet still registers a Node
		},
		"it votes, and its kubelet is unhealthy": {
			fidelity: infrav1.FidelityFull, faults: infrav1.Faults{NeverReady: ":" + builder.TalosVersion},
			reason: controlplanev1.PlanMachineUnhealthyReason, message: []string{"TalosHealthy", "kubelet"}, votes: true, again: true,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := parallel(t)

			control := replaced(infrav1.SimMachineSpec{}, 3).With(func(tcp *controlplanev1.TalosControlPlane) { tcp.Spec.Version = earlier })
			s.Create(builder.Cluster("c").On(builder.Sim{Fidelity: test.fidelity}).ControlPlane(control))
			old := names(s.settled(3))

			s.Create(builder.These{builder.Sim{MachineSpec: infrav1.SimMachineSpec{Faults: test.faults}}.Template("broken")})
			s.upgrade(builder.KubernetesVersion, "broken")

			fresh := s.another(old)
			s.Plans(test.reason, append([]string{fresh}, test.message...)...)
			s.held(append([]string{fresh}, old...))

			if test.votes {
				s.Voters(s.ControlPlaneMachines(), 4)
			}

			s.upgrade(earlier, "cp")
			s.Gone(&clusterv1.Machine{}, fresh)
			s.Expect(names(s.settled(3))).To(ConsistOf(old))

			if test.again {
				s.upgrade(builder.KubernetesVersion, "cp")
				s.Expect(names(s.settled(3))).NotTo(ContainElements(old))
			}

			s.DeleteCluster()
		})
	}
}

// upgrade sets a new Kubernetes version and infrastructure template.
func (s *scenario) upgrade(version, template string) {
	s.t.Helper()

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Version = version
		tcp.Spec.MachineTemplate.Spec.InfrastructureRef.Name = template
	})
}
