// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// placeholder returns a substitute for a missing object. It derives each value from its reference, so that another
// reference shows as a change. The values are valid as passphrases, tokens and WireGuard keys.
func placeholder(object machineconfig.ObjectKey, observed inputs.Observed, bundle *bundle) machineconfig.Object {
	data := map[string][]byte{}
	for _, each := range referencesTo(object, observed) {
		data[each.key] = fmt.Appendf(nil, placeholderForm(each.field), digestOf(object.Name+"/"+each.key))
	}

	if observed.ClusterConfig != nil && object.Kind == machineconfig.KindSecret {
		maps.Copy(data, bundle.placeholderData(observed.ClusterConfig, object.Name))
	}

	return machineconfig.SecretObject(&corev1.Secret{Data: data})
}

// placeholderForm returns a format for a field's placeholder that Talos can parse, so that the document is checked.
func placeholderForm(field string) string {
	switch {
	case field == "/manifest", strings.HasPrefix(field, "/cluster/inlineManifests/"):
		return "{apiVersion: v1, kind: ConfigMap, metadata: {name: placeholder, namespace: default}, data: {digest: %q}}\n"
	case strings.HasPrefix(field, "/machine/files/"):
		return "# %s\n"
	case strings.HasSuffix(field, "/auth"):
		return "YTpi%s" // The base64 encoding of "a:b", which the digest continues.
	default:
		return "%s"
	}
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))

	return base64.StdEncoding.EncodeToString(sum[:])
}

const placeholderEncryption = `apiVersion: v1alpha1
kind: KubeEtcdEncryptionConfig
config: {resources: [{resources: [secrets], providers: [{secretbox: {keys: [{name: key2, secret: %q}]}}]}]}`

// placeholderData returns placeholder data that satisfies the config's references to a Secret.
func (b *bundle) placeholderData(config *bootstrapv1.TalosClusterConfig, name string) map[string][]byte {
	values := map[string][]byte{}
	named := func(ref *corev1.LocalObjectReference) bool { return ref != nil && ref.Name == name }

	if named(config.Spec.AcceptedCAsSecretRef) {
		values[bootstrapv1.KubernetesCAKey] = b.content.Certs.K8s.Crt
	}

	if named(config.Spec.KeyDocumentsSecretRef) {
		key := cmp.Or(b.content.Secrets.SecretboxEncryptionSecret, b.content.Secrets.AESCBCEncryptionSecret)
		values[bootstrapv1.KeyDocumentsKey] = fmt.Appendf(nil, placeholderEncryption, key)
	}

	for i := range config.Spec.Registries {
		registry := &config.Spec.Registries[i]

		if named(registry.AuthSecretRef) {
			key := bootstrapv1.RegistryAuthKey
			if registry.Username != "" {
				key = bootstrapv1.RegistryPasswordKey
			}

			values[key] = []byte("c3RhbmQ6aW4=")
		}

		if named(registry.TLS.CASecretRef) {
			values[bootstrapv1.CACertificateKey] = b.content.Certs.OS.Crt
		}

		if named(registry.TLS.ClientCertificateSecretRef) {
			values[corev1.TLSCertKey] = b.content.Certs.OS.Crt
			values[corev1.TLSPrivateKeyKey] = b.content.Certs.OS.Key
		}
	}

	return values
}
