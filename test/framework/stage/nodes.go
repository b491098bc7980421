// SPDX-License-Identifier: Apache-2.0

package stage

import (
	"context"
	"fmt"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// reconcilesAnnotation counts the forced reconciles of a Machine.
	reconcilesAnnotation = "test.ichor.maesh.dev/reconciles"

	reconcilePeriod = time.Second
)

// WaitForNodeRefs waits until all Machines of a cluster have a nodeRef. The Nodes must exist or be about to register.
//
// It forces reconciles for clusters without a control-plane provider. There, Cluster API watches Nodes only once a
// control-plane Machine has a nodeRef. A Machine reconciled after the API server came up but before its Node registered
// would otherwise wait ten minutes for the next resync.
func WaitForNodeRefs(ctx context.Context, c client.Client, cluster client.ObjectKey, timeout time.Duration) error {
	missing := ""

	err := wait.PollUntilContextTimeout(ctx, reconcilePeriod, timeout, true, func(ctx context.Context) (bool, error) {
		list := &clusterv1.MachineList{}
		if err := c.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
			return false, err
		}

		missing = ""

		for i := range list.Items {
			machine := &list.Items[i]
			if machine.Status.NodeRef.IsDefined() {
				continue
			}

			missing += " " + machine.Name

			if util.IsControlPlaneMachine(machine) && machine.Spec.ProviderID != "" {
				if err := triggerReconcile(ctx, c, machine); err != nil {
					return false, err
				}
			}
		}

		return missing == "" && len(list.Items) > 0, nil
	})
	if err != nil {
		return fmt.Errorf("machines of cluster %s without a Node:%s: %w", cluster, missing, err)
	}

	return nil
}

// triggerReconcile triggers a reconcile by incrementing an annotation on the Machine.
func triggerReconcile(ctx context.Context, c client.Client, machine *clusterv1.Machine) error {
	before := machine.DeepCopy()
	// A missing annotation counts as zero.
	count, _ := strconv.Atoi(machine.Annotations[reconcilesAnnotation])

	metav1.SetMetaDataAnnotation(&machine.ObjectMeta, reconcilesAnnotation, strconv.Itoa(count+1))

	return client.IgnoreNotFound(c.Patch(ctx, machine, client.MergeFrom(before)))
}
