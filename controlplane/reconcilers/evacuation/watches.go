// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
)

const (
	controllerName = "evacuation"

	// coalesce merges a burst of changes to Machines or Longhorn's objects into one reconcile.
	coalesce = time.Second
)

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	byLabel := handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)

	return ctrl.NewControllerManagedBy(mgr).Named(controllerName).WithOptions(retry.Within(r.PollInterval, mgr, options)).
		For(&clusterv1.Cluster{}, builder.WithPredicates(objects.Edited)).
		Watches(&clusterv1.Machine{}, machineEvents, builder.WithPredicates(predicate.Funcs{UpdateFunc: machineChanged})).
		Watches(&controlplanev1.TalosControlPlane{}, byLabel, builder.WithPredicates(predicate.Or(objects.Edited, storageWaitBegins))).
		Watches(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(r.evacuatingCluster)).
		Watches(&bootstrapv1.TalosStorage{}, handler.EnqueueRequestsFromMapFunc(r.clustersInNamespace), builder.WithPredicates(objects.Edited)).
		WatchesRawSource(source.Func(r.watchLonghorn)).
		Complete(r)
}

var storageWaitBegins predicate.Predicate = objects.Updated(func(before, after *controlplanev1.TalosControlPlane) bool {
	return waitsForStorage(after) && !waitsForStorage(before)
})

var machineEvents = objects.OnEvent(enqueueCluster)

// enqueueCluster enqueues a Machine's Cluster after a delay that merges events, or at once if the Machine is deleted.
func enqueueCluster(ctx context.Context, machine client.Object, q objects.Queue) {
	for _, request := range objects.LabeledCluster(ctx, machine) {
		if machine.GetDeletionTimestamp().IsZero() {
			q.AddAfter(request, coalesce)
		} else {
			q.Add(request)
		}
	}
}

// evacuatingCluster returns the Cluster of a lease if it has pending deletions. Nothing else depends on the lease.
func (r *Reconciler) evacuatingCluster(ctx context.Context, lease client.Object) []reconcile.Request {
	return slices.DeleteFunc(objects.LabeledCluster(ctx, lease), func(request reconcile.Request) bool {
		_, found := r.evacuating.Load(request.NamespacedName)

		return !found
	})
}

// machineChanged ignores the steps of node operations except Heal, because each reconcile reads all Machines. The start
// and end of an operation still trigger a reconcile, because they change the lease.
func machineChanged(e event.UpdateEvent) bool {
	before, _ := e.ObjectOld.(*clusterv1.Machine)
	after, _ := e.ObjectNew.(*clusterv1.Machine)

	edited := before.Generation != after.Generation || !maps.Equal(before.Labels, after.Labels) ||
		!maps.Equal(withoutOperation(before.Annotations), withoutOperation(after.Annotations))

	beginsToHeal := isHealing(after) && !isHealing(before)

	return edited || beginsToHeal || before.Status.NodeRef != after.Status.NodeRef || deletionStage(before) != deletionStage(after)
}

func withoutOperation(annotations map[string]string) map[string]string {
	rest := maps.Clone(annotations)

	for _, name := range []string{
		controlplanev1.OperationAnnotation, controlplanev1.OperationHistoryAnnotation, clusterv1.MachineSkipRemediationAnnotation,
		bootstrapv1.RunningInputsAnnotation, bootstrapv1.RunningHashAnnotation, bootstrapv1.RunningFingerprintAnnotation,
		controlplanev1.LastKnownNodeAnnotation, controlplanev1.BlockMoveAnnotation,
	} {
		delete(rest, name)
	}

	return rest
}

// watchLonghorn reconciles a Cluster with pending deletions when its storage changes. Without a cache, the poll interval applies.
func (r *Reconciler) watchLonghorn(_ context.Context, q objects.Queue) error {
	if clusters, hasCache := r.ClusterCache.(workload.Clusters); hasCache {
		clusters.Longhorn.Subscribe(func(cluster client.ObjectKey) {
			if _, found := r.evacuating.Load(cluster); found {
				q.AddAfter(reconcile.Request{NamespacedName: cluster}, coalesce)
			}
		})
	}

	return nil
}

func (r *Reconciler) clustersInNamespace(ctx context.Context, object client.Object) []reconcile.Request {
	return objects.Requests(ctx, r.Client, &clusterv1.ClusterList{}, object.GetNamespace(), objects.All)
}
