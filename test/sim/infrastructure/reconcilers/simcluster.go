// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/predicates"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simclusters,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simclusters/status,verbs=patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachinepools;simmachines,verbs=list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=list;watch

// simClusters runs the load balancer at the control-plane endpoint of each SimCluster.
type simClusters struct{ *provider }

func (r simClusters) addTo(ctx context.Context, mgr ctrl.Manager) error {
	log := mgr.GetLogger().WithName("simcluster")
	toInfrastructure := util.ClusterToInfrastructureMapFunc(ctx, infrav1.GroupVersion.WithKind("SimCluster"), mgr.GetClient(), &infrav1.SimCluster{})

	return ctrl.NewControllerManagedBy(mgr).
		Named("simcluster").
		For(&infrav1.SimCluster{}, builder.WithPredicates(predicates.ResourceIsNotExternallyManaged(mgr.GetScheme(), log))).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(toInfrastructure),
			builder.WithPredicates(predicates.ClusterPausedTransitions(mgr.GetScheme(), log))).
		Watches(&infrav1.SimMachine{}, handler.EnqueueRequestsFromMapFunc(r.ofMachine)).
		Watches(&infrav1.SimMachinePool{}, handler.EnqueueRequestsFromMapFunc(r.ofMachine)).
		Complete(reconcile.AsReconciler[*infrav1.SimCluster](r.client, r))
}

// ofMachine maps a machine or pool that is being deleted to its SimCluster, whose own deletion may be waiting for it
// after the Cluster is gone.
func (r simClusters) ofMachine(ctx context.Context, machine client.Object) []ctrl.Request {
	name := machine.GetLabels()[clusterv1.ClusterNameLabel]
	if machine.GetDeletionTimestamp() == nil || name == "" {
		return nil
	}

	list := &infrav1.SimClusterList{}
	if err := r.client.List(ctx, list, client.InNamespace(machine.GetNamespace())); err != nil {
		return nil
	}

	var requests []ctrl.Request

	for i := range list.Items {
		if key, known := clusterKey(&list.Items[i]); known && key.Name == name {
			requests = append(requests, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
		}
	}

	return requests
}

// retry is the requeue delay for a SimCluster whose Cluster is missing or whose machines still exist. No watch event
// covers those cases.
const retry = time.Second

// Reconcile starts or stops the load balancer.
func (r simClusters) Reconcile(ctx context.Context, object *infrav1.SimCluster) (ctrl.Result, error) {
	cluster, err := util.GetOwnerCluster(ctx, r.client, object.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("owner of SimCluster: %w", err)
	}

	// The SimCluster's owner is not in the cache yet, or is gone.
	if err != nil && object.DeletionTimestamp.IsZero() {
		return ctrl.Result{RequeueAfter: retry}, nil
	}

	// No Cluster owns the SimCluster yet, or it is externally managed. Deletion proceeds regardless.
	if (cluster == nil && object.DeletionTimestamp.IsZero()) || annotations.IsExternallyManaged(object) {
		return ctrl.Result{}, nil
	}

	return r.reconcileWith(ctx, cluster, object, infrav1.ClusterFinalizer,
		func() (ctrl.Result, error) { return ctrl.Result{}, r.balance(cluster, object) },
		func() (ctrl.Result, error) { return r.delete(ctx, object) })
}

func (r simClusters) balance(cluster *clusterv1.Cluster, object *infrav1.SimCluster) error {
	wanted := object.Spec.ControlPlaneEndpoint

	host, port, err := r.farm.Balance(settingsOf(cluster, object), wanted.Host, wanted.Port)
	if err != nil {
		setReady(object, metav1.ConditionFalse, infrav1.EndpointUnavailableReason, err.Error())

		// Return an error to retry, because the address may become free later.
		return fmt.Errorf("control-plane endpoint: %w", err)
	}

	object.Spec.ControlPlaneEndpoint = infrav1.APIEndpoint{Host: host, Port: port}
	object.Status.FailureDomains = object.Spec.FailureDomains
	object.Status.Initialization.Provisioned = new(true)
	setReady(object, metav1.ConditionTrue, infrav1.ServingReason, "")

	return nil
}

// delete stops the load balancer after the last machine is gone. The Cluster may already be gone. It polls, because a
// SimMachine that never had a Machine has no finalizer and disappears without a deletion event.
func (r simClusters) delete(ctx context.Context, object *infrav1.SimCluster) (ctrl.Result, error) {
	key, known := clusterKey(object)
	if !known || moved(object) {
		controllerutil.RemoveFinalizer(object, infrav1.ClusterFinalizer)

		return ctrl.Result{}, nil
	}

	list := &infrav1.SimMachineList{}
	if err := r.client.List(ctx, list, client.InNamespace(key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: key.Name}); err != nil {
		return ctrl.Result{}, fmt.Errorf("list SimMachines: %w", err)
	}

	pools := &infrav1.SimMachinePoolList{}
	if err := r.client.List(ctx, pools, client.InNamespace(key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: key.Name}); err != nil {
		return ctrl.Result{}, fmt.Errorf("list SimMachinePools: %w", err)
	}

	if count := len(list.Items) + len(pools.Items); count > 0 {
		setReady(object, metav1.ConditionFalse, infrav1.DeletingReason, fmt.Sprintf("SimMachines and SimMachinePools that are still there: %d", count))

		return ctrl.Result{RequeueAfter: retry}, nil
	}

	setReady(object, metav1.ConditionFalse, infrav1.DeletingReason, "")

	if err := r.farm.CloseCluster(key); err != nil {
		return ctrl.Result{}, err
	}

	controllerutil.RemoveFinalizer(object, infrav1.ClusterFinalizer)

	return ctrl.Result{}, nil
}

// clusterKey returns the Cluster that owns or owned the object, or false if none ever did.
func clusterKey(object *infrav1.SimCluster) (client.ObjectKey, bool) {
	key := client.ObjectKey{Namespace: object.Namespace, Name: object.Labels[clusterv1.ClusterNameLabel]}

	for _, owner := range object.OwnerReferences {
		if util.HasOwner([]metav1.OwnerReference{owner}, clusterv1.GroupVersion.String(), []string{"Cluster"}) {
			key.Name = owner.Name
		}
	}

	return key, key.Name != ""
}

// settingsOf returns the simulation settings of a Cluster, which its SimCluster holds.
func settingsOf(cluster *clusterv1.Cluster, object *infrav1.SimCluster) machines.Cluster {
	return machines.Cluster{ObjectKey: client.ObjectKeyFromObject(cluster), Fidelity: object.Spec.Fidelity, Hosts: int(object.Spec.Hosts)}
}

// findSettings returns the simulation settings of a Cluster whose infrastructure may belong to another provider.
func (p *provider) findSettings(ctx context.Context, cluster *clusterv1.Cluster) (machines.Cluster, error) {
	object := &infrav1.SimCluster{}

	err := p.client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.InfrastructureRef.Name}, object)
	if client.IgnoreNotFound(err) != nil {
		return machines.Cluster{}, fmt.Errorf("infrastructure of the Cluster: %w", err)
	}

	return settingsOf(cluster, object), nil
}

// moved reports whether clusterctl move is deleting the object from the source. Its machines must keep running, even if
// the paused Cluster has already left the cache.
func moved(object client.Object) bool {
	_, moved := object.GetAnnotations()[clusterctlv1.DeleteForMoveAnnotation]

	return moved
}
