// SPDX-License-Identifier: Apache-2.0

// Package simmachine reconciles SimMachines: it creates a simulated machine, boots it with its Machine's bootstrap data, reports its state,
// and deletes it. It is not pure.
package simmachine

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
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

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachines,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simclusters,verbs=list;watch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachines/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get

// pollInterval is the poll interval for a machine, because changes such as a shutdown cause no watch event.
const pollInterval = 2 * time.Second

// Reconciler reconciles SimMachines.
type Reconciler struct {
	Client client.Client
	// APIReader reads Secrets, which no cache should hold.
	APIReader client.Reader
	Farm      *machines.Farm
}

// SetupWithManager adds the reconciler to a manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	log := mgr.GetLogger().WithName("simmachine")

	ofCluster, err := util.ClusterToTypedObjectsMapper(mgr.GetClient(), &infrav1.SimMachineList{}, mgr.GetScheme())
	if err != nil {
		return fmt.Errorf("SimMachine controller: %w", err)
	}

	err = ctrl.NewControllerManagedBy(mgr).
		Named("simmachine").
		For(&infrav1.SimMachine{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(
			util.MachineToInfrastructureMapFunc(infrav1.GroupVersion.WithKind("SimMachine")))).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(ofCluster),
			builder.WithPredicates(predicates.ClusterPausedTransitionsOrInfrastructureProvisioned(mgr.GetScheme(), log))).
		WithOptions(options).
		Complete(r)
	if err != nil {
		return fmt.Errorf("SimMachine controller: %w", err)
	}

	return nil
}

// Reconcile creates, observes or deletes the machine.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := &infrav1.SimMachine{}
	if err := r.Client.Get(ctx, request.NamespacedName, object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if simcluster.Moved(object) {
		return ctrl.Result{}, nil
	}

	machine, cluster, err := r.owners(ctx, object)
	if err != nil {
		return ctrl.Result{}, err
	}

	if object.DeletionTimestamp.IsZero() && (machine == nil || cluster == nil) {
		return ctrl.Result{}, nil // Cluster API does not own it yet
	}

	return report.Reconcile(ctx, r.Client, cluster, object, infrav1.MachineFinalizer,
		func() (ctrl.Result, error) { return r.reconcile(ctx, cluster, machine, object) },
		func() (ctrl.Result, error) { return ctrl.Result{}, r.delete(object) })
}

// owners returns the object's Machine and Cluster, or nil.
func (r *Reconciler) owners(ctx context.Context, object *infrav1.SimMachine) (*clusterv1.Machine, *clusterv1.Cluster, error) {
	machine, err := util.GetOwnerMachine(ctx, r.Client, object.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return nil, nil, fmt.Errorf("owner of SimMachine: %w", err)
	}

	cluster, err := util.GetClusterFromMetadata(ctx, r.Client, object.ObjectMeta)
	if err != nil && !errors.Is(err, util.ErrNoCluster) && !apierrors.IsNotFound(err) {
		return nil, nil, fmt.Errorf("cluster of SimMachine: %w", err)
	}

	return machine, cluster, nil
}

// delete powers the machine off and wipes it. A machine that is already gone is not an error.
func (r *Reconciler) delete(object *infrav1.SimMachine) error {
	report.SetReady(object, metav1.ConditionFalse, infrav1.DeletingReason, "")

	if err := r.Farm.Destroy(idOf(object)); err != nil {
		return err
	}

	controllerutil.RemoveFinalizer(object, infrav1.MachineFinalizer)

	return nil
}
