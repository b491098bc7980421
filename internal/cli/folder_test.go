// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	. "github.com/onsi/gomega"
)

const proxmoxCluster = "testdata/capi/plain.yaml"

// A repository's folder often has YAML that is no Kubernetes object, such as Helm files. validate skips it with one
// note. Such a file is still an error for up, and if it is named explicitly.
func TestOfflineCommandsSkipOtherYAMLInAFolder(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	root := tree{
		"cluster.yaml": textOf(t, proxmoxCluster), "values.yaml": "kind: DaemonSet\nreplicas: 1\n", "Chart.yaml": "apiVersion: v2\nname: a\n",
		"service.yaml": "apiVersion: v1\nkind: Service\nmetadata:\n  name: {{ .Name }}\n", "ops.json": `[{"op": "remove", "path": "/a"}]`,
		"talos.yaml": "machine: {}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\n",
	}.write(t)

	out, messages := exits(g, 0, "validate", "--strict", "-f", root)
	g.Expect(out).To(ContainSubstring("2 machine configs valid"))
	g.Expect(messages).To(MatchRegexp(`^note: skipped 5 files without Kubernetes objects: .*Chart.yaml.*\n$`))

	for _, strict := range [][]string{{"up", root}, {"validate", "-f", root + "/values.yaml"}} {
		t.Run(strict[0], func(t *testing.T) {
			g := NewWithT(t)
			_, messages := exits(g, 2, strict...)
			g.Expect(messages).To(MatchRegexp("values.yaml.*want a Kubernetes object"))
		})
	}
}

// Unrelated YAML in a folder is skipped, but a file that resembles a Kubernetes manifest must be reported. Each content
// maps to the exit code: 2 if it cannot be read, and 1 for a readable object of an unknown kind.
func TestABrokenManifestInAFolderIsNotSkipped(t *testing.T) {
	t.Parallel()

	for content, code := range map[string]int{
		"apiVersion: v1\nmetadata: {name: a}":                                                2,
		"apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nKind: TalosConfigPatch":             2,
		"metadata: {name: a}\nspec: {}":                                                      2,
		"apiVersion: v1\nkind: Secret\nmetadata: {name: a":                                   2,
		"apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n---\ndata: {}":                   2,
		"apiVersion: cluster.x-k8s.io/v1beta2\nkind: Cluster\nmetadata: {{ .Meta }}":         2,
		"apiVersion: cluster.x-k8s.io/v1beta2\nkind: MachineDeploymnet\nmetadata: {name: a}": 1,
	} {
		t.Run(content, func(t *testing.T) {
			g := NewWithT(t)
			out, messages := exits(g, code, "validate", "-f", tree{"cluster.yaml": textOf(t, proxmoxCluster), "broken.yaml": content}.write(t))
			g.Expect(out + messages).To(MatchRegexp("error: .*broken.yaml"))
		})
	}
}

// Every offline command accepts -k, and must see the built overlay, which here sets Kubernetes v1.35.4. diff also
// builds a kustomization given with --from. A folder without a kustomization is a usage error.
func TestOfflineCommandsBuildAKustomization(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	root := overlaid(textOf(t, proxmoxCluster), "patches: [{path: patch.yaml, target: {kind: TalosControlPlane}}]",
		"- {op: replace, path: /spec/version, value: v1.35.4}").write(t)

	g.Expect(outputOf("validate", "-k", root+"/site")).To(Equal("0 errors, 0 warnings; 2 machine configs valid\n"))
	g.Expect(outputOf("render", "-k", root+"/site")).To(ContainSubstring("kube-apiserver:v1.35.4"))
	g.Expect(outputOf("diff", "--from", root+"/site", "-k", root+"/site")).To(ContainSubstring("0 of 2 change"))
	g.Expect(outputOf("diff", "--from", root+"/base", "-k", root+"/site")).To(ContainSubstring("v1.35.4"))
	g.Expect(outputOf("images", "-k", root+"/site")).To(ContainSubstring("kube-apiserver:v1.35.4"))
	g.Expect(outputOf("explain", "-k", root+"/site", "--machine", "cp-template")).To(ContainSubstring("kube-apiserver:v1.35.4"))

	old := overlaid(oldCluster(t), "namespace: site", "").write(t)
	g.Expect(outputOf("convert", "-k", old+"/site")).To(And(ContainSubstring("controlplane.ichor.maesh.dev"), ContainSubstring("namespace: site")))

	_, messages := exits(g, 2, "validate", "-k", root)
	g.Expect(messages).To(ContainSubstring("not a local directory with a kustomization.yaml"))
}

// A kustomization may come from an untrusted pull request, so -k must reject remote entries and plugins. The test's
// server must get no request, and the plugin must not run. The error suggests kubectl kustomize, and never quotes the
// credential planted.
func TestAKustomizationFetchesAndRunsNothing(t *testing.T) {
	t.Parallel()

	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was requested", r.URL) }))
	defer server.Close()

	address := server.URL + "/org/" + planted
	transformer := "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, path: '" + address + "'}"

	for kustomization, want := range map[string]string{
		"resources: ['" + address + "']":                                "remote entry in resources",
		"components: ['git::" + address + "']":                          "remote entry in components",
		"patches: [{path: '" + address + "'}]":                          "remote entry in path",
		"configMapGenerator: [{name: a, files: ['a=" + address + "']}]": "remote entry in files",
		"transformers: [transformer.yaml]":                              "transformer.yaml has a remote entry",
		`transformers: ["` + transformer + `"]`:                         "remote entry in path",
		"resources: [absent.yaml]":                                      "absent.yaml does not exist",
		"generators: [plugin.yaml]":                                     "needs a plugin",
		"secretGenerator: [{name: a, literals: [" + planted + "]}]":     "has an error",
	} {
		t.Run(kustomization, func(t *testing.T) {
			g := NewWithT(t)
			root := tree{
				"kustomization.yaml": kustomization, "transformer.yaml": transformer, "plugin": "#!/bin/sh\ntouch \"$0.ran\"\n",
				"plugin.yaml": "{apiVersion: a/v1, kind: A, metadata: {name: a, annotations: {config.kubernetes.io/function: 'exec: {path: ./plugin}'}}}",
			}.write(t)
			g.Expect(os.Chmod(root+"/plugin", 0o700)).To(Succeed())

			_, messages := exits(g, 2, "validate", "-k", root)
			g.Expect(messages).To(And(ContainSubstring(want), ContainSubstring("kubectl kustomize"), Not(ContainSubstring(planted))))
			g.Expect(root + "/plugin.ran").NotTo(BeAnExistingFile())
		})
	}
}

// A command must fail if it can check no machine config of one of Ichor's Clusters, so that a missing file does not
// pass as valid. Another provider's Cluster is only noted, unless the input has no other Cluster.
func TestAClusterOfWhichNothingIsCheckedIsNoSuccess(t *testing.T) {
	const second = "{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: second}, spec: {controlPlaneRef: {name: absent, %s}}}"

	own := fmt.Sprintf(second, "apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane")
	kubeadm := fmt.Sprintf(second, "apiGroup: controlplane.cluster.x-k8s.io, kind: KubeadmControlPlane")
	kubeadmClass := "{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: second}, spec: {topology: {classRef: {name: kubeadm}, version: v1.34.4}}}\n" +
		"---\n{apiVersion: cluster.x-k8s.io/v1beta2, kind: ClusterClass, metadata: {name: kubeadm}, spec: {controlPlane: " +
		"{templateRef: {apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: KubeadmControlPlaneTemplate, name: a}}}}"

	sidero := pairs("controlplane.ichor.maesh.dev", "controlplane.cluster.x-k8s.io",
		"bootstrap.ichor.maesh.dev, kind", "bootstrap.cluster.x-k8s.io, kind",
		"ichor.maesh.dev/v1alpha1\nkind: TalosConfigTemplate", "cluster.x-k8s.io/v1alpha3\nkind: TalosConfigTemplate")

	runCAPICases(t, textOf(t, proxmoxCluster), map[string]capiCase{
		"validate":         {command: "validate", extra: own, exit: 1, want: "second: no machine config is checked"},
		"render":           {command: "render", extra: own, exit: 1, want: "second: no machine config is checked"},
		"diff":             {extra: own, exit: 1, want: "second: no machine config is checked"},
		"diff of the fix":  {extra: own, after: pairs(own, ""), want: "0 of 2 change"},
		"another provider": {command: "validate --strict", extra: kubeadm, want: "second belongs to another provider and is not checked"},
		"another's class":  {command: "validate --strict", extra: kubeadmClass, want: "second belongs to another provider and is not checked"},
		"only others":      {command: "validate", before: sidero, exit: 1, want: "lab: no machine config is checked"},
		"no API group":     {command: "validate", before: pairs("apiGroup: controlplane", "apiVersion: controlplane"), exit: 1, want: "controlPlaneRef.apiGroup: is required"},
	})
}
