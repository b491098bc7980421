// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

// AvailableOn returns the workloads that have a pod on a Node, and available replicas.
func AvailableOn(ctx context.Context, c kubernetes.Interface, node string) ([]nodeops.Workload, error) {
	pods, err := c.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return nil, fmt.Errorf("failed to list the pods of Node %s: %w", node, err)
	}

	var workloads []nodeops.Workload

	seen := map[nodeops.Workload]bool{}

	for i := range pods.Items {
		// A ReplicaSet stands for its Deployment, if it has one.
		for w := ownerOf(&pods.Items[i]); w.Kind != "" && !seen[w]; {
			seen[w] = true

			found, err := readReplicas(ctx, c, w)
			if err != nil {
				return nil, err
			}

			if found.owner.Kind == "" && found.available > 0 {
				w.Available = found.available
				workloads = append(workloads, w)
			}

			w = found.owner
		}
	}

	slices.SortFunc(workloads, func(a, b nodeops.Workload) int { return cmp.Compare(a.String(), b.String()) })

	return workloads, nil
}

// Unavailable returns the workloads that are unreadable, or have fewer available replicas than before and than desired.
func Unavailable(ctx context.Context, c kubernetes.Interface, workloads []nodeops.Workload) []nodeops.Workload {
	return slices.DeleteFunc(slices.Clone(workloads), func(w nodeops.Workload) bool {
		found, err := readReplicas(ctx, c, w)

		return err == nil && found.available >= min(w.Available, found.desired)
	})
}

// ownerOf returns the zero value unless a workload controls the object.
func ownerOf(object metav1.Object) nodeops.Workload {
	owner := metav1.GetControllerOf(object)
	if owner == nil || owner.APIVersion != appsv1.SchemeGroupVersion.String() || owner.Kind == "DaemonSet" {
		return nodeops.Workload{}
	}

	return nodeops.Workload{Kind: owner.Kind, Namespace: object.GetNamespace(), Name: owner.Name}
}

type replicas struct {
	desired, available int32
	owner              nodeops.Workload
}

// readReplicas returns the zero value for a workload that no longer exists.
func readReplicas(ctx context.Context, c kubernetes.Interface, w nodeops.Workload) (found replicas, err error) {
	switch apps := c.AppsV1(); w.Kind {
	case "Deployment":
		var d *appsv1.Deployment
		if d, err = apps.Deployments(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = replicas{desired: ptr.Deref(d.Spec.Replicas, 1), available: d.Status.AvailableReplicas}
		}
	case "StatefulSet":
		var s *appsv1.StatefulSet
		if s, err = apps.StatefulSets(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = replicas{desired: ptr.Deref(s.Spec.Replicas, 1), available: s.Status.AvailableReplicas}
		}
	case "ReplicaSet":
		var r *appsv1.ReplicaSet
		if r, err = apps.ReplicaSets(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{}); err == nil {
			found = replicas{desired: ptr.Deref(r.Spec.Replicas, 1), available: r.Status.AvailableReplicas, owner: ownerOf(r)}
		}
	}

	if err != nil && !apierrors.IsNotFound(err) {
		return replicas{}, fmt.Errorf("failed to read %s: %w", w, err)
	}

	return found, nil
}
