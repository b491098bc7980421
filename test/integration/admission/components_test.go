// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	psaapi "k8s.io/pod-security-admission/api"
	psa "k8s.io/pod-security-admission/policy"
	"sigs.k8s.io/cluster-api/util/contract"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// The manager's own namespace enforces the restricted Pod Security Standard.
func TestManagerMeetsTheRestrictedPodSecurityStandard(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)
		pod := convert[appsv1.Deployment](t, p.one(t, "Deployment")).Spec.Template

		evaluator, err := psa.NewEvaluator(psa.DefaultChecks(), nil)
		g.Expect(err).NotTo(HaveOccurred())

		restricted := psaapi.LevelVersion{Level: psaapi.LevelRestricted, Version: psaapi.LatestVersion()}
		for _, result := range evaluator.EvaluatePod(restricted, &pod.ObjectMeta, &pod.Spec) {
			g.Expect(result.Allowed).To(BeTrue(), "%s: %s", result.ForbiddenReason, result.ForbiddenDetail)
		}

		// Verify that the Pod Security check can fail: it must reject a noncompliant copy of the manager's pod.
		wrong := pod.DeepCopy()
		wrong.Spec.Containers[0].SecurityContext.AllowPrivilegeEscalation = new(true)
		g.Expect(psa.AggregateCheckResults(evaluator.EvaluatePod(restricted, &wrong.ObjectMeta, &wrong.Spec)).Allowed).To(BeFalse())

		g.Expect(p.one(t, "Namespace").GetLabels()).To(HaveKeyWithValue("pod-security.kubernetes.io/enforce", "restricted"))
	})
}

// The manager has liveness and readiness probes, resource requests and a read-only file system. Its replicas elect a
// leader, and nothing in the pod prevents running several.
func TestManagerDeploymentHasProbesResourcesAndLeaderElection(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)
		deployment := convert[appsv1.Deployment](t, p.one(t, "Deployment"))
		pod := deployment.Spec.Template.Spec
		manager := pod.Containers[0]

		g.Expect(manager.LivenessProbe).To(HaveField("HTTPGet.Path", "/healthz"))
		g.Expect(manager.ReadinessProbe).To(HaveField("HTTPGet.Path", "/readyz"))
		g.Expect(manager.StartupProbe).To(HaveField("HTTPGet.Path", "/healthz"))

		for _, probe := range []string{manager.LivenessProbe.HTTPGet.Port.String(), manager.ReadinessProbe.HTTPGet.Port.String(), manager.StartupProbe.HTTPGet.Port.String()} {
			g.Expect(manager.Ports).To(ContainElement(HaveField("Name", probe)))
		}

		g.Expect(manager.Resources.Requests).To(And(HaveKey(BeEquivalentTo("cpu")), HaveKey(BeEquivalentTo("memory"))))
		g.Expect(manager.Resources.Limits).To(And(HaveKey(BeEquivalentTo("memory")), Not(HaveKey(BeEquivalentTo("cpu")))))
		g.Expect(manager.SecurityContext.ReadOnlyRootFilesystem).To(HaveValue(BeTrue()))
		g.Expect(manager.TerminationMessagePolicy).To(BeEquivalentTo("FallbackToLogsOnError"))

		g.Expect(manager.Args).To(ContainElement("--leader-elect"))
		g.Expect(deployment.Spec.Strategy.Type).To(Or(BeEmpty(), Equal(appsv1.RollingUpdateDeploymentStrategyType)))
		g.Expect(pod.HostNetwork).To(BeFalse())

		for _, port := range manager.Ports {
			g.Expect(port.HostPort).To(BeZero(), port.Name)
		}

		for _, volume := range pod.Volumes {
			g.Expect(volume.PersistentVolumeClaim).To(BeNil(), volume.Name)
		}

		g.Expect(pod.ServiceAccountName).To(Equal(p.one(t, "ServiceAccount").GetName()))
		g.Expect(pod.ServiceAccountName).NotTo(Equal("default"))
	})
}

// referencedKinds are the kinds that Cluster API's core references.
var referencedKinds = map[*provider][]string{
	bootstrap: {"TalosConfig", "TalosConfigTemplate"},
	control:   {"TalosControlPlane", "TalosControlPlaneTemplate"},
}

// contract: the CRDs have the names that clusterctl and core compute, core can find the version of the kinds that it
// references, and a move includes all kinds.
func TestCRDsFollowClusterAPIConventions(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)
		referenced := slices.Clone(referencedKinds[p])
		crds := p.all("CustomResourceDefinition")

		for _, component := range crds {
			crd := convert[apiextensionsv1.CustomResourceDefinition](t, component)
			kind := crd.Spec.Names.Kind

			g.Expect(crd.Name).To(Equal(contract.CalculateCRDName(p.group, kind)))
			g.Expect(crd.Labels).To(HaveKey("clusterctl.cluster.x-k8s.io/move"), kind)
			g.Expect(crd.Spec.Scope).To(Equal(apiextensionsv1.NamespaceScoped), kind)
			g.Expect(crd.Spec.Names.ListKind).To(Equal(kind+"List"), kind)
			g.Expect(admin.Scheme().Recognizes(schema.GroupVersionKind{Group: p.group, Version: crd.Spec.Versions[0].Name, Kind: kind + "List"})).To(BeTrue(), kind)
			g.Expect(crd.Spec.Names.Categories).To(ConsistOf("cluster-api"), kind)

			if !slices.Contains(referenced, kind) {
				continue
			}

			g.Expect(crd.Labels).To(HaveKeyWithValue("cluster.x-k8s.io/v1beta2", bootstrapv1.GroupVersion.Version), kind)
			g.Expect(crd.Spec.Versions).To(ContainElement(And(
				HaveField("Name", bootstrapv1.GroupVersion.Version), HaveField("Served", true), HaveField("Storage", true))), kind)
			referenced = slices.DeleteFunc(referenced, func(name string) bool { return name == kind })
		}

		g.Expect(referenced).To(BeEmpty())
		g.Expect(crds).To(HaveLen(map[*provider]int{bootstrap: 5, control: 5}[p]))
	})
}

// contract: an aggregated role gives the core manager all permissions on the objects that it clones, owns and watches.
func TestAggregatedRoleGrantsClusterAPIAccessToTheReferencedKinds(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)

		var aggregated []*rbacv1.ClusterRole

		for _, component := range p.all("ClusterRole") {
			if component.GetLabels()["cluster.x-k8s.io/aggregate-to-manager"] == "true" {
				aggregated = append(aggregated, convert[rbacv1.ClusterRole](t, component))
			}
		}

		g.Expect(aggregated).To(HaveLen(1))

		verbs := map[schema.GroupResource][]string{}

		for _, rule := range aggregated[0].Rules {
			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					verbs[schema.GroupResource{Group: group, Resource: resource}] = slices.Sorted(slices.Values(rule.Verbs))
				}
			}
		}

		all := strings.Fields("create delete get list patch update watch")
		want := map[schema.GroupResource][]string{}

		for _, kind := range referencedKinds[p] {
			resource := strings.ToLower(kind) + "s"
			want[schema.GroupResource{Group: p.group, Resource: resource}] = all
			want[schema.GroupResource{Group: p.group, Resource: resource + "/finalizers"}] = []string{"update"}
		}

		g.Expect(verbs).To(Equal(want))
	})
}

// contract: the status fields that Cluster API reads exist at the expected paths, without the terminal failures of
// older contracts.
// contract: a template has metadata and a spec, and no defaults, because the topology controller compares dry runs.
func TestBootstrapCRDSchemasFollowTheClusterAPIContract(t *testing.T) {
	g := NewWithT(t)

	for _, component := range bootstrap.all("CustomResourceDefinition") {
		crd := convert[apiextensionsv1.CustomResourceDefinition](t, component)
		root := crd.Spec.Versions[0].Schema.OpenAPIV3Schema

		switch crd.Spec.Names.Kind {
		case "TalosConfig":
			status := root.Properties["status"]
			g.Expect(status.Properties["dataSecretName"].Type).To(Equal("string"))
			g.Expect(status.Properties["initialization"].Properties["dataSecretCreated"].Type).To(Equal("boolean"))
			g.Expect(status.Properties["initialization"].MinProperties).To(HaveValue(BeEquivalentTo(1)))
			g.Expect(status.Properties["conditions"].Items.Schema.Properties).To(HaveKey("lastTransitionTime"))
			g.Expect(status.Properties).NotTo(Or(HaveKey("ready"), HaveKey("failureReason"), HaveKey("failureMessage")))
		case "TalosConfigTemplate":
			template := root.Properties["spec"].Properties["template"]
			g.Expect(template.Properties).To(And(HaveLen(2), HaveKey("metadata"), HaveKey("spec")))
			g.Expect(template.Properties["metadata"].Properties).To(And(HaveKey("labels"), HaveKey("annotations")))
			g.Expect(templateErrors("spec.template", template)).To(BeEmpty())
		}
	}
}

// templateErrors returns an error message for each field in a template's schema that has a default or is a list without
// a list type.
func templateErrors(path string, schema apiextensionsv1.JSONSchemaProps) []string {
	var found []string

	if schema.Default != nil {
		found = append(found, path+" has a default")
	}

	if schema.Type == "array" && schema.XListType == nil {
		found = append(found, path+" has no list type")
	}

	for name, property := range schema.Properties {
		found = append(found, templateErrors(path+"."+name, property)...)
	}

	if schema.Items != nil && schema.Items.Schema != nil {
		found = append(found, templateErrors(path+"[]", *schema.Items.Schema)...)
	}

	return found
}

// The control-plane manager clones infrastructure machines from their templates. Its shipped role must allow that for
// cloudscale and Xen Orchestra too, although Ichor has no cluster template for those providers.
func TestBuiltInRoleCoversProvidersWithoutATemplate(t *testing.T) {
	var rules []rbacv1.PolicyRule

	for _, component := range control.all("ClusterRole") {
		if component.GetLabels()["controlplane.ichor.maesh.dev/aggregate-to-manager"] == "true" {
			rules = append(rules, convert[rbacv1.ClusterRole](t, component).Rules...)
		}
	}

	for prefix, group := range map[string]string{"cloudscale": "infrastructure.cluster.x-k8s.io", "xo": "vates.infrastructure.cluster.x-k8s.io"} {
		t.Run(prefix, func(t *testing.T) {
			for suffix, verbs := range map[string]string{"machines": "create delete list patch watch", "machinetemplates": "get list patch watch"} {
				NewWithT(t).Expect(rules).To(ContainElement(And(HaveField("APIGroups", ConsistOf(group)),
					HaveField("Resources", ContainElement(prefix+suffix)), HaveField("Verbs", strings.Fields(verbs)))))
			}
		})
	}
}

// An editor is root on the nodes, so nobody gets these roles without a binding of their own.
func TestViewerAndEditorRolesCoverEveryKindAndAreNotAggregated(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)

		var kinds []string
		for _, crd := range p.all("CustomResourceDefinition") {
			plural, _, _ := strings.Cut(crd.GetName(), ".")
			kinds = append(kinds, plural)
		}

		for suffix, verbs := range map[string]string{"-viewer": "get list watch", "-editor": "create delete get list patch update watch"} {
			var roles []*unstructured.Unstructured

			g.Expect(p.all("ClusterRole")).To(ContainElement(HaveField("GetName()", HaveSuffix(suffix)), &roles))
			g.Expect(roles[0].GetLabels()).NotTo(HaveKey(ContainSubstring("aggregate-to")))
			g.Expect(convert[rbacv1.ClusterRole](t, roles[0]).Rules).To(ContainElement(And(HaveField("Resources", ConsistOf(kinds)), HaveField("Verbs", strings.Fields(verbs)))))

			// Whatever else a role covers, it only reads.
			g.Expect(convert[rbacv1.ClusterRole](t, roles[0]).Rules).To(HaveEach(Or(
				HaveField("Resources", ConsistOf(kinds)),
				And(HaveField("Verbs", HaveEach(BeElementOf("get", "list", "watch"))), HaveField("Resources", Not(ContainElement("secrets")))))))
		}
	})
}
