// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	// ComponentLabel identifies Longhorn's pods. Its values include "instance-manager" and "share-manager".
	ComponentLabel = "longhorn.io/component"

	// CSIDriver is the name of Longhorn's CSI driver.
	CSIDriver = storage.LonghornCSIDriver

	instanceManager = "instance-manager"
)

var (
	groupVersion       = schema.GroupVersion{Group: "longhorn.io", Version: "v1beta2"}
	nodeKind           = groupVersion.WithKind("Node")
	volumeKind         = groupVersion.WithKind("Volume")
	replicaKind        = groupVersion.WithKind("Replica")
	kubernetesNodeKind = corev1.SchemeGroupVersion.WithKind("Node")
	podKind            = corev1.SchemeGroupVersion.WithKind("Pod")
)

// kind is a kind of object that verdicts read, with the field of a longhorn.Objects that holds it.
type kind struct {
	schema.GroupVersionKind

	items collection

	// labels select the objects. Empty selects all.
	labels labels.Set

	// optional kinds do not exist in all supported versions of Longhorn.
	optional bool
}

// kinds returns the kinds in the order in which they are listed:
//   - Instance manager pods come first. A new pod then implies that the other objects were read after its creation.
//   - Replicas come before volumes, so that a volume created between two lists leaves no replica without its volume.
//   - Manager pods come last. One that has long been ready has then run while the other objects were read.
func kinds(o *longhorn.Objects) []kind {
	return []kind{
		{GroupVersionKind: podKind, items: collect(&o.InstanceManagerPods), labels: labels.Set{ComponentLabel: instanceManager}},
		{GroupVersionKind: groupVersion.WithKind("Setting"), items: collect(&o.Settings)},
		{GroupVersionKind: groupVersion.WithKind("BackingImage"), items: collect(&o.BackingImages)},
		{GroupVersionKind: groupVersion.WithKind("InstanceManager"), items: collect(&o.InstanceManagers)},
		{GroupVersionKind: groupVersion.WithKind("Shard"), items: collect(&o.Shards), optional: true},
		{GroupVersionKind: groupVersion.WithKind("ShardGroup"), items: collect(&o.ShardGroups), optional: true},
		{GroupVersionKind: replicaKind, items: collect(&o.Replicas)},
		{GroupVersionKind: volumeKind, items: collect(&o.Volumes)},
		{GroupVersionKind: groupVersion.WithKind("Engine"), items: collect(&o.Engines)},
		{GroupVersionKind: groupVersion.WithKind("VolumeAttachment"), items: collect(&o.Attachments), optional: true},
		{GroupVersionKind: nodeKind, items: collect(&o.Nodes)},
		{GroupVersionKind: kubernetesNodeKind, items: collect(&o.KubernetesNodes)},
		{GroupVersionKind: podKind, items: collect(&o.ManagerPods), labels: labels.Set{"app": "longhorn-manager"}},
	}
}

func (k kind) selects(object *unstructured.Unstructured) bool {
	return len(k.labels) == 0 || k.labels.AsSelector().Matches(labels.Set(object.GetLabels()))
}

func (k kind) resource() string { return strings.ToLower(k.Kind) + "s" }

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
