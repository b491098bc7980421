// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/certs"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// ownSecrets are the names of the Secrets that Ichor creates once per cluster.
var ownSecrets = []string{"c-talos", "c-ca", "c-etcd", "c-proxy", "c-sa", "c-talosconfig"}

// opened reads and decodes the cluster's secrets bundle.
func (w *world) opened() *secrets.Bundle {
	w.t.Helper()

	secret := w.stored("c-talos")

	bundle, _, err := secrets.FromSecret(secret, nil)
	w.Expect(err).NotTo(HaveOccurred())

	return bundle
}

// expectSecretsMatchBundle checks that all cluster-wide Secrets exist, match the bundle and are owned by the Cluster.
func (w *world) expectSecretsMatchBundle() {
	w.t.Helper()

	bundle := w.opened()
	owner := w.clusterOwner()

	for _, name := range ownSecrets {
		secret := &corev1.Secret{}
		w.named(secret, name)
		w.Eventually(func(g Gomega) {
			g.Expect(admin.Get(w.t.Context(), client.ObjectKeyFromObject(secret), secret)).To(Succeed())
			g.Expect(secret.OwnerReferences).To(ContainElement(owner), name)
			g.Expect(secret.Labels).To(HaveKeyWithValue(clusterv1.ClusterNameLabel, "c"), name)
		}).Should(Succeed())
		w.Expect(secrets.CheckSupplied(bundle, "c", secret)).To(Succeed(), name)
	}
}

// none checks that the test's namespace has no Secret with any of the names.
func (w *world) none(names ...string) {
	w.t.Helper()

	list := &corev1.SecretList{}
	w.Expect(admin.List(w.t.Context(), list, client.InNamespace(w.namespace))).To(Succeed())

	for _, secret := range list.Items {
		w.Expect(names).NotTo(ContainElement(secret.Name))
	}
}

// Two active managers serve many clusters at once. Each cluster gets exactly one bundle, whichever TalosConfig is
// reconciled first, and all its Secrets and machine configs derive from it. The managers agree on each status, and then
// stop writing.
func TestConcurrentManagersCreateOneBundlePerClusterAndStopWriting(t *testing.T) {
	second := &requests{}

	stop, err := startManager(context.WithoutCancel(t.Context()), second)
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	defer func() { NewWithT(t).Expect(stop()).To(Succeed()) }()

	const machines = 4

	var busy sync.WaitGroup

	all := make([]*world, tier.Pick(2, 5))
	for i := range all {
		all[i] = newWorldAlone(t)

		busy.Go(func() {
			all[i].cluster()
			all[i].create(clusterConfigYAML)
			all[i].secret("wireguard", map[string]string{"private": wireguardKey})
			all[i].create(tunnelYAML)
		})

		for j := range machines {
			busy.Go(func() { all[i].machine(fmt.Sprintf("w-%d", j), worker, "") })
		}
	}

	busy.Wait()

	for _, w := range all {
		for j := range machines {
			name := fmt.Sprintf("w-%d", j)
			secret := w.ready(name)
			w.Expect(string(secret.Data["value"])).To(ContainSubstring(w.opened().TrustdInfo.Token), name)
			w.Expect(secret.OwnerReferences).To(ConsistOf(ownerOf(w.config(name))))
		}

		w.expectSecretsMatchBundle()
		// The patch selects every machine, and no node runs it yet.
		w.counts("tunnel", machines, 0)
		w.patchReports("tunnel", "Ready", "True", "Ready")
		w.patchReports("tunnel", "Movable", "True", "Movable")
		w.patchReports("tunnel", "Effective", "True", "Effective")
		w.reports("c", "SecretsBundleAvailable", "True", "Available")

		sent := func() []string { return append(traffic.in(w.namespace), second.in(w.namespace)...) }
		w.Consistently(sent, 4*settle).Should(Equal(w.awaitIdle(sent)))
		w.Expect(occurrences(sent(), "POST secrets")).To(Equal(len(ownSecrets)+machines), "each Secret is created once")
	}
}

// CAs that exist before the bundle is generated are imported. Otherwise the kubeconfig would be signed by a CA that the
// cluster does not trust.
func TestSuppliedCAsAreImportedIntoTheBundle(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		name     string
		options  []x509.Option
		kind     corev1.SecretType
		labelled bool
		taken    func(*secrets.Bundle) string
	}{
		"unlabeled CA": {
			name: "c-ca", options: []x509.Option{x509.ECDSA(true)},
			taken: func(b *secrets.Bundle) string { return string(b.Certs.K8s.Crt) + string(b.Certs.K8s.Key) },
		},
		"labeled RSA CA": {
			name: "c-ca", options: []x509.Option{x509.RSA(true), x509.Bits(2048)}, labelled: true,
			taken: func(b *secrets.Bundle) string { return string(b.Certs.K8s.Crt) + string(b.Certs.K8s.Key) },
		},
		"etcd CA of cert-manager's type": {
			name: "c-etcd", options: []x509.Option{x509.ECDSA(true)}, kind: corev1.SecretTypeTLS,
			taken: func(b *secrets.Bundle) string { return string(b.Certs.Etcd.Crt) + string(b.Certs.Etcd.Key) },
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			ca, err := x509.NewSelfSignedCertificateAuthority(append(test.options, x509.Organization("example"), x509.NotAfter(time.Now().AddDate(10, 0, 0)))...)
			w.Expect(err).NotTo(HaveOccurred())

			theirs := map[string]string{"tls.crt": string(ca.CrtPEM), "tls.key": string(ca.KeyPEM)}
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: test.name}, Type: test.kind, StringData: theirs}

			if test.labelled {
				secret.Labels = map[string]string{clusterv1.ClusterNameLabel: "c"}
			}

			w.Expect(admin.Create(t.Context(), secret)).To(Succeed())
			w.cluster()
			w.create(clusterConfigYAML)
			w.machine("cp-1", controlPlane, "")
			w.ready("cp-1")

			w.Expect(test.taken(w.opened())).To(Equal(theirs["tls.crt"] + theirs["tls.key"]))
			w.expectSecretsMatchBundle()
		})
	}
}

// Ichor uses a secrets bundle from another Talos provider without changing it. This bundle is like one from before
// Talos 1.3: its only encryption key is AES-CBC, and its service account key is RSA.
func TestBundleOfAnotherProviderIsAdoptedUnchanged(t *testing.T) {
	const key = "Zm9ydHktdHdvLWJ5dGVzLW9mLWEta2V5LWZvci1hZXM="

	w := newWorld(t)

	bundle := w.otherBundle()

	made, err := rsa.GenerateKey(rand.Reader, 2048)
	w.Expect(err).NotTo(HaveOccurred())

	bundle.Certs.K8sServiceAccount = &x509.PEMEncodedKey{Key: certs.EncodePrivateKeyPEM(made)}
	bundle.Secrets.SecretboxEncryptionSecret = ""
	bundle.Secrets.AESCBCEncryptionSecret = key
	before := encode(w, bundle)

	w.secret("c-talos", map[string]string{secrets.BundleKey: before})
	w.cluster()
	w.create(clusterConfigYAML)
	w.machine("cp-1", controlPlane, "")

	w.Expect(string(w.ready("cp-1").Data["value"])).To(ContainSubstring(key))
	w.expectSecretsMatchBundle()

	secret := w.stored("c-talos")
	w.Expect(string(secret.Data[secrets.BundleKey])).To(Equal(before))
}
