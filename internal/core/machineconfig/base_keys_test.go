// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const twoKeys = `{apiVersion: v1alpha1, kind: KubeEtcdEncryptionConfig, config: {resources: [{resources: [secrets], providers: [{secretbox: {keys: [
  {name: key3, secret: bmV3ZXIta2V5LW9mLXRoaXJ0eS10d28tYnl0ZXMtISE=}, {name: key2, secret: %q}]}}]}]}}`

func withKeyDocuments(t *testing.T, contract string, controlPlane bool, documents string) machineconfig.Input {
	t.Helper()

	in := input(t, contract, controlPlane)
	clusterConfig(&in).Spec.KeyDocumentsSecretRef = ref("keys")

	in.Talos = version.Newest().Talos()
	resolveFrom(t, &in, map[string]machineconfig.Object{"keys": secretWith(map[string][]byte{"documents": []byte(documents)})})

	return in
}

// The documents from spec.keyDocumentsSecretRef replace the generated etcd encryption settings. twoKeys has the
// bundle's key and a new one, key3, whose value begins with bmV3ZXI. The documents are masked, count toward the
// fingerprint, and never reach a worker.
func TestKeyDocumentsReplaceTheGeneratedOnesOnTheControlPlane(t *testing.T) {
	g := NewWithT(t)
	documents := fmt.Sprintf(twoKeys, testBundle(t).Secrets.SecretboxEncryptionSecret)

	for _, contract := range []string{"v1.13", "v1.14"} {
		in := withKeyDocuments(t, contract, asControlPlane, documents)

		controlPlane := mustRender(t, in)
		g.Expect(string(controlPlane.Bytes)).To(And(ContainSubstring("name: key3"), Not(ContainSubstring("secretboxEncryptionSecret"))))
		g.Expect(controlPlane.Masked()).NotTo(ContainSubstring("bmV3ZXI"))

		other, err := machineconfig.Fingerprint(withKeyDocuments(t, contract, asControlPlane, documents+" # edited"))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(machineconfig.Fingerprint(in)).NotTo(Equal(other))

		worker := mustRender(t, withKeyDocuments(t, contract, asWorker, documents))
		g.Expect(string(worker.Bytes)).NotTo(ContainSubstring("key3"))
	}
}

// The documents from spec.keyDocumentsSecretRef must normally contain the encryption key of the secrets bundle. These
// have another key, which is accepted because the bundle is only a placeholder.
func TestKeyDocumentsAreNotComparedWithAPlaceholderBundle(t *testing.T) {
	in := withKeyDocuments(t, "v1.14", asControlPlane, fmt.Sprintf(twoKeys, "b2xkZXIta2V5LW9mLXRoaXJ0eS10d28tYnl0ZXMtISE="))
	in.PlaceholderBundle = true

	NewWithT(t).Expect(machineconfig.Render(in)).Error().NotTo(HaveOccurred())
}

// The Secret in spec.keyDocumentsSecretRef may hold only key documents, and they must include the encryption key of the
// secrets bundle. The error names the field, and never quotes the Secret's content ("hunter2").
func TestKeyDocumentsOfAnotherClusterOrKindAreRejected(t *testing.T) {
	for documents, want := range map[string]string{
		fmt.Sprintf(twoKeys, "hunter2"):                                   "without the key from the secrets bundle",
		"{apiVersion: v1alpha1, kind: HostnameConfig, hostname: hunter2}": "and nothing else",
		"hunter2: [": "and nothing else",
	} {
		t.Run(documents, func(t *testing.T) {
			_, err := machineconfig.Render(withKeyDocuments(t, "v1.14", asControlPlane, documents))
			NewWithT(t).Expect(err).To(MatchError(And(ContainSubstring("spec.keyDocumentsSecretRef"), ContainSubstring(want), Not(ContainSubstring("hunter2")))))
		})
	}
}
