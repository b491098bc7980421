// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	stdx509 "crypto/x509"
	"encoding/pem"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/phases"
)

const (
	// StateKeyEntry is the entry of the Secret StateKeyName that holds the key of up's state.
	StateKeyEntry = "key"

	// StateKeySize is the length of that key in bytes.
	StateKeySize = 32

	// nextCAForm is NextKubernetesCA's HKDF info. Changing it would lock older secrets files out of rotated clusters.
	nextCAForm = "ichor: next Kubernetes CA, form 1"
)

// StateKeyName is the name of the Secret in the secrets file of a cluster that up manages.
func StateKeyName(cluster string) string { return cluster + "-state-key" }

// NextKubernetesCA derives a successor to the CA certificate current from its public key and up's state key. Earlier
// releases rotated to that CA, so their secrets files need it. Rotations now use a random key, which no file reveals.
func NextKubernetesCA(current, stateKey []byte, now time.Time) (*x509.CertificateAuthority, error) {
	random, err := machinerysecrets.NewKubernetesCA(now.Add(-clockSkew), nil)
	if err != nil {
		return nil, err
	}

	old, err := parseCertificate(current)
	if err != nil {
		return nil, err
	}

	scalar, err := hkdf.Key(sha256.New, stateKey, old.RawSubjectPublicKeyInfo, nextCAForm, sha256.Size)
	if err != nil {
		return nil, err
	}

	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar)
	if err != nil {
		return nil, err
	}

	return withKey(*random.Crt, key)
}

// withKey returns a self-signed CA that differs from a template only in its key.
func withKey(template stdx509.Certificate, key *ecdsa.PrivateKey) (*x509.CertificateAuthority, error) {
	template.PublicKey = key.Public()
	template.SubjectKeyId = nil

	certificate, err := stdx509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	if err != nil {
		return nil, err
	}

	private, err := stdx509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}

	return x509.NewCertificateAuthorityFromCertificateAndKey(&x509.PEMEncodedCertificateAndKey{
		Crt: pem.EncodeToMemory(&pem.Block{Type: x509.PEMTypeCertificate, Bytes: certificate}),
		Key: pem.EncodeToMemory(&pem.Block{Type: x509.PEMTypeECPrivate, Bytes: private}),
	})
}

// AwaitsSwitch reports whether the new Kubernetes CA issues, but may not have reached all API servers and new pods.
func (r Rotation) AwaitsSwitch() bool {
	return r.Subject == KubernetesCA && r.Phase == phases.Issue && r.Switched.IsZero()
}

// TrustedKubernetesCAs returns the PEM certificates that a client needs to reach every API server, issuing one first.
func (r Rotation) TrustedKubernetesCAs(issuing []byte) []byte {
	if accepted := r.AcceptedFor(KubernetesCA); len(accepted) > 0 {
		return slices.Concat(issuing, []byte("\n"), accepted)
	}

	return issuing
}

// Outdates reports whether an object is one of the cluster's AuthorityNames, with a value that a rotation has replaced.
func (r Rotation) Outdates(cluster string, object *corev1.Secret) bool {
	value := Value{Crt: object.Data[corev1.TLSCertKey], Key: object.Data[corev1.TLSPrivateKeyKey]}

	return len(r.Replaced) > 0 && slices.Contains(AuthorityNames(cluster), object.Name) && slices.Contains(r.Replaced, value.fingerprint())
}

// CheckSupplied is like the package's CheckSupplied, but accepts a CA Secret that a rotation has not updated yet.
func (r Rotation) CheckSupplied(bundle *Bundle, cluster string, supplied ...*corev1.Secret) error {
	current := slices.DeleteFunc(slices.Clone(supplied), func(object *corev1.Secret) bool { return r.Outdates(cluster, object) })

	return CheckSupplied(bundle, cluster, current...)
}
