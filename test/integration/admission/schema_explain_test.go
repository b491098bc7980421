// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"os/exec"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/tools"
)

// kubectl explain must describe each kind of document in a patch, and say why a forbidden field is rejected. The CRD's
// size limit leaves no room to describe the other fields, which the CLI and the web view do instead.
func TestKubectlExplainDescribesKindsAndRejectedFields(t *testing.T) {
	t.Parallel()

	kubectl, err := tools.Path(t.Context(), tools.Kubectl)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	for path, want := range map[string][]string{
		"userVolumeConfig":            {"Adds a volume, mounted at /var/mnt/<name>.", "name <string> -required-"},
		"userVolumeConfig.encryption": {"enum: luks2"},
		"registryAuthConfig":          {"Rejected: a credential; use passwordSecretRef."},
		"wireguardConfig.privateKey":  {"Rejected: a credential; use privateKeySecretRef."},
		"config.machine.token":        {"Rejected: cluster secret; it comes from the secrets bundle."},
		"config.machine.acceptedCAs":  {"Rejected: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef."},
		"kubeStaticPodConfig.pod":     {"Rejected: whole pods are too large for the schema; use podFrom."},
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()

			out, err := exec.CommandContext(t.Context(), kubectl, "--kubeconfig", cluster.KubeconfigPath(), "explain", "talosconfigpatches.spec.documents."+path).CombinedOutput()
			check.NoError(t, err, out)

			// Normalize whitespace, because kubectl wraps lines.
			output := strings.Join(strings.Fields(string(out)), " ")

			for _, text := range want {
				check.Contains(t, output, text)
			}
		})
	}
}
