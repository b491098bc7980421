// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"encoding/base64"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

func (d *keeperFixture) talosconfig() *clientconfig.Config {
	d.t.Helper()

	config, err := clientconfig.FromBytes(d.secret("c-talosconfig").Data[secrets.TalosconfigKey])
	d.Expect(err).NotTo(HaveOccurred())

	return config
}

// With one reconcile a day for just over a year, the client certificate is renewed twice, and the renewal time is known
// in advance.
func TestTalosconfigIsRenewedTwiceAYear(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle()

	next, err := d.keep()
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.writes).To(Equal(5), "the authorities, the service account key and the talosconfig")
	d.Expect(next).To(BeTemporally("~", birth.Add(talosconfigLifetime/2), 5*time.Minute))

	d.writes = 0

	for day := range 370 {
		d.clock.SetTime(birth.AddDate(0, 0, day))

		d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	}

	d.Expect(d.writes).To(Equal(2))
	d.Expect(d.events.Events).To(HaveLen(2))
	d.Expect(<-d.events.Events).To(And(HavePrefix("Normal TalosconfigRenewed"), ContainSubstring("Secret c-talosconfig")))
}

// At any clock setting, the talosconfig is valid and is not rewritten repeatedly.
func TestTalosconfigStaysValidAfterClockJumps(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle()

	for _, at := range []time.Time{
		birth.AddDate(5, 0, 0), birth, birth.AddDate(0, 0, 1), birth.AddDate(9, 6, 0), birth.AddDate(0, 2, 0), birth.AddDate(0, 2, 0).Add(-time.Minute),
	} {
		d.clock.SetTime(at)

		d.Expect(d.keep()).Error().NotTo(HaveOccurred())

		config := d.talosconfig()
		pem, err := base64.StdEncoding.DecodeString(config.Contexts["c"].Crt)
		d.Expect(err).NotTo(HaveOccurred())

		found, err := cert.ParseCertsPEM(pem)
		d.Expect(err).NotTo(HaveOccurred())
		d.Expect(found[0].NotBefore).To(BeTemporally("<=", at))
		d.Expect(found[0].NotAfter).To(BeTemporally(">", at))

		d.writes = 0

		next, err := d.keep()
		d.Expect(err).NotTo(HaveOccurred())
		d.Expect(d.writes).To(BeZero(), at.String())
		d.Expect(next).To(Or(BeZero(), BeTemporally(">", at)))
	}
}

// The bundle's Talos CA is replaced directly, without the rotation steps. Maintaining the Secrets (keep) must reissue
// the talosconfig from the new CA, and keep the old one under another key.
func TestTalosconfigIsReissuedAfterCARotation(t *testing.T) {
	d := settled(t)
	secret := d.secret("c-talos")

	made, _, err := secrets.FromSecret(secret, machinerysecrets.NewFixedClock(birth))
	d.Expect(err).NotTo(HaveOccurred())

	made.Certs.OS = d.newBundle().Certs.OS
	secret.Data[secrets.BundleKey], err = secrets.Encode(made)
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(d.client.Update(t.Context(), secret)).To(Succeed())

	working := d.secret("c-talosconfig").Data[secrets.TalosconfigKey]

	d.writes = 0
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	d.Expect(d.writes).To(Equal(1))
	d.Expect(<-d.events.Events).To(ContainSubstring("certificate authority"))

	// The nodes may still have the previous CA, if the bundle was restored from a backup. A later renewal keeps its talosconfig too.
	d.clock.SetTime(birth.Add(talosconfigLifetime * 3 / 4))
	d.Expect(d.keep()).Error().NotTo(HaveOccurred())
	d.Expect(d.writes).To(Equal(2))
	d.Expect(d.secret("c-talosconfig").Data).To(HaveKeyWithValue(secrets.PreviousTalosconfigKey, working))
}

// The talosconfig is past half its lifetime and due for renewal, but its Secret is immutable. Instead of attempting a
// write, keep must return an error that tells the user to delete it.
func TestImmutableTalosconfigIsNotUpdated(t *testing.T) {
	d := settled(t)
	d.change("c-talosconfig", func(secret *corev1.Secret) { secret.Immutable = new(true) })
	d.clock.SetTime(birth.Add(talosconfigLifetime * 3 / 4))

	d.writes = 0
	_, err := d.keep()
	d.fault(err, bootstrapv1.SecretsBundleMismatchReason, "secret c-talosconfig", "immutable", "delete it")
	d.Expect(d.writes).To(BeZero())
}

// If the manager's clock is behind that of the bundle's creator, the talosconfig is issued once, valid from the CA's
// start, and the manager reports why it is not accepted yet.
func TestTalosconfigIsIssuedOnceIfTheClockIsBehindTheCA(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle()
	d.clock.SetTime(birth.AddDate(0, 0, -1))

	for range 3 {
		d.Expect(d.keep()).To(BeTemporally("~", birth.Add(talosconfigLifetime/2), 5*time.Minute))
	}

	d.Expect(d.writes).To(Equal(5), "nothing is regenerated")

	d.Expect(d.keeper.Notice(t.Context(), clusterC())).To(And(
		HavePrefix("secret c-talos: not valid before 2026-03-01T12:00:00Z: aggregator-ca, etcd-ca, kubernetes-ca, talos-ca: "), ContainSubstring("clock")))

	d.clock.SetTime(birth)
	d.Expect(d.keeper.Notice(t.Context(), clusterC())).To(BeEmpty())
}

// The talosconfig has the TalosClusterConfig's endpoints from the start, and follows changes without a new key.
// Endpoints that the user wrote are kept.
func TestTalosconfigFollowsTheConfiguredEndpoints(t *testing.T) {
	config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "config"}}
	config.Spec.ClusterName = "c"
	config.Spec.TalosAPI.Endpoints = []string{"talos.example.com", "192.0.2.1:50001"}

	d := newKeeperFixture(t, nil, config)
	d.bundle()

	read := func() *clientconfig.Context { return d.talosconfig().Contexts["c"] }
	expectAfterKeep := func(writes int, endpoints ...string) {
		t.Helper()

		d.writes = 0

		for range 3 {
			d.Expect(d.keep()).Error().NotTo(HaveOccurred())
		}

		d.Expect(d.writes).To(Equal(writes))
		d.Expect(slices.Equal(read().Endpoints, endpoints)).To(BeTrue(), "%v", read().Endpoints)
	}
	configure := func(endpoints ...string) {
		config.Spec.TalosAPI.Endpoints = endpoints
		d.Expect(d.client.Update(t.Context(), config)).To(Succeed())
	}
	editSecret := func(endpoints ...string) {
		parsed := d.talosconfig()
		parsed.Contexts["c"].Endpoints = endpoints

		data, err := parsed.Bytes()
		d.Expect(err).NotTo(HaveOccurred())
		d.change("c-talosconfig", func(secret *corev1.Secret) { secret.Data[secrets.TalosconfigKey] = data })
	}

	// The first five writes create the three CA Secrets, the service account key and the talosconfig.
	expectAfterKeep(5, "talos.example.com", "192.0.2.1:50001")

	key := read().Key

	configure("lb.example.com")
	expectAfterKeep(1, "lb.example.com")
	d.Expect(read().Key).To(Equal(key))
	d.Expect(d.events.Events).To(BeEmpty(), "there is no new certificate")

	editSecret("192.0.2.9")
	configure("talos.example.com")
	expectAfterKeep(0, "192.0.2.9")

	// Removing the custom endpoints restores those of the TalosClusterConfig.
	editSecret()
	expectAfterKeep(1, "talos.example.com")

	configure()
	expectAfterKeep(1)

	editSecret("192.0.2.9")
	expectAfterKeep(0, "192.0.2.9")

	// A user-owned talosconfig is never modified, even if incomplete.
	editSecret()
	d.change("c-talosconfig", func(secret *corev1.Secret) { delete(secret.Annotations, secrets.IssuedCertificateAnnotation) })
	configure("talos.example.com")
	expectAfterKeep(0)
}
