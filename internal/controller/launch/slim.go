// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"

	"github.com/maesh-dev/ichor/internal/controller/intern"
)

// Slimmer provides cache transforms that shrink per-machine objects: they drop unused fields, trim slice capacity and
// intern common values. A transform owns its input but may see it twice, so it never modifies an interned value.
type Slimmer struct{ *intern.Shared }

// NewSlimmer returns an empty Slimmer.
func NewSlimmer() Slimmer { return Slimmer{intern.NewShared()} }

// strippedValue replaces uncached values. It is not empty, so that even a second transform can tell empty values apart.
var strippedValue = []byte{'-'}

// strippedData are the values of most data Secrets.
var strippedData = map[string][]byte{"value": strippedValue}

// secret strips a Secret's values unless keep accepts its name, preserving the keys and which values are empty. It
// interns the values of the common annotations.
func (s Slimmer) secret(keep func(name string) bool, common []string) toolscache.TransformFunc {
	return func(in any) (any, error) {
		secret, ok := in.(*corev1.Secret)
		if !ok {
			return in, nil
		}

		s.Meta(&secret.ObjectMeta)
		secret.Annotations = s.keys(secret.Annotations, common)
		secret.Type = corev1.SecretType(s.Text(string(secret.Type)))

		if !keep(secret.Name) {
			secret.Data = strip(secret.Data)
		}

		return secret, nil
	}
}

// strip replaces each non-empty value with a placeholder.
func strip(data map[string][]byte) map[string][]byte {
	if len(data) == len(strippedData) && len(data["value"]) > 0 {
		return strippedData // Data Secrets have only the key "value", so they can share one map.
	}

	for key, value := range data {
		if len(value) > 0 {
			data[key] = strippedValue
		}
	}

	return data
}

// Metadata returns a transform that keeps only an object's identity and version, and the cluster-name and move labels.
func (s Slimmer) Metadata() toolscache.TransformFunc {
	return func(in any) (any, error) {
		object, ok := in.(*metav1.PartialObjectMetadata)
		if !ok {
			return in, nil
		}

		object.ObjectMeta = metav1.ObjectMeta{
			Name: object.Name, Namespace: s.Text(object.Namespace), UID: object.UID, ResourceVersion: object.ResourceVersion,
			Labels: s.Only(object.Labels, clusterv1.ClusterNameLabel, clusterctlv1.ClusterctlMoveLabel),
		}
		object.TypeMeta = metav1.TypeMeta{Kind: s.Text(object.Kind), APIVersion: s.Text(object.APIVersion)}

		return object, nil
	}
}

// Meta interns common metadata. It drops managed fields and the last-applied annotation, which can contain Secret values.
func (s Slimmer) Meta(meta *metav1.ObjectMeta) {
	meta.ManagedFields = nil
	meta.Namespace = s.Text(meta.Namespace)
	meta.GenerateName = s.Text(meta.GenerateName)
	meta.Labels = s.Map(meta.Labels)

	// Check first: deleting a missing key still counts as a write, and the map may be shared.
	if _, ok := meta.Annotations[corev1.LastAppliedConfigAnnotation]; ok { //nolint:staticcheck // See above.
		delete(meta.Annotations, corev1.LastAppliedConfigAnnotation)
	}

	meta.OwnerReferences = slices.Clone(meta.OwnerReferences)
	for i := range meta.OwnerReferences {
		owner := &meta.OwnerReferences[i]
		owner.APIVersion, owner.Kind = s.Text(owner.APIVersion), s.Text(owner.Kind)
		owner.Name = Same(owner.Name, meta.Name)
	}

	for i := range meta.Finalizers {
		meta.Finalizers[i] = s.Text(meta.Finalizers[i])
	}
}

// keys interns all keys of a map, and the values of the common keys.
func (s Slimmer) keys(values map[string]string, common []string) map[string]string {
	if values == nil {
		return nil
	}

	shared := make(map[string]string, len(values))
	for key, value := range values {
		if slices.Contains(common, key) {
			value = s.Text(value)
		}

		shared[s.Text(key)] = value
	}

	return shared
}

// Only returns an interned map restricted to keys, or nil if none is present.
func (s Slimmer) Only(values map[string]string, keys ...string) map[string]string {
	var kept map[string]string

	for _, key := range keys {
		if value, ok := values[key]; ok {
			if kept == nil {
				kept = map[string]string{}
			}

			kept[key] = value
		}
	}

	return s.Map(kept)
}

// Same returns text, sharing other's memory if they are equal. A machine's objects often have the same name.
func Same(text, other string) string {
	if text == other {
		return other
	}

	return text
}
