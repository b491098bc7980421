// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// Longhorn replaces a failed replica once its volume has been degraded for this setting's seconds, or once the replica
// is older than the volume's staleReplicaTimeout in minutes. Source: longhorn-manager, RequireNewReplica and
// shouldCleanUpFailedReplica.
const replenishmentWait = "replica-replenishment-wait-interval"

// raised is the value of RebuildWaitAnnotation. It is written in the same patch as the change that it records.
type raised struct {
	Original int64 `json:"original"`

	// Nodes holds the value that each node in maintenance needs.
	Nodes map[string]int64 `json:"nodes"`
}

func (r raised) value() int64 {
	return slices.Max(append(slices.Collect(maps.Values(r.Nodes)), r.Original))
}

// DelayRebuilds makes Longhorn wait at least that long for the replicas of a node. Zero undoes that, except for a value
// that someone else has changed since. It is idempotent, and needs an uncached client.
func DelayRebuilds(ctx context.Context, c client.Client, namespace, node string, wait time.Duration) error {
	volumes, err := volumesToChange(ctx, c, namespace, node, wait > 0)
	if meta.IsNoMatchError(err) {
		return nil
	} else if err != nil {
		return fmt.Errorf("list the Longhorn volumes of node %s: %w", node, err)
	}

	setting := newObject(groupVersion.WithKind("Setting"))
	setting.SetNamespace(namespace)
	setting.SetName(replenishmentWait)
	err = raise(ctx, c, setting, node, int64(wait.Seconds()))

	for _, name := range volumes {
		volume := newObject(volumeKind)
		volume.SetNamespace(namespace)
		volume.SetName(name)

		if failure := raise(ctx, c, volume, node, int64((wait+time.Minute-1)/time.Minute)); failure != nil {
			return errors.Join(err, failure)
		}
	}

	return err
}

// volumesToChange names the volumes with a replica on the node, or else those with a record. A replica may be gone by then.
func volumesToChange(ctx context.Context, c client.Client, namespace, node string, withReplica bool) ([]string, error) {
	kind, options := volumeKind, metav1.ListOptions{}
	if withReplica {
		kind, options = replicaKind, metav1.ListOptions{LabelSelector: "longhornnode=" + node}
	}

	empty := &metav1.PartialObjectMetadataList{}
	empty.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))

	list, err := bounded.List(ctx, bounded.From(c, empty, namespace), options)
	if err != nil {
		return nil, err
	}

	names := sets.New[string]()

	for i := range list.Items {
		if item := &list.Items[i]; withReplica {
			names.Insert(item.Labels["longhornvolume"])
		} else if metav1.HasAnnotation(item.ObjectMeta, controlplanev1.RebuildWaitAnnotation) {
			names.Insert(item.Name)
		}
	}

	return sets.List(names.Delete("")), nil
}

// raise makes the wait of a setting or a volume at least needed for the sake of a node, or withdraws that if it is zero.
func raise(ctx context.Context, c client.Client, object *unstructured.Unstructured, node string, needed int64) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		if err := c.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
			return err
		}

		current := waitOf(object)
		stored := object.GetAnnotations()[controlplanev1.RebuildWaitAnnotation]

		record := raised{Nodes: map[string]int64{}}
		if json.Unmarshal([]byte(stored), &record) != nil || record.Nodes == nil || record.value() != current {
			record = raised{Original: current, Nodes: map[string]int64{}} // there is no record, or the value is someone else's
		}

		delete(record.Nodes, node)

		if neverStale := object.GetKind() == volumeKind.Kind && record.Original == 0; needed > record.Original && !neverStale {
			record.Nodes[node] = needed
		}

		return writeWait(ctx, c, object, stored, record)
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update Longhorn's %s %s: %w", object.GetKind(), object.GetName(), err)
	}

	return nil
}

func waitOf(object *unstructured.Unstructured) int64 {
	if object.GetKind() == volumeKind.Kind {
		minutes, _, _ := unstructured.NestedInt64(object.Object, "spec", "staleReplicaTimeout")

		return minutes
	}

	value, _, _ := unstructured.NestedString(object.Object, "value")
	seconds, _ := strconv.ParseInt(value, 10, 64) // Longhorn's webhook validates the value.

	return seconds
}

// writeWait stores the record and its value, unless the annotation is unchanged.
func writeWait(ctx context.Context, c client.Client, object *unstructured.Unstructured, stored string, record raised) error {
	var annotation any

	if len(record.Nodes) > 0 {
		encoded, err := json.Marshal(record)
		if err != nil || string(encoded) == stored {
			return err
		}

		annotation = string(encoded)
	} else if stored == "" {
		return nil
	}

	fields := map[string]any{"value": strconv.FormatInt(record.value(), 10)}
	if object.GetKind() == volumeKind.Kind {
		fields = map[string]any{"spec": map[string]any{"staleReplicaTimeout": record.value()}}
	}

	fields["metadata"] = map[string]any{
		"resourceVersion": object.GetResourceVersion(), "annotations": map[string]any{controlplanev1.RebuildWaitAnnotation: annotation},
	}

	return merge(ctx, c, object, fields)
}
