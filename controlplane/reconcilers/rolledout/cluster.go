// SPDX-License-Identifier: Apache-2.0

package rolledout

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters/status,verbs=patch

// ClusterReconciler copies the RolledOut condition of a TalosControlPlane to its Cluster, if it has a ClusterClass. The
// former is then not in Git, and Cluster API's conditions cannot tell a stopped rollout from a running one.
type ClusterReconciler struct {
	Client    client.Client
	APIReader client.Reader

	// WatchFilter is the value of the watch-filter label on the TalosControlPlanes to report on. Empty: all.
	WatchFilter string
}

// SetupWithManager adds the reconciler to the manager.
func (r *ClusterReconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	return ctrl.NewControllerManagedBy(mgr).Named("rolledout-cluster").WithOptions(retry.Within(time.Minute, mgr, options)).
		For(&clusterv1.Cluster{}).
		Watches(&controlplanev1.TalosControlPlane{}, handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)).
		Complete(r)
}

// Reconcile updates the condition of one Cluster.
func (r *ClusterReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	cluster, err := objects.Find[clusterv1.Cluster](ctx, r.Client, request.Namespace, request.Name)
	if cluster == nil || !reportsOn(cluster) {
		return ctrl.Result{}, err
	}

	// The cached TalosControlPlane may predate what the topology controller has written for this generation.
	var reader client.Reader = r.Client
	if !isCurrent(cluster, controlplanev1.RolledOutCondition) {
		reader = r.APIReader
	}

	tcp, err := objects.Find[controlplanev1.TalosControlPlane](ctx, reader, cluster.Namespace, cluster.Spec.ControlPlaneRef.Name)
	if tcp == nil || !watchfilter.Selects(r.WatchFilter, tcp) {
		return ctrl.Result{}, err
	}

	condition := clusterCondition(tcp)
	condition.Message = prose.ForCluster(condition.Message, cluster.Namespace, cluster.Name)

	return retry.OnConflict(ctrl.Result{}, report(ctx, r.Client, cluster, condition))
}

// reportsOn is true for an unpaused ClusterClass Cluster with a TalosControlPlane, once its topology is reconciled.
func reportsOn(cluster *clusterv1.Cluster) bool {
	hasTalosControlPlane := cluster.Spec.ControlPlaneRef.APIGroup == controlplanev1.GroupVersion.Group
	paused := ptr.Deref(cluster.Spec.Paused, false)

	return hasTalosControlPlane && !paused && cluster.Spec.Topology.IsDefined() && isCurrent(cluster, clusterv1.ClusterTopologyReconciledCondition)
}

func isCurrent(o object, conditionType string) bool {
	condition := conditions.Get(o, conditionType)

	return condition != nil && condition.ObservedGeneration == o.GetGeneration()
}

// clusterCondition returns the RolledOut condition for the control plane's Cluster. It is that of the control plane,
// but false while the control plane is paused or has not reported on its current generation.
func clusterCondition(tcp *controlplanev1.TalosControlPlane) metav1.Condition {
	plan := tcp.Status.Plan
	condition := metav1.Condition{Type: controlplanev1.RolledOutCondition, Status: metav1.ConditionFalse}

	switch source := conditions.Get(tcp, controlplanev1.RolledOutCondition); {
	case plan.Reason == controlplanev1.PlanPausedReason:
		condition.Reason = plan.Reason
		condition.Message = plan.Message
	case !isCurrent(tcp, controlplanev1.RolledOutCondition):
		condition.Reason = controlplanev1.RolloutPendingReason
		condition.Message = "Waiting for the manager to see the change"
	case source.Reason == controlplanev1.RolloutInProgressReason:
		condition.Reason = source.Reason
		condition.Message = controlplane.Headline(plan.Reason, plan.Message)
	default:
		condition.Status = source.Status
		condition.Reason = source.Reason
		condition.Message = source.Message
	}

	return condition
}
