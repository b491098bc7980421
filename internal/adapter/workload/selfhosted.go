// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// FindPod returns the referenced Pod, or nil if it runs in another cluster or the reference is empty.
func FindPod(ctx context.Context, reader client.Reader, ref corev1.ObjectReference) (*corev1.Pod, error) {
	if ref.UID == "" {
		return nil, nil
	}

	pod := &corev1.Pod{}

	switch err := reader.Get(ctx, client.ObjectKey{Namespace: ref.Namespace, Name: ref.Name}, pod); {
	case err != nil && !apierrors.IsNotFound(err):
		return nil, fmt.Errorf("read Pod %s/%s: %w", ref.Namespace, ref.Name, err)
	case pod.UID != ref.UID:
		return nil, nil
	default:
		return pod, nil
	}
}

// CanMove reports whether another available Node matches a Pod's affinity and tolerations.
func CanMove(pod *corev1.Pod, nodes []corev1.Node) bool {
	affinity := nodeaffinity.GetRequiredNodeAffinity(pod)

	return slices.ContainsFunc(nodes, func(node corev1.Node) bool {
		matches, _ := affinity.Match(&node) // an invalid term matches nothing

		return matches && node.Name != pod.Spec.NodeName && NodeAvailable(&node) && !node.Spec.Unschedulable &&
			!slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool { return !tolerates(pod, taint) })
	})
}

func tolerates(pod *corev1.Pod, taint corev1.Taint) bool {
	return taint.Effect == corev1.TaintEffectPreferNoSchedule ||
		slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(logr.Discard(), &taint, true) })
}
