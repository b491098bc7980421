// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"bytes"
	"encoding/base64"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// After each of the four steps of a Talos CA rotation, the talosconfig's certificate must come from the bundle's
// issuing CA. The talosconfig trusts both CAs after the first two steps, and only the new one afterward.
func TestTalosconfigFollowsEachPhaseOfACARotation(t *testing.T) {
	d := settled(t)

	for _, trusted := range []int{2, 2, 1, 1} {
		d.Expect(d.keeper.AdvanceRotation(t.Context(), d.secret("c-talos"), secrets.Requesting(secrets.TalosCA, "1"))).Error().NotTo(HaveOccurred())
		d.Expect(d.keep()).Error().NotTo(HaveOccurred())

		bundle, err := d.keeper.Read(d.secret("c-talos"))
		d.Expect(err).NotTo(HaveOccurred())

		config := d.talosconfig()
		cas, _ := base64.StdEncoding.DecodeString(config.Contexts["c"].CA)
		certificate, _ := base64.StdEncoding.DecodeString(config.Contexts["c"].Crt)

		d.Expect(secrets.Fingerprints(cas)).To(HaveLen(trusted))
		d.Expect(secrets.IssuerOf(certificate, cas)).To(Equal(secrets.Fingerprints(bundle.Certs.OS.Crt)[0]))
	}
}

// After both CAs are rotated, the bundle differs from the user's source bundle. That is no mismatch if the rotation
// record lists the replaced CAs, but it is one without the record.
func TestSourceBundleWithAReplacedCAIsNoMismatch(t *testing.T) {
	d := newKeeperFixture(t, nil)

	source, err := d.keeper.Read(d.bundle())
	d.Expect(err).NotTo(HaveOccurred())

	var rotation secrets.Rotation

	for ca, steps := range map[secrets.Subject]int{secrets.TalosCA: 4, secrets.KubernetesCA: 5} {
		for range steps {
			rotation, err = d.keeper.AdvanceRotation(t.Context(), d.secret("c-talos"), secrets.Requesting(ca, "1"))
			d.Expect(err).NotTo(HaveOccurred())
		}
	}

	rotated, err := d.keeper.Read(d.secret("c-talos"))
	d.Expect(err).NotTo(HaveOccurred())
	d.Expect(rotation.CheckSameBundle(rotated, "source", source)).To(Succeed())
	d.Expect(secrets.Rotation{}.CheckSameBundle(rotated, "source", source)).NotTo(Succeed())
}

// Two steps are taken from the same version of the bundle's Secret, as with a stale cache. The second must conflict, or
// it would overwrite the CA that the first one created.
func TestCARotationDoesNotAdvanceFromAStaleSecret(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle()

	stale := d.secret("c-talos")

	d.Expect(d.keeper.AdvanceRotation(t.Context(), stale, secrets.Requesting(secrets.TalosCA, "1"))).Error().NotTo(HaveOccurred())

	_, err := d.keeper.AdvanceRotation(t.Context(), stale, secrets.Requesting(secrets.TalosCA, "1"))
	d.Expect(err).To(Satisfy(apierrors.IsConflict))
}

// The bundle's Secret records a rotation in phase Accept, but none of its other data. Maintaining the cluster's Secrets
// (keep) must fail with an error for the user that names the Secret and the key.
func TestDamagedCARotationStateIsAFault(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle(func(secret *corev1.Secret) { secret.Data[secrets.RotationKey] = []byte(`{"phase":"Accept"}`) })

	_, err := d.keep()
	d.fault(err, bootstrapv1.SecretsBundleInvalidReason, "c-talos", secrets.RotationKey)
}

// A rotation edits the bundle's Secret. It must not start if that Secret is immutable, or if another tool manages it
// and would restore the old CA. Each key is part of the reason.
func TestCARotationRejectsABundleThatAnotherToolWouldRestore(t *testing.T) {
	for want, change := range map[string]func(*corev1.Secret){
		"is immutable": func(secret *corev1.Secret) { secret.Immutable = new(true) },
		"controlled by ExternalSecret vault": func(secret *corev1.Secret) {
			secret.OwnerReferences = []metav1.OwnerReference{
				{APIVersion: "external-secrets.io/v1", Kind: "ExternalSecret", Name: "vault", UID: "other", Controller: new(true)},
			}
		},
		"applied by Helm": func(secret *corev1.Secret) {
			metav1.SetMetaDataAnnotation(&secret.ObjectMeta, helmReleaseAnnotation, "c")
		},
		"applied by kubectl apply": func(secret *corev1.Secret) {
			metav1.SetMetaDataAnnotation(&secret.ObjectMeta, corev1.LastAppliedConfigAnnotation, "{}")
		},
	} {
		t.Run(want, func(t *testing.T) {
			d := newKeeperFixture(t, nil)
			d.bundle(change)
			d.Expect(d.keeper.BundleObstacle(t.Context(), clusterC())).To(ContainSubstring(want))
		})
	}
}

func TestOnlyServerSideApplyOfTheBundleKeyCountsAsAnApplier(t *testing.T) {
	entry := func(manager string, operation metav1.ManagedFieldsOperationType, fields string) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{Manager: manager, Operation: operation, FieldsV1: metav1.NewFieldsV1(fields)}
	}

	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{
		entry("manager", metav1.ManagedFieldsOperationUpdate, `{"f:data":{"f:bundle":{}}}`),
		entry("labeler", metav1.ManagedFieldsOperationApply, `{"f:metadata":{"f:labels":{}}}`),
		entry("kustomize-controller", metav1.ManagedFieldsOperationApply, `{"f:data":{"f:bundle":{}}}`),
	}}}

	NewWithT(t).Expect(applierOf(secret, secrets.BundleKey)).To(Equal("kustomize-controller"))
}

// After each of the five steps of a Kubernetes CA rotation, maintaining the Secrets (keep) must bring Cluster API's
// Secret c-ca in line with the bundle, and the brief difference must not be reported as an error. The talosconfig
// depends only on the Talos CA, so it stays.
func TestCASecretFollowsAKubernetesCARotationAndTheTalosconfigStays(t *testing.T) {
	d := settled(t)
	old, talosconfig := d.secret("c-ca").Data, d.secret("c-talosconfig").Data

	for range 5 {
		d.Expect(d.keeper.AdvanceRotation(t.Context(), d.secret("c-talos"), secrets.Requesting(secrets.KubernetesCA, "1"))).Error().NotTo(HaveOccurred())
		d.Expect(d.keeper.State(t.Context(), clusterC())).To(HaveField("Fault", BeNil()))
		d.Expect(d.keep()).Error().NotTo(HaveOccurred())

		bundle, err := d.keeper.Read(d.secret("c-talos"))
		d.Expect(err).NotTo(HaveOccurred())
		d.Expect(secrets.CheckSupplied(bundle, "c", d.secret("c-ca"))).To(Succeed())
	}

	d.Expect(d.secret("c-ca").Data).NotTo(Equal(old))
	d.Expect(d.secret("c-talosconfig").Data).To(Equal(talosconfig))
}

// Ichor never rewrites a kubeconfig Secret that the user created, so it would stop working with a new CA. Such a Secret
// must block the rotation.
func TestKubernetesCARotationRejectsAUserManagedKubeconfig(t *testing.T) {
	d := settled(t)
	own := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: clusterC().Namespace, Name: "c-kubeconfig"}}

	d.Expect(d.keeper.client.Create(t.Context(), own)).To(Succeed())
	d.Expect(d.keeper.KubeconfigObstacle(t.Context(), clusterC(), true)).To(ContainSubstring("Secret c-kubeconfig is user-managed"))
}

// Earlier releases could rotate only the Talos CA, so their records name no CA. Such a rotation in its last phase must
// finish as a Talos CA rotation, with the same annotation and record format.
func TestReleasedRotationRecordContinuesWithTheTalosCA(t *testing.T) {
	d := newKeeperFixture(t, nil)
	d.bundle(func(secret *corev1.Secret) {
		secret.Data[secrets.RotationKey] = []byte(`{"request":"1","phase":"Drop","new":"b","replaced":["a"]}`)
	})

	d.Expect(d.keeper.AdvanceRotation(t.Context(), d.secret("c-talos"), secrets.Step{})).Error().NotTo(HaveOccurred())
	d.Expect(d.secret("c-talos").Annotations).To(HaveKeyWithValue("controlplane.ichor.maesh.dev/rotated-talos-ca", "1"))
	d.Expect(d.secret("c-talos").Data[secrets.RotationKey]).To(MatchJSON(`{"request":"1","new":"b","replaced":["a"]}`))
}

// Earlier releases rotated to a Kubernetes CA derived from the current CA and the key of up's state, and those
// clusters' secrets files still depend on that derivation. The same inputs must give the same key, and a change to
// either must give another.
func TestNextKubernetesCAIsPredictableOnlyWithTheStateKey(t *testing.T) {
	d := settled(t)
	old := d.secret("c-ca").Data[corev1.TLSCertKey]
	stateKey := bytes.Repeat([]byte{1}, secrets.StateKeySize)

	next := func(current, stateKey []byte) *x509.CertificateAuthority {
		ca, err := secrets.NextKubernetesCA(current, stateKey, time.Now())
		d.Expect(err).NotTo(HaveOccurred())

		return ca
	}
	derived := next(old, stateKey)

	d.Expect(next(old, stateKey).KeyPEM).To(Equal(derived.KeyPEM))
	d.Expect(next(old, make([]byte, secrets.StateKeySize)).KeyPEM).NotTo(Equal(derived.KeyPEM))
	d.Expect(next(derived.CrtPEM, stateKey).KeyPEM).NotTo(Equal(derived.KeyPEM))
}
