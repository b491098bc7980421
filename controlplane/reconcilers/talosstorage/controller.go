// SPDX-License-Identifier: Apache-2.0

package talosstorage

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
)

// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosstorages,verbs=list;watch
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosstorages/status,verbs=patch

// coalesce merges a burst of Machine changes into one reconcile, because each reconcile evaluates every node.
const coalesce = 5 * time.Second

// Reconciler updates the status of TalosStorages.
type Reconciler struct {
	Client   client.Client
	Clusters workload.Clients

	// WatchFilter is the value of the watch-filter label on the TalosStorages to reconcile. Empty selects all.
	WatchFilter string

	// HealthInterval is how often the status is refreshed. Longhorn's objects change too often to reconcile on each change.
	HealthInterval time.Duration
}

// Reconcile updates the status of one TalosStorage.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := &bootstrapv1.TalosStorage{}
	if err := r.Client.Get(ctx, request.NamespacedName, object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if annotations.HasPaused(object) || !watchfilter.Selects(r.WatchFilter, object) {
		return ctrl.Result{}, nil
	}

	clusters, err := r.observe(ctx, object)
	if err != nil {
		return ctrl.Result{}, err
	}

	updated := object.DeepCopy()
	setStatus(updated, clusters)

	if !equality.Semantic.DeepEqual(object.Status, updated.Status) {
		if err := r.Client.Status().Patch(ctx, updated, client.MergeFrom(object)); client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, fmt.Errorf("update status of TalosStorage %s: %w", object.Name, err)
		}
	}

	return ctrl.Result{RequeueAfter: r.HealthInterval}, nil
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	readyInputsChanged := objects.Updated(func(before, now *clusterv1.Machine) bool { return readyInputs(before) != readyInputs(now) })

	return ctrl.NewControllerManagedBy(mgr).Named("talosstorage").WithOptions(retry.Within(r.HealthInterval, mgr, options)).
		For(&bootstrapv1.TalosStorage{}, builder.WithPredicates(objects.Edited)).
		Watches(&bootstrapv1.TalosClusterConfig{}, handler.EnqueueRequestsFromMapFunc(r.inNamespace), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&clusterv1.Machine{}, objects.OnEvent(r.enqueue), builder.WithPredicates(readyInputsChanged)).
		Complete(r)
}

// readyInputs returns the values of a Machine that a TalosStorage's Ready condition depends on, for comparison.
func readyInputs(machine *clusterv1.Machine) [4]string {
	return [4]string{
		machine.Status.NodeRef.Name, machine.Annotations[bootstrapv1.RunningInputsAnnotation],
		machine.Annotations[bootstrapv1.UnreadyVolumesAnnotation], machine.Annotations[controlplanev1.OperationFailedAnnotation],
	}
}

func (r *Reconciler) enqueue(ctx context.Context, machine client.Object, q objects.Queue) {
	mayGovern := func(storage *bootstrapv1.TalosStorage) bool {
		return storage.Spec.ClusterName == "" || storage.Spec.ClusterName == machine.GetLabels()[clusterv1.ClusterNameLabel]
	}

	for _, request := range objects.Requests(ctx, r.Client, &bootstrapv1.TalosStorageList{}, machine.GetNamespace(), mayGovern) {
		q.AddAfter(request, coalesce)
	}
}

func (r *Reconciler) inNamespace(ctx context.Context, changed client.Object) []reconcile.Request {
	return objects.Requests(ctx, r.Client, &bootstrapv1.TalosStorageList{}, changed.GetNamespace(), objects.All)
}
