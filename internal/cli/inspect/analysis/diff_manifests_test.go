// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
)

// controlPlaneWith returns a cluster that has a control plane, and further objects.
func controlPlaneWith(g Gomega, texts ...string) Side {
	var objects []*unstructured.Unstructured

	for _, text := range append(texts,
		`{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: lab}, spec: {controlPlaneEndpoint: {host: 192.0.2.10, port: 6443},
		  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}}}`,
		`{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosClusterConfig, metadata: {name: lab}, spec: {clusterName: lab, talos: {version: v1.14.1}}}`,
		`{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane, metadata: {name: cp}, spec: {version: v1.35.4}}`,
	) {
		object := &unstructured.Unstructured{}
		g.Expect(yaml.Unmarshal([]byte(text), object)).To(Succeed())
		object.SetNamespace("ns")

		// A given object replaces the default one.
		if !slices.ContainsFunc(objects, func(other *unstructured.Unstructured) bool {
			return other.GetKind() == object.GetKind() && other.GetName() == object.GetName()
		}) {
			objects = append(objects, object)
		}
	}

	found := NewFindings(manifest.FromObjects(objects))

	return Side{Findings: found, Subjects: found.Subjects(func(string) {})}
}

func patchWith(name, document string) string {
	return fmt.Sprintf(`{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: %s, generation: 1},
	  spec: {layer: Role, role: ControlPlane, clusterName: lab, documents: [%s]}}`, name, document)
}

func appManifest(release string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: app}, spec: {containers: [{name: app, image: "app:%[1]s"}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: app, annotations: {key: hunter%[1]s}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: app-%[1]s}}`, release)
}

func inlineApp(release string) []string {
	return []string{patchWith("app", fmt.Sprintf("{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: app, manifest: %q}}", appManifest(release)))}
}

func secretApp(release string) []string {
	return []string{
		patchWith("app", "{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: app, manifestFrom: {secretKeyRef: {name: app, key: m}}}}"),
		fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: app}, data: {m: %s}}", base64.StdEncoding.EncodeToString([]byte(appManifest(release)))),
	}
}

func rendered(g Gomega, side Side) diffSide {
	result, err := renderSide(inventory.NewRenderer(side.Findings.Set()), configchange.Parser{}, side.Subjects[0])
	g.Expect(err).NotTo(HaveOccurred())

	return result
}

// A changed inline manifest is shown by object and field. inlineApp and secretApp return a version of one manifest,
// stored in the patch or in a Secret. The image's values appear only if neither side comes from a Secret, and those of
// a Secret object never do.
func TestPreviewShowsTheObjectsOfAManifestWithoutSecrets(t *testing.T) {
	const want = `Modified KubeInlineManifestConfig/app:/manifest (Immediate)
Removed ConfigMap app-1 in the manifests
Added ConfigMap app-2 in the manifests
Modified Pod app in the manifests
  spec.containers[0].image%s
Modified Secret app in the manifests
  metadata.annotations.key`

	g := NewWithT(t)

	for name, test := range map[string]struct {
		before, after []string
		values        string
	}{
		"in the patch":    {inlineApp("1"), inlineApp("2"), "\n    - app:1\n    + app:2"},
		"into a Secret":   {inlineApp("1"), secretApp("2"), ""},
		"out of a Secret": {secretApp("1"), inlineApp("2"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			diffs := CompareFiles(controlPlaneWith(g, test.before...), controlPlaneWith(g, test.after...), true)
			g.Expect(diffs).To(HaveLen(1), name)
			g.Expect(strings.Join(diffs[0].ChangeLines(), "\n")).To(Equal(fmt.Sprintf(want, test.values)), name)
		})
	}

	// In a comparison with a node, the running value may have come from a Secret, so only the new one is shown.
	node := nodeops.Node{System: nodeops.System{Version: "v1.14.1"}, Active: rendered(g, controlPlaneWith(g, secretApp("1")...)).config}
	diff := rendered(g, controlPlaneWith(g, inlineApp("2")...)).diffFromNode(manifest.Ref{}, assess.Subject{Node: node})
	g.Expect(yaml.Marshal(diff)).To(And(ContainSubstring("app:2"), Not(MatchRegexp("app:1|hunter"))))
}

// Given a node's previous config and its recorded inputs, Origins finds the objects whose edits explain the difference.
// Each case adds, changes or, with an empty text, deletes one of ten objects. Only that object may be named, even if
// others set the same field or refer to it.
func TestOriginsAreOnlyTheEditedObjects(t *testing.T) {
	g := NewWithT(t)
	sysctl := func(name, key, value string) string {
		return patchWith(name, fmt.Sprintf("{kind: SysctlConfig, sysctlConfig: {params: {%s: '%s'}}}", key, value))
	}
	file := func(name string) string {
		return patchWith(name, fmt.Sprintf("{kind: Config, config: {machine: {files: [{path: /var/%s, op: create, permissions: 420, contentFrom: {configMapKeyRef: {name: %[1]s, key: k}}}]}}}", name))
	}
	content := func(name, value string) string {
		return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {k: %s}}", name, value)
	}
	password := func(value string) string {
		return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: mirror}, data: {password: %s}}", base64.StdEncoding.EncodeToString([]byte(value)))
	}
	clusterConfig := func(generation int, user string) string {
		return fmt.Sprintf(`{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosClusterConfig, metadata: {name: lab, generation: %d}, spec: {clusterName: lab,
		  talos: {version: v1.14.1}, registries: [{host: mirror.example.com, username: %s, authSecretRef: {name: mirror}}]}}`, generation, user)
	}
	objects := map[string]string{
		"TalosClusterConfig lab": clusterConfig(1, "pull"), "Secret mirror": password("hunter22"),
		"TalosConfigPatch app": secretApp("1")[0], "Secret app": secretApp("1")[1],
		"TalosConfigPatch base": sysctl("base", "vm.swappiness", "1"), "TalosConfigPatch cover": sysctl("cover", "vm.swappiness", "2"),
		"TalosConfigPatch a": file("a"), "ConfigMap a": content("a", "one"),
		"TalosConfigPatch b": file("b"), "ConfigMap b": content("b", "two"),
	}

	var inputs []bootstrapv1.RenderedInput

	previous := rendered(g, controlPlaneWith(g, slices.Collect(maps.Values(objects))...))
	for _, source := range previous.result.Inputs {
		input := bootstrapv1.RenderedInput{Kind: source.Kind, Name: source.Name}
		if strings.Contains(objects[source.Kind+" "+source.Name], "generation") {
			input.Generation = new(int64(1))
		}

		inputs = append(inputs, input)
	}

	recorded, err := json.Marshal(inputs)
	g.Expect(err).NotTo(HaveOccurred())

	for want, text := range map[string]string{
		"TalosConfigPatch new":   sysctl("new", "fs.aio-max-nr", "1"),
		"TalosConfigPatch cover": "",
		"TalosClusterConfig lab": clusterConfig(2, "push"),
		"Secret mirror":          password("hunter2"),
		"Secret app":             secretApp("2")[1],
		"ConfigMap b":            content("b", "three"),
	} {
		t.Run(want, func(t *testing.T) {
			g := NewWithT(t)

			edited := maps.Clone(objects)
			if edited[want] = text; text == "" {
				delete(edited, want)
			}

			side := controlPlaneWith(g, slices.Collect(maps.Values(edited))...)
			kind, name, _ := strings.Cut(want, " ")
			g.Expect(Origins(side.Findings.Set(), side.Subjects[0], previous.config, string(recorded))).To(ConsistOf(manifest.Ref{Kind: kind, Namespace: "ns", Name: name}))
		})
	}
}
