// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// CheckGates returns a Blocker for the first closed gate, or the zero value. A gate with unreadable objects is closed.
func CheckGates(ctx context.Context, reader client.Reader, gates []controlplanev1.Gate) nodeops.Blocker {
	for _, gate := range gates {
		blocker, err := checkGate(ctx, reader, gate)
		if err != nil {
			return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed because it is unreadable; correct or remove it: %v", gate.Name, err)
		}

		if blocker.Blocks() {
			return blocker
		}
	}

	return nodeops.Blocker{}
}

// checkGate evaluates a gate on its objects page by page. bounded.List would drop fields that the gate may use.
func checkGate(ctx context.Context, reader client.Reader, gate controlplanev1.Gate) (nodeops.Blocker, error) {
	ref := gate.Object

	if ref.Selector == nil {
		object := unstructured.Unstructured{}
		object.SetGroupVersionKind(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind))

		if err := reader.Get(ctx, client.ObjectKey{Namespace: ref.Namespace, Name: ref.Name}, &object); err != nil {
			return nodeops.Blocker{}, err
		}

		return schedule.CheckGate(gate, []unstructured.Unstructured{object}), nil
	}

	selector, err := metav1.LabelSelectorAsSelector(ref.Selector)
	if err != nil {
		return nodeops.Blocker{}, err
	}

	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind+"List"))
	blocker := schedule.CheckGate(gate, nil) // the result if no object matches

	for page, err := range bounded.Pages(ctx, bounded.From(reader, list, ref.Namespace), metav1.ListOptions{LabelSelector: selector.String()}) {
		if err != nil {
			return blocker, err
		}

		if len(page.Items) == 0 {
			continue
		}

		if blocker = schedule.CheckGate(gate, page.Items); blocker.Blocks() {
			break
		}
	}

	return blocker, nil
}
