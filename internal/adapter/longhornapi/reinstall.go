// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// RestoreReplaced restores each Longhorn node that was changed for an earlier Kubernetes Node of the same name, which
// would otherwise never receive replicas. It first lists that Node's disks in longhorn.PreviousDisksAnnotation. It
// reports whether it found such a node. It also restores the Nodes named in staying, which no deletion removes.
func RestoreReplaced(ctx context.Context, c client.Client, staying ...string) (found bool, _ error) {
	err := forEach(ctx, c, nodeKind, func(object *unstructured.Unstructured) error {
		record, err := recordOf(object)
		if err != nil {
			return fmt.Errorf("read Longhorn node %s: %w", object.GetName(), err)
		} else if record == nil {
			return nil
		}

		node := &corev1.Node{}
		if err := c.Get(ctx, client.ObjectKey{Name: object.GetName()}, node); err != nil {
			return client.IgnoreNotFound(err)
		}

		switch sameNode := node.UID == record.NodeUID; {
		case sameNode && slices.Contains(staying, node.Name):
			return Restore(ctx, c, object.GetNamespace(), node.Name)
		case sameNode:
			return nil
		}

		found = true

		if err := recordPreviousDisks(ctx, c, object); err != nil {
			return fmt.Errorf("record the previous disks of Longhorn node %s: %w", node.Name, err)
		}

		return Restore(ctx, c, object.GetNamespace(), node.Name)
	})

	return found, err
}

// GiveUpChangedDisks records the current disks of a Longhorn node, so that Recover later replaces any that changed.
func GiveUpChangedDisks(ctx context.Context, c client.Client, node string) error {
	if installed, err := HasCRDs(ctx, c); !installed {
		return err
	}

	return forEach(ctx, c, nodeKind, func(object *unstructured.Unstructured) error {
		if object.GetName() != node {
			return nil
		}

		return recordPreviousDisks(ctx, c, object)
	})
}

// recordPreviousDisks adds the UUIDs in a Longhorn node's status to its PreviousDisksAnnotation. Longhorn keeps the old
// UUID there after a disk has changed.
func recordPreviousDisks(ctx context.Context, c client.Client, object *unstructured.Unstructured) error {
	var node longhorn.Node
	if err := fromUnstructured(object)(&node); err != nil {
		return err
	}

	uuids := sets.New(strings.Split(node.Annotations.PreviousDisks, ",")...)
	for _, disk := range node.Status.DiskStatus {
		uuids.Insert(disk.UUID)
	}

	return merge(ctx, c, object, annotation(longhorn.PreviousDisksAnnotation, strings.Join(sets.List(uuids.Delete("")), ",")))
}

// Recover applies a recovery that was planned from a fresh state. A failure for one volume does not hold up the others.
func Recover(ctx context.Context, c client.Client, namespace string, recovery longhorn.Recovery) error {
	var errs []error

	apply := func(gvk schema.GroupVersionKind, name string, change func(client.Object) error) {
		object := newObject(gvk)
		object.SetNamespace(namespace)
		object.SetName(name)

		if err := change(object); client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("update Longhorn %s %s: %w", gvk.Kind, name, err))
		}
	}

	for _, volume := range recovery.Rebuild {
		apply(volumeKind, volume.Name, func(o client.Object) error { return merge(ctx, c, o, startRebuilding()) })
	}

	for _, volume := range recovery.Rebuilt {
		apply(volumeKind, volume.Name, func(o client.Object) error { return merge(ctx, c, o, endRebuilding(&volume)) })
	}

	for _, replica := range recovery.Replicas {
		apply(replicaKind, replica.Name, func(o client.Object) error { return c.Delete(ctx, o) })
	}

	for _, disk := range recovery.Disks {
		forget := client.RawPatch(types.MergePatchType, []byte(longhorn.ForgetDiskPatch(disk.Disk)))
		apply(nodeKind, disk.Node, func(o client.Object) error { return c.Status().Patch(ctx, o, forget) })
	}

	// Update the previous disks last: while they are listed, a failed recovery is retried.
	if len(errs) == 0 {
		for node, uuids := range recovery.PreviousDisks {
			apply(nodeKind, node, func(o client.Object) error {
				return merge(ctx, c, o, annotation(longhorn.PreviousDisksAnnotation, uuids))
			})
		}
	}

	return errors.Join(errs...)
}

func startRebuilding() map[string]any {
	fields := annotation(longhorn.RebuildAnnotation, "true")
	fields["spec"] = map[string]any{"offlineRebuilding": "enabled"}

	return fields
}

// endRebuilding returns the patch that undoes startRebuilding. It keeps a setting that someone else has changed since.
func endRebuilding(volume *longhorn.Volume) map[string]any {
	fields := annotation(longhorn.RebuildAnnotation, "")
	if volume.Spec.OfflineRebuilding == "enabled" {
		fields["spec"] = map[string]any{"offlineRebuilding": "ignored"}
	}

	return fields
}

// annotation returns a merge patch that sets an annotation, or removes it if the value is empty.
func annotation(key, value string) map[string]any {
	values := map[string]any{key: value}
	if value == "" {
		values[key] = nil
	}

	return map[string]any{"metadata": map[string]any{"annotations": values}}
}
