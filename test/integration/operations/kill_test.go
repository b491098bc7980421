// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// A manager is killed while it creates a cluster's Secrets. The next manager derives the missing ones from the existing
// secrets bundle, and every machine's config uses that bundle.
func TestMissingSecretsAreDerivedFromTheBundleAfterTheManagerIsKilled(t *testing.T) {
	names := append([]string{secrets.BundleName("c")}, secrets.AuthorityNames("c")...)

	for _, last := range tier.Pick(names[:1], names) {
		t.Run(last, func(t *testing.T) {
			w := newTenant(t, "killed-after-"+last).withRegistry()

			first := start(t, "first-"+last, managerUser, "--leader-elect=false", "--insecure-diagnostics")
			w.machine("w-1")

			w.Eventually(func() error { return admin.Get(t.Context(), w.key(last), &corev1.Secret{}) }).WithPolling(time.Millisecond).Should(Succeed())
			w.Expect(first.Kill()).To(Succeed())

			before := get(w, secrets.BundleName("c"), &corev1.Secret{})

			bundle, _, err := secrets.FromSecret(before, nil)
			w.Expect(err).NotTo(HaveOccurred())

			second := start(t, "second-"+last, managerUser, "--leader-elect=false", "--insecure-diagnostics")
			w.Expect(string(w.ready("w-1").Data["value"])).To(ContainSubstring(bundle.TrustdInfo.Token))

			for _, name := range secrets.AuthorityNames("c") {
				w.Expect(secrets.CheckSupplied(bundle, "c", get(w, name, &corev1.Secret{}))).To(Succeed(), name)
			}

			after := get(w, secrets.BundleName("c"), &corev1.Secret{})
			w.Expect(after.UID).To(Equal(before.UID))
			w.Expect(after.Data).To(Equal(before.Data))
			w.Expect(second.Kill()).To(Succeed())
		})
	}
}
