// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/tools"
)

// A forbidden field of each type is rejected with Ichor's message, and neither the API server nor kubectl reveals its
// value. internal/codegen/acceptance validates every such field with every form of value.
func TestForbiddenPatchFieldsAreRejectedWithoutRevealingTheirValues(t *testing.T) {
	t.Parallel()

	const secret = "c2VjcmV0LXZhbHVl"

	kubectl, err := tools.Path(t.Context(), tools.Kubectl)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	for document, want := range map[string]string{
		"{kind: Config, config: {machine: {token: %s}}}":                                 "machine.token: Forbidden: cluster secret",
		"{kind: Config, config: {machine: {ca: {crt: %s}}}}":                             "machine.ca: Forbidden: ",
		"{kind: Config, config: {machine: {acceptedCAs: [{crt: %s}]}}}":                  "machine.acceptedCAs: Forbidden: trust root",
		"{kind: WireguardConfig, wireguardConfig: {name: a, privateKey: %s}}":            "privateKey: Forbidden: a credential",
		"{kind: KubeStaticPodConfig, kubeStaticPodConfig: {name: a, pod: {a: {b: %s}}}}": "pod: Forbidden: whole pods",
	} {
		t.Run(document, func(t *testing.T) {
			g := NewWithT(t)

			manifest, err := object("TalosConfigPatch", "refused", "{layer: Pool, documents: ["+fmt.Sprintf(document, secret)+"]}").MarshalJSON()
			g.Expect(err).NotTo(HaveOccurred())

			for _, mode := range []string{"--server-side=false", "--server-side"} {
				command := exec.CommandContext(t.Context(), kubectl, "--kubeconfig", cluster.KubeconfigPath(), "apply", "--dry-run=server", "-f", "-", mode)
				command.Stdin = bytes.NewReader(manifest)

				output, err := command.CombinedOutput()
				g.Expect(err).To(HaveOccurred(), mode)
				g.Expect(string(output)).To(And(ContainSubstring(want), Not(ContainSubstring(secret))), mode)
			}
		})
	}
}
