// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/maesh-dev/ichor/internal/storage"
)

// ComponentLabel identifies Longhorn's pods. Its values include "instance-manager" and "share-manager".
const ComponentLabel = "longhorn.io/component"

var (
	groupVersion = schema.GroupVersion{Group: "longhorn.io", Version: "v1beta2"}
	nodeKind     = groupVersion.WithKind("Node")
)

// kind is a kind of object that verdicts read.
type kind struct {
	schema.GroupVersionKind

	add func(*unstructured.Unstructured) error

	// optional kinds do not exist in all supported versions of Longhorn.
	optional bool
}

// kinds returns the kinds that fill o. Replicas come before volumes, so that a volume created between two lists leaves no replica
// without its volume.
func kinds(o *storage.Objects) []kind {
	return []kind{
		{GroupVersionKind: groupVersion.WithKind("Setting"), add: appendTo(&o.Settings)},
		{GroupVersionKind: groupVersion.WithKind("BackingImage"), add: appendTo(&o.BackingImages)},
		{GroupVersionKind: groupVersion.WithKind("InstanceManager"), add: appendTo(&o.InstanceManagers)},
		{GroupVersionKind: groupVersion.WithKind("Shard"), add: appendTo(&o.Shards), optional: true},
		{GroupVersionKind: groupVersion.WithKind("ShardGroup"), add: appendTo(&o.ShardGroups), optional: true},
		{GroupVersionKind: groupVersion.WithKind("Replica"), add: appendTo(&o.Replicas)},
		{GroupVersionKind: groupVersion.WithKind("Volume"), add: appendTo(&o.Volumes)},
		{GroupVersionKind: groupVersion.WithKind("Engine"), add: appendTo(&o.Engines)},
		{GroupVersionKind: nodeKind, add: appendTo(&o.Nodes)},
		{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Node"), add: appendTo(&o.KubernetesNodes)},
	}
}

func appendTo[T any](list *[]T) func(*unstructured.Unstructured) error {
	return func(object *unstructured.Unstructured) error {
		var item T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &item); err != nil {
			// The slower JSON decoder names the field.
			if data, marshalErr := object.MarshalJSON(); marshalErr == nil {
				err = cmp.Or(json.Unmarshal(data, &item), err)
			}

			return fmt.Errorf("decode %s %s: %w", object.GetKind(), object.GetName(), err)
		}

		*list = append(*list, item)

		return nil
	}
}

func newObject(gvk schema.GroupVersionKind) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(gvk)

	return object
}

func newList(gvk schema.GroupVersionKind) *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(gvk.GroupVersion().WithKind(gvk.Kind + "List"))

	return list
}
