// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

// A move or a restore creates a deleted Machine again without its deletion. Ichor then undoes what that had begun: the
// lease drops its entry, the recovery restores its Longhorn node, and uncordonSurvivors its Node.

// uncordonSurvivors uncordons the Nodes of Machines whose drain was allowed, but that are no longer being deleted.
func (r *Reconciler) uncordonSurvivors(ctx context.Context, seen *observation) error {
	var errs []error

	for _, machine := range slices.Concat(seen.protected, seen.standby, seen.unprotected) {
		survived := machine.DeletionTimestamp.IsZero() && metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.DrainAllowedAnnotation)

		switch {
		case !survived || !machine.Status.NodeRef.IsDefined(): // Cluster API links the Node again after a move.
		case metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.OperationAnnotation):
			seen.awaitsOperation = true // The operation may rely on the cordon.
		default:
			errs = append(errs, r.uncordon(ctx, seen, machine))
		}
	}

	return errors.Join(errs...)
}

func (r *Reconciler) uncordon(ctx context.Context, seen *observation, machine *clusterv1.Machine) error {
	remote, err := workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	if err == nil {
		err = workload.MakeSchedulable(ctx, remote, machine.Status.NodeRef.Name)
	}

	if err != nil {
		return fmt.Errorf("return Machine %s to service: %w", machine.Name, err)
	}

	r.Recorder.Eventf(machine, nil, corev1.EventTypeNormal, "DeletionDropped", "Recover",
		"A move or a restore has dropped the deletion of this Machine, so Node %s is back in service", machine.Status.NodeRef.Name)

	return patchHooks(ctx, r.Client, machine, map[string]*string{controlplanev1.DrainAllowedAnnotation: nil})
}

// stayingNodes returns the Nodes of the protected Machines that are not being deleted.
func (o *observation) stayingNodes() sets.Set[string] {
	nodes := sets.New[string]()

	for _, machine := range o.protected {
		if machine.DeletionTimestamp.IsZero() && machine.Status.NodeRef.IsDefined() {
			nodes.Insert(machine.Status.NodeRef.Name)
		}
	}

	// Two Machines may briefly claim one Node name.
	for _, machine := range o.deleted {
		nodes.Delete(machine.Status.NodeRef.Name)
	}

	return nodes
}
