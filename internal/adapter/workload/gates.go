// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// CheckGates returns the first gate that is closed. A gate whose objects cannot be read is closed.
func CheckGates(ctx context.Context, reader client.Reader, gates []controlplanev1.Gate) nodeops.Blocker {
	for _, gate := range gates {
		objects, err := gateObjects(ctx, reader, gate.Object)
		if err != nil {
			return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed because it is unreadable; correct or remove it: %v", gate.Name, err)
		}

		if blocker := schedule.CheckGate(gate, objects); blocker.Blocks() {
			return blocker
		}
	}

	return nodeops.Blocker{}
}

func gateObjects(ctx context.Context, reader client.Reader, ref controlplanev1.GateObject) ([]unstructured.Unstructured, error) {
	if ref.Selector == nil {
		object := unstructured.Unstructured{}
		object.SetGroupVersionKind(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind))
		err := reader.Get(ctx, client.ObjectKey{Namespace: ref.Namespace, Name: ref.Name}, &object)

		return []unstructured.Unstructured{object}, err
	}

	selector, err := metav1.LabelSelectorAsSelector(ref.Selector)
	if err != nil {
		return nil, err
	}

	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind+"List"))
	err = reader.List(ctx, list, client.InNamespace(ref.Namespace), client.MatchingLabelsSelector{Selector: selector})

	return list.Items, err
}
