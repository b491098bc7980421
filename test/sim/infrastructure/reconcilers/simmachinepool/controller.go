// SPDX-License-Identifier: Apache-2.0

// Package simmachinepool reconciles SimMachinePools: it creates or deletes simulated machines to match the MachinePool's replicas, and
// boots them with its bootstrap data. It is not pure.
package simmachinepool

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/predicates"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers/report"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers/simcluster"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachinepools,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simclusters,verbs=list;watch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachinepools/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machinepools,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get

// pollInterval is the poll interval for a pool, because changes on its machines cause no watch event.
const pollInterval = 2 * time.Second

// Reconciler reconciles SimMachinePools.
type Reconciler struct {
	Client client.Client
	// APIReader reads Secrets, which no cache should hold.
	APIReader client.Reader
	Farm      *machines.Farm
}

// SetupWithManager adds the reconciler to a manager.
func (r *Reconciler) SetupWithManager(ctx context.Context, mgr ctrl.Manager, options controller.Options) error {
	log := mgr.GetLogger().WithName("simmachinepool")

	ofCluster, err := util.ClusterToTypedObjectsMapper(mgr.GetClient(), &infrav1.SimMachinePoolList{}, mgr.GetScheme())
	if err != nil {
		return fmt.Errorf("SimMachinePool controller: %w", err)
	}

	err = ctrl.NewControllerManagedBy(mgr).
		Named("simmachinepool").
		For(&infrav1.SimMachinePool{}).
		Watches(&clusterv1.MachinePool{}, handler.EnqueueRequestsFromMapFunc(
			util.MachinePoolToInfrastructureMapFunc(ctx, infrav1.GroupVersion.WithKind("SimMachinePool")))).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(ofCluster),
			builder.WithPredicates(predicates.ClusterPausedTransitionsOrInfrastructureProvisioned(mgr.GetScheme(), log))).
		WithOptions(options).
		Complete(r)
	if err != nil {
		return fmt.Errorf("SimMachinePool controller: %w", err)
	}

	return nil
}

// Reconcile scales the pool to the desired replicas, or deletes it.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := &infrav1.SimMachinePool{}
	if err := r.Client.Get(ctx, request.NamespacedName, object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if simcluster.Moved(object) {
		return ctrl.Result{}, nil
	}

	pool, cluster, err := r.owners(ctx, object)
	if err != nil {
		return ctrl.Result{}, err
	}

	if object.DeletionTimestamp.IsZero() && (pool == nil || cluster == nil) {
		return ctrl.Result{}, nil // Cluster API does not own it yet
	}

	return report.Reconcile(ctx, r.Client, cluster, object, infrav1.MachinePoolFinalizer,
		func() (ctrl.Result, error) { return r.reconcile(ctx, cluster, pool, object) },
		func() (ctrl.Result, error) { return ctrl.Result{}, r.delete(object) })
}

// owners returns the object's MachinePool and Cluster, or nil.
func (r *Reconciler) owners(ctx context.Context, object *infrav1.SimMachinePool) (*clusterv1.MachinePool, *clusterv1.Cluster, error) {
	pool, err := util.GetOwnerMachinePool(ctx, r.Client, object.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("owner of SimMachinePool: %w", err)
	}

	cluster, err := util.GetClusterFromMetadata(ctx, r.Client, object.ObjectMeta)
	if err != nil && !errors.Is(err, util.ErrNoCluster) && client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("cluster of SimMachinePool: %w", err)
	}

	return pool, cluster, nil
}

// delete destroys all machines.
func (r *Reconciler) delete(object *infrav1.SimMachinePool) error {
	report.SetReady(object, metav1.ConditionFalse, infrav1.DeletingReason, "")

	for _, instance := range r.instances(object) {
		if err := r.Farm.Destroy(instance.id); err != nil {
			return err
		}
	}

	controllerutil.RemoveFinalizer(object, infrav1.MachinePoolFinalizer)

	return nil
}
