// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// subject is one of Ichor's providers that clusterctl installs.
type subject struct {
	// name is the name prefix of the manager's objects, and label is the value of the provider label on them. flag is the
	// clusterctl flag for this type of provider, and kind is the type as clusterctl prints it.
	name, label, flag, kind string

	// definitions is the number of its CRDs.
	definitions int

	// good is the manifest of an object that the provider's webhook accepts, and bad of one that it rejects. refusal holds
	// parts of the expected error.
	good, bad string
	refusal   []string

	// later is a CRD with a field that the provider's earlier version lacks.
	later string
}

var subjects = []*subject{
	{
		name: "ichor-bootstrap", label: "bootstrap-ichor", flag: "--bootstrap", kind: "BootstrapProvider", definitions: 5,
		good: `{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: good, namespace: default}, spec: {layer: Cluster, clusterName: a,
		  documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: "262144"}}}]}}`,
		bad:     `{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: bad, namespace: default}, spec: {layer: Cluster, clusterName: a, deletions: [{kind: SysctlsConfig}]}}`,
		refusal: []string{"spec.deletions[0]", "did you mean SysctlConfig?"},
		later:   "talosconfigpatches.bootstrap.ichor.maesh.dev",
	},
	{
		name: "ichor-controlplane", label: "control-plane-ichor", flag: "--control-plane", kind: "ControlPlaneProvider", definitions: 5,
		good:    `{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlaneTemplate, metadata: {name: good, namespace: default}, spec: {template: {spec: {talosConfigSpec: {configContract: v1.13}}}}}`,
		bad:     `{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlaneTemplate, metadata: {name: bad, namespace: default}, spec: {template: {spec: {talosConfigSpec: {configContract: v1.99}}}}}`,
		refusal: []string{"spec.template.spec.talosConfigSpec.configContract", "not known to this release"},
		later:   "taloscontrolplanes.controlplane.ichor.maesh.dev",
	},
}

func (s *subject) namespace() string { return s.name + "-system" }

func (s *subject) deployment() string { return s.name + "-controller-manager" }

func (s *subject) image() string { return s.name + "-manager" }

// provided returns a selector for all objects that clusterctl installed for the provider.
func (s *subject) provided() client.MatchingLabels {
	return client.MatchingLabels{"cluster.x-k8s.io/provider": s.label}
}

// The real clusterctl installs the providers from release files, and upgrades them. They run as their Deployments
// specify, manage clusters, and leave nothing behind when they are deleted.
func TestProvidersWorkFromTheirInstallationToTheirDeletion(t *testing.T) {
	g := NewWithT(t)
	w := startWorld(t)

	run := func(name string, step func(*testing.T)) {
		if !t.Run(name, step) {
			t.FailNow()
		}
	}
	forEachProvider := func(name string, step func(*testing.T, *clusterctl.World, *subject)) {
		for _, s := range subjects {
			run(name+": "+s.label, func(t *testing.T) { step(t, w, s) })
		}
	}

	forEachProvider("generate provider", generates)
	g.Expect(w.Init(t.Context(), clusterctl.EarlierVersion, slices.Sorted(maps.Keys(infrastructureManagers()))...)).To(Succeed())
	forEachProvider("init", installs)

	if infra.options.Oldest {
		run("the versions are the oldest supported", func(t *testing.T) { isOldest(t, w) })
	}

	forEachProvider("webhooks respond", answers)
	forEachProvider("a process that ends is started again", restarts)
	run("generate cluster", func(t *testing.T) { generatesClusters(t, w) })
	forEachProvider("upgrade", upgrades)
	run("a TalosHost is inspected", func(t *testing.T) { inspectsAHost(t, w) })
	run("a MachineDeployment scales and is deleted completely", func(t *testing.T) { scalesAndDeletes(t, w) })
	run("machines reboot after their provider crashes", func(t *testing.T) { rebootsMachines(t, w) })
	forEachProvider("delete", deletes)
}

// generates checks that clusterctl generate prints the provider's components without installing them.
func generates(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)

	components, err := w.Run(t.Context(), "generate", "provider", s.flag, "ichor:"+clusterctl.Version)
	g.Expect(err).NotTo(HaveOccurred())

	objects, err := management.DecodeYAML([]byte(components))
	g.Expect(err).NotTo(HaveOccurred())

	kinds := map[string]int{}
	for _, object := range objects {
		kinds[object.GetKind()]++
	}

	g.Expect(kinds).To(And(HaveKeyWithValue("Namespace", 1), HaveKeyWithValue("Deployment", 1), HaveKeyWithValue("CustomResourceDefinition", s.definitions), HaveKeyWithValue("Certificate", 1)))
	g.Expect(components).NotTo(ContainSubstring("${"), "every variable has a value")

	described, err := w.Run(t.Context(), "generate", "provider", s.flag, "ichor:"+clusterctl.Version, "--describe")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(described).To(And(
		ContainSubstring(clusterctl.Registry+"/"+s.image()+":"+clusterctl.Version), ContainSubstring("CAPI_DIAGNOSTICS_ADDRESS"), ContainSubstring(s.namespace())))
}

func installs(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)

	// On a busy host, an available manager may briefly miss a probe.
	g.Eventually(func(g Gomega) {
		deployments := &appsv1.DeploymentList{}
		g.Expect(w.Client().List(t.Context(), deployments)).To(Succeed())

		var names []string

		for _, deployment := range deployments.Items {
			names = append(names, deployment.Name)
			g.Expect(deployment.Status.AvailableReplicas).To(BeEquivalentTo(1), deployment.Name)
		}

		g.Expect(names).To(ConsistOf(slices.AppendSeq([]string{"capi-controller-manager", subjects[0].deployment(), subjects[1].deployment()}, maps.Values(infrastructureManagers()))))
	}, waitTimeout, time.Second/4).Should(Succeed())

	pod := s.awaitPod(t.Context(), g, w)
	g.Expect(pod.Status.ContainerStatuses[0]).To(HaveField("RestartCount", BeZero()), "the manager waits for its definitions")
	s.isVersion(t, g, w, clusterctl.EarlierVersion)
}

func isOldest(t *testing.T, w *clusterctl.World) {
	g := NewWithT(t)
	g.Expect(w.Run(t.Context(), "upgrade", "plan")).To(MatchRegexp(`CoreProvider +v%s\.`, launch.OldestClusterAPI))

	if os.Getenv(harness.OldestKubernetesEnv) == "" {
		tier.Missing(t, "set "+harness.OldestKubernetesEnv+" to a directory with the servers of Kubernetes "+launch.OldestKubernetes)
	}

	g.Expect(discovery.NewDiscoveryClientForConfigOrDie(w.ManagementCluster.Config()).ServerVersion()).
		To(HaveField("GitVersion", HavePrefix("v"+launch.OldestKubernetes+".")))
}

// answers checks that the API server reaches the installed webhooks through their Service, trusting the CA that
// cert-manager injected, and that they reject an invalid object.
func answers(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)

	configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	g.Expect(w.Client().Get(t.Context(), client.ObjectKey{Name: s.name + "-validating-webhook-configuration"}, configuration)).To(Succeed())

	for _, webhook := range configuration.Webhooks {
		g.Expect(webhook.ClientConfig.URL).To(BeNil(), webhook.Name)
		g.Expect(webhook.ClientConfig.Service).To(HaveField("Name", s.name+"-webhook-service"), webhook.Name)
		g.Expect(webhook.ClientConfig.CABundle).NotTo(BeEmpty(), webhook.Name)
	}

	// The API server picks up the injected CA after a delay.
	g.Eventually(func(g Gomega) { s.refuses(t, g, w) }, waitTimeout, time.Second/4).Should(Succeed())
	g.Eventually(func() error { return w.Client().Create(t.Context(), decode(t, s.good)) }, waitTimeout, time.Second/4).Should(Succeed())
}

func (s *subject) refuses(t *testing.T, g Gomega, w *clusterctl.World) {
	err := w.Client().Create(t.Context(), decode(t, s.bad))
	g.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "%v", err)

	for _, words := range s.refusal {
		g.Expect(err).To(MatchError(ContainSubstring(words)))
	}
}

// restarts kills the manager, and checks that its webhooks stop responding and then recover.
func restarts(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)
	before := s.awaitPod(t.Context(), g, w)

	g.Expect(w.KillPod(t.Context(), client.ObjectKeyFromObject(before))).To(Succeed())

	g.Eventually(func(g Gomega) {
		after := s.runningPod(t.Context(), g, w)
		g.Expect(after.UID).To(Equal(before.UID), "the Pod stays")
		g.Expect(after.Status.ContainerStatuses[0].RestartCount).To(BeEquivalentTo(1))
		s.refuses(t, g, w)
	}, waitTimeout, time.Second/4).Should(Succeed())
}

// upgrades uses clusterctl to upgrade the provider from clusterctl.EarlierVersion to this checkout. It checks that the
// manager gets its new binary and arguments, the CRD gets its new field, obsolete objects are deleted, and the user's
// objects remain.
func upgrades(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)
	field := clusterctl.LaterFields[s.label][s.later]

	g.Expect(s.hasField(t, g, w, field)).To(BeFalse(), field)
	g.Expect(s.awaitPod(t.Context(), g, w).Spec.Containers[0].Args).To(ContainElement(clusterctl.EarlierArgument))
	g.Expect(w.Client().Get(t.Context(), client.ObjectKey{Namespace: s.namespace(), Name: clusterctl.EarlierRole}, &rbacv1.Role{})).To(Succeed())

	plan, err := w.Run(t.Context(), "upgrade", "plan")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(strings.Fields(line(plan, s.label))).To(Equal([]string{s.label, s.namespace(), s.kind, clusterctl.EarlierVersion, clusterctl.Version}), plan)

	_, err = w.Run(t.Context(), "upgrade", "apply", s.flag, "ichor:"+clusterctl.Version, "--wait-providers", "--wait-provider-timeout", "600")
	g.Expect(err).NotTo(HaveOccurred())

	container := s.awaitPod(t.Context(), g, w).Spec.Containers[0]
	g.Expect(container.Image).To(HaveSuffix(":" + clusterctl.Version))
	g.Expect(container.Args).NotTo(ContainElement(clusterctl.EarlierArgument))
	s.isVersion(t, g, w, clusterctl.Version)

	g.Expect(s.hasField(t, g, w, field)).To(BeTrue(), field)
	g.Expect(apierrors.IsNotFound(w.Client().Get(t.Context(), client.ObjectKey{Namespace: s.namespace(), Name: clusterctl.EarlierRole}, &rbacv1.Role{}))).
		To(BeTrue(), "the upgrade deletes obsolete objects")

	good := decode(t, s.good)
	g.Expect(w.Client().Get(t.Context(), client.ObjectKeyFromObject(good), good)).To(Succeed(), "objects outlive an upgrade")
	g.Eventually(func(g Gomega) { s.refuses(t, g, w) }, waitTimeout, time.Second/4).Should(Succeed())
}

// hasField reports whether the spec in the provider's later CRD has the field.
func (s *subject) hasField(t *testing.T, g Gomega, w *clusterctl.World, field string) bool {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	g.Expect(w.Client().Get(t.Context(), client.ObjectKey{Name: s.later}, crd)).To(Succeed())

	_, found := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties[field]

	return found
}

// isVersion checks the version that the running manager reports.
func (s *subject) isVersion(t *testing.T, g Gomega, w *clusterctl.World, version string) {
	log, err := w.PodLog(client.ObjectKeyFromObject(s.awaitPod(t.Context(), g, w)))
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(log).To(MatchRegexp(`"Starting manager".* version="` + regexp.QuoteMeta(version) + `"`))
	g.Expect(log).NotTo(MatchRegexp("Unsupported .* version"))

	// During the first installation, the schemas may not be published yet.
	if version == clusterctl.Version {
		g.Expect(log).NotTo(ContainSubstring("Failed to check the versions"))
	}
}

func deletes(t *testing.T, w *clusterctl.World, s *subject) {
	g := NewWithT(t)

	deletion := []string{"delete", s.flag, "ichor", "--include-crd", "--include-namespace"}

	_, err := w.Run(t.Context(), deletion...)
	g.Expect(err).To(MatchError(ContainSubstring("delete these objects first")), "no CRD is deleted while objects of it exist")

	g.Expect(w.Client().Delete(t.Context(), decode(t, s.good))).To(Succeed())

	_, err = w.Run(t.Context(), deletion...)
	g.Expect(err).NotTo(HaveOccurred())

	// clusterctl leaves every provider's cluster-scoped roles behind. docs/how-to/install.md explains how to remove them.
	g.Expect(w.Client().DeleteAllOf(t.Context(), &rbacv1.ClusterRoleBinding{}, s.provided())).To(Succeed())
	g.Expect(w.Client().DeleteAllOf(t.Context(), &rbacv1.ClusterRole{}, s.provided())).To(Succeed())

	g.Eventually(func(g Gomega) {
		g.Expect(s.leftovers(t.Context(), g, w)).To(BeEmpty())
		g.Expect(apierrors.IsNotFound(w.Client().Get(t.Context(), client.ObjectKey{Name: s.namespace()}, &corev1.Namespace{}))).To(BeTrue())
	}, waitTimeout, time.Second).Should(Succeed())

	// Cluster API's core manager is still available.
	g.Eventually(func(g Gomega) {
		deployment := &appsv1.Deployment{}
		g.Expect(w.Client().Get(t.Context(), client.ObjectKey{Namespace: "capi-system", Name: "capi-controller-manager"}, deployment)).To(Succeed())
		g.Expect(deployment.Status.AvailableReplicas).To(BeEquivalentTo(1))
	}, waitTimeout, time.Second/4).Should(Succeed())
}

// leftovers returns all objects, of any kind, with the provider's label.
func (s *subject) leftovers(ctx context.Context, g Gomega, w *clusterctl.World) []string {
	d, err := discovery.NewDiscoveryClientForConfig(w.ManagementCluster.Config())
	g.Expect(err).NotTo(HaveOccurred())

	lists, err := d.ServerPreferredResources()
	g.Expect(err).NotTo(HaveOccurred())

	var found []string

	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		g.Expect(err).NotTo(HaveOccurred())

		for _, resource := range list.APIResources {
			if !slices.Contains(resource.Verbs, "list") {
				continue
			}

			objects := &unstructured.UnstructuredList{}
			objects.SetGroupVersionKind(version.WithKind(resource.Kind))
			err := w.Client().List(ctx, objects, s.provided())
			g.Expect(client.IgnoreNotFound(err)).To(Succeed(), resource.Kind)

			for _, object := range objects.Items {
				found = append(found, fmt.Sprintf("%s %s", object.GetKind(), object.GetName()))
			}
		}
	}

	return found
}

// runningPod returns the manager's ready Pod.
func (s *subject) runningPod(ctx context.Context, g Gomega, w *clusterctl.World) *corev1.Pod {
	list := &corev1.PodList{}
	g.Expect(w.Client().List(ctx, list, client.InNamespace(s.namespace()))).To(Succeed())

	list.Items = slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil })
	g.Expect(list.Items).To(HaveLen(1))
	g.Expect(list.Items[0].Status.Conditions).To(ContainElement(And(HaveField("Type", corev1.PodReady), HaveField("Status", corev1.ConditionTrue))))

	return &list.Items[0]
}

// awaitPod waits for the running Pod, because one from before an upgrade may still exist.
func (s *subject) awaitPod(ctx context.Context, g Gomega, w *clusterctl.World) *corev1.Pod {
	var pod *corev1.Pod

	g.Eventually(func(g Gomega) { pod = s.runningPod(ctx, g, w) }, waitTimeout, time.Second/4).Should(Succeed())

	return pod
}

func decode(t *testing.T, manifest string) *unstructured.Unstructured {
	t.Helper()

	objects, err := management.DecodeYAML([]byte(manifest))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return objects[0]
}

// line returns the first line of text that starts with word, ignoring indentation, or an empty string.
func line(text, word string) string {
	for each := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(each), word) {
			return each
		}
	}

	return ""
}
