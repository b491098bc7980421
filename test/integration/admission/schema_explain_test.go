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

func TestKubectlExplainDescribesTheFields(t *testing.T) {
	t.Parallel()

	kubectl, err := tools.Path(t.Context(), tools.Kubectl)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	for path, want := range map[string][]string{
		"userVolumeConfig": {
			"Adds a volume, mounted at /var/mnt/<name>.", "configuration/block/uservolumeconfig", "Name of the volume", "Disk and size of the volume", "Encrypts the volume",
		},
		"userVolumeConfig.provisioning.diskSelector": {"CEL over disk and system_disk"},
		"userVolumeConfig.encryption":                {"Required: must be luks2.", "Required: one or more ways to unlock the volume"},
		"userVolumeConfig.encryption.keys":           {"LUKS slot: 0, 1 and so on", "static"},
		"registryAuthConfig":                         {"Rejected: a credential; use passwordSecretRef.", "Secret key in this namespace."},
		"wireguardConfig.privateKey":                 {"Rejected: a credential; use privateKeySecretRef."},
		"config.machine.token":                       {"Rejected: cluster secret; it comes from the secrets bundle."},
		"config.machine.acceptedCAs":                 {"Rejected: trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef."},
		"kubeStaticPodConfig.pod":                    {"Rejected: whole pods are too large for the schema; use podFrom."},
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
