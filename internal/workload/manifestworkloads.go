// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

// InManifests returns the workloads among some objects that exist, and are fully available.
func (a Availability) InManifests(ctx context.Context, objects []map[string]any) ([]nodeops.Workload, error) {
	var workloads []nodeops.Workload

	for _, fields := range objects {
		object := unstructured.Unstructured{Object: fields}
		w := nodeops.Workload{Kind: object.GetKind(), Namespace: cmp.Or(object.GetNamespace(), metav1.NamespaceDefault), Name: object.GetName(), InManifests: true}

		found, err := readController(ctx, a.Client, w)
		if err != nil {
			return nil, err
		}

		if found.available > 0 && found.complete() {
			w.Available, w.Generation = found.available, found.generation
			workloads = append(workloads, w)
		}
	}

	return workloads, nil
}

// provenPods is how many pods must have an update before the rest of a long rollout is left to Kubernetes. It replaces a further pod
// only once the earlier ones are available.
const provenPods = 4

// updateOutage evaluates a workload whose pods the manifests may have replaced.
func (a Availability) updateOutage(ctx context.Context, w nodeops.Workload, found controller) (nodeops.Outage, error) {
	if found.generation == w.Generation {
		return nodeops.Outage{}, nil
	}

	pods, err := found.pods(ctx, a.Client, w.Namespace, "")
	failing := slices.IndexFunc(pods, func(pod corev1.Pod) bool {
		wanted := !finished(&pod) && pod.DeletionTimestamp == nil

		return wanted && (containerProblem(&pod) != "" || unschedulable(&pod) || a.restarted(&pod))
	})
	proven := found.observedGeneration >= found.generation && found.updated >= provenPods

	switch {
	case failing >= 0:
		return nodeops.Outage{Cause: describePod(&pods[failing]), Blamed: true}, nil
	case proven, found.complete():
		return nodeops.Outage{}, err
	default:
		return nodeops.Outage{Cause: "its update has not finished"}, err
	}
}
