// SPDX-License-Identifier: Apache-2.0

package holding

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

// checksToObject is how many of its periodic checks a holder has to object to a copy.
const checksToObject = 3

// pendingClaim is since when a copy has seen its claim recorded. It is not stored, so an outage or restart resets it.
type pendingClaim struct {
	cluster types.UID
	since   time.Time
}

func (r *Reconciler) objectionTimeout() time.Duration { return checksToObject * r.HealthInterval }

// awaitObjection pauses a copy of the holder's Cluster, and adds its claim to the holder record. It returns true once
// the holder has not objected within objectionTimeout.
func (r *Reconciler) awaitObjection(ctx context.Context, c client.Writer, record *workload.Holding, cluster *clusterv1.Cluster, pending pendingClaim) (bool, error) {
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.HolderAnnotation, record.Mark())
	r.pauseCopy(cluster)

	// A copy that is being deleted must not become the holder, because it would then destroy the machines.
	if !cluster.DeletionTimestamp.IsZero() {
		return false, nil
	}

	if !slices.Contains(record.Claimants, string(cluster.UID)) {
		record.Claimants = append(record.Claimants, string(cluster.UID))
		pending = pendingClaim{}

		if err := record.Write(ctx, c); err != nil {
			return false, err
		}
	}

	if pending.cluster != cluster.UID {
		pending = pendingClaim{cluster.UID, r.Clock.Now()}
	}

	r.claims.Store(client.ObjectKeyFromObject(cluster), pending)

	return r.Clock.Since(pending.since) >= r.objectionTimeout(), nil
}

// pauseCopy pauses a copy of the holder's Cluster, with a message that it waits for the holder to object.
func (r *Reconciler) pauseCopy(cluster *clusterv1.Cluster) {
	_, term := holder.LastKnown(cluster)

	pause(cluster, holder.Waiting(cluster, r.objectionTimeout()), term)
}

// endsMove reports whether this copy of the holder's Cluster may take over at once, because both were paused, as in a
// move. A paused holder alone is not enough: it may be under maintenance while a restore is rehearsed.
func (r *Reconciler) endsMove(record *workload.Holding, cluster *clusterv1.Cluster) bool {
	_, arrivedPaused := r.arrivals.Load(cluster.UID)

	return arrivedPaused && !holder.WasRefused(cluster) && record.Yields(holder.ManagerOf(cluster, ""))
}

// whilePaused handles a Cluster that Ichor did not pause. If this manager is the holder, it notes the pause in the
// holder record, so that the target of a move need not wait. That cannot be done later, because a move deletes the
// kubeconfig before the Cluster. A holder whose control plane alone is paused still objects to other managers' claims.
func (r *Reconciler) whilePaused(ctx context.Context, cluster *clusterv1.Cluster) ctrl.Result {
	if id, _ := holder.LastKnown(cluster); id != string(cluster.UID) {
		r.arrivals.Store(cluster.UID, true)

		return ctrl.Result{}
	}

	paused := ptr.Deref(cluster.Spec.Paused, false)

	c, record, err := workload.FetchHolding(ctx, r.Client, r.Clusters, cluster)
	if err == nil && record.ID == string(cluster.UID) && (record.Paused != paused || len(record.Claimants) > 0) {
		record.Record = record.Objecting()
		record.Paused = paused
		err = record.Write(ctx, c)
	}

	if err != nil {
		ctrl.LoggerFrom(ctx).V(2).Info("Failed to record the pause in the cluster, retrying", "err", err)

		return ctrl.Result{RequeueAfter: r.PollInterval}
	}

	return ctrl.Result{RequeueAfter: r.HealthInterval}
}
