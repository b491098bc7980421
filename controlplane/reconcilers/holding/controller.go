// SPDX-License-Identifier: Apache-2.0

// Package holding records in each workload cluster who manages it, and pauses a Cluster that is held elsewhere. A pause
// is the only signal that also stops Cluster API and the infrastructure provider. Package holder makes the decisions.
//
// While the record cannot be read, nothing changes: the last holder can repair the cluster, and any other stays paused
// until its user takes over.
//
// A copy of the holder's objects stays paused while it claims the cluster in the record. A live holder objects at its next check.
package holding

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=patch

// Reconciler keeps the holder's record of each Cluster that has a TalosControlPlane.
type Reconciler struct {
	Client   client.Client
	Clusters workload.Clients
	Recorder events.EventRecorder

	// Name tells a user which management cluster this is.
	Name string

	// WatchFilter is the value of the watch-filter label on the TalosControlPlanes to serve. Empty: all.
	WatchFilter string

	// HealthInterval is how often the record is read, and PollInterval how soon after a failure.
	HealthInterval, PollInterval time.Duration

	Clock clock.PassiveClock

	// claims holds the pendingClaim of each waiting copy.
	claims sync.Map

	// arrivals holds the UID of each copy seen paused by someone else, like a move's target. After a restart, it waits.
	arrivals sync.Map
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	changed := builder.WithPredicates(objects.Edited)

	return ctrl.NewControllerManagedBy(mgr).Named("holding").WithOptions(retry.Within(r.PollInterval, mgr, options)).
		For(&clusterv1.Cluster{}, changed).
		Watches(&controlplanev1.TalosControlPlane{}, handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster), changed).
		Complete(r)
}

// Reconcile claims or releases one cluster, or pauses its Cluster.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	cluster, tcp, err := r.observe(ctx, request.NamespacedName)
	if err != nil {
		return ctrl.Result{}, err
	}

	recordPause(request.NamespacedName, cluster)

	// Drop the pending claim, so that its waiting time restarts unless this check finds it in the holder record again.
	pending, _ := r.claims.LoadAndDelete(request.NamespacedName)
	claim, _ := pending.(pendingClaim)

	if tcp == nil {
		return ctrl.Result{}, nil
	}

	// The source and the target of a move are both paused while it lasts.
	if annotations.IsPaused(cluster, tcp) && !holder.PausedByIchor(cluster) {
		return r.whilePaused(ctx, cluster), nil
	}

	if !metav1.HasAnnotation(cluster.ObjectMeta, controlplanev1.LineageAnnotation) {
		before := cluster.DeepCopy()
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.LineageAnnotation, string(cluster.UID))

		if err := r.Client.Patch(ctx, cluster, objects.IfUnchanged(before)); err != nil {
			return retry.OnConflict(ctrl.Result{}, client.IgnoreNotFound(err))
		}
	}

	result := ctrl.Result{RequeueAfter: r.HealthInterval}
	changed := cluster.DeepCopy()

	if err := r.hold(ctx, changed, claim); err != nil {
		ctrl.LoggerFrom(ctx).V(2).Info("Failed to check who manages the cluster, retrying", "err", err)

		result.RequeueAfter = r.PollInterval
	} else if holder.IsWaitingCopy(changed) {
		result.RequeueAfter = r.PollInterval
	}

	if equality.Semantic.DeepEqual(cluster, changed) {
		return result, nil
	}

	if refusal := changed.Annotations[controlplanev1.HeldElsewhereAnnotation]; refusal != "" {
		r.Recorder.Eventf(cluster, nil, corev1.EventTypeWarning, controlplanev1.PlanHeldElsewhereReason, "Pause", "%s", refusal)
	}

	return retry.OnConflict(result, client.IgnoreNotFound(r.Client.Patch(ctx, changed, objects.IfUnchanged(cluster))))
}

// observe returns no TalosControlPlane if the Cluster has none that this manager serves.
func (r *Reconciler) observe(ctx context.Context, key client.ObjectKey) (*clusterv1.Cluster, *controlplanev1.TalosControlPlane, error) {
	cluster, err := objects.Find[clusterv1.Cluster](ctx, r.Client, key.Namespace, key.Name)
	if cluster == nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
		return nil, nil, err
	}

	tcp, err := objects.Find[controlplanev1.TalosControlPlane](ctx, r.Client, key.Namespace, cluster.Spec.ControlPlaneRef.Name)
	if tcp == nil || !watchfilter.Selects(r.WatchFilter, tcp) {
		return nil, nil, err
	}

	return cluster, tcp, nil
}

// hold updates the holder record in the workload cluster, and pauses or resumes the Cluster in memory. The caller must
// store the changes to the Cluster even after an error.
func (r *Reconciler) hold(ctx context.Context, cluster *clusterv1.Cluster, pending pendingClaim) error {
	c, record, err := workload.FetchHolding(ctx, r.Client, r.Clusters, cluster)

	switch {
	case holder.Overrules(cluster), err != nil && holder.EndsLastKnownTerm(cluster):
		resume(cluster)
	case err != nil && holder.IsWaitingCopy(cluster):
		r.pauseCopy(cluster)
	case err != nil, record.AdmitsCluster(cluster), r.endsMove(record, cluster): // The code below returns err, or claims the cluster.
	case holder.WasRefused(cluster) || !record.MaySucceed(holder.ManagerOf(cluster, "")):
		pause(cluster, record.Refusal(cluster), record.Term())
		delete(cluster.Annotations, controlplanev1.HolderAnnotation)

		return nil
	default:
		if unopposed, err := r.awaitObjection(ctx, c, record, cluster, pending); !unopposed {
			return err
		}
	}

	if err != nil {
		return err
	}

	name := fmt.Sprintf("%s, as Cluster %s/%s with UID %s", r.Name, cluster.Namespace, cluster.Name, cluster.UID)
	if err := record.Claim(ctx, c, cluster, name); err != nil {
		return err
	}

	resume(cluster)
	r.arrivals.Delete(cluster.UID)
	consents.Remove(cluster.Annotations, consents.TakeOver, consents.All)
	delete(cluster.Annotations, controlplanev1.RestoredAnnotation)
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.HolderAnnotation, record.Mark())

	return nil
}

// pause pauses a Cluster that another manager holds. That also stops its deletion, which would destroy the holder's
// machines. The user may unpause the Cluster to let the deletion finish.
func pause(cluster *clusterv1.Cluster, message, term string) {
	unpausedByUser := holder.PausedByIchor(cluster) && !ptr.Deref(cluster.Spec.Paused, false)
	if unpausedByUser && !cluster.DeletionTimestamp.IsZero() {
		return
	}

	cluster.Spec.Paused = new(true)
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.HeldElsewhereAnnotation, message)
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.HeldTermAnnotation, term)
}

func resume(cluster *clusterv1.Cluster) {
	if holder.PausedByIchor(cluster) {
		cluster.Spec.Paused = nil
	}

	delete(cluster.Annotations, controlplanev1.HeldElsewhereAnnotation)
	delete(cluster.Annotations, controlplanev1.HeldTermAnnotation)
}
