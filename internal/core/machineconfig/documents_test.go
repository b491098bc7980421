// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func onTalos114(in machineconfig.Input, documents string) machineconfig.Input {
	in.ClusterConfig = clusterConfig(&in).DeepCopy()
	in.ClusterConfig.Spec.Talos.Version = "v1.14.1"
	in.ClusterConfig.Spec.Talos.ConfigDocuments = documents

	return in
}

func parsedConfig(t *testing.T, in machineconfig.Input) configchange.Config {
	t.Helper()

	parsed, err := configchange.Parse(mustRender(t, in).Bytes)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return parsed
}

// Moving a node on Talos 1.14 from the legacy settings of any contract to the v1.14 documents must need no reboot, and
// may restart only the components in restarted. onTalos114's second argument selects the documents. The diff compares
// what Talos' own accessors read from the two forms.
func TestConfigDocumentsRestartOnlyWhatTalosRunsDifferently(t *testing.T) {
	t.Parallel()

	restarted := []string{"KubeAPIServerConfig", "KubeAuthenticationConfig", "KubeAuthorizerConfig", "KubeProxyConfig", "DiscoveryServiceConfig", "Config:/cluster/discovery"}

	for minor := range version.Newest().Machinery().Minor + 1 {
		for _, controlPlane := range []bool{true, false} {
			t.Run(fmt.Sprint(minor, controlPlane), func(t *testing.T) {
				t.Parallel()

				g := NewWithT(t)
				in := input(t, fmt.Sprint("v1.", minor), controlPlane)
				clusterConfig(&in).Spec.CertSANs = []string{"a.example.com"}

				changes := configchange.Diff(parsedConfig(t, onTalos114(in, "")), parsedConfig(t, onTalos114(in, "v1.14")), version.Newest().Talos(), configchange.Node{})
				unexpected := slices.DeleteFunc(changes.With(configchange.Restart).Paths(), func(path string) bool {
					return slices.ContainsFunc(restarted, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
				})

				g.Expect(unexpected).To(BeEmpty())
				g.Expect(changes.Effect()).To(BeNumerically("<=", configchange.Restart))
				// The move really happens: a control-plane config of a contract before v1.14 gains a document.
				g.Expect(slices.Contains(changes.Paths(), "KubeNetworkConfig")).To(Equal(controlPlane && minor < 14))
			})
		}
	}
}

// When a config moves to the v1.14 documents, a legacy section that a patch sets or deletes from stays in the legacy
// form, so that the patch keeps working. Here the kubelet stays, while the API server moves to its document.
func TestConfigDocumentsLeaveASectionThatAPatchUses(t *testing.T) {
	t.Parallel()

	for name, spec := range map[string]string{
		"set":     legacySpec("machine: {kubelet: {extraArgs: {v: ['2']}}}"),
		"deleted": "deletions: [{kind: Config, path: /machine/kubelet/defaultRuntimeSeccompProfileEnabled}]",
	} {
		t.Run(name, func(t *testing.T) {
			rendered := mustRender(t, onTalos114(withPatch(t, input(t, "v1.12", asControlPlane), allowNoRule, spec), "v1.14"))
			NewWithT(t).Expect(string(rendered.Bytes)).To(And(ContainSubstring("kind: KubeAPIServerConfig"), Not(ContainSubstring("kind: KubeletConfig"))), name)
		})
	}
}

// A running node cannot move to the v1.14 documents and upgrade Kubernetes in one change, but it can do one after the
// other. onNode(t, desired, running) renders desired for a node that has running's config.
func TestConfigDocumentsAndAKubernetesUpgradeGoOneAfterTheOther(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	legacy := onTalos114(input(t, "v1.13", asControlPlane), "")
	moved := onTalos114(legacy, "v1.14")
	upgraded := atVersion(moved, "v1.35.4")

	g.Expect(machineconfig.Render(onNode(t, upgraded, legacy))).Error().To(MatchError(ContainSubstring("revert one of the two changes")))
	g.Expect(machineconfig.Render(onNode(t, moved, legacy))).Error().NotTo(HaveOccurred())
	g.Expect(machineconfig.Render(onNode(t, upgraded, moved))).Error().NotTo(HaveOccurred())

	changes := configchange.Diff(parsedConfig(t, moved), parsedConfig(t, upgraded), version.Newest().Talos(), configchange.Node{})
	// After the move, the upgrade still changes all five images: the kubelet, kube-proxy and the three static pods.
	g.Expect(changes.Images(parsedConfig(t, upgraded))).To(And(HaveLen(5), HaveEach(HaveSuffix(":v1.35.4"))))
}
