// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const providerLabel = "cluster.x-k8s.io/provider"

// contract: the components have one Namespace that contains all other objects, all are labeled, and the container is
// named manager.
func TestComponentsFollowTheClusterctlContract(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)

		var namespaces []string

		for _, component := range p.components {
			g.Expect(component.GetLabels()).To(HaveKeyWithValue(providerLabel, p.label), "%s %s", component.GetKind(), component.GetName())

			switch component.GetKind() {
			case "Namespace":
				namespaces = append(namespaces, component.GetName())
			case "CustomResourceDefinition", "ClusterRole", "ClusterRoleBinding", "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration":
				g.Expect(component.GetNamespace()).To(BeEmpty(), "%s %s", component.GetKind(), component.GetName())
			default:
				g.Expect(component.GetNamespace()).To(Equal(p.Namespace), "%s %s", component.GetKind(), component.GetName())
			}
		}

		g.Expect(namespaces).To(Equal([]string{p.Namespace}))

		deployment := convert[appsv1.Deployment](t, p.one(t, "Deployment"))
		g.Expect(deployment.Spec.Template.Spec.Containers).To(HaveLen(1))
		g.Expect(deployment.Spec.Template.Spec.Containers[0].Name).To(Equal("manager"))
		g.Expect(deployment.Spec.Template.Spec.Containers[0].SecurityContext.ReadOnlyRootFilesystem).To(HaveValue(BeTrue()))
	})
}

// The webhook certificate is issued for the Service's name, its Secret is mounted where the manager expects it, the
// Service targets the webhook port, and the CA is injected.
func TestWebhookCertificateWiringIsConsistent(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)

		certificate, issuer := p.one(t, "Certificate"), p.one(t, "Issuer")
		service := convert[corev1.Service](t, p.one(t, "Service"))
		pod := convert[appsv1.Deployment](t, p.one(t, "Deployment")).Spec.Template
		configuration := convert[admissionregistrationv1.ValidatingWebhookConfiguration](t, p.one(t, "ValidatingWebhookConfiguration"))

		names, _, err := unstructured.NestedStringSlice(certificate.Object, "spec", "dnsNames")
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(names).To(Equal([]string{service.Name + "." + service.Namespace + ".svc", service.Name + "." + service.Namespace + ".svc.cluster.local"}))

		issuerName, _, err := unstructured.NestedString(certificate.Object, "spec", "issuerRef", "name")
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(issuerName).To(Equal(issuer.GetName()))

		secret, _, err := unstructured.NestedString(certificate.Object, "spec", "secretName")
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(pod.Spec.Volumes).To(ContainElement(HaveField("VolumeSource.Secret", HaveField("SecretName", secret))))
		g.Expect(pod.Spec.Containers[0].VolumeMounts).To(ContainElement(And(
			HaveField("Name", pod.Spec.Volumes[0].Name), HaveField("MountPath", "/tmp/k8s-webhook-server/serving-certs"), HaveField("ReadOnly", true))))

		g.Expect(service.Spec.Selector).NotTo(BeEmpty())

		for key, value := range service.Spec.Selector {
			g.Expect(pod.Labels).To(HaveKeyWithValue(key, value))
		}

		g.Expect(pod.Spec.Containers[0].Ports).To(ContainElement(And(HaveField("Name", service.Spec.Ports[0].TargetPort.StrVal), HaveField("ContainerPort", int32(9443)))))

		g.Expect(configuration.Annotations).To(HaveKeyWithValue("cert-manager.io/inject-ca-from", certificate.GetNamespace()+"/"+certificate.GetName()))

		for _, mutating := range p.all("MutatingWebhookConfiguration") {
			g.Expect(mutating.GetAnnotations()).To(Equal(configuration.Annotations))
			configuration.Webhooks = append(configuration.Webhooks, convert[admissionregistrationv1.ValidatingWebhookConfiguration](t, mutating).Webhooks...)
		}

		for _, webhook := range configuration.Webhooks {
			g.Expect(webhook.ClientConfig.Service).To(And(HaveField("Name", service.Name), HaveField("Namespace", service.Namespace)))
		}
	})
}

// schemaOnly are the kinds that no config is rendered from, and that their schema validates completely.
var schemaOnly = []string{"talosconsents", "taloshistories", "talosnodes"}

// Every other CRD has exactly one validating webhook, which covers creations and updates and fails closed. Mutating webhooks
// match those kinds only without a UID, as in a manifest that replaces a stored object.
func TestEveryKindHasAValidatingWebhookAndOnlyReplacementsAreMutated(t *testing.T) {
	forEach(t, func(t *testing.T, p *provider) {
		g := NewWithT(t)

		var kinds, checked []string

		for _, mutating := range p.all("MutatingWebhookConfiguration") {
			g.Expect(convert[admissionregistrationv1.MutatingWebhookConfiguration](t, mutating).Webhooks).To(HaveEach(Or(
				HaveField("MatchConditions", ContainElement(HaveField("Expression", "!has(object.metadata.uid)"))),
				HaveField("Rules", HaveEach(HaveField("Resources", HaveEach(BeElementOf(schemaOnly))))))))
		}

		for _, crd := range p.all("CustomResourceDefinition") {
			if plural := strings.TrimSuffix(crd.GetName(), "."+p.group); !slices.Contains(schemaOnly, plural) {
				kinds = append(kinds, plural)
			}
		}

		for _, webhook := range convert[admissionregistrationv1.ValidatingWebhookConfiguration](t, p.one(t, "ValidatingWebhookConfiguration")).Webhooks {
			g.Expect(webhook.FailurePolicy).To(HaveValue(Equal(admissionregistrationv1.Fail)), webhook.Name)
			g.Expect(webhook.MatchPolicy).To(HaveValue(Equal(admissionregistrationv1.Equivalent)), webhook.Name)
			g.Expect(webhook.SideEffects).To(HaveValue(Equal(admissionregistrationv1.SideEffectClassNone)), webhook.Name)
			g.Expect(webhook.AdmissionReviewVersions).To(Equal([]string{"v1"}), webhook.Name)
			g.Expect(webhook.TimeoutSeconds).To(HaveValue(BeNumerically("<=", 10)), webhook.Name)
			g.Expect(webhook.Rules).To(HaveLen(1), webhook.Name)
			g.Expect(webhook.Rules[0].Operations).To(ConsistOf(admissionregistrationv1.Create, admissionregistrationv1.Update), webhook.Name)

			checked = append(checked, webhook.Rules[0].Resources...)
		}

		g.Expect(checked).To(ConsistOf(kinds))
	})
}

// The suite's managers run with their shipped RBAC roles, so a missing permission appears as a Forbidden error in their
// logs.
func TestManagerHasTheRBACPermissionsItNeeds(t *testing.T) {
	NewWithT(t).Expect(string(logs.Contents())).NotTo(ContainSubstring("is forbidden: User "))
}

// all returns the provider's components of a kind.
func (p *provider) all(kind string) []*unstructured.Unstructured {
	return slices.DeleteFunc(slices.Clone(p.components), func(component *unstructured.Unstructured) bool { return component.GetKind() != kind })
}

func (p *provider) one(t *testing.T, kind string) *unstructured.Unstructured {
	t.Helper()

	found := p.all(kind)
	NewWithT(t).Expect(found).To(HaveLen(1), kind)

	return found[0]
}

func convert[T any](t *testing.T, object *unstructured.Unstructured) *T {
	t.Helper()

	into := new(T)
	NewWithT(t).Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, into)).To(Succeed())

	return into
}

// createWithoutWebhook creates an invalid object of a bootstrap resource while its webhook is disabled, as if the
// object predated it.
func createWithoutWebhook(t *testing.T, resource string, invalid *unstructured.Unstructured) {
	t.Helper()

	g := NewWithT(t)
	key := client.ObjectKey{Name: bootstrap.one(t, "ValidatingWebhookConfiguration").GetName()}

	set := func(operation admissionregistrationv1.OperationType) {
		configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{}
		g.Expect(admin.Get(t.Context(), key, configuration)).To(Succeed())

		for i := range configuration.Webhooks {
			if slices.Contains(configuration.Webhooks[i].Rules[0].Resources, resource) {
				configuration.Webhooks[i].Rules[0].Operations = []admissionregistrationv1.OperationType{operation, admissionregistrationv1.Update}
			}
		}

		g.Expect(admin.Update(t.Context(), configuration)).To(Succeed())
	}

	probe := invalid.DeepCopy()
	probe.SetName("probe")

	submit := func() error { return admin.Create(t.Context(), probe.DeepCopy(), client.DryRunAll) }

	set(admissionregistrationv1.Update)
	defer set(admissionregistrationv1.Create)

	// Wait for the change to take effect, because the API server learns of webhook configuration changes through a watch.
	g.Eventually(submit, time.Minute, 50*time.Millisecond).Should(Succeed())

	create(t, invalid)

	set(admissionregistrationv1.Create)
	g.Eventually(submit, time.Minute, 50*time.Millisecond).ShouldNot(Succeed())
}
