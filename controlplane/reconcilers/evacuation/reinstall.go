// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// recoverReplaced returns the Longhorn nodes to service that a new Machine has inherited by name. It runs when the set of joined Machines
// changes, and from then on until nothing is pending.
func (r *Reconciler) recoverReplaced(ctx context.Context, seen *observation) error {
	joined := seen.joined()
	if len(joined) == 0 || slices.Equal(joined, seen.memo.checked) {
		return nil
	}

	remote, err := workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	if err != nil {
		return err
	}

	installed, err := longhornapi.HasCRDs(ctx, remote)
	if installed {
		err = r.advanceRecovery(ctx, seen, remote)
	} else if err == nil {
		seen.memo.recovering = false
	}

	if err != nil {
		return fmt.Errorf("recover the Longhorn nodes of replaced Machines: %w", err)
	}

	if !seen.memo.recovering {
		seen.memo.checked = joined
	}

	return nil
}

func (o *observation) joined() []types.UID {
	var joined []types.UID

	for _, machine := range o.protected {
		if machine.Status.NodeRef.IsDefined() {
			joined = append(joined, machine.UID)
		}
	}

	slices.Sort(joined)

	return joined
}

func (r *Reconciler) advanceRecovery(ctx context.Context, seen *observation, remote client.Client) error {
	replaced, err := longhornapi.RestoreReplaced(ctx, remote)
	seen.memo.recovering = seen.memo.recovering || replaced

	if err != nil {
		return err
	}

	reader := workload.Storage{Management: r.Client, Clients: r.ClusterCache, Cluster: seen.key}

	// The cache may not show Ichor's own writes yet, so only a fresh state may end a recovery.
	cached := reader.Cached(ctx, storage.LonghornDefaultNamespace).PlanRecovery()
	if mayEnd := !cached.Pending && seen.memo.recovering; cached.Empty() && !mayEnd {
		seen.memo.recovering = cached.Pending

		return nil
	}

	state := reader.Fresh(ctx, storage.LonghornDefaultNamespace)
	recovery := state.PlanRecovery()
	seen.memo.recovering = recovery.Pending

	if err := longhornapi.Recover(ctx, remote, state.Namespace(), recovery); err != nil {
		return err
	}

	for _, replica := range recovery.Replicas {
		ctrl.LoggerFrom(ctx).Info("Deleted a Longhorn replica whose disk is gone", "replica", replica.Name)
	}

	for _, disk := range recovery.Disks {
		r.Recorder.Eventf(seen.cluster, nil, corev1.EventTypeNormal, "StorageDiskReplaced", "Recover",
			"Node %s was reinstalled, so Longhorn now uses the new file system of its disk %s", disk.Node, disk.Disk)
	}

	return nil
}
