// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

const mapCount = `vm.max_map_count: "262144"`

// mapCountPatch returns a TalosConfigPatch that applies only to the machines that reference it.
func mapCountPatch() *builder.PatchBuilder {
	return builder.PoolPatch("map-count", builder.Sysctl("vm.max_map_count", "262144"))
}

// contract: the objects that Cluster API clones from a template yield bootstrap data, and are deleted with their
// Machines.
// contract: a TalosConfig's Ready condition becomes its Machine's BootstrapConfigReady.
func TestMachineDeploymentScalesAndRollsOut(t *testing.T) {
	s := parallel(t)

	// Pause the invariant that limits disrupted Machines, because Cluster API deletes several workers at once.
	s.Watch.Pause(invariants.Disturbances)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1), builder.Workers("c", "workers", tier.Pick[int32](2, 10)))
	s.settled(1)

	before := s.workers(builder.KubernetesVersion, nil)
	token := s.machineToken()
	for _, name := range before {
		s.Expect(s.configOf(name)).To(And(ContainSubstring("hostname: "+name+"\n"), ContainSubstring(token)), name)
		s.AwaitCondition(&clusterv1.Machine{}, name, clusterv1.MachineBootstrapConfigReadyCondition, metav1.ConditionTrue)
	}

	s.Step("scale down", func() {
		identities := s.dataSecrets(s)
		s.scaleWorkers(tier.Pick[int32](1, 2))

		for _, name := range s.workers(builder.KubernetesVersion, nil) {
			s.Expect(s.dataSecrets(s)).To(HaveKeyWithValue(name, identities[name]), "a remaining Machine keeps its Secret")
		}
	})
	s.Step("a new template replaces the Machines", func() {
		template := &bootstrapv1.TalosConfigTemplate{ObjectMeta: metav1.ObjectMeta{Name: "workers-2"}}
		template.Spec.Template.Spec.Hostname.Source = bootstrapv1.HostnameSourceMachineName
		template.Spec.Template.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "map-count"}}
		s.Create(mapCountPatch(), builder.These{template})

		deployment := &clusterv1.MachineDeployment{}
		s.Patch(deployment, "workers", func() { deployment.Spec.Template.Spec.Bootstrap.ConfigRef.Name = template.Name })

		for _, name := range s.workers(builder.KubernetesVersion, before) {
			s.Expect(s.configOf(name)).To(ContainSubstring(mapCount), name)
		}
	})
	s.Step("scaling to zero leaves only the control plane's objects", func() {
		s.scaleWorkers(0)
		s.Eventually(func(g Gomega) {
			configs := &bootstrapv1.TalosConfigList{}
			g.Expect(s.Client.List(s.Ctx, configs, client.InNamespace(s.Namespace))).To(Succeed())
			g.Expect(configs.Items).To(HaveLen(1))
			g.Expect(s.dataSecrets(g)).To(HaveLen(1))
		}).Should(Succeed())
		s.Expect(s.machineToken() == token).To(BeTrue(), "the cluster's secrets outlive its workers")
	})
	s.DeleteCluster()
}

// contract: a MachinePool has one TalosConfig for all instances, with its template's version, and Cluster API passes on
// its data.
// contract: a MachinePool's Secret is updated in place when an input changes, so new instances boot with the current
// inputs.
func TestMachinePoolBootsFromOneConfig(t *testing.T) {
	tier.OnlyLong(t) // CI has TestMachinePoolSecretIsUpdatedWhenItsInputsChange, and a pool in TestMovePreservesSecretsAndRestoresStatus.

	s := parallel(t)
	s.Watch.Pause(invariants.Disturbances)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))

	pool := s.createPool(2)

	before := &corev1.Secret{}
	after := &corev1.Secret{}
	s.Expect(s.Client.Get(s.Ctx, s.Key("pool"), before)).To(Succeed())
	scale := func(replicas int32) []string {
		s.Patch(pool, "pool", func() { pool.Spec.Replicas = &replicas })
		ids := s.poolRuns(int(replicas)).Spec.ProviderIDList
		s.Expect(s.Client.Get(s.Ctx, s.Key("pool"), after)).To(Succeed())

		return ids
	}

	old := scale(3)
	s.Expect(after.ResourceVersion).To(Equal(before.ResourceVersion), "the number of instances is not an input")

	s.Create(builder.Patch("c", "spot", builder.Sysctl("vm.max_map_count", "262144")).Pool(poolLabel, "spot"))
	s.Eventually(s.configOf).WithArguments("pool").Should(ContainSubstring(mapCount))

	for _, id := range scale(4) {
		patched := strings.Contains(string(s.Farm.Machine(id).Node.Config()), mapCount)
		s.Expect(patched).To(Equal(!slices.Contains(old, id)), "only the new instance has the patch: %s", id)
	}

	s.Expect(after.UID).To(Equal(before.UID))
	s.DeleteCluster()
}

// contract: a TalosConfigTemplate works in a ClusterClass: the topology controller's dry runs are accepted, and only a
// change creates a new template.
func TestConfigTemplateWorksInAClusterClass(t *testing.T) {
	tier.OnlyLong(t) // CI has TestTopologyUpgradePassesThroughEachMinor.

	s := parallel(t)
	s.class("InMemory", nil)
	s.Create(ofClass(builder.KubernetesVersion, builder.TalosVersion), mapCountPatch())
	s.awaitControlPlane()
	s.settled(1)

	before := s.workers(builder.KubernetesVersion, nil)
	s.untouched()

	s.Expect(s.topology(patchWorkers)).To(Succeed())

	after := s.workers(builder.KubernetesVersion, before)
	s.runsFromANewTemplate(after[0])

	s.untouched()
	s.Expect(s.workers(builder.KubernetesVersion, nil)).To(Equal(after), "the rollout ends")
	s.DeleteCluster()
}

func patchWorkers(topology *clusterv1.Topology) {
	topology.Variables = append(topology.Variables, clusterv1.ClusterVariable{
		Name: "workerPatches", Value: apiextensionsv1.JSON{Raw: []byte(`[{"name": "map-count"}]`)},
	})
}

// runsFromANewTemplate checks the result of patchWorkers.
func (s *scenario) runsFromANewTemplate(worker string) {
	s.t.Helper()
	s.Expect(s.configOf(worker)).To(ContainSubstring(mapCount))

	templates := &bootstrapv1.TalosConfigTemplateList{}
	s.Eventually(func() ([]bootstrapv1.TalosConfigTemplate, error) {
		err := s.Client.List(s.Ctx, templates, client.InNamespace(s.Namespace))

		return templates.Items, err
	}).Should(HaveLen(2), "the old template is deleted with its MachineSet")
}

const poolLabel = "node.cluster.x-k8s.io/pool"

// createPool creates a MachinePool whose label propagates to its Nodes, and waits for them. It first waits for the control plane:
// until that is initialized, Cluster API does not watch a pool's Nodes, and can miss them until its next resync.
func (s *scenario) createPool(replicas int32) *clusterv1.MachinePool {
	s.t.Helper()

	s.AwaitCondition(&clusterv1.Cluster{}, "c", clusterv1.ClusterControlPlaneInitializedCondition, metav1.ConditionTrue)
	s.Create(builder.Pool("c", "pool", replicas).Label(poolLabel, "spot").Config(func(config *bootstrapv1.TalosConfigSpec) {
		config.Hostname.Source = bootstrapv1.HostnameSourceAutomatic
	}))

	pool := s.poolRuns(int(replicas))
	s.Expect(pool.Spec.Template.Spec.Bootstrap.DataSecretName).To(HaveValue(Equal("pool")))
	s.Expect(s.configOf("pool")).To(containing([]string{poolLabel + ": spot", ":" + builder.KubernetesVersion, "auto: stable"}))

	return pool
}

// poolRuns waits until the MachinePool has the given number of instances, each with a Node.
func (s *scenario) poolRuns(count int) *clusterv1.MachinePool {
	s.t.Helper()

	pool := &clusterv1.MachinePool{}
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key("pool"), pool)).To(Succeed())
		g.Expect(pool.Status.Initialization.BootstrapDataSecretCreated).To(HaveValue(BeTrue()), play.Describe(pool))
		g.Expect(pool.Spec.ProviderIDList).To(HaveLen(count))
		g.Expect(pool.Status.NodeRefs).To(HaveLen(count), play.Describe(pool))
	}).Should(Succeed())

	return pool
}

func (s *scenario) scaleWorkers(replicas int32) {
	deployment := &clusterv1.MachineDeployment{}
	s.Patch(deployment, "workers", func() { deployment.Spec.Replicas = &replicas })
}

// dataSecrets returns the UIDs of the bootstrap data Secrets, by name.
func (s *scenario) dataSecrets(g Gomega) map[string]string {
	list := &corev1.SecretList{}
	g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

	found := map[string]string{}

	for _, secret := range list.Items {
		if owner := metav1.GetControllerOf(&secret); owner != nil && owner.Kind == "TalosConfig" {
			found[secret.Name] = string(secret.UID)
		}
	}

	return found
}

// machineToken returns the token in the cluster's secrets bundle with which machines join.
func (s *scenario) machineToken() string {
	s.t.Helper()

	secret := play.Get(s, secrets.BundleName("c"), &corev1.Secret{})

	bundle, _, err := secrets.FromSecret(secret, nil)
	s.Expect(err).NotTo(HaveOccurred())

	return bundle.TrustdInfo.Token
}
