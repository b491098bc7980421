// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ipamv1 "sigs.k8s.io/cluster-api/api/ipam/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/ipamsim"
)

// Values in user-owned Secrets that move with the cluster.
const (
	movedPassword = "correct-horse-battery-staple"
	movedKey      = "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk="
)

// The real clusterctl moves a cluster with an object of every kind to a second management cluster. Its objects
// (fingerprints), Machines, pool instances and addresses must arrive unchanged, and nothing may stay behind.
//
// contract: status is rebuilt after a move; neither bootstrap data nor cluster secrets are regenerated.
// contract: everything that belongs to a cluster moves with it, and nothing is done while it is paused.
func TestMovePreservesSecretsAndRestoresStatus(t *testing.T) {
	tier.OnlyReal(t)

	s := newScenario(t)

	// Start the target management cluster before any parallel test runs. On an overloaded host, Cluster API's cache lags
	// so far that it deletes the infrastructure of a new Machine as an orphan.
	target, err := stage.Start(context.WithoutCancel(s.Ctx), stage.Options{Farm: suite.Farm, Audit: true})
	s.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { NewWithT(t).Expect(target.Stop()).To(Succeed()) })
	t.Parallel()

	// Pause the invariant that limits disrupted Machines, because clusterctl deletes all Machines in the source cluster.
	s.Watch.Pause(invariants.Disturbances)
	s.createEveryKind()
	s.settled(1)
	addresses := s.addressed(1)
	workers := s.workers(builder.KubernetesVersion, nil)
	s.available()
	s.describesGreen()

	instances := s.createPool(1).Spec.ProviderIDList

	// Wait until Ichor has labeled the referenced Secrets and the ConfigMap, so that clusterctl moves them with the cluster.
	s.Eventually(s.fingerprints).Should(And(HaveKey("Secret registry"), HaveKey("Secret wireguard"), HaveKey("ConfigMap nfs")))
	s.Steady()

	before := s.fingerprints(s)
	for _, kind := range movedKinds {
		s.Expect(before).To(HaveKey(HavePrefix(kind.Kind + " ")))
	}

	s.moveOncePaused(target)

	moved := s.at(target)
	s.Expect(moved.workers(builder.KubernetesVersion, nil)).To(Equal(workers), "no Machine was replaced")
	s.Expect(moved.poolRuns(1).Spec.ProviderIDList).To(Equal(instances), "no instance was replaced")
	s.Eventually(moved.fingerprints).Should(Equal(before))
	s.Expect(s.fingerprints(s)).To(BeEmpty(), "nothing remains in the source")
	moved.regeneratedNothing()
	s.Expect(moved.addressed(1)).To(Equal(addresses))

	// The cluster keeps working in the target, with the same secrets.
	moved.scaleWorkers(2)
	moved.addressed(2)

	for _, name := range moved.workers(builder.KubernetesVersion, nil) {
		for what, text := range map[string]string{"machine token": moved.machineToken(), "password": movedPassword, "key": movedKey, "setting": builder.NFSSetting} {
			// Compare with strings.Contains, so that a failed assertion does not print the config and its secrets.
			s.Expect(strings.Contains(moved.configOf(name), text)).To(BeTrue(), "%s has no %s", name, what)
		}
	}
}

// createEveryKind creates a cluster with an object of every kind of the bootstrap provider, and the objects that they reference.
func (s *scenario) createEveryKind() {
	s.Create(
		builder.These{
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, StringData: map[string]string{"password": movedPassword}},
			&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: builder.WireguardSecret}, StringData: map[string]string{builder.WireguardKey: movedKey}},
		},
		builder.References("c", "storage"),
		builder.Patch("", "sysctls", builder.Sysctl("vm.max_map_count", "262144")).With(func(patch *bootstrapv1.TalosConfigPatch) {
			patch.Spec.ClusterSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"site": "lab"}}
		}),
		clusterOf(infrav1.FidelityInMemory, 1).Label("site", "lab").Config(func(config *bootstrapv1.TalosClusterConfigSpec) {
			config.Registries = []bootstrapv1.Registry{{
				Host: "registry.example.com", Username: "ichor", AuthSecretRef: &corev1.LocalObjectReference{Name: "registry"},
			}}
		}),
		s.addressPatch(),
		builder.Workers("c", "workers", 1).Config(ipamsim.Claim),
	)
}

// moveOncePaused moves the namespace, and blocks clusterctl until every TalosConfig reports the pause.
func (s *scenario) moveOncePaused(target *stage.Stage) {
	s.t.Helper()

	infrastructure := &infrav1.SimCluster{}
	s.Annotate(infrastructure, "c", clusterctlv1.BlockMoveAnnotation, "")

	ended := s.StartMove(target)

	s.Eventually(func(g Gomega) {
		configs := &bootstrapv1.TalosConfigList{}
		g.Expect(s.Client.List(s.Ctx, configs, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(configs.Items).NotTo(BeEmpty())

		for i := range configs.Items {
			g.Expect(conditions.IsTrue(&configs.Items[i], clusterv1.PausedCondition)).To(BeTrue(), play.Describe(&configs.Items[i]))
		}
	}).Should(Succeed())

	s.Patch(infrastructure, "c", func() { delete(infrastructure.Annotations, clusterctlv1.BlockMoveAnnotation) })
	s.Expect(<-ended).To(Succeed())
}

// regeneratedNothing checks that the bootstrap manager has written no Secret, ConfigMap or event in the namespace.
func (s *scenario) regeneratedNothing() {
	s.t.Helper()

	requests, err := s.Requests(installation.Bootstrap.User())
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(requests).To(ContainElement(HaveField("Namespace", s.Namespace)))
	s.Expect(requests).NotTo(ContainElement(And(
		HaveField("Namespace", s.Namespace),
		HaveField("Resource", BeElementOf("secrets", "configmaps", "events")),
		HaveField("Verb", Not(BeElementOf("get", "list", "watch"))),
		HaveField("Code", BeNumerically("<", 400)),
	)))
}

var movedKinds = []schema.GroupVersionKind{
	corev1.SchemeGroupVersion.WithKind("Secret"), corev1.SchemeGroupVersion.WithKind("ConfigMap"),
	bootstrapv1.GroupVersion.WithKind("TalosConfig"), bootstrapv1.GroupVersion.WithKind("TalosConfigTemplate"),
	bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"), bootstrapv1.GroupVersion.WithKind("TalosConfigPatch"),
	bootstrapv1.GroupVersion.WithKind("TalosStorage"),
	ipamv1.GroupVersion.WithKind("IPAddressClaim"), ipamv1.GroupVersion.WithKind("IPAddress"),
}

// fingerprints returns a hash of each object that must survive a move, by kind and name. Hashes keep Secrets out of
// failure messages.
func (s *scenario) fingerprints(g Gomega) map[string]string {
	found := map[string]string{}

	for _, kind := range movedKinds {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

		for _, object := range list.Items {
			if parts := preservedParts(&object); parts != nil {
				found[kind.Kind+" "+object.GetName()] = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, parts...)))
			}
		}
	}

	return found
}

// preservedParts returns the parts of an object that a move must not change, or nil for an object that does not move.
func preservedParts(object *unstructured.Unstructured) []any {
	_, ofCluster := object.GetLabels()[clusterv1.ClusterNameLabel]
	_, referenced := object.GetLabels()[clusterctlv1.ClusterctlMoveLabel]

	switch kind := object.GetKind(); {
	case kind == "TalosConfig":
		unstructured.RemoveNestedField(object.Object, "status", "conditions")
		unstructured.RemoveNestedField(object.Object, "status", "observedGeneration")

		return []any{object.Object["spec"], object.Object["status"], object.GetAnnotations()[bootstrapv1.AddressesAnnotation]}
	case strings.HasPrefix(kind, "Talos"), strings.HasPrefix(kind, "IPAddress"):
		return []any{object.Object["spec"]}
	case referenced, kind == "Secret" && ofCluster:
		controller := ptr.Deref(metav1.GetControllerOf(object), metav1.OwnerReference{})

		return []any{object.Object["data"], object.Object["type"], object.GetLabels(), object.GetAnnotations(), controller.Kind, controller.Name}
	default:
		return nil
	}
}
