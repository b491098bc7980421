// SPDX-License-Identifier: Apache-2.0

//go:build integration

package workload_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

// manifestCluster plays Talos and other tools on a real API server.
type manifestCluster struct {
	*WithT

	t      *testing.T
	client client.Client
}

func (m manifestCluster) objects(texts ...string) []map[string]any {
	objects := make([]map[string]any, len(texts))
	for i, text := range texts {
		m.Expect(yaml.Unmarshal([]byte(text), &objects[i])).To(Succeed())
	}

	return objects
}

// createAs creates an object without server-side apply, as Talos 1.12 does.
func (m manifestCluster) createAs(manager, text string) {
	object := &unstructured.Unstructured{Object: m.objects(text)[0]}
	object.SetNamespace(metav1.NamespaceDefault)
	m.Expect(m.client.Create(m.t.Context(), object, client.FieldOwner(manager))).To(Succeed())
}

func (m manifestCluster) data(name string) (map[string]string, error) {
	object := &corev1.ConfigMap{}
	err := m.client.Get(m.t.Context(), client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: name}, object)

	return object.Data, err
}

func configMap(name, metadata, data string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, %s}, data: {%s}}", name, metadata, data)
}

func manifests(t *testing.T, c client.Client) {
	for name, test := range map[string]func(manifestCluster){
		"a field that leaves the manifest is removed": manifestCluster.removesFields,
		"objects of other tools stay":                 manifestCluster.respectsOtherTools,
		"an error has no content":                     manifestCluster.hidesContent,
		"pruning spares data and other objects":       manifestCluster.prunes,
		"a take-back removes only what is safe":       manifestCluster.removesOnlyWhatIsSafe,
		"a take-back spares older objects":            manifestCluster.sparesOlderObjects,
		"a take-back restores what was overwritten":   manifestCluster.restoresOverwritten,
	} {
		t.Run(name, func(t *testing.T) { test(manifestCluster{NewWithT(t), t, c}) })
	}
}

func (m manifestCluster) removesFields() {
	const templated = "labels: {app.kubernetes.io/managed-by: Helm}"

	m.createAs("talos", configMap("edited", templated, "kept: old, dropped: old"))

	byHand := client.RawPatch("application/merge-patch+json", []byte(`{"data":{"kept":"by hand","added":"by hand"}}`))
	m.Expect(m.client.Patch(m.t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "edited"}}, byHand)).To(Succeed())

	m.Expect(workload.ApplyExtraManifests(m.t.Context(), m.client, m.objects(
		configMap("edited", templated, "kept: new"),
		configMap("early", "namespace: late", ""),
		"{apiVersion: v1, kind: Namespace, metadata: {name: late, namespace: ignored}}",
	))).To(BeEmpty())
	m.Expect(m.data("edited")).To(Equal(map[string]string{"kept": "new", "added": "by hand"}))
}

func (m manifestCluster) respectsOtherTools() {
	for name, tc := range map[string]struct{ manager, metadata, tool string }{
		"release":  {"talos", "annotations: {meta.helm.sh/release-name: a}", "Helm"},
		"labeled":  {"helm", "labels: {app.kubernetes.io/managed-by: Helm}", "Helm"},
		"flux":     {"talos", "labels: {kustomize.toolkit.fluxcd.io/name: a}", "Flux"},
		"tracked":  {"talos", "annotations: {argocd.argoproj.io/tracking-id: a}", "Argo CD"},
		"synced":   {"argocd-controller", "", "Argo CD"},
		"imported": {"talos", "annotations: {config.k8s.io/owning-inventory: a}", "another inventory"},
	} {
		m.createAs(tc.manager, configMap(name, tc.metadata, "value: theirs"))
		ours := m.objects(configMap(name, "namespace: default", "value: ours"))

		m.Expect(workload.ApplyExtraManifests(m.t.Context(), m.client, ours)).To(ConsistOf(fmt.Sprintf("ConfigMap %s (%s)", name, tc.tool)))
		m.Expect(workload.ApplyManifests(m.t.Context(), m.client, ours)).To(Succeed())
		m.Expect(workload.PruneManifests(m.t.Context(), m.client, workload.ObjectRefs(ours), nil)).To(BeEmpty())
		m.Expect(m.data(name)).To(HaveKeyWithValue("value", "theirs"))
	}

	// Argo CD also writes to objects that it does not sync, such as a root Application.
	m.createAs("argocd-application-controller", configMap("observed", "", "value: theirs"))
	m.Expect(workload.ApplyExtraManifests(m.t.Context(), m.client, m.objects(configMap("observed", "", "value: ours")))).To(BeEmpty())
	m.Expect(m.data("observed")).To(HaveKeyWithValue("value", "ours"))
}

func (m manifestCluster) hidesContent() {
	for text, want := range map[string]string{
		configMap("invalid", "labels: {a: 'hunter2 !'}", ""):                              "ConfigMap invalid of a manifest: the API server rejects metadata.labels",
		"{apiVersion: v1, kind: Secret, metadata: {name: mistyped}, stringData: hunter2}": "Secret mistyped of a manifest",
		"{apiVersion: example.com/v1, kind: Unknown, metadata: {name: a}}":                "does not serve its kind",
	} {
		_, err := workload.ApplyExtraManifests(m.t.Context(), m.client, m.objects(text, configMap("later", "", "value: applied")))
		m.Expect(err).To(MatchError(And(ContainSubstring(want), Not(ContainSubstring("hunter2")))))
		m.Expect(m.data("later")).To(HaveKeyWithValue("value", "applied"))
	}
}

func (m manifestCluster) prunes() {
	former := m.objects(
		"{apiVersion: v1, kind: Namespace, metadata: {name: kept}}",
		"{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: remains, namespace: ignored}}",
		configMap("remains", "", ""), configMap("remains", "namespace: kept", ""),
	)
	m.Expect(workload.ApplyExtraManifests(m.t.Context(), m.client, former)).To(BeEmpty())
	m.createAs("kubectl", configMap("foreign", "", "value: theirs"))

	former = append(former, m.objects(configMap("foreign", "", ""), configMap("absent", "", ""), "{apiVersion: example.com/v1, kind: Unknown, metadata: {name: a}}")...)
	current := m.objects(configMap("remains", "", ""), "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: remains}}")

	m.Expect(workload.PruneManifests(m.t.Context(), m.client, workload.ObjectRefs(former), workload.ObjectRefs(current))).To(ConsistOf("ConfigMap remains"))
	m.Expect(m.data("remains")).To(BeEmpty())
	m.Expect(m.data("foreign")).NotTo(BeEmpty())
}
