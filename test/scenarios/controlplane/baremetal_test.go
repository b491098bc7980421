// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// As on Metal3, a machine is provisioned only once its Node exists, and there is no spare host.
func TestControlPlaneWorksOnBareMetalWithoutSpareHosts(t *testing.T) {
	s := parallel(t)

	const controlPlanes = 3

	hosts := tier.Pick[int32](4, 5)
	metal := builder.Sim{
		Fidelity: infrav1.FidelityFull, Hosts: hosts,
		MachineSpec: infrav1.SimMachineSpec{ProvisionedWhen: infrav1.ProvisionedWhenNodeRegistered},
	}

	var before []clusterv1.Machine

	s.Step("create", func() {
		s.Create(
			builder.Cluster(play.Cluster).On(metal).ControlPlane(replaced(metal.MachineSpec, controlPlanes)),
			builder.Workers(play.Cluster, "workers", hosts-controlPlanes).On(metal),
		)
		before = s.settled(3)
		s.available()
		s.Expect(before[0].Annotations).To(HaveKey(controlplanev1.HadAddressAnnotation))
		s.Eventually(s.talosconfigEndpoints).Should(ConsistOf(addressesOf(before)))
	})
	s.Step("upgrade Kubernetes on the same hosts", func() {
		s.change(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = "v1.36.2"
			tcp.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(0))
		})
		after := s.settled(3)
		s.Expect(names(after)).NotTo(ContainElement(BeElementOf(names(before))))
		s.Expect(addressesOf(after)).To(ConsistOf(addressesOf(before)))

		workers := &clusterv1.MachineDeployment{}
		s.Patch(workers, "workers", func() {
			workers.Spec.Template.Spec.Version = "v1.36.2"
			workers.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
			workers.Spec.Rollout.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
		})
		s.Eventually(func() []clusterv1.Machine { return s.Machines(int(hosts)) }).Should(HaveEach(HaveField("Spec.Version", "v1.36.2")))
		s.available()
	})
	s.Step("upgrade Talos in place", func() {
		if !tier.Long {
			return // CI has the story upgrade.
		}

		machines := names(s.Machines(int(hosts)))
		config := &bootstrapv1.TalosClusterConfig{}
		s.Patch(config, play.Cluster, func() {
			config.Spec.Talos.Version = "v1.14.2"
			config.Spec.Talos.Installer.Platform = "metal"
		})

		for _, name := range machines {
			s.Eventually(s.Node(name).Version).Should(Equal("v1.14.2"))
		}

		s.settled(3)
		s.Expect(names(s.Machines(int(hosts)))).To(ConsistOf(machines))
	})
	s.DeleteCluster()
}

func addressesOf(list []clusterv1.Machine) []string {
	addresses := make([]string, len(list))
	for i := range list {
		addresses[i] = play.Address(list[i])
	}

	return addresses
}

func (s *scenario) talosconfigEndpoints(g Gomega) []string {
	secret := &corev1.Secret{}
	g.Expect(s.Client.Get(s.Ctx, s.Key("c-talosconfig"), secret)).To(Succeed())

	talosconfig, err := clientconfig.FromBytes(secret.Data["talosconfig"])
	g.Expect(err).NotTo(HaveOccurred())

	return talosconfig.Contexts["c"].Endpoints
}
