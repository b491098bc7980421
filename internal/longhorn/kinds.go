// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/maesh-dev/ichor/internal/storage"
)

const (
	// ComponentLabel identifies Longhorn's pods. Its values include "instance-manager" and "share-manager".
	ComponentLabel = "longhorn.io/component"

	// CSIDriver is the name of Longhorn's CSI driver.
	CSIDriver = "driver.longhorn.io"

	instanceManager = "instance-manager"
)

var (
	groupVersion       = schema.GroupVersion{Group: "longhorn.io", Version: "v1beta2"}
	nodeKind           = groupVersion.WithKind("Node")
	kubernetesNodeKind = corev1.SchemeGroupVersion.WithKind("Node")
)

// kind is a kind of object that verdicts read, with the field of a storage.Objects that holds it.
type kind struct {
	schema.GroupVersionKind

	items collection

	// selector is a label selector.
	selector string

	// optional kinds do not exist in all supported versions of Longhorn.
	optional bool
}

// kinds returns the kinds that a dump may contain. Replicas come before volumes, so that a volume created between two lists leaves no
// replica without its volume.
func kinds(o *storage.Objects) []kind {
	return []kind{
		{GroupVersionKind: groupVersion.WithKind("Setting"), items: collect(&o.Settings)},
		{GroupVersionKind: groupVersion.WithKind("BackingImage"), items: collect(&o.BackingImages)},
		{GroupVersionKind: groupVersion.WithKind("InstanceManager"), items: collect(&o.InstanceManagers)},
		{GroupVersionKind: groupVersion.WithKind("Shard"), items: collect(&o.Shards), optional: true},
		{GroupVersionKind: groupVersion.WithKind("ShardGroup"), items: collect(&o.ShardGroups), optional: true},
		{GroupVersionKind: groupVersion.WithKind("Replica"), items: collect(&o.Replicas)},
		{GroupVersionKind: groupVersion.WithKind("Volume"), items: collect(&o.Volumes)},
		{GroupVersionKind: groupVersion.WithKind("Engine"), items: collect(&o.Engines)},
		{GroupVersionKind: nodeKind, items: collect(&o.Nodes)},
		{GroupVersionKind: kubernetesNodeKind, items: collect(&o.KubernetesNodes)},
	}
}

// liveKinds adds the instance manager pods. They come first: a new pod then implies that the other objects were read after its creation.
func liveKinds(o *storage.Objects) []kind {
	pods := kind{
		GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Pod"), items: collect(&o.InstanceManagerPods),
		selector: ComponentLabel + "=" + instanceManager,
	}

	return append([]kind{pods}, kinds(o)...)
}

func (k kind) resource() string { return strings.ToLower(k.Kind) + "s" }

// path returns the API path of the kind's objects.
func (k kind) path(namespace string) string {
	resource := k.resource()

	switch {
	case k.GroupVersionKind == kubernetesNodeKind:
		return "/api/v1/" + resource
	case k.Group == corev1.GroupName:
		return "/api/v1/namespaces/" + namespace + "/" + resource
	default:
		return "/apis/" + k.GroupVersion().String() + "/namespaces/" + namespace + "/" + resource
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
