// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Talos chooses the hostnames, and the platform reports a shared address for every node. The control plane still comes
// up, replaces the etcd leader's machine, and is deleted.
func TestControlPlaneWorksWithTalosGeneratedHostnamesAndASharedAddress(t *testing.T) {
	tier.OnlyLong(t) // CI has TestEtcdLeaderWithAnotherHostnameAndASharedAddressIsReplaced.

	s := parallel(t)

	machines := infrav1.SimMachineSpec{Platform: infrav1.PlatformMetal, Faults: infrav1.Faults{VirtualAddress: "127.255.255.1"}}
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
