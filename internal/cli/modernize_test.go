// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cli

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

func clusterOnTalos114(t *testing.T) string {
	t.Helper()

	return edited(t, hostCluster, "version: v1.13.6", "version: v1.14.1")
}

// modernize moves legacy v1alpha1 settings to Talos 1.14 documents. Without --write it only previews the effect. With
// it, the patches must equal documents.yaml, which has the original comments, in the original line endings. A second
// run changes nothing.
func TestModernizeRewritesLegacySettingsAndKeepsComments(t *testing.T) {
	t.Parallel()

	for name, lineEnd := range map[string]string{"Unix": "\n", "Windows": "\r\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			legacy := strings.ReplaceAll(textOf(t, "testdata/modernize/legacy.yaml"), "\n", lineEnd)
			g := NewWithT(t)
			cluster := clusterOnTalos114(t)
			patches := tempFile(t, legacy)

			out, _ := exits(g, ExitFine, "modernize", "-f", cluster, "-f", patches)
			g.Expect(out).To(And(ContainSubstring("lab-cp-1: Try"), ContainSubstring("0 with a reboot"), ContainSubstring("--write")))
			g.Expect(textOf(t, patches)).To(Equal(legacy))

			exits(g, ExitFine, "modernize", "-f", cluster, "-f", patches, "--write")
			g.Expect(textOf(t, cluster)).To(ContainSubstring("configDocuments: v1.14"))
			g.Expect(textOf(t, patches)).To(Equal(strings.ReplaceAll(textOf(t, "testdata/modernize/documents.yaml"), "\n", lineEnd)))

			_, out, _ = runCLI("modernize", "-f", cluster, "-f", patches, "--write")
			g.Expect(out).To(And(ContainSubstring("0 of 1 change"), ContainSubstring("No file needs to change")))
		})
	}
}

// If moving a legacy section to documents would lose or change a value, modernize leaves the patch unchanged and
// explains why (note).
func TestModernizeLeavesASectionThatWouldNotKeepItsValues(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ spec, note string }{
		"field without an equivalent": {
			legacyDocument("machine: {kubelet: {extraArgs: {v: ['2']}, extraMounts: [{destination: /var/a, source: /var/a, type: bind, options: [bind]}]}}"),
			"kubelet settings stay.*TalosConfigPatch extra.*/machine/kubelet/extraMounts",
		},
		"flag that the document rejects": {
			legacyDocument("cluster: {apiServer: {extraArgs: {oidc-client-id: [lab]}}}"), "API server settings stay.*oidc-client-id",
		},
		"flags that kube-proxy would ignore": {
			legacyDocument("cluster: {proxy: {extraArgs: {metrics-bind-address: ['0.0.0.0:10249']}}}"), "kube-proxy settings stay.*/cluster/proxy/extraArgs",
		},
		"taint that the mapping would drop": {
			legacyDocument("machine: {nodeTaints: {node-role.kubernetes.io/control-plane: PreferNoSchedule}}, cluster: {allowSchedulingOnControlPlanes: true}"),
			"Node settings stay.*other values at /K8sNodeConfig/Taints/node-role.kubernetes.io/control-plane",
		},
		"value that a document overrides": {
			"documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '1'}}}, {kind: Config, config: {machine: {sysctls: {vm.swappiness: '2'}}}}]",
			"sysctls settings stay.*other values at SysctlConfig:/params/vm.swappiness",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			patch := hostPatch(t, "", tc.spec)
			original := textOf(t, patch)

			_, errOut := exits(g, ExitFine, "modernize", "-f", clusterOnTalos114(t), "-f", patch, "--write")
			g.Expect(errOut).To(MatchRegexp(tc.note))
			g.Expect(textOf(t, patch)).To(Equal(original))
		})
	}
}

// If modernize cannot verify its result, it must fail and leave even the valid files unchanged. Each key is part of the
// error: for a Talos version before 1.14, invalid YAML, an unknown field, a missing Secret, and an input without
// machines.
func TestModernizeChangesNoFileOnBadInput(t *testing.T) {
	t.Parallel()

	for want, tc := range map[string]struct{ cluster, other string }{
		"first raise spec.talos.version": {edited(t, hostCluster), tempFile(t, "")},
		"input.yaml":                     {clusterOnTalos114(t), tempFile(t, "kind: [")},
		"sysctl":                         {clusterOnTalos114(t), hostPatch(t, "", legacyDocument("machine: {sysctl: {}}"))},
		"pass its file with -f":          {clusterOnTalos114(t), hostPatch(t, "", legacyDocument("machine: {podsFrom: [{secretKeyRef: {name: a, key: a}}]}"))},
		"no machine":                     {tempFile(t, ""), tempFile(t, "")},
	} {
		t.Run(want, func(t *testing.T) {
			g := NewWithT(t)
			patch := tempFile(t, textOf(t, "testdata/modernize/legacy.yaml"))
			before := textOf(t, tc.cluster) + textOf(t, patch)

			code, _, errOut := runCLI("modernize", "-f", tc.cluster, "-f", patch, "-f", tc.other, "--write")
			g.Expect(errOut).To(ContainSubstring(want))
			g.Expect(code).NotTo(BeZero(), want)
			g.Expect(textOf(t, tc.cluster)+textOf(t, patch)).To(Equal(before), want)
		})
	}
}

// A GitOps tool may apply a rewritten patch before the rewritten TalosClusterConfig. The patch that disables the CNI
// must then be rejected, instead of silently losing its effect. Each call of clusterOnTalos114 returns a fresh,
// unmodernized cluster.
func TestModernizedCNIPatchIsRejectedUntilConfigDocumentsIsSet(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	patch := hostPatch(t, "", legacyDocument("cluster: {network: {cni: {name: none}}}"))

	exits(g, ExitFine, "modernize", "-f", clusterOnTalos114(t), "-f", patch, "--write")

	out, _ := exits(g, ExitFindings, "validate", "-f", clusterOnTalos114(t), "-f", patch)
	g.Expect(out).To(MatchRegexp("error.*KubeNetworkConfig"))
}

// An adopted cluster disables the CNI and allows pods on the control plane. After modernize has rewritten both settings
// for Talos 1.14, the folder must pass strict validation.
func TestAModernizedFolderHasNoWarning(t *testing.T) {
	t.Parallel()

	// talosctl gives these to both roles, although only the control plane reads them.
	const patch = "cluster: {allowSchedulingOnControlPlanes: true, network: {cni: {name: none}}}"

	a := newAdoption(t, 12)
	a.Installer = "ghcr.io/siderolabs/installer:v1.14.1"
	a.add("cp1", patch)
	a.add("worker1", patch)
	a.succeeds("--address=cp1.yaml=198.18.0.1", "--address=worker1.yaml=198.18.0.2")

	exits(a, ExitFine, "modernize", "--write", "-f", a.folder, "-f", a.secrets)
	exits(a, ExitFine, "validate", "--strict", "-f", a.folder, "-f", a.secrets)

	a.Expect(a.file("cluster.yaml")).To(And(ContainSubstring("KubeFlannelCNIConfig"), ContainSubstring("/taints/")))
}

// An adopted worker has a legacy controller manager setting, which workers ignore. The equivalent document would be
// invalid on a worker, so modernize must keep the setting and explain why.
func TestModernizeWritesNoDocumentThatValidateRejects(t *testing.T) {
	t.Parallel()

	a := newAdoption(t, 12)
	a.Installer = "ghcr.io/siderolabs/installer:v1.14.1"
	a.add("cp1")
	a.add("worker1", "cluster: {controllerManager: {extraArgs: {v: '4'}}}")
	a.succeeds()

	_, errOut := exits(a, ExitFine, "modernize", "--write", "-f", a.folder, "-f", a.secrets)
	a.Expect(errOut).To(MatchRegexp("controller manager settings stay.*validate would report.*lab-workers"))

	exits(a, ExitFine, "validate", "-f", a.folder, "-f", a.secrets)
}
