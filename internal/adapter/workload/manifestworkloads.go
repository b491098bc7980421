// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// InManifests returns the workloads among the objects. One is New if it has no available pod or was created after
// began, the start of the change: Talos creates missing objects before Ichor applies them.
func (a Availability) InManifests(ctx context.Context, objects []map[string]any, began time.Time) ([]nodeops.Workload, error) {
	var workloads []nodeops.Workload

	for _, fields := range objects {
		object := unstructured.Unstructured{Object: fields}
		w := nodeops.Workload{Kind: object.GetKind(), Namespace: cmp.Or(object.GetNamespace(), metav1.NamespaceDefault), Name: object.GetName(), InManifests: true}

		found, err := readController(ctx, a.Client, w)
		if err != nil {
			return nil, err
		}

		switch {
		case found.available > 0 && found.object.GetCreationTimestamp().Time.Before(began.Truncate(time.Second)):
			w.Available = found.available
			w.Unavailable = found.lacking()
			w.Generation = found.generation
			workloads = append(workloads, w)
		case slices.Contains([]string{nodeops.KindDeployment, nodeops.KindDaemonSet, nodeops.KindStatefulSet}, w.Kind):
			w.New = true
			w.Seen = a.Now.Unix()
			workloads = append(workloads, w)
		}
	}

	return workloads, nil
}

// lacking counts the pods that are missing or unavailable, including those of a surge.
func (c controller) lacking() int32 { return max(c.desired, c.created, c.available) - c.available }

func (c controller) rolloutStatus(kind string) (*status.Result, error) {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(c.object)
	if err != nil {
		return nil, err
	}

	object := &unstructured.Unstructured{Object: fields}
	object.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(kind))

	return status.Compute(object)
}

// enoughUpdatedPods is how many updated pods must be available before the rest of a long rollout is left to Kubernetes.
const enoughUpdatedPods = 4

// updateOutage returns an outage if the rollout of a workload that the manifests changed is failing or unfinished. As
// many pods may be unavailable as before the change (w.Unavailable).
func (a Availability) updateOutage(ctx context.Context, w nodeops.Workload, found controller) (nodeops.Outage, error) {
	if found.generation == w.Generation && !w.New {
		return nodeops.Outage{}, nil
	}

	failing, podsErr := a.failingPods(ctx, w, found)
	rollout, statusErr := found.rolloutStatus(w.Kind)

	if err := cmp.Or(podsErr, statusErr); err != nil {
		return nodeops.Outage{}, err
	}

	newlyUnavailable := max(found.lacking()-w.Unavailable, 0)
	updatedAvailable := found.updated - newlyUnavailable
	reachedAll := found.updated >= found.desired-w.Unavailable

	switch {
	case len(failing) > int(w.Unavailable): // kstatus counts a pod as available between two crashes.
		return nodeops.Outage{Cause: describePod(&failing[0]), MayBeFromOperation: true}, nil
	case rollout.Status == status.CurrentStatus:
		return nodeops.Outage{}, nil
	case found.observedGeneration < found.generation:
		return nodeops.Outage{Cause: "its update has not begun"}, nil
	case reachedAll && newlyUnavailable == 0, !reachedAll && updatedAvailable >= enoughUpdatedPods:
		return nodeops.Outage{}, nil
	default:
		// An update that works for most of its pods is only slow.
		return nodeops.Outage{Cause: "its update has not finished (" + rollout.Message + ")", MayBeFromOperation: newlyUnavailable > updatedAvailable}, nil
	}
}

func (a Availability) failingPods(ctx context.Context, w nodeops.Workload, found controller) ([]corev1.Pod, error) {
	return found.pods(ctx, a.Client, w.Namespace, "", func(pod *corev1.Pod) bool {
		wanted := !finished(pod) && pod.DeletionTimestamp == nil

		return wanted && (containerProblem(pod) != "" || unschedulable(pod) || a.restarted(pod))
	})
}
