// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Source is the storage.Source of the objects in a snapshot file. The file must have been verified.
type Source struct{ File string }

// Nodes implements storage.Source.
func (s Source) Nodes() ([]corev1.Node, error) {
	list := &corev1.NodeList{}
	err := s.List(list, "")

	return list.Items, err
}

// Volumes implements storage.Source.
func (s Source) Volumes(keep func(*corev1.PersistentVolume) bool) ([]corev1.PersistentVolume, error) {
	list := &corev1.PersistentVolumeList{}
	err := s.List(list, "")

	return slices.DeleteFunc(list.Items, func(pv corev1.PersistentVolume) bool { return !keep(&pv) }), err
}

// List implements storage.Source for built-in kinds.
func (s Source) List(into runtime.Object, selector string) error {
	kinds, _, kindErr := clientgoscheme.Scheme.ObjectKinds(into)
	parsed, parseErr := labels.Parse(selector)

	if err := cmp.Or(kindErr, parseErr); err != nil {
		return err
	}

	prefix := keyPrefix(kinds[0])

	values, err := Values(s.File, func(key string) bool { return strings.HasPrefix(key, prefix) })
	if err != nil {
		return err
	}

	var items []runtime.Object

	for _, key := range slices.Sorted(maps.Keys(values)) {
		decoded, err := runtime.Decode(clientgoscheme.Codecs.UniversalDeserializer(), values[key])

		object, isObject := decoded.(metav1.Object)
		if err != nil || !isObject {
			return fmt.Errorf("%s is encrypted or cannot be decoded", key) // The decoder's error may quote the value.
		}

		if parsed.Matches(labels.Set(object.GetLabels())) {
			items = append(items, decoded)
		}
	}

	return meta.SetList(into, items)
}

// Exec always fails.
func (Source) Exec(*corev1.Pod, string, []string) (storage.Output, error) {
	return storage.Output{}, errors.New("an etcd snapshot has no running pods")
}

// keyPrefix returns where the API server stores the items of a list.
func keyPrefix(list schema.GroupVersionKind) string {
	if list.Kind == "NodeList" {
		return "/registry/minions/" // the historical name of Nodes
	}

	plural, _ := meta.UnsafeGuessKindToResource(list.GroupVersion().WithKind(strings.TrimSuffix(list.Kind, "List")))

	return "/registry/" + plural.Resource + "/"
}
