// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	stdx509 "crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/crypto/x509"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	// BundleKey is the key of the bundle in its Secret.
	BundleKey = bootstrapv1.SecretsBundleKey

	// TalosconfigKey is the key of the client configuration in its Secret.
	TalosconfigKey = "talosconfig"

	// PreviousTalosconfigKey keeps the last talosconfig of another CA. Only it works after an outdated bundle is restored.
	PreviousTalosconfigKey = "previous"

	// ConfigContractAnnotation holds the cluster's contract on the bundle Secret, and a machine's on its data Secret.
	// Unlike status, it survives a move.
	ConfigContractAnnotation = bootstrapv1.ConfigContractAnnotation

	// IssuedCertificateAnnotation is the client certificate that was issued last.
	IssuedCertificateAnnotation = bootstrapv1.IssuedCertificateAnnotation

	// GivenEndpointsAnnotation holds the endpoints that Ichor last wrote to the talosconfig.
	GivenEndpointsAnnotation = bootstrapv1.GivenEndpointsAnnotation

	bundleSuffix         = "-talos"
	talosconfigSuffix    = "-talosconfig"
	kubernetesCASuffix   = "-ca"
	etcdCASuffix         = "-etcd"
	serviceAccountSuffix = "-sa"

	// publicKeyType is the PEM type that Kubernetes reads the public key of service accounts in.
	publicKeyType = "PUBLIC KEY"
)

// authorities maps Cluster API's CA Secrets to bundle fields. Its util/secret has the names, but imports client-go.
var authorities = []struct {
	suffix string
	pair   func(*Bundle) **x509.PEMEncodedCertificateAndKey
}{
	{kubernetesCASuffix, func(b *Bundle) **x509.PEMEncodedCertificateAndKey { return &b.Certs.K8s }},
	{etcdCASuffix, func(b *Bundle) **x509.PEMEncodedCertificateAndKey { return &b.Certs.Etcd }},
	{"-proxy", func(b *Bundle) **x509.PEMEncodedCertificateAndKey { return &b.Certs.K8sAggregator }},
}

// BundleName is the name of the Secret with a cluster's bundle.
func BundleName(cluster string) string { return cluster + bundleSuffix }

// TalosconfigName is the name of the Secret with a cluster's client configuration for the Talos API.
func TalosconfigName(cluster string) string { return cluster + talosconfigSuffix }

// AuthorityNames returns <cluster>-ca, -etcd, -proxy and -sa, as AuthoritySecrets orders them. Users may supply them.
func AuthorityNames(cluster string) []string {
	names := make([]string, 0, len(authorities)+1)
	for _, authority := range authorities {
		names = append(names, cluster+authority.suffix)
	}

	return append(names, cluster+serviceAccountSuffix)
}

// OwnNames are the names of all Secrets of a cluster: the bundle, the certificate authorities and keys that Cluster API
// names, and the client configurations for Talos and Kubernetes.
func OwnNames(cluster string) []string {
	return append(AuthorityNames(cluster), BundleName(cluster), TalosconfigName(cluster), cluster+"-kubeconfig")
}

// ownSuffixes are the name suffixes of the bundle and derived Secrets.
var ownSuffixes = append(AuthorityNames(""), BundleName(""), TalosconfigName(""))

// ClusterOf reports whether name has the form of a bundle, CA, key or talosconfig Secret, and for which cluster.
func ClusterOf(name string) (string, bool) { return cutAnySuffix(name, ownSuffixes) }

// reservedSuffixes are the suffixes of all Secrets that Cluster API and its providers look up by cluster name.
var reservedSuffixes = append(OwnNames(""), "-apiserver-etcd-client")

// ReservedFor returns the cluster, existing or not, that would use name for its bundle, a CA, a key, a kubeconfig or a
// talosconfig. Bootstrap data Secrets must not use such a name.
func ReservedFor(name string) (cluster string, reserved bool) {
	return cutAnySuffix(name, reservedSuffixes)
}

func cutAnySuffix(name string, suffixes []string) (string, bool) {
	for _, suffix := range suffixes {
		if cluster, found := strings.CutSuffix(name, suffix); found && cluster != "" {
			return cluster, true
		}
	}

	return "", false
}

// MachineOf names the bootstrap config, such as "TalosConfig w-1", whose data the Secret holds, or returns "".
func MachineOf(object *corev1.Secret) string {
	controller := metav1.GetControllerOf(object)
	if controller == nil || controller.Name != object.Name || !strings.HasPrefix(controller.APIVersion, "bootstrap.") {
		return ""
	}

	return controller.Kind + " " + controller.Name
}

// IsOwn reports whether a Secret holds any cluster's secrets or bootstrap data, as opposed to user data. It checks the
// Cluster API Secret type, the owners and, for imported Secrets, the name and cluster label.
func IsOwn(object *corev1.Secret) bool {
	// The Secret from the secrets file of up has neither a type nor an owner.
	_, hasStateKey := object.Data[StateKeyEntry]

	if object.Type == clusterv1.ClusterSecretType || (hasStateKey && strings.HasSuffix(object.Name, StateKeyName(""))) {
		return true
	}

	cluster, labelled := object.Labels[clusterv1.ClusterNameLabel]
	if labelled && slices.Contains(OwnNames(cluster), object.Name) {
		return true
	}

	return slices.ContainsFunc(object.OwnerReferences, func(owner metav1.OwnerReference) bool {
		group, _, _ := strings.Cut(owner.APIVersion, "/")

		return group == bootstrapv1.GroupVersion.Group || (labelled && strings.HasSuffix(group, clusterv1.GroupVersion.Group))
	})
}

// BundleSecret builds the <cluster>-talos Secret, and pins the contract unless it is zero. If creating the Secret
// conflicts, the caller must use the existing one.
func BundleSecret(cluster *clusterv1.Cluster, bundle *Bundle, pinned version.Contract) (*corev1.Secret, error) {
	data, err := Encode(bundle)
	if err != nil {
		return nil, err
	}

	object := clusterSecret(cluster, BundleName(cluster.Name), map[string][]byte{BundleKey: data})
	if !pinned.IsZero() {
		object.Annotations = map[string]string{ConfigContractAnnotation: pinned.String()}
	}

	return object, nil
}

// FromSecret reads the bundle and the pinned config contract from a bundle Secret. The contract is unset if none is
// pinned, as on the Secrets of the existing providers. The error names Secret and key.
func FromSecret(object *corev1.Secret, clock Clock) (*Bundle, version.Contract, error) {
	data := object.Data[BundleKey]
	if len(data) == 0 {
		return nil, version.Contract{}, fmt.Errorf("secret %s: key %q is missing", object.Name, BundleKey)
	}

	bundle, err := Decode(data, clock)
	if err != nil {
		return nil, version.Contract{}, fmt.Errorf("secret %s: key %q: %w", object.Name, BundleKey, err)
	}

	if bundle, err = WithStoredEtcdCA(bundle, object); err != nil {
		return nil, version.Contract{}, fmt.Errorf("secret %s: %w", object.Name, err)
	}

	text, found := object.Annotations[ConfigContractAnnotation]
	if !found {
		return bundle, version.Contract{}, nil
	}

	pinned, err := version.ParseContract(text)
	if err != nil {
		return nil, version.Contract{}, fmt.Errorf("secret %s: annotation %s: %w", object.Name, ConfigContractAnnotation, err)
	}

	return bundle, pinned, nil
}

// AuthoritySecrets builds <cluster>-ca, -etcd, -proxy and -sa, in that order and in Cluster API's format: a certificate
// and key, or for -sa a key pair. Cluster API signs kubeconfigs with -ca. The bundle must have passed Check.
func AuthoritySecrets(cluster *clusterv1.Cluster, bundle *Bundle) ([]*corev1.Secret, error) {
	objects := make([]*corev1.Secret, 0, len(authorities)+1)

	for _, authority := range authorities {
		pair := *authority.pair(bundle)
		objects = append(objects, clusterSecret(cluster, cluster.Name+authority.suffix, map[string][]byte{
			corev1.TLSCertKey: pair.Crt, corev1.TLSPrivateKeyKey: pair.Key,
		}))
	}

	private := bundle.Certs.K8sServiceAccount.Key

	public, err := publicKeyOf(private)
	if err != nil {
		return nil, fmt.Errorf("secrets bundle: certs.k8sserviceaccount.key %w", err)
	}

	return append(objects, clusterSecret(cluster, cluster.Name+serviceAccountSuffix, map[string][]byte{
		corev1.TLSCertKey: public, corev1.TLSPrivateKeyKey: private,
	})), nil
}

// TalosconfigSecret builds the <cluster>-talosconfig Secret from the output of Talosconfig.
func TalosconfigSecret(cluster *clusterv1.Cluster, talosconfig []byte) (*corev1.Secret, error) {
	object := clusterSecret(cluster, TalosconfigName(cluster.Name), map[string][]byte{})

	return object, SetTalosconfig(object, cluster.Name, talosconfig)
}

// clusterSecret builds a Secret that is moved and deleted with the Cluster, with the label for Cluster API's caches.
func clusterSecret(cluster *clusterv1.Cluster, name string, data map[string][]byte) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace,
			Name:      name,
			Labels:    map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: cluster.Name, UID: cluster.UID,
			}},
		},
		Type: clusterv1.ClusterSecretType,
		Data: data,
	}
}

func publicKeyOf(private []byte) ([]byte, error) {
	key, err := parseKey(private)
	if err != nil {
		return nil, err
	}

	der, err := stdx509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, errors.New("has no public key that can be encoded")
	}

	return pem.EncodeToMemory(&pem.Block{Type: publicKeyType, Bytes: der}), nil
}
