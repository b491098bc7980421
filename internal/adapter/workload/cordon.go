// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

const (
	scaleDownDisabled = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
	autoscalerTaint   = "ToBeDeletedByClusterAutoscaler"

	// The entries of controlplanev1.NodeChangesAnnotation.
	changeCordon    = "cordon"
	changeScaleDown = "scale-down"
)

// NodeAvailable reports whether a Node is ready and the cluster autoscaler is not about to delete it.
func NodeAvailable(node *corev1.Node) bool {
	return health.NodeReady(node) && !slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == autoscalerTaint })
}

// Cordoned reports whether Cordon has nothing left to change.
func Cordoned(node *corev1.Node) bool {
	return node.Spec.Unschedulable && metav1.HasAnnotation(node.ObjectMeta, scaleDownDisabled)
}

// Cordon cordons a Node and keeps the cluster autoscaler from deleting it. It records what it changed, for Uncordon.
func Cordon(ctx context.Context, c client.Client, name string) error {
	return patchNode(ctx, c, "cordon", name, func(node *corev1.Node, changes []string) []string {
		if !node.Spec.Unschedulable {
			node.Spec.Unschedulable = true
			changes = append(changes, changeCordon)
		}

		if !metav1.HasAnnotation(node.ObjectMeta, scaleDownDisabled) {
			metav1.SetMetaDataAnnotation(&node.ObjectMeta, scaleDownDisabled, "true")

			changes = append(changes, changeScaleDown)
		}

		return changes
	})
}

// Uncordon undoes what Cordon changed. A Node that the user had cordoned stays cordoned.
func Uncordon(ctx context.Context, c client.Client, name string) error {
	return client.IgnoreNotFound(patchNode(ctx, c, "uncordon", name, func(node *corev1.Node, changes []string) []string {
		if slices.Contains(changes, changeCordon) {
			node.Spec.Unschedulable = false
		}

		if slices.Contains(changes, changeScaleDown) {
			delete(node.Annotations, scaleDownDisabled)
		}

		return nil
	}))
}

// MakeSchedulable uncordons a Node, whoever has cordoned it.
func MakeSchedulable(ctx context.Context, c client.Client, name string) error {
	return client.IgnoreNotFound(patchNode(ctx, c, "uncordon", name, func(node *corev1.Node, changes []string) []string {
		node.Spec.Unschedulable = false

		return changes
	}))
}

func isRebootPending(taint corev1.Taint) bool { return taint.Key == controlplanev1.RebootPendingTaint }

// RebootPending reports whether a Node has the taint of SetRebootPending.
func RebootPending(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, isRebootPending)
}

// SetRebootPending adds or removes the taint that makes the scheduler prefer other Nodes.
func SetRebootPending(ctx context.Context, c client.Client, name string, pending bool) error {
	return client.IgnoreNotFound(patchNode(ctx, c, "update the taints of", name, func(node *corev1.Node, changes []string) []string {
		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, isRebootPending)
		if pending {
			node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: controlplanev1.RebootPendingTaint, Effect: corev1.TaintEffectPreferNoSchedule})
		}

		return changes
	}))
}

// patchNode edits a Node with change, which gets the entries of its NodeChangesAnnotation and returns the new ones.
func patchNode(ctx context.Context, c client.Client, verb, name string, change func(*corev1.Node, []string) []string) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		before := &corev1.Node{}
		if err := c.Get(ctx, client.ObjectKey{Name: name}, before); err != nil {
			return err
		}

		node := before.DeepCopy()
		delete(node.Annotations, controlplanev1.NodeChangesAnnotation)

		if changes := change(node, strings.Fields(before.Annotations[controlplanev1.NodeChangesAnnotation])); len(changes) > 0 {
			metav1.SetMetaDataAnnotation(&node.ObjectMeta, controlplanev1.NodeChangesAnnotation, strings.Join(changes, " "))
		}

		if equality.Semantic.DeepEqual(before, node) {
			return nil
		}

		return c.Patch(ctx, node, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
	if err != nil {
		return fmt.Errorf("failed to %s Node %s: %w", verb, name, err)
	}

	return nil
}
