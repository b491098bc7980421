// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/ipamsim"
)

func (s *scenario) addressPatch() *builder.PatchBuilder {
	return builder.Patch("c", "addresses").Pool(clusterv1.MachineDeploymentNameLabel, "workers").With(func(patch *bootstrapv1.TalosConfigPatch) {
		s.Expect(yaml.UnmarshalStrict([]byte(`
values: Enabled
documents:
- kind: DummyLinkConfig
  dummyLinkConfig:
    name: data
    addresses: [{address: $(ipam.data.address)/$(ipam.data.prefix)}]
    routes: [{destination: 203.0.113.0/24, gateway: $(ipam.data.gateway)}]`), &patch.Spec)).To(Succeed())
	})
}

// addressed plays the IPAM provider until exactly that many addresses are allocated, and requires that each worker's
// config has its own.
func (s *scenario) addressed(workers int) map[string]string {
	s.t.Helper()

	var allocated map[string]string

	s.Eventually(func() (_ map[string]string, err error) {
		allocated, err = ipamsim.Allocate(s.Ctx, s.Client, s.Namespace)

		return allocated, err
	}).Should(HaveLen(workers))

	names := s.workers(builder.KubernetesVersion, nil)
	s.Expect(names).To(HaveLen(workers))

	for _, name := range names {
		for _, text := range []string{"address: " + allocated[name+"-data"] + "/24\n", "gateway: " + ipamsim.Gateway + "\n"} {
			s.Expect(strings.Contains(s.configOf(name), text)).To(BeTrue(), "%s lacks %s", name, text)
		}
	}

	return allocated
}

// Each worker claims a static address from an IPAM pool, which a patch puts into its config. Workers must keep their
// addresses while the MachineDeployment scales, and deleting the cluster must release all. s.addressed allocates
// addresses until that many workers have one, and returns them by claim.
func TestMachineDeploymentScalesWithAddressesFromAPool(t *testing.T) {
	s := parallel(t)
	few := tier.Pick(1, 2)
	many := tier.Pick(2, 5)
	s.Watch.Pause(invariants.Disturbances) // Cluster API deletes several workers at once.
	s.Create(s.addressPatch(), clusterOf(infrav1.FidelityInMemory, 1), builder.Workers("c", "workers", int32(few)).Config(ipamsim.Claim))
	s.settled(1)

	s.Step("a Machine without its address waits, and the patch stays valid", func() {
		s.Eventually(func(g Gomega) {
			configs := &bootstrapv1.TalosConfigList{}
			g.Expect(s.Client.List(s.Ctx, configs, client.InNamespace(s.Namespace))).To(Succeed())
			g.Expect(configs.Items).To(ContainElement(HaveField("Status.Conditions", ContainElement(And(
				HaveField("Reason", bootstrapv1.TalosConfigWaitingForAddressReason), HaveField("Message", ContainSubstring("InClusterIPPool nodes")))))))
		}).Should(Succeed())
		s.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, "addresses", "Valid", metav1.ConditionTrue)
	})

	first := s.addressed(few)

	s.scaleWorkers(int32(many))
	all := s.addressed(many)

	for claim, address := range first {
		s.Expect(all).To(HaveKeyWithValue(claim, address))
	}

	s.Step("node operations render what the nodes have booted with", func() {
		s.Eventually(func(g Gomega) {
			patch := &bootstrapv1.TalosConfigPatch{}
			g.Expect(s.Client.Get(s.Ctx, s.Key("addresses"), patch)).To(Succeed())
			g.Expect(patch.Status.Machines.Applied).To(HaveValue(BeEquivalentTo(many)))
		}).Should(Succeed())
		s.Plans(controlplanev1.PlanUpToDateReason)
	})

	s.scaleWorkers(int32(few))
	s.Expect(slices.Collect(maps.Values(all))).To(ContainElements(slices.Collect(maps.Values(s.addressed(few)))))

	s.DeleteCluster()
	s.Eventually(func() (map[string]string, error) { return ipamsim.Allocate(s.Ctx, s.Client, s.Namespace) }).Should(BeEmpty())
}
