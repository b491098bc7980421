// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Object holds the data of a referenced Secret or ConfigMap. The data is hidden when formatted.
type Object struct {
	data map[string][]byte

	// refused marks a Secret reserved for a cluster. Permission to write patches must not grant access to its data.
	refused bool
}

// SecretObject wraps a Secret's data. It omits the data of reserved cluster Secrets and bootstrap data Secrets, and
// references to them are rejected.
func SecretObject(secret *corev1.Secret) Object {
	if secrets.IsOwn(secret) {
		return Object{refused: true}
	}

	return Object{data: secret.Data}
}

// ConfigMapObject wraps a ConfigMap's text and binary data.
func ConfigMapObject(configMap *corev1.ConfigMap) Object {
	data := make(map[string][]byte, len(configMap.Data)+len(configMap.BinaryData))
	maps.Copy(data, configMap.BinaryData)

	for key, text := range configMap.Data {
		data[key] = []byte(text)
	}

	return Object{data: data}
}

// Value returns that of a key, and whether the object has it.
func (o Object) Value(key string) ([]byte, bool) {
	value, found := o.data[key]

	return value, found
}

// With returns a copy that has one more key.
func (o Object) With(key string, value []byte) Object {
	data := map[string][]byte{key: value}
	maps.Copy(data, o.data)

	return Object{data: data, refused: o.refused}
}

// String hides the values from every format verb.
func (Object) String() string { return "object(hidden)" }

// GoString hides the values from %#v.
func (Object) GoString() string { return "object(hidden)" }

// reservedNames returns the Secrets that cannot be referenced: the cluster's own and the source of its secrets bundle.
func reservedNames(cluster string, config *bootstrapv1.TalosClusterConfig) []string {
	var names []string

	if cluster != "" {
		names = append(secrets.OwnNames(cluster), secrets.StateKeyName(cluster))
	}

	if config != nil && config.Spec.SecretsRef != nil {
		names = append(names, config.Spec.SecretsRef.Name)
	}

	return names
}

func reservedSecretError(name string) error {
	return fmt.Errorf("secret %q holds cluster secrets or bootstrap data and cannot be referenced: "+
		"copy the value to a separate Secret and reference that", name)
}
