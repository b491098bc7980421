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

func TestInputsThatWouldExpandOrCopyKeysAreRejected(t *testing.T) {
	const (
		patch = "---\napiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: p, namespace: default}\n" +
			"spec: {clusterName: lab, layer: Cluster, documents: [%s]}\n"
		source = "apiVersion: v1\nkind: %s\nmetadata: {name: %s, namespace: default}\n%s\n"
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
		"repeated references": {
			fmt.Sprintf(source, "ConfigMap", "large", "data: {k: "+large+"}") + fmt.Sprintf(patch, files.String()), "add up to 5120000 bytes",
		},
		"the key of the state": {
			fmt.Sprintf(source, "Secret", "lab-state-key", "stringData: {k: v}") + fmt.Sprintf(patch, fmt.Sprintf(file, 0, "secret", "lab-state-key")), "cannot be referenced",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, input := NewWithT(t), filepath.Join(t.TempDir(), "input.yaml")

			g.Expect(os.WriteFile(input, []byte(test.input), 0o600)).To(Succeed())
			g.Expect(outputOf("validate", "-f", plainCluster, "-f", input)).To(ContainSubstring(test.want))
		})
	}
}
