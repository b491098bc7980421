// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
)

// Talos gives two restores on one address the same etcd cluster ID and member ID, so only the CA keeps the members of
// the earlier one from overwriting the later one. Each restore therefore creates an etcd CA, whose certificate counts
// the cluster's restores. Wherever two copies of the CA differ, the one with the higher count is the cluster's.

// EtcdCAKey is the key of the last restore's etcd CA in the bundle Secret. The bundle has that CA too, but a tool that
// applies an older bundle leaves this key alone.
const EtcdCAKey = "etcd-ca"

// EtcdPair is the certificate and key of an etcd CA.
type EtcdPair = x509.PEMEncodedCertificateAndKey

// storedEtcdCA is the content of EtcdCAKey.
type storedEtcdCA struct {
	Crt []byte `json:"crt"`
	Key []byte `json:"key"`
}

// EtcdCAName is the name of the Secret that has a cluster's etcd CA in Cluster API's format.
func EtcdCAName(cluster string) string { return cluster + etcdCASuffix }

// EtcdCAIn returns the CA in the Secret EtcdCAName, or nil if object is nil.
func EtcdCAIn(object *corev1.Secret) *EtcdPair {
	if object == nil {
		return nil
	}

	return &EtcdPair{Crt: object.Data[corev1.TLSCertKey], Key: object.Data[corev1.TLSPrivateKeyKey]}
}

// restorePrefix precedes the count in the common name of a restore's CA. It ties the CA to one cluster.
func restorePrefix(bundle *Bundle) string {
	if bundle.Cluster == nil {
		return ""
	}

	sum := sha256.Sum256([]byte(bundle.Cluster.ID))

	return fmt.Sprintf("cluster %x, restore ", sum[:6])
}

// restores returns the number of the restore that created a CA. It is 0 for any other CA, and for an invalid one.
func restores(bundle *Bundle, ca *EtcdPair) int {
	if ca == nil {
		return 0
	}

	certificate, err := parseCertificate(ca.Crt)
	if err != nil {
		return 0
	}

	number, ours := strings.CutPrefix(certificate.Subject.CommonName, restorePrefix(bundle))
	if !ours || checkAuthority(ca) != nil {
		return 0
	}

	count, _ := strconv.Atoi(number) // Any other text counts as 0.

	return count
}

// SupersedesEtcdCA reports whether ca is from a later restore of the bundle's cluster than other is.
func SupersedesEtcdCA(bundle *Bundle, ca, other *EtcdPair) bool {
	count := restores(bundle, ca)

	return count > 0 && count > restores(bundle, other)
}

// WithLatestEtcdCA returns the bundle, or a copy of it with ca if that is from a later restore.
func WithLatestEtcdCA(bundle *Bundle, ca *EtcdPair) *Bundle {
	if bundle.Certs == nil || !SupersedesEtcdCA(bundle, ca, bundle.Certs.Etcd) {
		return bundle
	}

	return withEtcdCA(bundle, ca)
}

func withEtcdCA(bundle *Bundle, ca *EtcdPair) *Bundle {
	changed := *bundle
	changed.Certs = new(*bundle.Certs)
	changed.Certs.Etcd = ca

	return &changed
}

// WithStoredEtcdCA returns the bundle of a Secret with the CA of its key EtcdCAKey, unless that is missing or older.
func WithStoredEtcdCA(bundle *Bundle, object *corev1.Secret) (*Bundle, error) {
	data, found := object.Data[EtcdCAKey]
	if !found {
		return bundle, nil
	}

	var stored storedEtcdCA

	// The decoder's error may quote the key.
	if json.Unmarshal(data, &stored) != nil || checkAuthority(&EtcdPair{Crt: stored.Crt, Key: stored.Key}) != nil {
		return nil, fmt.Errorf("key %q is not a CA", EtcdCAKey)
	}

	return WithLatestEtcdCA(bundle, &EtcdPair{Crt: stored.Crt, Key: stored.Key}), nil
}

// NewEtcdCA returns a random CA for a restore, which supersedes both the bundle's and other. other may be nil.
func NewEtcdCA(bundle *Bundle, other *EtcdPair, now time.Time) (*EtcdPair, error) {
	failed := errors.New("failed to generate an etcd CA")

	// The CA is backdated, because a node with a slow clock would reject it.
	random, err := machinerysecrets.NewEtcdCA(now.Add(-clockSkew), nil)
	if err != nil {
		return nil, failed
	}

	key, isECDSA := random.Key.(*ecdsa.PrivateKey)
	if !isECDSA {
		return nil, failed
	}

	count := max(restores(bundle, bundle.Certs.Etcd), restores(bundle, other)) + 1

	template := *random.Crt
	template.RawSubject = nil
	template.Subject.CommonName = restorePrefix(bundle) + strconv.Itoa(count)

	ca, err := withKey(template, key)
	if err != nil {
		return nil, failed
	}

	return &EtcdPair{Crt: ca.CrtPEM, Key: ca.KeyPEM}, nil
}

// StoreEtcdCA returns a copy of a bundle Secret with the CA of a restore. bundle is the Secret's.
func StoreEtcdCA(object *corev1.Secret, bundle *Bundle, ca *EtcdPair) (*corev1.Secret, error) {
	encoded, err := Encode(WithLatestEtcdCA(bundle, ca))
	if err != nil {
		return nil, err
	}

	next := object.DeepCopy()
	next.Data[BundleKey] = encoded
	next.Data[EtcdCAKey], err = json.Marshal(storedEtcdCA{Crt: ca.Crt, Key: ca.Key})

	return next, err
}

// ReplaceCA returns a copy of one of the Secrets in AuthorityNames with another CA.
func ReplaceCA(object *corev1.Secret, ca *x509.PEMEncodedCertificateAndKey) *corev1.Secret {
	next := object.DeepCopy()
	if next.Data == nil {
		next.Data = map[string][]byte{}
	}

	next.Data[corev1.TLSCertKey] = ca.Crt
	next.Data[corev1.TLSPrivateKeyKey] = ca.Key

	return next
}
