// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// SkipInstanceManagers excludes a node's instance manager pods from Cluster API's drain. The drain would not finish if
// Longhorn keeps their disruption budget.
func SkipInstanceManagers(ctx context.Context, c client.Client, namespace, node string) error {
	const skip = "skip"

	pods := &corev1.PodList{}
	if err := c.List(ctx, pods, client.InNamespace(namespace), client.MatchingLabels{ComponentLabel: instanceManager},
		client.MatchingFields{"spec.nodeName": node}); err != nil {
		return fmt.Errorf("list the instance manager pods of node %s: %w", node, err)
	}

	for i := range pods.Items {
		pod := &pods.Items[i]
		if pod.Labels[clusterv1.PodDrainLabel] == skip {
			continue
		}

		patch := client.MergeFrom(pod.DeepCopy())
		pod.Labels[clusterv1.PodDrainLabel] = skip

		if err := c.Patch(ctx, pod, patch); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("label Pod %s/%s: %w", namespace, pod.Name, err)
		}
	}

	return nil
}
