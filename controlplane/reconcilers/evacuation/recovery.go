// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// recoverStorage restores the Longhorn nodes of Machines that are not being deleted, and has degraded volumes rebuilt. To
// save requests, it does nothing while the joined Machines equal memo.checked, which it sets once nothing is pending.
func (r *Reconciler) recoverStorage(ctx context.Context, seen *observation) error {
	if seen.awaitsRebuilds {
		seen.memo.checked = nil
	}

	// A change to a Machine's volumes annotation can mean that a node operation has just given up a Longhorn disk.
	if volumes := seen.volumesDigest(); volumes != seen.memo.volumes {
		seen.memo.recovering = seen.memo.recovering || seen.memo.volumes != ""
		seen.memo.volumes = volumes
		seen.memo.checked = nil
	}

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
		return fmt.Errorf("recover Longhorn's nodes and volumes: %w", err)
	}

	if !seen.memo.recovering && !seen.awaitsRebuilds {
		seen.memo.checked = joined
	}

	return nil
}

// waitsForStorage reports whether storage keeps the next reboot or deletion from starting.
func waitsForStorage(tcp *controlplanev1.TalosControlPlane) bool {
	reason := tcp.Status.Plan.Reason

	return reason == controlplanev1.StorageUnsafeReason || reason == controlplanev1.StorageBlockedReason
}

// isHealing reports whether a Machine has rebooted, and waits for its replicas.
func isHealing(machine *clusterv1.Machine) bool {
	if !strings.Contains(machine.Annotations[controlplanev1.OperationAnnotation], string(nodeops.StepHeal)) {
		return false // Decoding every record would be slow in a large cluster.
	}

	state, err := nodeops.StateOf(machine)

	return err == nil && state.Record.Step == nodeops.StepHeal
}

// volumesDigest returns a digest of the Machines' records of their volumes, or "" if none has one.
func (o *observation) volumesDigest() string {
	var records []string

	for _, machine := range o.protected {
		if record := machine.Annotations[controlplanev1.VolumesAnnotation]; record != "" {
			records = append(records, record)
		}
	}

	if len(records) == 0 {
		return ""
	}

	slices.Sort(records)

	return nodeops.Digest(records...)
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

// advanceRecovery makes the Longhorn changes that are due, and records in the memo whether more are pending.
func (r *Reconciler) advanceRecovery(ctx context.Context, seen *observation, remote client.Client) error {
	replaced, err := longhornapi.RestoreReplaced(ctx, remote, seen.stayingNodes().UnsortedList()...)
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

	for i := range recovery.Rebuild {
		ctrl.LoggerFrom(ctx).Info("Enabled offline rebuilding of a degraded Longhorn volume", "volume", recovery.Rebuild[i].Name)
	}

	for _, replica := range recovery.Replicas {
		ctrl.LoggerFrom(ctx).Info("Deleted a Longhorn replica whose disk is gone", "replica", replica.Name)
	}

	for _, disk := range recovery.Disks {
		r.Recorder.Eventf(seen.cluster, nil, corev1.EventTypeNormal, "StorageDiskReplaced", "Recover",
			"Node %s was reinstalled, so Longhorn now uses what it finds at the path of its disk %s", disk.Node, disk.Disk)
	}

	return nil
}
