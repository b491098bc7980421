// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// clockSkew is how far an API server's clock may be behind the manager's.
const clockSkew = time.Minute

// Overwritten is an object that existed before a manifest had it. It may hold secrets.
type Overwritten struct {
	Object nodeops.ObjectRef `json:"object"`
	UID    types.UID         `json:"uid"`

	// Undo is the JSON merge patch that puts its previous values back.
	Undo json.RawMessage `json:"undo"`

	// Rollout overwrote it, at Time.
	Rollout string    `json:"rollout"`
	Time    time.Time `json:"time"`
}

// FindOverwritten returns what applying some objects would overwrite, without Rollout and Time. It leaves out objects
// of the previous manifests, because applying those again restores them, and those that Talos has created since began.
func FindOverwritten(ctx context.Context, c client.Client, objects []map[string]any, previous []nodeops.ObjectRef, began time.Time) ([]Overwritten, error) {
	var found []Overwritten

	for _, fields := range objects {
		object := &unstructured.Unstructured{Object: fields}

		existing, err := readUnlessListed(ctx, c, refOf(object), previous)
		if err != nil {
			return nil, err
		}

		if existing == nil || createdByTalos(existing, began) || takenOverBy(existing, object) != "" {
			continue
		}

		undo, err := json.Marshal(undoOf(existing, object))
		if err != nil {
			return nil, withoutContent(err)
		}

		found = append(found, Overwritten{Object: refOf(existing), UID: existing.GetUID(), Undo: undo})
	}

	return found, nil
}

// createdByTalos reports whether Talos may have created the object at or after since, allowing for clock skew.
func createdByTalos(object *unstructured.Unstructured, since time.Time) bool {
	unmanaged := len(object.GetManagedFields()) == 0 // Applying only a name, as for a Namespace, records no manager.

	return (unmanaged || writtenByTalos(object)) && !object.GetCreationTimestamp().Time.Before(since.Add(-clockSkew))
}

// undoOf returns the merge patch that reverts an apply. It covers only the fields that the apply can change, so that it
// keeps what others write meanwhile.
func undoOf(existing, applied *unstructured.Unstructured) map[string]any {
	before, after := contentOf(existing), contentOf(applied)

	// The API server merges a Secret's stringData into its data.
	if plain, ok := after["stringData"].(map[string]any); ok && applied.GetKind() == "Secret" {
		encoded, _ := after["data"].(map[string]any)
		data := maps.Clone(plain)
		maps.Copy(data, encoded)
		after["data"] = data

		delete(after, "stringData")
	}

	if before["data"] == nil && after["data"] != nil {
		before["data"] = map[string]any{} // Undo only the applied keys, not the whole map.
	}

	return previousValues(before, after, writtenByTalos(existing))
}

// contentOf returns an object without its status, and with only the labels and annotations of its metadata.
func contentOf(object *unstructured.Unstructured) map[string]any {
	content := maps.Clone(object.Object)
	metadata, _ := content["metadata"].(map[string]any)
	labels, _ := metadata["labels"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	content["metadata"] = map[string]any{"labels": labels, "annotations": annotations}

	delete(content, "status")

	return content
}

// previousValues returns a merge patch that resets the fields that after sets to their values in before. withOmitted
// also restores the fields that only before has, because an apply removes those if the same field manager wrote them.
func previousValues(before, after map[string]any, withOmitted bool) map[string]any {
	patch := map[string]any{}
	if withOmitted {
		maps.Copy(patch, before)
	}

	for key, value := range after {
		inner, isMap := value.(map[string]any)
		previous, wasMap := before[key].(map[string]any)

		switch {
		case reflect.DeepEqual(value, before[key]):
			delete(patch, key)
		case isMap && wasMap:
			patch[key] = previousValues(previous, inner, withOmitted || atomicMaps[key])
		default:
			patch[key] = before[key]
		}
	}

	for field, derived := range derivedFields {
		if _, changes := patch[field]; changes {
			patch[derived] = before[derived]
		}
	}

	return patch
}

// atomicMaps are the fields that an apply replaces as a whole.
var atomicMaps = map[string]bool{"selector": true, "nodeSelector": true, "podSelector": true}

// derivedFields holds, for a field, the one next to it that the API server fills in from it.
var derivedFields = map[string]string{"serviceAccountName": "serviceAccount", "serviceAccount": "serviceAccountName", "type": "rollingUpdate"}
