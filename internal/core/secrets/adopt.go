// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/siderolabs/crypto/x509"
	corev1 "k8s.io/api/core/v1"
)

// MismatchError reports a Secret that conflicts with the cluster's bundle. It contains no secret values.
type MismatchError struct {
	// Secret is the name of the Secret.
	Secret string

	// Key is the key of what differs.
	Key string

	// What differs, for example "the certificate authority".
	What string
}

// Error names the Secret, the key and what to do.
func (e *MismatchError) Error() string {
	return fmt.Sprintf("secret %s: key %q: %s differs from that of the cluster's secrets bundle, which is never changed: delete the Secret, or restore the one that belongs to the cluster",
		e.Secret, e.Key, e.What)
}

// Adopt returns a copy of bundle with the CAs and service account key from user-supplied Secrets (see AuthorityNames).
// Use it only before the bundle is stored. Compare a stored bundle with CheckSupplied.
//
// Errors name the Secret and key. Adopt rejects missing or mismatched keys, and expired or non-CA certificates.
func Adopt(bundle *Bundle, cluster string, supplied ...*corev1.Secret) (*Bundle, error) {
	if bundle.Certs == nil {
		return nil, errors.New("secrets bundle: certs is missing")
	}

	certs := *bundle.Certs
	adopted := *bundle
	adopted.Certs = &certs

	var errs []error

	for _, object := range supplied {
		if pair := pairOf(&adopted, cluster, object.Name); pair != nil {
			authority, err := suppliedAuthority(object, bundle.Clock)
			*pair = authority

			errs = append(errs, err)
		} else if object.Name == cluster+serviceAccountSuffix {
			key, err := suppliedKey(object)
			certs.K8sServiceAccount = &x509.PEMEncodedKey{Key: key}

			errs = append(errs, err)
		} else {
			errs = append(errs, fmt.Errorf("secret %s: not one of the cluster's certificate authorities", object.Name))
		}
	}

	if err := errors.Join(errs...); err != nil {
		return nil, err
	}

	return &adopted, nil
}

// CheckSupplied compares only the Secrets in AuthorityNames with the bundle. A difference is a *MismatchError, because
// kubeconfigs would be signed by an untrusted CA. Formatting differences, such as a final newline, are ignored, and so
// is an etcd CA that a restore has replaced.
func CheckSupplied(bundle *Bundle, cluster string, supplied ...*corev1.Secret) error {
	if bundle.Certs == nil {
		return errors.New("secrets bundle: certs is missing")
	}

	var errs []error

	for _, object := range supplied {
		if object.Name == EtcdCAName(cluster) && SupersedesEtcdCA(bundle, bundle.Certs.Etcd, EtcdCAIn(object)) {
			continue
		}

		if pair := pairOf(bundle, cluster, object.Name); pair != nil {
			errs = append(errs, compareAuthority(object, *pair))
		} else if object.Name == cluster+serviceAccountSuffix {
			errs = append(errs, compareKey(object, bundle.Certs.K8sServiceAccount))
		}
	}

	return errors.Join(errs...)
}

// CheckTalosAuthority returns a *MismatchError if the talosconfig is readable and its CA differs from the bundle's.
func CheckTalosAuthority(bundle *Bundle, cluster string, talosconfig *corev1.Secret) error {
	ours, err := talosCertificate(bundle)
	if err != nil {
		return err
	}

	opened, err := openTalosconfig(talosconfig.Data[TalosconfigKey], cluster)
	if err != nil {
		return nil //nolint:nilerr // an unreadable talosconfig proves no mismatch
	}

	if theirs, err := parseCertificate(opened.authority); err == nil && !ours.Equal(theirs) {
		return &MismatchError{Secret: talosconfig.Name, Key: TalosconfigKey, What: "the Talos certificate authority"}
	}

	return nil
}

// CheckSameBundle returns a *MismatchError if supplied, from the user's Secret secretName, differs from bundle.
// After a restore, the etcd CA may differ, because supplied may be a copy from before any restore.
func CheckSameBundle(bundle *Bundle, secretName string, supplied *Bundle) error {
	if supplied.Certs != nil && restores(bundle, bundle.Certs.Etcd) > 0 {
		supplied = withEtcdCA(supplied, bundle.Certs.Etcd)
	}

	want, err := Encode(bundle)
	if err != nil {
		return err
	}

	have, err := Encode(supplied)
	if err != nil {
		return err
	}

	if !bytes.Equal(want, have) {
		return &MismatchError{Secret: secretName, Key: BundleKey, What: "the secrets bundle"}
	}

	return nil
}

// pairOf returns the bundle field for a CA Secret's name, or nil for other names.
func pairOf(bundle *Bundle, cluster, name string) **x509.PEMEncodedCertificateAndKey {
	for _, authority := range authorities {
		if name == cluster+authority.suffix {
			return authority.pair(bundle)
		}
	}

	return nil
}

func suppliedAuthority(object *corev1.Secret, clock Clock) (*x509.PEMEncodedCertificateAndKey, error) {
	pair := &x509.PEMEncodedCertificateAndKey{Crt: object.Data[corev1.TLSCertKey], Key: object.Data[corev1.TLSPrivateKeyKey]}

	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey} {
		if len(object.Data[key]) == 0 {
			return nil, fmt.Errorf("secret %s: key %q is missing: Talos signs the cluster's certificates itself and needs both certificate and key, so an external CA is not supported", object.Name, key)
		}
	}

	if err := checkAuthority(pair); err != nil {
		return nil, fmt.Errorf("secret %s: tls%w", object.Name, err)
	}

	// Nodes would reject every certificate that an expired CA signs.
	if certificate, err := parseCertificate(pair.Crt); err == nil && clock != nil && clock.Now().After(certificate.NotAfter) {
		return nil, fmt.Errorf("secret %s: key %q: the certificate has expired (%s): replace it, or delete the Secret to generate one",
			object.Name, corev1.TLSCertKey, certificate.NotAfter.UTC().Format(time.DateOnly))
	}

	return pair, nil
}

func suppliedKey(object *corev1.Secret) ([]byte, error) {
	data := object.Data[corev1.TLSPrivateKeyKey]
	if len(data) == 0 {
		return nil, fmt.Errorf("secret %s: key %q is missing", object.Name, corev1.TLSPrivateKeyKey)
	}

	if _, err := parseKey(data); err != nil {
		return nil, fmt.Errorf("secret %s: key %q %w", object.Name, corev1.TLSPrivateKeyKey, err)
	}

	return data, nil
}

// compareAuthority fails unless a Secret has the bundle's CA certificate and, if it has a key, the matching key.
func compareAuthority(object *corev1.Secret, inBundle *x509.PEMEncodedCertificateAndKey) error {
	mismatch := &MismatchError{Secret: object.Name, Key: corev1.TLSCertKey, What: "the certificate authority"}

	if inBundle == nil {
		return mismatch
	}

	theirs, err := parseCertificate(object.Data[corev1.TLSCertKey])
	if err != nil {
		return fmt.Errorf("secret %s: key %q %w", object.Name, corev1.TLSCertKey, err)
	}

	ours, err := parseCertificate(inBundle.Crt)
	if err != nil {
		return fmt.Errorf("secrets bundle: certificate of secret %s %w", object.Name, err)
	}

	if !ours.Equal(theirs) {
		return mismatch
	}

	if data := object.Data[corev1.TLSPrivateKeyKey]; len(data) > 0 {
		key, err := parseKey(data)
		if err != nil {
			return fmt.Errorf("secret %s: key %q %w", object.Name, corev1.TLSPrivateKeyKey, err)
		}

		if !samePublicKey(ours.PublicKey, key.Public()) {
			mismatch.Key = corev1.TLSPrivateKeyKey
			mismatch.What = "the key of the certificate authority"

			return mismatch
		}
	}

	return nil
}

func compareKey(object *corev1.Secret, inBundle *x509.PEMEncodedKey) error {
	data, err := suppliedKey(object)
	if err != nil {
		return err
	}

	theirs, _ := parseKey(data) // suppliedKey has parsed it.

	if inBundle != nil {
		if ours, err := parseKey(inBundle.Key); err == nil && samePublicKey(ours.Public(), theirs.Public()) {
			return nil
		}
	}

	return &MismatchError{Secret: object.Name, Key: corev1.TLSPrivateKeyKey, What: "the service account key"}
}
