// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/paused"
	"sigs.k8s.io/cluster-api/util/predicates"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// +kubebuilder:rbac:groups="",resources=secrets,verbs=get

// pollInterval is the poll interval for machines, because changes such as a shutdown cause no watch event.
const pollInterval = 2 * time.Second

// machineKind reconciles a kind that stands for simulated machines: SimMachine or SimMachinePool. Owner is Cluster
// API's matching kind.
type machineKind[T paused.ConditionSetter, Owner any] struct {
	*provider

	finalizer string
	owner     func(context.Context, client.Client, metav1.ObjectMeta) (*Owner, error)
	// maintain creates and observes the machines of an object.
	maintain func(context.Context, *clusterv1.Cluster, *Owner, T) (ctrl.Result, error)
	// providerIDs returns the machines to destroy with an object.
	providerIDs func(T) []string
}

// complete adds the watch of Clusters to a controller, and builds it. list is an empty list of the kind.
func (k machineKind[T, Owner]) complete(mgr ctrl.Manager, list client.ObjectList, controller *builder.Builder) error {
	ofCluster, err := util.ClusterToTypedObjectsMapper(k.client, list, mgr.GetScheme())
	if err != nil {
		return err
	}

	changes := predicates.ClusterPausedTransitionsOrInfrastructureProvisioned(mgr.GetScheme(), mgr.GetLogger())

	return controller.
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(ofCluster), builder.WithPredicates(changes)).
		Complete(reconcile.AsReconciler[T](k.client, k))
}

// Reconcile creates, observes or deletes the machines of an object.
func (k machineKind[T, Owner]) Reconcile(ctx context.Context, object T) (ctrl.Result, error) {
	if moved(object) {
		return ctrl.Result{}, nil
	}

	meta := metav1.ObjectMeta{Namespace: object.GetNamespace(), Labels: object.GetLabels(), OwnerReferences: object.GetOwnerReferences()}

	owner, err := k.owner(ctx, k.client, meta)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("get the owner: %w", err)
	}

	cluster, err := util.GetClusterFromMetadata(ctx, k.client, meta)
	if client.IgnoreNotFound(err) != nil && !errors.Is(err, util.ErrNoCluster) {
		return ctrl.Result{}, fmt.Errorf("get the Cluster: %w", err)
	}

	if object.GetDeletionTimestamp().IsZero() && (owner == nil || cluster == nil) {
		return ctrl.Result{}, nil // Cluster API does not own it yet
	}

	return k.reconcileWith(ctx, cluster, object, k.finalizer,
		func() (ctrl.Result, error) { return k.maintain(ctx, cluster, owner, object) },
		func() (ctrl.Result, error) { return ctrl.Result{}, k.delete(object) })
}

// delete powers the machines off and wipes them. A machine that is already gone is not an error.
func (k machineKind[T, Owner]) delete(object T) error {
	setReady(object, metav1.ConditionFalse, infrav1.DeletingReason, "")

	for _, id := range k.providerIDs(object) {
		if err := k.farm.Destroy(id); err != nil {
			return err
		}
	}

	controllerutil.RemoveFinalizer(object, k.finalizer)

	return nil
}

// dataKey is the Secret key that holds bootstrap data.
const dataKey = "value"

// missingData explains why there is no bootstrap data, as a reason and message for the Ready condition.
type missingData struct {
	reason, message string
}

// bootstrapData reads the bootstrap Secret of a Machine or MachinePool. If the Secret is absent or unusable, the
// returned missingData explains why. If no watch event would trigger another reconcile, it also returns an error, so
// that the caller retries.
func (p *provider) bootstrapData(ctx context.Context, cluster *clusterv1.Cluster, namespace string, bootstrap clusterv1.Bootstrap) ([]byte, missingData, error) {
	if !ptr.Deref(cluster.Status.Initialization.InfrastructureProvisioned, false) {
		return nil, missingData{reason: infrav1.WaitingForClusterInfrastructureReason}, nil
	}

	name := bootstrap.DataSecretName
	if name == nil {
		return nil, missingData{reason: infrav1.WaitingForBootstrapDataReason}, nil
	}

	secret := &corev1.Secret{}
	if err := p.secrets.Get(ctx, client.ObjectKey{Namespace: namespace, Name: *name}, secret); err != nil {
		return nil, missingData{infrav1.BootstrapDataUnusableReason, fmt.Sprintf("Secret %s cannot be read", *name)}, fmt.Errorf("bootstrap data: %w", err)
	}

	if len(secret.Data[dataKey]) == 0 {
		message := fmt.Sprintf("Secret %s has nothing under the key %q", *name, dataKey)

		return nil, missingData{infrav1.BootstrapDataUnusableReason, message}, fmt.Errorf("bootstrap data: %s", message)
	}

	return secret.Data[dataKey], missingData{}, nil
}
