// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"bytes"
	"crypto"
	stdx509 "crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/crypto/x509"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/certs"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// allSecrets returns the Secrets of one cluster.
func allSecrets(t *testing.T, bundle *secrets.Bundle) []*corev1.Secret {
	t.Helper()

	own, err := secrets.BundleSecret(cluster(), bundle, contract(t, "v1.13"))
	check.NoError(t, err)

	objects, err := secrets.AuthoritySecrets(cluster(), bundle)
	check.NoError(t, err)

	return append(objects, own, issued(t, bundle, year))
}

// Every Secret of Cluster c has Cluster API's type, the cluster name label and the Cluster as its owner, and the
// expected name and keys. The bundle's Secret also records the config contract, and the talosconfig's a SHA-256 digest
// (64 hex digits) of its certificate.
func TestClusterSecretsHaveTheNamesKeysAndMetadataThatClusterAPIExpects(t *testing.T) {
	t.Parallel()

	got := map[string][]string{}

	for _, object := range allSecrets(t, newBundle(t)) {
		for key, value := range object.Data {
			if len(value) == 0 {
				t.Errorf("%s: key %s is empty", object.Name, key)
			}
		}

		got[object.Name] = slices.Sorted(maps.Keys(object.Data))

		meta := metav1.ObjectMeta{
			Namespace: "ns", Name: object.Name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "cluster.x-k8s.io/v1beta2", Kind: "Cluster", Name: "c", UID: "uid"}},
		}
		if object.Name == "c-talos" {
			meta.Annotations = map[string]string{"bootstrap.ichor.maesh.dev/config-contract": "v1.13"}
		}

		if object.Name == "c-talosconfig" {
			if len(object.Annotations["bootstrap.ichor.maesh.dev/issued-certificate"]) != 64 {
				t.Error("the talosconfig's Secret does not say which certificate was issued")
			}

			delete(object.Annotations, "bootstrap.ichor.maesh.dev/issued-certificate")

			meta.Annotations = map[string]string{}
		}

		check.Equal(t, meta, object.ObjectMeta)
		check.EqualIn(t, object.Name, "cluster.x-k8s.io/secret", object.Type)
	}

	want := map[string][]string{
		"c-ca": {"tls.crt", "tls.key"}, "c-etcd": {"tls.crt", "tls.key"}, "c-proxy": {"tls.crt", "tls.key"}, "c-sa": {"tls.crt", "tls.key"},
		"c-talos": {"bundle"}, "c-talosconfig": {"talosconfig"},
	}
	check.Equal(t, want, got)

	check.Equal(t, []string{"c-ca", "c-etcd", "c-proxy", "c-sa"}, secrets.AuthorityNames("c"))
}

// Cluster API's helpers generate kubeconfigs from <cluster>-ca, so they must be able to decode these Secrets and find a
// matching key pair. The first four Secrets are the three CAs and the service account key, c-sa, which has a public key
// instead of a certificate.
func TestClusterAPICanReadTheCAs(t *testing.T) {
	t.Parallel()

	for _, object := range allSecrets(t, newBundle(t))[:4] {
		key, err := certs.DecodePrivateKeyPEM(object.Data["tls.key"])
		check.NoError(t, err, object.Name)

		var public crypto.PublicKey

		if object.Name == "c-sa" {
			block, _ := pem.Decode(object.Data["tls.crt"])
			if block == nil || block.Type != "PUBLIC KEY" {
				t.Fatalf("c-sa: tls.crt is no public key: %v", block)
			}

			public, err = stdx509.ParsePKIXPublicKey(block.Bytes)
		} else {
			var certificate *stdx509.Certificate
			if certificate, err = certs.DecodeCertPEM(object.Data["tls.crt"]); err == nil {
				public = certificate.PublicKey
			}
		}

		check.NoError(t, err, object.Name)

		if own, ok := key.Public().(interface{ Equal(x crypto.PublicKey) bool }); !ok || !own.Equal(public) {
			t.Errorf("%s: key and certificate do not belong together", object.Name)
		}
	}
}

// FromSecret reads back the bundle and the pinned config contract that BundleSecret stored. The contract is optional. A
// Secret without a readable bundle, or with an unknown contract, is rejected with an error that starts with want.
func TestInvalidBundleSecretsAreRejected(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	object, err := secrets.BundleSecret(cluster(), bundle, contract(t, "v1.13"))
	check.NoError(t, err)

	read, pinned, err := secrets.FromSecret(object, clock())
	check.NoError(t, err)

	if pinned != contract(t, "v1.13") || secrets.CheckSameBundle(bundle, "s", read) != nil {
		t.Errorf("reads another bundle, or contract %s", pinned)
	}

	unpinned, err := secrets.BundleSecret(cluster(), bundle, version.Contract{})
	check.NoError(t, err)

	if _, pinned, err := secrets.FromSecret(unpinned, clock()); err != nil || !pinned.IsZero() {
		t.Errorf("contract %q, error %v, want neither", pinned, err)
	}

	future := object.DeepCopy()
	future.Annotations[secrets.ConfigContractAnnotation] = "v1.99"

	tests := map[string]struct {
		object *corev1.Secret
		want   string
	}{
		"no key":       {object: secretOf("c-talos", nil), want: `secret c-talos: key "bundle" is missing`},
		"other format": {object: secretOf("c-talos", map[string][]byte{"certs": []byte("{}")}), want: `secret c-talos: key "bundle" is missing`},
		"malformed":    {object: secretOf("c-talos", map[string][]byte{"bundle": []byte("hunter2")}), want: `secret c-talos: key "bundle": secrets bundle: must have the fields`},
		"bad contract": {object: future, want: `secret c-talos: annotation bootstrap.ichor.maesh.dev/config-contract: config contract "v1.99": not known`},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			if _, _, err := secrets.FromSecret(tc.object, clock()); !strings.HasPrefix(fmt.Sprint(err), tc.want) {
				t.Errorf("error %q, want %q", fmt.Sprint(err), tc.want)
			}
		})
	}
}

// A user supplies the Kubernetes CA, the etcd CA and the service account key as Secrets of cluster c. Adopt returns a
// valid bundle with those three and the remaining generated keys, and leaves its input unchanged. authority generates a
// CA certificate and its key.
func TestAdoptImportsSuppliedCAs(t *testing.T) {
	t.Parallel()

	certificate, key := authority(t)
	etcdCertificate, etcdKey := authority(t)
	account := pkcs8Key(t)
	bundle := newBundle(t)

	before := encode(t, bundle)

	adopted, err := secrets.Adopt(bundle, "c",
		tlsSecret("c-ca", certificate, key), tlsSecret("c-etcd", etcdCertificate, etcdKey), secretOf("c-sa", map[string][]byte{"tls.key": account}))
	check.NoError(t, err)

	check.NoError(t, secrets.Check(adopted, version.Newest()))

	got := [][]byte{adopted.Certs.K8s.Crt, adopted.Certs.K8s.Key, adopted.Certs.Etcd.Crt, adopted.Certs.Etcd.Key, adopted.Certs.K8sServiceAccount.Key, adopted.Certs.K8sAggregator.Key, adopted.Certs.OS.Key}
	want := [][]byte{certificate, key, etcdCertificate, etcdKey, account, bundle.Certs.K8sAggregator.Key, bundle.Certs.OS.Key}

	check.Equal(t, want, got)

	check.EqualIn(t, "the given bundle", before, encode(t, bundle))

	check.NoError(t, secrets.CheckSupplied(adopted, "c", allSecrets(t, adopted)...))
}

func TestAdoptRejectsIncompleteExpiredOrMalformedCASecrets(t *testing.T) {
	t.Parallel()

	certificate, key := authority(t)
	_, otherKey := authority(t)
	oldCertificate, oldKey := authority(t, x509.NotBefore(birth.AddDate(-2, 0, 0)), x509.NotAfter(birth.AddDate(-1, 0, 0)))
	leaf := newBundle(t)

	tests := map[string]struct {
		object *corev1.Secret
		want   string
	}{
		"certificate only":    {object: secretOf("c-ca", map[string][]byte{"tls.crt": certificate}), want: `secret c-ca: key "tls.key" is missing`},
		"key only":            {object: secretOf("c-etcd", map[string][]byte{"tls.key": key}), want: `secret c-etcd: key "tls.crt" is missing`},
		"empty":               {object: secretOf("c-proxy", nil), want: `secret c-proxy: key "tls.crt" is missing`},
		"expired":             {object: tlsSecret("c-ca", oldCertificate, oldKey), want: `secret c-ca: key "tls.crt": the certificate has expired (2025-03-01)`},
		"another key":         {object: tlsSecret("c-ca", certificate, otherKey), want: "secret c-ca: tls.key does not belong to the certificate"},
		"not a CA":            {object: clientCertificate(t, leaf), want: "secret c-ca: tls.crt is not a CA certificate"},
		"no PEM":              {object: tlsSecret("c-ca", []byte("hunter2"), key), want: "secret c-ca: tls.crt is not a PEM certificate"},
		"no PEM key":          {object: tlsSecret("c-ca", certificate, []byte("hunter2")), want: "secret c-ca: tls.key is not a PEM private key"},
		"no service key":      {object: secretOf("c-sa", map[string][]byte{"tls.crt": certificate}), want: `secret c-sa: key "tls.key" is missing`},
		"bad service key":     {object: tlsSecret("c-sa", nil, certificate), want: `secret c-sa: key "tls.key" is not a PEM private key`},
		"another cluster's":   {object: tlsSecret("d-ca", certificate, key), want: "secret d-ca: not one of the cluster's certificate authorities"},
		"the bundle's Secret": {object: secretOf("c-talos", nil), want: "secret c-talos: not one of the cluster's certificate authorities"},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			_, err := secrets.Adopt(newBundle(t), "c", tc.object)
			if !strings.HasPrefix(fmt.Sprint(err), tc.want) {
				t.Errorf("error %q, want %q", fmt.Sprint(err), tc.want)
			}

			if strings.Contains(fmt.Sprint(err), "hunter") {
				t.Errorf("the error reveals content: %v", err)
			}
		})
	}
}

// A CA or service account Secret that the user supplies must agree with the secrets bundle, whatever its PEM
// formatting. mismatch is the part that a MismatchError must name, and want any other error. A case with neither is
// accepted.
func TestSuppliedCAOrKeyThatDiffersFromTheBundleIsAMismatch(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)
	own := bundle.Certs
	certificate, key := authority(t)

	tests := map[string]struct {
		object   *corev1.Secret
		mismatch string
		want     string
	}{
		"identical":                     {object: tlsSecret("c-ca", own.K8s.Crt, own.K8s.Key)},
		"identical in another encoding": {object: tlsSecret("c-ca", append([]byte("\n"), own.K8s.Crt...), append(bytes.Clone(own.K8s.Key), '\n'))},
		"identical without key":         {object: secretOf("c-ca", map[string][]byte{"tls.crt": own.K8s.Crt})},
		"the same service account key":  {object: secretOf("c-sa", map[string][]byte{"tls.key": own.K8sServiceAccount.Key})},
		"Secret of another type":        {object: secretOf("c-kubeconfig", nil)},
		"another authority":             {object: tlsSecret("c-ca", certificate, key), mismatch: "the certificate authority"},
		"etcd CA as -ca":                {object: tlsSecret("c-ca", own.Etcd.Crt, own.Etcd.Key), mismatch: "the certificate authority"},
		"another key":                   {object: tlsSecret("c-etcd", own.Etcd.Crt, key), mismatch: "the key of the certificate authority"},
		"another service account key":   {object: secretOf("c-sa", map[string][]byte{"tls.key": key}), mismatch: "the service account key"},
		"unreadable":                    {object: tlsSecret("c-ca", []byte("hunter2"), nil), want: `secret c-ca: key "tls.crt" is not a PEM certificate`},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			err := secrets.CheckSupplied(bundle, "c", tc.object)

			want := tc.want
			if tc.mismatch != "" {
				found := &secrets.MismatchError{}
				if !errors.As(err, &found) || found.Secret != tc.object.Name || found.What != tc.mismatch {
					t.Fatalf("error %v is not the mismatch of %s", err, tc.mismatch)
				}

				want = found.Error()
			}

			check.Error(t, err, want)
		})
	}
}

func TestDifferentSecretsBundleIsReportedAsAMismatch(t *testing.T) {
	t.Parallel()

	bundle := newBundle(t)

	check.NoError(t, secrets.CheckSameBundle(bundle, "mine", bundle))

	found := &secrets.MismatchError{}
	if err := secrets.CheckSameBundle(bundle, "mine", newBundle(t)); !errors.As(err, &found) || found.Secret != "mine" {
		t.Errorf("error %v, want a mismatch of Secret mine", err)
	}
}
