// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// validate may run on untrusted manifests. It must reject small inputs that grow without bound through YAML aliases,
// here 40 copies of 500 KiB, or through repeated references. It must also reject a patch that would copy the Secret
// with the key of up's state onto a node.
func TestInputsThatWouldExpandOrCopyKeysAreRejected(t *testing.T) {
	const (
		patch = "---\napiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: p, namespace: default}\n" +
			"spec: {clusterName: lab, layer: Cluster, documents: [%s]}\n"
		source = "apiVersion: v1\nkind: %s\nmetadata: {name: %s, namespace: default}\n%s\n"
		pod    = "{kind: KubeStaticPodConfig, kubeStaticPodConfig: {name: %s, podFrom: {configMapKeyRef: {name: pod, key: k}}}},"
		file   = "{kind: EtcFileConfig, etcFileConfig: {name: f%d, contentsFrom: {%sKeyRef: {name: %s, key: k}}}},"
	)

	large := strings.Repeat("x", 500<<10)
	aliases := "{apiVersion: v1, kind: List, a: &a " + large + ", b: [" + strings.Repeat("*a,", 40) + "]}"

	var files strings.Builder
	for i := range 10 {
		fmt.Fprintf(&files, file, i, "configMap", "large")
	}

	for name, test := range map[string]struct{ input, want string }{
		"aliases in a file": {aliases, "aliases expand to more than the limit of 16 MiB"},
		"aliases in a manifest": {
			fmt.Sprintf(patch, "{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: m, manifest: '"+aliases+"'}}"), "/manifest: its YAML aliases expand",
		},
		"aliases in a referenced pod": {
			fmt.Sprintf(source, "ConfigMap", "pod", "data: {k: '"+aliases+"'}") +
				fmt.Sprintf(patch, "{kind: KubeStaticPodConfig, kubeStaticPodConfig: {name: p, podFrom: {configMapKeyRef: {name: pod, key: k}}}}"),
			"which TalosConfigPatch p refers to: its YAML aliases expand",
		},
		"aliases in several referenced pods": {
			fmt.Sprintf(source, "ConfigMap", "pod", "data: {k: '"+strings.Replace(aliases, "*a,", "", 20)+"'}") + fmt.Sprintf(patch, fmt.Sprintf(pod+pod, "a", "b")),
			"which TalosConfigPatch p refers to: its YAML aliases expand",
		},
		"repeated references": {
			fmt.Sprintf(source, "ConfigMap", "large", "data: {k: "+large+"}") + fmt.Sprintf(patch, files.String()), "add up to 5120000 bytes",
		},
		"the key of the state": {
			fmt.Sprintf(source, "Secret", "lab-state-key", "stringData: {k: v}") + fmt.Sprintf(patch, fmt.Sprintf(file, 0, "secret", "lab-state-key")), "cannot be referenced",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			input := filepath.Join(t.TempDir(), "input.yaml")

			g.Expect(os.WriteFile(input, []byte(test.input), 0o600)).To(Succeed())
			g.Expect(outputOf("validate", "-f", plainCluster, "-f", input)).To(ContainSubstring(test.want))
		})
	}
}

func TestEveryReaderOfFilesLimitsAliases(t *testing.T) {
	directory := t.TempDir()
	input := filepath.Join(directory, "input.yaml")

	for name, content := range map[string]string{
		"input.yaml":         "{machine: {env: {a: &a " + strings.Repeat("x", 500<<10) + "}, certSANs: [" + strings.Repeat("*a,", 40) + "]}}",
		"kustomization.yaml": "resources: [input.yaml]",
	} {
		NewWithT(t).Expect(os.WriteFile(filepath.Join(directory, name), []byte(content), 0o600)).To(Succeed())
	}

	for _, command := range [][]string{{"validate", "-k", directory}, {"convert", "-f", input}} {
		t.Run(strings.Join(command, " "), func(t *testing.T) {
			NewWithT(t).Expect(outputOf(command...)).To(ContainSubstring("limit of 16 MiB"), command[0])
		})
	}
}

func TestTerminalEscapesInAPatchAreShownAsText(t *testing.T) {
	const patch = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: p, namespace: default}\n" +
		`spec: {clusterName: lab, layer: Cluster, documents: [{kind: EnvironmentConfig, environmentConfig: {variables: {V: "a\e[2J"}}}]}`

	g := NewWithT(t)
	input := filepath.Join(t.TempDir(), "input.yaml")

	g.Expect(os.WriteFile(input, []byte(patch), 0o600)).To(Succeed())
	g.Expect(outputOf("explain", "-f", plainCluster, "-f", input, "--machine", "lab-workers", "--show-secrets")).To(And(ContainSubstring(`a\u001b[2J`), Not(ContainSubstring("\x1b"))))
}
