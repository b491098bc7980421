// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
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

	// searchFailed is true if it is unknown whether the cluster has data.
	searchFailed bool

	// awaitsData is true if the cluster becomes protected once it has data.
	awaitsData bool

	// awaitsRebuilds is true while a reboot or deletion may depend on the rebuild of a degraded volume.
	awaitsRebuilds bool

	// initialized is true if the control plane was ever initialized.
	initialized bool
}

func (r *Reconciler) observe(ctx context.Context, cluster *clusterv1.Cluster) (*observation, error) {
	machines, err := objects.Machines(ctx, r.Client, client.ObjectKeyFromObject(cluster))
	if err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	storages, err := listStorages(ctx, r.Client, cluster)
	if err != nil {
		return nil, err
	}

	tcp, err := controlPlaneOf(ctx, r.Client, cluster)
	if err != nil {
		return nil, err
	}

	seen := &observation{cluster: cluster, key: client.ObjectKeyFromObject(cluster), storages: storages, memo: r.memoOf(cluster)}
	seen.initialized = everInitialized(cluster, tcp)
	seen.enforced = checks.Enforced(tcp)
	protectAll := false

	if cluster.DeletionTimestamp.IsZero() && (detectsLonghorn(tcp) || len(seen.enforced) > 0) {
		protectAll, err = r.hasData(ctx, seen, tcp, machines)
		seen.awaitsData, seen.searchFailed = !protectAll, err != nil
	}

	for i := range machines {
		seen.classify(&machines[i], tcp, protectAll)
	}

	seen.awaitsRebuilds = len(seen.deleted) > 0 || waitsForStorage(tcp) || slices.ContainsFunc(seen.protected, heals)

	slices.SortFunc(seen.deleted, func(a, b *clusterv1.Machine) int {
		return cmp.Or(a.DeletionTimestamp.Compare(b.DeletionTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})

	return seen, nil
}

// controlPlaneOf returns an empty object if the Cluster has no TalosControlPlane.
func controlPlaneOf(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) (*controlplanev1.TalosControlPlane, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	if ref := cluster.Spec.ControlPlaneRef; ref.APIGroup == controlplanev1.GroupVersion.Group {
		if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}, tcp); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("read TalosControlPlane %s: %w", ref.Name, err)
		}
	}

	return tcp, nil
}

// selects applies the watch filter. A Cluster without the label takes that of its TalosControlPlane, or else that of its first labeled
// TalosStorage. The manager that reports on those objects therefore also protects the Machines, and no other does.
func (r *Reconciler) selects(ctx context.Context, cluster *clusterv1.Cluster) (bool, error) {
	if r.WatchFilter == "" {
		return true, nil
	}

	tcp, err := controlPlaneOf(ctx, r.Client, cluster)
	if err != nil {
		return false, err
	}

	if value := cmp.Or(cluster.Labels[clusterv1.WatchLabel], tcp.Labels[clusterv1.WatchLabel]); value != "" {
		return value == r.WatchFilter, nil
	}

	storages, err := listStorages(ctx, r.Client, cluster)
	if err != nil {
		return false, err
	}

	slices.SortFunc(storages, func(a, b bootstrapv1.TalosStorage) int { return cmp.Compare(a.Name, b.Name) })

	for i := range storages {
		targeted, err := targeting.Cluster(storages[i].Spec.ClusterTargeting, cluster.Namespace, cluster)
		invalidTargeting := err != nil
		mayTarget := targeted || invalidTargeting

		if value := storages[i].Labels[clusterv1.WatchLabel]; value != "" && mayTarget {
			return value == r.WatchFilter, nil
		}
	}

	return false, nil
}

// everInitialized also reads the bootstrap record, which survives a move or restore.
func everInitialized(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) bool {
	return controlplane.BootstrapMarkOf(tcp.Annotations).MayBeDone() || ptr.Deref(cluster.Status.Initialization.ControlPlaneInitialized, false)
}

func (o *observation) classify(machine *clusterv1.Machine, tcp *controlplanev1.TalosControlPlane, protectAll bool) {
	// A TalosStorage with an invalid selector may be meant for this Machine, so an error counts as governed.
	governing, err := storage.Select(o.cluster, o.storages, machine.Labels)
	invalidSelector := err != nil
	needsHooks := governing != nil || invalidSelector || protectAll
	tearingDown := !o.cluster.DeletionTimestamp.IsZero() || (!tcp.DeletionTimestamp.IsZero() && util.IsControlPlaneMachine(machine))

	switch {
	case annotations.HasPaused(machine):
	case !tearingDown && !needsHooks && o.needsStandby(machine):
		o.standby = append(o.standby, machine)
	case tearingDown, !needsHooks:
		o.unprotected = append(o.unprotected, machine)
	case machine.DeletionTimestamp.IsZero(), onStandby(machine):
		o.protected = append(o.protected, machine)
	case hasAnyHook(machine):
		o.deleted = append(o.deleted, machine)
	}
}

// needsStandby holds a deleted Machine after a failed search only while its Node counts as ready, which ends in a lasting outage.
func (o *observation) needsStandby(machine *clusterv1.Machine) bool {
	searchesAgain := o.searchFailed && onStandby(machine) && conditions.IsTrue(machine, clusterv1.MachineNodeReadyCondition)

	return len(o.enforced) > 0 && (machine.DeletionTimestamp.IsZero() || searchesAgain)
}

func listStorages(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) ([]bootstrapv1.TalosStorage, error) {
	list := &bootstrapv1.TalosStorageList{}
	if err := c.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosStorages: %w", err)
	}

	return list.Items, nil
}

func requestFor(cluster *clusterv1.Cluster, storages []bootstrapv1.TalosStorage, machine *clusterv1.Machine) (storage.Request, error) {
	governing, err := storage.Select(cluster, storages, machine.Labels)

	return storage.Request{Node: machine.Status.NodeRef.Name, Policy: storage.PolicyOf(governing), Gone: isGone(machine)}.WithAnnotations(machine.Annotations), err
}

// isGone reports whether the machine no longer exists. A cloud controller manager shows that by deleting the Node. A user can do that too,
// so the infrastructure must not be ready either. A Node that is merely unreachable may still have its disks.
func isGone(machine *clusterv1.Machine) bool {
	infrastructureDeleted := conditions.GetReason(machine, clusterv1.MachineInfrastructureReadyCondition) == clusterv1.MachineInfrastructureDeletedReason
	nodeDeleted := conditions.GetReason(machine, clusterv1.MachineNodeReadyCondition) == clusterv1.MachineNodeDeletedReason
	remediated := conditions.IsFalse(machine, clusterv1.MachineHealthCheckSucceededCondition)

	return infrastructureDeleted || remediated && nodeDeleted && conditions.IsFalse(machine, clusterv1.MachineInfrastructureReadyCondition)
}

// Blocker explains why the deletion of a protected Machine could not complete, or returns "". It changes nothing.
func Blocker(ctx context.Context, c client.Reader, clients workload.Clients, cluster *clusterv1.Cluster, machine *clusterv1.Machine) string {
	message, _ := Obstacle(ctx, c, clients, cluster, machine)

	return message
}

// Obstacle is Blocker, and also reports whether only the user can remove the cause.
func Obstacle(ctx context.Context, c client.Reader, clients workload.Clients, cluster *clusterv1.Cluster, machine *clusterv1.Machine) (message string, needsUser bool) {
	storages, err := listStorages(ctx, c, cluster)
	if err != nil {
		return err.Error(), false
	}

	request, err := requestFor(cluster, storages, machine)
	if err != nil {
		return err.Error(), false
	}

	tcp, err := controlPlaneOf(ctx, c, cluster)
	if err != nil {
		return err.Error(), false
	}

	reader := workload.Storage{Management: c, Clients: clients, Cluster: client.ObjectKeyFromObject(cluster)}
	source := reader.Source(ctx)
	state := reader.Cached(ctx, request.Policy.Namespace).Cluster().With(checks.Enforced(tcp).Open(source, time.Now()), source)

	// The hooks make the full check. An unreadable state must not keep a Machine that is not linked from being replaced.
	if request.Node = nodelookup.Of(machine, nil, nil).Find(state.Nodes); request.Node == "" {
		return "", false
	}

	verdict := state.Guards(request.Policy).Delete(request)
	if verdict.MayStart() && state.Cached {
		verdict = reader.Fresh(ctx, request.Policy.Namespace).Cluster().Guards(request.Policy).Delete(request)
	}

	if !verdict.MayStart() {
		return verdict.Message(), verdict.NeedsUser()
	}

	return "", false
}

func detectsLonghorn(tcp *controlplanev1.TalosControlPlane) bool {
	return tcp.NodeOperationsEnabled() && tcp.Spec.NodeOperations.StorageSafety != controlplanev1.StorageSafetyOff
}

// hasData decides whether Machines without a TalosStorage need both hooks. A cluster that never had data to protect gets at most standby
// hooks, so its Machines stay replaceable without its API server. Other hooks record that data was found, which keeps them during an outage.
func (r *Reconciler) hasData(ctx context.Context, seen *observation, tcp *controlplanev1.TalosControlPlane, machines []clusterv1.Machine) (bool, error) {
	if slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return hasAnyHook(&m) && !onStandby(&m) }) {
		return true, nil
	}

	deletionWaits := slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return onStandby(&m) && !m.DeletionTimestamp.IsZero() })
	if !deletionWaits && r.Clock.Now().Before(seen.memo.nextProbe) && seen.memo.probed == tcp.Generation {
		return false, nil
	}

	c, err := r.ClusterCache.GetUncachedClient(ctx, seen.key)

	// The ClusterCache applies the watch filter to the Cluster alone. It may also connect only after a manager's first deletion.
	uncached := r.WatchFilter != "" && seen.cluster.Labels[clusterv1.WatchLabel] == ""
	if seen.initialized && (uncached || len(seen.enforced) > 0) {
		c, err = workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	}

	if err != nil {
		return false, err
	}

	found, err := r.probe(ctx, seen, tcp, c)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to check for data to protect", "err", err)
	}

	if !found {
		seen.memo.nextProbe, seen.memo.probed = r.Clock.Now().Add(r.HealthInterval), tcp.Generation
	}

	return found, err
}

func (r *Reconciler) probe(ctx context.Context, seen *observation, tcp *controlplanev1.TalosControlPlane, remote client.Reader) (bool, error) {
	if detectsLonghorn(tcp) {
		if found, err := longhornapi.HasCRDs(ctx, remote); found || err != nil {
			return found, err
		}
	}

	reader := workload.Storage{Management: r.Client, Clients: r.ClusterCache, Cluster: seen.key}
	atStake, err := seen.enforced.AtStake(reader.Source(ctx), r.Clock.Now())

	return len(atStake) > 0, err
}
