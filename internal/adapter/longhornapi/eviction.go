// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// RecordAnnotation on a Longhorn node holds a Record as JSON. It is written in the same patch as the change that it
// records, and it outlives the Machine, which a replacement with the same node name relies on.
const RecordAnnotation = "controlplane.ichor.maesh.dev/evacuation"

// Scheduling holds the two fields of a Longhorn node's spec that Ichor changes.
type Scheduling struct {
	AllowScheduling   bool `json:"allowScheduling"`
	EvictionRequested bool `json:"evictionRequested"`
}

// Record describes Ichor's change to a Longhorn node.
type Record struct {
	// NodeUID is the UID that the Kubernetes Node had, or empty if it was already deleted.
	NodeUID  types.UID  `json:"nodeUID,omitempty"`
	Original Scheduling `json:"original"`
	Applied  Scheduling `json:"applied"`
}

// RequestEviction disables scheduling on a node and asks Longhorn to move its replicas. Like the other functions that
// change a node, it needs an uncached client, is idempotent, and does nothing if the Longhorn node does not exist.
// Retry errors: Longhorn's webhook rejects changes while it syncs disks.
func RequestEviction(ctx context.Context, c client.Client, namespace, node string) error {
	return restrict(ctx, c, namespace, node, true)
}

// DisableScheduling keeps new replicas off a node. Longhorn removes the node of a deleted machine only after that.
func DisableScheduling(ctx context.Context, c client.Client, namespace, node string) error {
	return restrict(ctx, c, namespace, node, false)
}

// Restore reverts RequestEviction and DisableScheduling. It keeps any field that someone else has changed since.
func Restore(ctx context.Context, c client.Client, namespace, node string) error {
	return update(ctx, c, namespace, node, restored)
}

// restrict disables scheduling on a Longhorn node, with evict also requests its eviction, and records the old values.
func restrict(ctx context.Context, c client.Client, namespace, name string, evict bool) error {
	node := &corev1.Node{}
	if err := c.Get(ctx, client.ObjectKey{Name: name}, node); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read Node %s: %w", name, err)
	}

	return update(ctx, c, namespace, name, func(spec Scheduling, record *Record) (Scheduling, *Record) {
		applied := Scheduling{EvictionRequested: evict || spec.EvictionRequested}

		// If the spec already has these values, only DisableScheduling still needs a record. It precedes a deletion,
		// and RestoreReplaced learns from the record that the node's disks were given up.
		if applied == spec && (evict || record != nil) {
			return spec, record
		}

		original, _ := restored(spec, record)

		return applied, &Record{NodeUID: node.UID, Original: original, Applied: applied}
	})
}

// restored undoes the recorded change, and drops the record. A field that a user has changed since keeps its value.
func restored(spec Scheduling, record *Record) (Scheduling, *Record) {
	if record == nil {
		return spec, nil
	}

	if spec.EvictionRequested == record.Applied.EvictionRequested {
		spec.EvictionRequested = record.Original.EvictionRequested
	}

	// Longhorn rejects a node that allows scheduling while it is being evicted.
	if spec.AllowScheduling == record.Applied.AllowScheduling && !spec.EvictionRequested {
		spec.AllowScheduling = record.Original.AllowScheduling
	}

	return spec, nil
}

// update changes the spec and the record of a Longhorn node in one conditional patch.
func update(ctx context.Context, c client.Client, namespace, name string, change func(Scheduling, *Record) (Scheduling, *Record)) error {
	if namespace == "" {
		return fmt.Errorf("update Longhorn node %s: Longhorn's namespace is unknown", name)
	}

	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		node := newObject(nodeKind)
		if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, node); err != nil {
			return err
		}

		record, err := recordOf(node)
		if err != nil {
			return err
		}

		var spec Scheduling

		spec.AllowScheduling, _, _ = unstructured.NestedBool(node.Object, "spec", "allowScheduling")
		spec.EvictionRequested, _, _ = unstructured.NestedBool(node.Object, "spec", "evictionRequested")

		newSpec, newRecord := change(spec, record)
		if newSpec == spec && newRecord == record {
			return nil
		}

		return patch(ctx, c, node, newSpec, newRecord)
	})
	if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("update Longhorn node %s: %w", name, err)
	}

	return nil
}

// recordOf returns nil if Ichor has not changed the Longhorn node.
func recordOf(node client.Object) (record *Record, _ error) {
	if value, found := node.GetAnnotations()[RecordAnnotation]; found {
		if err := json.Unmarshal([]byte(value), &record); err != nil {
			return nil, fmt.Errorf("annotation %s is invalid; remove it: %w", RecordAnnotation, err)
		}
	}

	return record, nil
}

func patch(ctx context.Context, c client.Client, node client.Object, spec Scheduling, record *Record) error {
	annotations := map[string]any{RecordAnnotation: nil}

	if record != nil {
		value, err := json.Marshal(record)
		if err != nil {
			return err
		}

		annotations[RecordAnnotation] = string(value)
	}

	return merge(ctx, c, node, map[string]any{
		"metadata": map[string]any{"resourceVersion": node.GetResourceVersion(), "annotations": annotations},
		"spec":     spec,
	})
}

func merge(ctx context.Context, c client.Client, object client.Object, fields map[string]any) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}

	return c.Patch(ctx, object, client.RawPatch(types.MergePatchType, body))
}
