// SPDX-License-Identifier: Apache-2.0

package taloshostmachine

import (
	"context"
	"fmt"
	"strconv"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

const (
	// waitingField indexes TalosHostMachines by whether they have yet to report a host.
	waitingField = "waiting"

	// batchDelay lets waiting Machines handle many new hosts at once.
	batchDelay = 500 * time.Millisecond
)

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(ctx context.Context, mgr ctrl.Manager, options controller.Options) error {
	err := mgr.GetFieldIndexer().IndexField(ctx, &infrastructurev1.TalosHostMachine{}, waitingField, func(object client.Object) []string {
		machine, _ := object.(*infrastructurev1.TalosHostMachine)

		return []string{strconv.FormatBool(isWaiting(machine))}
	})
	if err != nil {
		return fmt.Errorf("index TalosHostMachines: %w", err)
	}

	ofMachine := util.MachineToInfrastructureMapFunc(infrastructurev1.GroupVersion.WithKind(infrastructurev1.TalosHostMachineKind))

	return ctrl.NewControllerManagedBy(mgr).Named("taloshostmachine").WithOptions(options).
		For(&infrastructurev1.TalosHostMachine{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(ofMachine), builder.WithPredicates(objects.Updated(machineChanged))).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.ofCluster), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&infrastructurev1.TalosHost{}, handler.Funcs{
			CreateFunc: func(ctx context.Context, e event.CreateEvent, q objects.Queue) { r.hostChanged(ctx, e.Object, q) },
			DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q objects.Queue) { r.hostChanged(ctx, e.Object, q) },
			UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q objects.Queue) {
				enqueueClaimant(e.ObjectOld, q)
				r.hostChanged(ctx, e.ObjectNew, q)
			},
		}).
		Complete(r)
}

func isWaiting(machine *infrastructurev1.TalosHostMachine) bool {
	reason := conditions.GetReason(machine, infrastructurev1.ReadyCondition)

	return machine.Status.HostName == "" || reason == infrastructurev1.HostLostReason || reason == infrastructurev1.NoHostAvailableReason
}

func machineChanged(before, after *clusterv1.Machine) bool {
	return before.Generation != after.Generation || linked(before) != linked(after) ||
		before.Labels[infrastructurev1.HostLabel] != after.Labels[infrastructurev1.HostLabel] ||
		before.Annotations[infrastructurev1.HostValuesAnnotation] != after.Annotations[infrastructurev1.HostValuesAnnotation]
}

// hostChanged enqueues the host's claimant or, if it has none, all TalosHostMachines that wait for a host.
func (r *Reconciler) hostChanged(ctx context.Context, host client.Object, q objects.Queue) {
	if enqueueClaimant(host, q) {
		return
	}

	for _, request := range r.list(ctx, host.GetNamespace(), client.MatchingFields{waitingField: strconv.FormatBool(true)}) {
		q.AddAfter(request, batchDelay)
	}
}

// enqueueClaimant enqueues the TalosHostMachine that has claimed the host, and reports whether there is one.
func enqueueClaimant(object client.Object, q objects.Queue) bool {
	host, _ := object.(*infrastructurev1.TalosHost)

	record, err := hosts.RecordOf(host)
	if err != nil || record.ClaimedBy() == "" {
		return false
	}

	q.Add(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: host.Namespace, Name: record.ClaimedBy()}})

	return true
}

func (r *Reconciler) ofCluster(ctx context.Context, cluster client.Object) []reconcile.Request {
	return r.list(ctx, cluster.GetNamespace(), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.GetName()})
}

func (r *Reconciler) list(ctx context.Context, namespace string, selector client.ListOption) []reconcile.Request {
	return objects.Requests(ctx, r.Client, &infrastructurev1.TalosHostMachineList{}, namespace, objects.All, selector)
}
