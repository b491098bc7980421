// SPDX-License-Identifier: Apache-2.0

// Package taloshostcluster gives each Cluster on TalosHosts a TalosHostCluster. Cluster API accepts a Cluster without
// spec.infrastructureRef, but never reports it as Available.
package taloshostcluster

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshostclusters,verbs=list;watch;create
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshostclusters/status,verbs=patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=taloshostmachines,verbs=list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=list;watch;patch

// Reconciler keeps the TalosHostClusters. They have no finalizer, and Cluster API deletes them.
type Reconciler struct {
	Client client.Client

	// WatchFilter is the value of the watch-filter label on the Clusters to reconcile. Empty selects all.
	WatchFilter string
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	toCluster := handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)

	return ctrl.NewControllerManagedBy(mgr).Named("taloshostcluster").WithOptions(options).
		For(&clusterv1.Cluster{}).
		Watches(&infrastructurev1.TalosHostCluster{}, toCluster).
		Watches(&infrastructurev1.TalosHostMachine{}, toCluster, builder.WithPredicates(predicate.LabelChangedPredicate{})).
		Complete(r)
}

// Reconcile takes the next step for one Cluster.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	cluster, err := objects.Find[clusterv1.Cluster](ctx, r.Client, request.Namespace, request.Name)
	if cluster == nil || !watchfilter.Selects(r.WatchFilter, cluster) {
		return ctrl.Result{}, err
	}

	machines, err := objects.Keys(ctx, r.Client, &infrastructurev1.TalosHostMachineList{}, cluster.Namespace, objects.All,
		client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.Limit(1))
	if err != nil {
		return ctrl.Result{}, err
	}

	if ref, wanted := hosts.ClusterInfrastructure(cluster, len(machines) > 0); wanted {
		if err := r.advance(ctx, cluster, ref); client.IgnoreNotFound(err) != nil {
			return retry.OnConflict(ctrl.Result{}, fmt.Errorf("give Cluster %s the TalosHostCluster %s: %w", cluster.Name, ref.Name, err))
		}
	}

	return ctrl.Result{}, nil
}

// advance creates the TalosHostCluster or, if it exists, marks it provisioned and then sets the Cluster's
// infrastructureRef. In this order, Cluster API never finds a running cluster's infrastructure missing or unready.
func (r *Reconciler) advance(ctx context.Context, cluster *clusterv1.Cluster, ref clusterv1.ContractVersionedObjectReference) error {
	object, err := objects.Find[infrastructurev1.TalosHostCluster](ctx, r.Client, cluster.Namespace, ref.Name)
	if err != nil {
		return err
	}

	if object == nil {
		return client.IgnoreAlreadyExists(r.Client.Create(ctx, ownedBy(cluster, ref.Name)))
	}

	ready := object.DeepCopy()
	ready.Status.Initialization.Provisioned = new(true)
	conditions.Set(ready, hosts.Status{Reason: infrastructurev1.ProvisionedReason}.Condition())

	if !equality.Semantic.DeepEqual(ready.Status, object.Status) {
		if err := r.Client.Status().Patch(ctx, ready, objects.IfUnchanged(object)); err != nil {
			return err
		}
	}

	if cluster.Spec.InfrastructureRef == ref {
		return nil
	}

	linked := cluster.DeepCopy()
	linked.Spec.InfrastructureRef = ref

	return r.Client.Patch(ctx, linked, objects.IfUnchanged(cluster))
}

// ownedBy returns a TalosHostCluster with the label and the owner that Cluster API would give it.
func ownedBy(cluster *clusterv1.Cluster, name string) *infrastructurev1.TalosHostCluster {
	return &infrastructurev1.TalosHostCluster{ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		OwnerReferences: []metav1.OwnerReference{{
			APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID, Controller: new(false),
		}},
	}}
}
