// SPDX-License-Identifier: Apache-2.0

// Package statekey defines the Secret with which any computer reads the copy of up's state: a Kubernetes CA to reach
// the cluster, and the copy's key. init and adopt write it to the secrets file. Rotating that CA replaces both.
package statekey

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const (
	// DataKey is the entry of the Secret that holds the key.
	DataKey = secrets.StateKeyEntry

	// Size is the length of the key in bytes.
	Size = secrets.StateKeySize

	// maxRotations is how many rotations of the Kubernetes CA by earlier releases a secrets file outlasts.
	maxRotations = 16
)

// CA is the Kubernetes CA of a cluster. To connect during a rotation, further certificates to trust follow its own.
type CA = x509.PEMEncodedCertificateAndKey

// Key is the content of the Secret.
type Key struct {
	CA CA

	aes []byte
}

// Name returns the name of a cluster's Secret.
func Name(cluster string) string { return secrets.StateKeyName(cluster) }

// New returns a random key for the cluster with a CA.
func New(ca CA) *Key {
	key := &Key{CA: ca, aes: make([]byte, Size)}
	_, _ = rand.Read(key.aes) // It never fails.

	return key
}

// NewCA returns the CA for a cluster that does not exist yet, as Talos would generate it.
func NewCA(now time.Time) (CA, error) {
	ca, err := machinerysecrets.NewKubernetesCA(now, nil)
	if err != nil {
		return CA{}, fmt.Errorf("generate the Kubernetes CA: %w", err)
	}

	return CA{Crt: ca.CrtPEM, Key: ca.KeyPEM}, nil
}

// CAOf returns the CA in a Secret.
func CAOf(secret *corev1.Secret) CA {
	return CA{Crt: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]}
}

// FromSecret reads and validates a Key. Its errors quote no value.
func FromSecret(secret *corev1.Secret) (*Key, error) {
	key := &Key{CA: CAOf(secret), aes: secret.Data[DataKey]}

	_, certificateErr := key.CA.GetCert()
	_, keyErr := key.CA.GetKey()

	switch {
	case len(key.aes) != Size:
		return nil, fmt.Errorf("data.%s of Secret %s must have %d bytes: restore it, or set it to the output of 'openssl rand -base64 %[3]d'", DataKey, secret.Name, Size)
	case certificateErr != nil || keyErr != nil:
		return nil, fmt.Errorf("data.%s and data.%s of Secret %s are not a CA: restore them", corev1.TLSCertKey, corev1.TLSPrivateKeyKey, secret.Name)
	default:
		return key, nil
	}
}

// Secret returns the Secret of a cluster.
func (k *Key) Secret(namespace, cluster string) *corev1.Secret {
	return &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: Name(cluster), Labels: map[string]string{clusterv1.ClusterNameLabel: cluster}},
		Data:       map[string][]byte{DataKey: k.aes, corev1.TLSCertKey: k.CA.Crt, corev1.TLSPrivateKeyKey: k.CA.Key},
	}
}

// IsFor reports whether the key belongs to the cluster with a CA. A nil key belongs to none.
func (k *Key) IsFor(ca CA) bool { return k != nil && bytes.Equal(k.CA.Crt, ca.Crt) }

// SealsLike reports whether two keys differ at most in their CAs.
func (k *Key) SealsLike(other *Key) bool { return bytes.Equal(k.aes, other.aes) }

// With returns a copy of the key with another Kubernetes CA.
func (k *Key) With(ca CA) *Key { return &Key{CA: ca, aes: k.aes} }

// Generations yields the key's CA, and then each CA that a rotation by an earlier release would have derived from it.
// Each includes the previous and next certificates, because the API servers switch one at a time.
func (k *Key) Generations(now time.Time) iter.Seq[CA] {
	return func(yield func(CA) bool) {
		previous := []byte(nil)
		current := k.CA

		for range maxRotations + 1 {
			next, err := secrets.NextKubernetesCA(current.Crt, k.aes, now)
			if err != nil || !yield(CA{Crt: slices.Concat(current.Crt, []byte("\n"), next.CrtPEM, previous), Key: current.Key}) {
				return
			}

			previous = current.Crt
			current = CA{Crt: next.CrtPEM, Key: next.KeyPEM}
		}
	}
}

// After returns the key to use after a rotation to the CA with the private key newest. It is k if Generations yields
// that CA. Otherwise it is derived from newest, so that all runs agree on it and no earlier secrets file reveals it.
func (k *Key) After(newest []byte, now time.Time) *Key {
	for ca := range k.Generations(now) {
		if bytes.Equal(bytes.TrimSpace(ca.Key), bytes.TrimSpace(newest)) {
			return k
		}
	}

	derived := hmac.New(sha256.New, newest)
	derived.Write([]byte("ichor: state key, form 1"))

	return &Key{CA: k.CA, aes: derived.Sum(nil)}
}

// Seal encrypts with AES-256-GCM. The result begins with the nonce.
func (k *Key) Seal(plaintext []byte) []byte { return k.cipher().Seal(nil, nil, plaintext, nil) }

// Open reports whether the ciphertext is intact and from this key. A nil key opens nothing.
func (k *Key) Open(ciphertext []byte) (plaintext []byte, ok bool) {
	if k == nil {
		return nil, false
	}

	plaintext, err := k.cipher().Open(nil, nil, ciphertext, nil)

	return plaintext, err == nil
}

func (k *Key) cipher() cipher.AEAD {
	block, _ := aes.NewCipher(k.aes) // Every constructor checks the size.
	aead, _ := cipher.NewGCMWithRandomNonce(block)

	return aead
}
