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
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/nodelookup"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/internal/targeting"
	"github.com/maesh-dev/ichor/internal/workload"
)

// observation sorts the Machines of a Cluster, except paused ones. They share memory with the cache and must not be modified.
type observation struct {
	cluster  *clusterv1.Cluster
	key      client.ObjectKey
	storages []bootstrapv1.TalosStorage
	memo     *memo

	// protected Machines must have the hooks and unprotected ones must not. deleted ones wait at a hook, oldest deletion first.
	protected, unprotected, deleted []*clusterv1.Machine

	// awaitsLonghorn is true if the cluster becomes protected once Longhorn is installed.
	awaitsLonghorn bool

	// initialized is true if the control plane was ever initialized.
	initialized bool
}

func (r *Reconciler) observe(ctx context.Context, cluster *clusterv1.Cluster) (*observation, error) {
	machines := &clusterv1.MachineList{}
	if err := r.Client.List(ctx, machines, client.InNamespace(cluster.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	storages, err := listStorages(ctx, r.Client, cluster)
	if err != nil {
		return nil, err
	}

	tcp, err := r.controlPlaneOf(ctx, cluster)
	if err != nil {
		return nil, err
	}

	seen := &observation{cluster: cluster, key: client.ObjectKeyFromObject(cluster), storages: storages, memo: r.memoOf(cluster)}
	seen.initialized = everInitialized(cluster, tcp)
	protectAll := false

	if cluster.DeletionTimestamp.IsZero() && tcp.NodeOperationsEnabled() && tcp.Spec.NodeOperations.StorageSafety != controlplanev1.StorageSafetyOff {
		protectAll = r.usesLonghorn(ctx, seen, machines.Items)
		seen.awaitsLonghorn = !protectAll
	}

	for i := range machines.Items {
		seen.classify(&machines.Items[i], tcp, protectAll)
	}

	slices.SortFunc(seen.deleted, func(a, b *clusterv1.Machine) int {
		return cmp.Or(a.DeletionTimestamp.Compare(b.DeletionTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})

	return seen, nil
}

// controlPlaneOf returns an empty object if the Cluster has no TalosControlPlane.
func (r *Reconciler) controlPlaneOf(ctx context.Context, cluster *clusterv1.Cluster) (*controlplanev1.TalosControlPlane, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	if ref := cluster.Spec.ControlPlaneRef; ref.APIGroup == controlplanev1.GroupVersion.Group {
		if err := r.Client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}, tcp); client.IgnoreNotFound(err) != nil {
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

	tcp, err := r.controlPlaneOf(ctx, cluster)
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

// everInitialized also reads the bootstrap record, which survives a move or restore. An invalid record counts as initialized.
func everInitialized(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) bool {
	value, set := tcp.Annotations[controlplanev1.BootstrapAnnotation]
	mark := rollout.ParseBootstrapMark(value, set)

	return mark.Record.Done || mark.Problem != "" || ptr.Deref(cluster.Status.Initialization.ControlPlaneInitialized, false)
}

func (o *observation) classify(machine *clusterv1.Machine, tcp *controlplanev1.TalosControlPlane, protectAll bool) {
	// A TalosStorage with an invalid selector may be meant for this Machine, so an error counts as governed.
	governing, err := storage.Select(o.cluster, o.storages, machine.Labels)
	invalidSelector := err != nil
	needsHooks := governing != nil || invalidSelector || protectAll
	tearingDown := !o.cluster.DeletionTimestamp.IsZero() || (!tcp.DeletionTimestamp.IsZero() && util.IsControlPlaneMachine(machine))

	switch {
	case annotations.HasPaused(machine):
	case tearingDown, !needsHooks:
		o.unprotected = append(o.unprotected, machine)
	case machine.DeletionTimestamp.IsZero():
		o.protected = append(o.protected, machine)
	case hasAnyHook(machine):
		o.deleted = append(o.deleted, machine)
	}
}

// usesLonghorn decides whether Machines without a TalosStorage need hooks. A cluster that never had Longhorn gets none, so its deletions
// do not depend on its API server. Existing hooks record that Longhorn was found, which keeps them in place during an outage.
func (r *Reconciler) usesLonghorn(ctx context.Context, seen *observation, machines []clusterv1.Machine) bool {
	if slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return hasAnyHook(&m) }) {
		return true
	}

	if r.Clock.Now().Before(seen.memo.nextProbe) {
		return false
	}

	c, err := r.ClusterCache.GetUncachedClient(ctx, seen.key)

	// The ClusterCache applies the watch filter to the Cluster alone.
	if uncached := r.WatchFilter != "" && seen.cluster.Labels[clusterv1.WatchLabel] == ""; uncached && seen.initialized {
		c, err = workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	}

	if err != nil {
		return false
	}

	found, err := longhorn.HasCRDs(ctx, c)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to check for Longhorn", "err", err)
	}

	if !found {
		seen.memo.nextProbe = r.Clock.Now().Add(r.HealthInterval)
	}

	return found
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

	return storage.Request{Node: machine.Status.NodeRef.Name, Policy: storage.PolicyOf(governing)}.WithAnnotations(machine.Annotations), err
}

// Blocker explains why the deletion of a protected Machine could not complete, or returns "". It changes nothing.
func Blocker(ctx context.Context, c client.Reader, clients workload.Clients, cluster *clusterv1.Cluster, machine *clusterv1.Machine) string {
	storages, err := listStorages(ctx, c, cluster)
	if err != nil {
		return err.Error()
	}

	request, err := requestFor(cluster, storages, machine)
	if err != nil {
		return err.Error()
	}

	reader := workload.Storage{Management: c, Clients: clients, Cluster: client.ObjectKeyFromObject(cluster)}
	state := reader.Cached(ctx, request.Policy.Namespace)

	// The hooks make the full check. An unreadable state must not keep a Machine that is not linked from being replaced.
	if request.Node = nodelookup.Of(machine, nil, nil).Find(state.Nodes()); request.Node == "" {
		return ""
	}

	verdict := state.Delete(request)
	if verdict.MayStart() && state.Cached() {
		verdict = reader.Fresh(ctx, request.Policy.Namespace).Delete(request)
	}

	if !verdict.MayStart() {
		return verdict.Message()
	}

	return ""
}
