// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/installation"
)

// shipped returns the objects of a manifest below config/.
func shipped(g Gomega, name string) []*unstructured.Unstructured {
	content, err := os.ReadFile(filepath.Join(root, "config", name))
	g.Expect(err).NotTo(HaveOccurred())

	objects, err := management.DecodeYAML(content)
	g.Expect(err).NotTo(HaveOccurred())

	return objects
}

func TestShippedPodMonitorMatchesTheManagerPods(t *testing.T) {
	g := NewWithT(t)
	newScraper(t)

	var monitor struct {
		NamespaceSelector   struct{ MatchNames []string }
		Selector            metav1.LabelSelector
		JobLabel            string
		PodMetricsEndpoints []struct {
			Port          string
			Authorization struct{ Credentials struct{ Name string } }
		}
	}

	g.Expect(util.UnstructuredUnmarshalField(shipped(g, "monitoring/podmonitor.yaml")[0], &monitor, "spec")).To(Succeed())

	endpoint := monitor.PodMetricsEndpoints[0]
	g.Expect(clientset(t).CoreV1().Secrets(monitoring).Get(t.Context(), endpoint.Authorization.Credentials.Name, metav1.GetOptions{})).
		To(HaveField("Annotations", HaveKeyWithValue("kubernetes.io/service-account.name", prometheus)))

	for job, provider := range map[string]installation.Components{"bootstrap-ichor": components, "control-plane-ichor": controlPlane} {
		t.Run(job, func(t *testing.T) {
			g := NewWithT(t)

			deployment := deploymentOf(g, provider.Others)
			pod := deployment.Spec.Template

			g.Expect(monitor.NamespaceSelector.MatchNames).To(ContainElement(deployment.Namespace))
			g.Expect(labels.SelectorFromSet(monitor.Selector.MatchLabels).Matches(labels.Set(pod.Labels))).To(BeTrue(), job)
			g.Expect(pod.Labels).To(HaveKeyWithValue(monitor.JobLabel, job))
			g.Expect(pod.Spec.Containers[0].Ports).To(ContainElement(HaveField("Name", endpoint.Port)))

			g.Eventually(func() (*authorizationv1.SubjectAccessReview, error) {
				return clientset(t).AuthorizationV1().SubjectAccessReviews().Create(t.Context(), &authorizationv1.SubjectAccessReview{
					Spec: authorizationv1.SubjectAccessReviewSpec{
						User:               "system:serviceaccount:monitoring:prometheus-k8s",
						ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: deployment.Namespace, Verb: "watch", Resource: "pods"},
					},
				}, metav1.CreateOptions{})
			}, waitTimeout, interval).Should(HaveField("Status.Allowed", BeTrue()))
		})
	}
}

// The Pod needs an fsGroup, because the snapshot volume would otherwise belong to root and the manager could not write to it.
func TestManagerPodHasAnFSGroupForTheEtcdSnapshotVolume(t *testing.T) {
	g := NewWithT(t)
	pod := deploymentOf(g, controlPlane.Others).Spec.Template.Spec

	g.Expect(pod.SecurityContext.FSGroup).To(HaveValue(Equal(*pod.Containers[0].SecurityContext.RunAsGroup)))
}

func TestRuntimeExtensionConfigSelectsOnlyLabeledNamespaces(t *testing.T) {
	g := NewWithT(t)

	var declared metav1.LabelSelector

	g.Expect(util.UnstructuredUnmarshalField(shipped(g, "extension/extensionconfig.yaml")[0], &declared, "spec", "namespaceSelector")).To(Succeed())

	selector, err := metav1.LabelSelectorAsSelector(&declared)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(selector.Matches(labels.Set{"kubernetes.io/metadata.name": "kubeadm-clusters"})).To(BeFalse())
	g.Expect(selector.Matches(labels.Set{"controlplane.ichor.maesh.dev/in-place-updates": "Enabled"})).To(BeTrue())
}

func deploymentOf(g Gomega, objects []*unstructured.Unstructured) *appsv1.Deployment {
	var found []*appsv1.Deployment

	for _, object := range objects {
		if object.GetKind() == "Deployment" {
			found = append(found, &appsv1.Deployment{})
			g.Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, found[len(found)-1])).To(Succeed())
		}
	}

	g.Expect(found).To(HaveLen(1))

	return found[0]
}
