// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// restore gives the bundle Secret a new etcd CA, as etcd restore does, and returns its certificate.
func (d *keeperFixture) restore() []byte {
	d.t.Helper()

	stored := d.secret("c-talos")
	bundle, err := d.keeper.Read(stored)
	d.Expect(err).NotTo(HaveOccurred())

	ca, err := secrets.NewEtcdCA(bundle, nil, birth)
	d.Expect(err).NotTo(HaveOccurred())

	next, err := secrets.StoreEtcdCA(stored, bundle, ca)
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.client.Update(d.t.Context(), next)).To(Succeed())
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())

	return ca.Crt
}

// After two restores, copies from before the first or the second are put back. The cluster keeps its current etcd CA.
func TestOlderCopiesNeverBringAnEtcdCABack(t *testing.T) {
	type copies map[string]*corev1.Secret

	applyBundle := func(d *keeperFixture, old copies) {
		d.change("c-talos", func(s *corev1.Secret) { s.Data[secrets.BundleKey] = old["c-talos"].Data[secrets.BundleKey] })
	}
	replace := func(name string) func(*keeperFixture, copies) {
		return func(d *keeperFixture, old copies) {
			d.change(name, func(s *corev1.Secret) { s.Data = old[name].Data })
		}
	}

	for name, steps := range map[string][]func(*keeperFixture, copies){
		"a tool applies the bundle":        {applyBundle},
		"a tool applies both Secrets":      {applyBundle, replace("c-etcd")},
		"the bundle Secret is from backup": {replace("c-talos")},
		"the CA's Secret is from backup":   {replace("c-etcd")},
	} {
		t.Run(name, func(t *testing.T) {
			d := settled(t)
			original := copies{"c-talos": d.secret("c-talos"), "c-etcd": d.secret("c-etcd")}

			d.restore()

			restoredOnce := copies{"c-talos": d.secret("c-talos"), "c-etcd": d.secret("c-etcd")}
			current := d.restore()

			for _, old := range []copies{original, restoredOnce} {
				for _, step := range steps {
					step(d, old)
				}

				d.Expect(d.keep()).Error().NotTo(HaveOccurred())

				bundle, err := d.keeper.Open(t.Context(), clusterC(), nil, d.secret("c-talos"), version.Newest())
				d.Expect(err).NotTo(HaveOccurred())
				d.Expect(bundle.Certs.Etcd.Crt).To(Equal(current))
				d.Expect(d.secret("c-etcd").Data[corev1.TLSCertKey]).To(Equal(current))
			}
		})
	}
}

func TestNothingIsRenderedFromAnOlderBundleUntilItHasTheEtcdCA(t *testing.T) {
	d := settled(t)
	old := d.secret("c-talos")

	d.restore()
	d.change("c-talos", func(s *corev1.Secret) { s.Data = old.Data })

	_, err := d.keeper.Open(t.Context(), clusterC(), nil, d.secret("c-talos"), version.Newest())
	d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "before the last etcd restore", "Keep Secret c-etcd")
}

// The source of spec.secretsRef keeps the first etcd CA. That is no mismatch, and a new copy gets the current CA.
func TestSourceBundleFromBeforeARestoreStaysUsable(t *testing.T) {
	d := settled(t)
	source := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "source", UID: "source"}, Data: d.secret("c-talos").Data}
	d.Expect(d.client.Create(t.Context(), source)).To(Succeed())

	config := &bootstrapv1.TalosClusterConfig{}
	config.Spec.SecretsRef = &corev1.LocalObjectReference{Name: source.Name}
	current := d.restore()

	d.Expect(d.keeper.Open(t.Context(), clusterC(), config, d.secret("c-talos"), version.Newest())).Error().NotTo(HaveOccurred())
	d.Expect(d.client.Delete(t.Context(), d.secret("c-talos"))).To(Succeed())

	copied, err := d.keeper.Create(t.Context(), clusterC(), config, version.Newest())
	d.Expect(err).NotTo(HaveOccurred())

	bundle, _, err := secrets.FromSecret(copied, d.clock)
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(bundle.Certs.Etcd.Crt).To(Equal(current))
}

func TestRestoredEtcdCAOfAnotherClusterIsAMismatch(t *testing.T) {
	d := settled(t)

	foreign, err := secrets.NewEtcdCA(d.newBundle(), nil, birth)
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.client.Update(t.Context(), secrets.ReplaceCA(d.secret("c-etcd"), foreign))).To(Succeed())

	_, err = d.keep()
	d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret c-etcd", "differs")
}

func TestDamagedEtcdCAIsAFault(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle(func(secret *corev1.Secret) { secret.Data[secrets.EtcdCAKey] = []byte(`{}`) })

	_, err := d.keep()
	d.fault(err, bootstrapv1.SecretsBundleInvalidReason, "c-talos", secrets.EtcdCAKey)
}
