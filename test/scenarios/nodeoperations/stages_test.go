// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

const (
	sharedSysctl = "vm.max_map_count"
	patchRelease = "v1.35.6"
)

// Production follows a cluster of another namespace, which has a copy of its patch. While changes wait, production must
// behave as if they had not been made: for its own changes, and for its new Machines.
func TestProductionKeepsWhatItRunsUntilStagingHasRunAChange(t *testing.T) {
	staging := parallel(t, shape{})
	c := newCluster(t, shape{})
	c.registerExtension()

	for _, each := range []*cluster{staging, c} {
		each.Create(builder.Patch("", "shared", builder.LegacySysctl(sharedSysctl, "100001")).With(func(patch *bootstrapv1.TalosConfigPatch) {
			patch.Spec.ClusterSelector = &metav1.LabelSelector{}
		}))
		each.has("100001")
		each.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AllowDowntime = new(true) })
		each.createCredential()
		each.has("first-password")
	}

	c.Step("the other namespace must agree", func() { c.follow(staging) })
	c.Step("versions and the shared edit wait", func() { c.holdsChanges(staging) })
	c.Step("its own patch and a new worker do not wait", c.changesItself)
	c.Step("a deleted patch keeps the value that it references", c.outlivesItsSecret)
	c.Step("a lost copy stops the rendering", c.losesTheCopies)

	c.Step("the edit follows staging, and its revert does not wait", func() {
		staging.setShared("100002")
		c.has("100002")
		c.setShared("100001")
		c.has("100001")
	})

	c.Step("one consent skips the wait", func() {
		c.reports(controlplanev1.WaitingForStageReason, "Waiting to roll out Kubernetes "+patchRelease+", Talos v1.13.10: ")
		c.Accept(c.plan().Message)
		c.eventually(func(g Gomega) { g.Expect(c.runKubernetes(patchRelease, c.all()...)).To(BeTrue()) })
		c.upgraded("v1.13.10", c.all()...)
		c.Expect(c.ControlPlane().Annotations).NotTo(HaveKey(controlplanev1.ConsentsAnnotation))
	})

	c.Step("without the setting, nothing is recorded", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.After = controlplanev1.EarlierStage{} })
		c.eventually(func(g Gomega) {
			g.Expect(scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{}).Annotations).NotTo(HaveKey(controlplanev1.PromotedAnnotation))
		})
	})
}

// has waits until the configs of all nodes contain a text.
func (c *cluster) has(text string) {
	c.t.Helper()
	c.eventually(func(g Gomega) {
		for _, name := range c.all() {
			g.Expect(string(c.Node(name).Config())).To(ContainSubstring(text), name)
			g.Expect(c.machine(name).Annotations).NotTo(HaveKey(controlplanev1.OperationAnnotation))
		}
	})
}

func (c *cluster) setShared(value string) {
	patch := &bootstrapv1.TalosConfigPatch{}
	c.Patch(patch, "shared", func() {
		patch.Spec.Documents = []machineconfigv1alpha1.Document{builder.LegacySysctl(sharedSysctl, value)}
	})
}

func (c *cluster) follow(staging *cluster) {
	tcp := &controlplanev1.TalosControlPlane{}
	c.Patch(tcp, "cp", func() {
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
		tcp.Spec.NodeOperations.After = controlplanev1.EarlierStage{ClusterSelector: &metav1.LabelSelector{}, HealthyMinutes: 1, Namespaces: []string{staging.Namespace}}
	})
	c.eventually(func(g Gomega) {
		g.Expect(c.plan().Warnings).To(ContainElement(ContainSubstring(controlplanev1.FollowersAnnotation)))
	})

	c.setVersion("v1.13.10")
	c.reports(controlplanev1.StageInvalidReason, "matches no Cluster of namespace "+staging.Namespace)
	staging.Annotate(&clusterv1.Cluster{}, scenario.Cluster, controlplanev1.FollowersAnnotation, "other, "+c.Namespace)
}

func (c *cluster) holdsChanges(staging *cluster) {
	c.changes()
	c.setShared("100002")

	tcp := &controlplanev1.TalosControlPlane{}
	c.Patch(tcp, "cp", func() { tcp.Spec.Version = patchRelease })

	c.reports(controlplanev1.WaitingForStageReason, "Kubernetes "+patchRelease, "the edit of TalosConfigPatch shared",
		"a Cluster of namespace "+staging.Namespace+" has not run Talos v1.13.10 for long enough")
	c.Expect(c.run("plan")).To(ContainSubstring("Stage 2: holding Kubernetes"))
	c.Steady()
	c.Expect(c.changes()).To(BeEmpty())
}

func (c *cluster) changesItself() {
	c.Create(builder.Patch(scenario.Cluster, "own", builder.LegacySysctl("vm.swappiness", "37")))
	c.has("vm.swappiness")

	// A MachineDeployment without a version follows the control plane's spec, as far as that has been promoted.
	sim := builder.Sim{MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}
	c.Create(builder.Workers(scenario.Cluster, "workers", 1).On(sim).With(func(md *clusterv1.MachineDeployment) { md.Spec.Template.Spec.Version = "" }))
	c.available(1, patchRelease)
	c.reports(controlplanev1.WaitingForStageReason)

	for _, name := range c.all() {
		c.Expect(c.Node(name).Version()).To(Equal(talos113))
		c.Expect(string(c.Node(name).Config())).To(And(ContainSubstring("100001"), ContainSubstring("vm.swappiness"), Not(ContainSubstring(patchRelease))), name)
	}
}

func (c *cluster) losesTheCopies() {
	c.changes()
	c.Delete(&corev1.Secret{}, inputs.CopiesName(scenario.Cluster))
	c.reports(controlplanev1.ConfigInvalidReason, "has lost the promoted state of TalosConfigPatch shared")

	c.setShared("100001")
	c.reports(controlplanev1.WaitingForStageReason)
	c.setShared("100002")
	c.reports(controlplanev1.WaitingForStageReason, "the edit of TalosConfigPatch shared")
	c.Expect(c.changes()).To(BeEmpty())
}

func (c *cluster) createCredential() {
	const document = `{kind: RegistryAuthConfig, registryAuthConfig: {name: registry.example.com, username: puller, passwordSecretRef: {name: registry, key: password}}}`

	password := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, StringData: map[string]string{"password": "first-password"}}
	c.Create(builder.These{password}, c.patch("credential", document).With(func(patch *bootstrapv1.TalosConfigPatch) {
		patch.Spec.ClusterTargeting = bootstrapv1.ClusterTargeting{ClusterSelector: &metav1.LabelSelector{}}
	}))
}

// outlivesItsSecret lets an own change show that the config still renders.
func (c *cluster) outlivesItsSecret() {
	c.Delete(&bootstrapv1.TalosConfigPatch{}, "credential")
	c.Delete(&corev1.Secret{}, "registry")
	c.Create(builder.Patch(scenario.Cluster, "later", builder.LegacySysctl("vm.dirty_ratio", "21")))
	c.has("vm.dirty_ratio")
	c.has("first-password")
	c.reports(controlplanev1.WaitingForStageReason, "the deletion of TalosConfigPatch credential")
	c.createCredential()
}
