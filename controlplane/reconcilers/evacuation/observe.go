// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// observation sorts the Machines of a Cluster, except paused ones. They share memory with the cache and must not be modified.
type observation struct {
	cluster  *clusterv1.Cluster
	key      client.ObjectKey
	storages []bootstrapv1.TalosStorage
	enforced checks.List
	memo     *memo

	// protected Machines must have the hooks and unprotected ones must not. deleted ones wait at a hook, oldest deletion first.
	protected, unprotected, deleted []*clusterv1.Machine

	// standby Machines must have the standby hook. Data can appear right before a deletion, or while no manager runs.
	standby []*clusterv1.Machine

	// searchErr is why it is unknown whether the cluster has data.
	searchErr error

	// awaitsData is true if the cluster becomes protected once it has data.
	awaitsData bool

	// awaitsRebuilds is true while a reboot or deletion may depend on the rebuild of a degraded volume.
	awaitsRebuilds bool

	// awaitsOperation is true while a Node is to be uncordoned after its node operation.
	awaitsOperation bool

	// secondCluster is true while what is read about the storage may be from before an etcd restore.
	secondCluster bool

	// initialized is true if the control plane was ever initialized.
	initialized bool
}

func (r *Reconciler) observe(ctx context.Context, cluster *clusterv1.Cluster) (*observation, error) {
	machines, err := objects.Machines(ctx, r.Client, client.ObjectKeyFromObject(cluster))
	if err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	storages, err := storageguard.Storages(ctx, r.Client, cluster)
	if err != nil {
		return nil, err
	}

	tcp, err := storageguard.ControlPlaneOf(ctx, r.Client, cluster)
	if err != nil {
		return nil, err
	}

	seen := &observation{cluster: cluster, key: client.ObjectKeyFromObject(cluster), storages: storages, memo: r.memoOf(cluster)}
	seen.initialized = everInitialized(cluster, tcp)
	seen.secondCluster = tcp.Annotations[controlplanev1.SecondClusterAnnotation] != ""
	seen.enforced = checks.Enforced(tcp).OfDeletions()
	hasData := false

	searches := slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return protectedByDefault(cluster, tcp, &m) })
	if searches && cluster.DeletionTimestamp.IsZero() {
		hasData, seen.searchErr = r.hasData(ctx, seen, tcp, machines)
		seen.awaitsData = !hasData
	}

	for i := range machines {
		seen.classify(&machines[i], tcp, hasData)
	}

	seen.awaitsRebuilds = len(seen.deleted) > 0 || waitsForStorage(tcp) || slices.ContainsFunc(seen.protected, isHealing)

	slices.SortFunc(seen.deleted, func(a, b *clusterv1.Machine) int {
		return cmp.Or(a.DeletionTimestamp.Compare(b.DeletionTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})

	return seen, nil
}

// selects applies the watch filter. A Cluster without the label takes it from its TalosControlPlane, or else from its
// first labeled TalosStorage. So only the manager that reports on those objects protects the Machines.
func (r *Reconciler) selects(ctx context.Context, cluster *clusterv1.Cluster) (bool, error) {
	if r.WatchFilter == "" {
		return true, nil
	}

	tcp, err := storageguard.ControlPlaneOf(ctx, r.Client, cluster)
	if err != nil {
		return false, err
	}

	if value := cmp.Or(cluster.Labels[clusterv1.WatchLabel], tcp.Labels[clusterv1.WatchLabel]); value != "" {
		return value == r.WatchFilter, nil
	}

	storages, err := storageguard.Storages(ctx, r.Client, cluster)
	if err != nil {
		return false, err
	}

	slices.SortFunc(storages, func(a, b bootstrapv1.TalosStorage) int { return cmp.Compare(a.Name, b.Name) })

	for i := range storages {
		targeted, err := targeting.Cluster(storages[i].Spec.ClusterTargeting, cluster.Namespace, cluster)
		mayTarget := targeted || err != nil // An invalid selector may be meant for this Cluster.

		if value := storages[i].Labels[clusterv1.WatchLabel]; value != "" && mayTarget {
			return value == r.WatchFilter, nil
		}
	}

	return false, nil
}

// everInitialized reports whether the control plane may ever have run. Unlike status, its annotation survives a move.
func everInitialized(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) bool {
	return controlplane.BootstrapMarkOf(tcp.Annotations).MayBeDone() || ptr.Deref(cluster.Status.Initialization.ControlPlaneInitialized, false)
}

// protectedByDefault reports whether a Machine is protected without a TalosStorage: it or its control plane is Ichor's,
// and the user has not turned the protection off.
func protectedByDefault(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) bool {
	managed := cluster.Spec.ControlPlaneRef.APIGroup == controlplanev1.GroupVersion.Group || nodeops.Covers(machine)

	return managed && tcp.Spec.NodeOperations.StorageSafety != controlplanev1.StorageSafetyOff
}

// classify sorts a Machine by the storage hooks it needs. It skips paused Machines, and deleted ones without hooks.
func (o *observation) classify(machine *clusterv1.Machine, tcp *controlplanev1.TalosControlPlane, hasData bool) {
	// A TalosStorage with an invalid selector may be meant for this Machine, so an error counts as governed.
	governing, err := storage.Select(o.cluster, o.storages, machine.Labels)
	governed := governing != nil || err != nil
	byDefault := protectedByDefault(o.cluster, tcp, machine)

	// A Machine keeps its hooks after its TalosStorage is deleted, unless storage safety is turned off.
	keepsHooks := hasFullHooks(machine) && tcp.Spec.NodeOperations.StorageSafety != controlplanev1.StorageSafetyOff
	needsHooks := governed || keepsHooks || (byDefault && hasData)
	tearingDown := !o.cluster.DeletionTimestamp.IsZero() || (!tcp.DeletionTimestamp.IsZero() && util.IsControlPlaneMachine(machine))

	switch {
	case annotations.HasPaused(machine):
	case !tearingDown && !needsHooks && byDefault && o.needsStandby(machine):
		o.standby = append(o.standby, machine)
	case tearingDown, !needsHooks:
		o.unprotected = append(o.unprotected, machine)
	case machine.DeletionTimestamp.IsZero(), onStandby(machine):
		o.protected = append(o.protected, machine)
	case hasAnyHook(machine):
		o.deleted = append(o.deleted, machine)
	}
}

// needsStandby reports whether a Machine gets or keeps standby hooks. A deleted Machine keeps them while the search for
// data fails. If an earlier search found no data, that result counts once the Node is no longer ready, so that a
// cluster without data can be repaired while its API server is down.
func (o *observation) needsStandby(machine *clusterv1.Machine) bool {
	if machine.DeletionTimestamp.IsZero() {
		return true
	}

	neverSearched := machine.Annotations[preDrainHook] == uncheckedValue
	needsSearch := neverSearched || conditions.IsTrue(machine, clusterv1.MachineNodeReadyCondition)

	return o.searchErr != nil && onStandby(machine) && needsSearch
}
