// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/retry"
)

// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosstorages,verbs=list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinedrainrules,verbs=get;create
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;update

// Reconciler protects the Machines of a Cluster and evacuates those that are deleted.
type Reconciler struct {
	Client       client.Client
	APIReader    client.Reader
	ClusterCache clustercache.ClusterCache
	Recorder     events.EventRecorder
	Clock        clock.PassiveClock
	Peers        Peers

	// WatchFilter is the value of the watch-filter label of the Clusters to reconcile; see selects. Empty selects all.
	WatchFilter string

	// HealthInterval is how often a cluster without a TalosStorage is checked for data to protect.
	HealthInterval time.Duration

	// PollInterval is the longest delay between two checks of a pending deletion or recovery.
	PollInterval time.Duration

	// memos holds a *memo for each Cluster, and evacuating the keys of the Clusters that have pending deletions.
	memos, evacuating sync.Map
}

// memo saves repeated requests for one Cluster. Losing it is harmless, except that stall timeouts start again.
type memo struct {
	cluster types.UID

	// The next search for data is due at nextSearch, or once the TalosControlPlane has another generation than searched.
	nextSearch time.Time
	searched   int64
	searchErr  error

	hasDrainRule bool

	// checked are the joined Machines at the last search for same-name replacements.
	checked []types.UID

	// volumes is the last result of volumesDigest.
	volumes string

	// recovering is true until such a replacement is back in service, and the degraded volumes are rebuilt.
	recovering bool

	// progress is keyed by Machine name.
	progress map[string]progress
}

// Reconcile updates the storage hooks of a Cluster's Machines and advances each pending deletion by one step.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	cluster := &clusterv1.Cluster{}
	if err := r.Client.Get(ctx, request.NamespacedName, cluster); err != nil {
		r.memos.Delete(request.NamespacedName)
		r.evacuating.Delete(request.NamespacedName)
		r.Peers.Talos.Forget(request.NamespacedName)
		recordEvacuations(request.NamespacedName, nil)

		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if annotations.IsPaused(cluster, cluster) {
		return ctrl.Result{}, nil
	}

	if selected, err := r.selects(ctx, cluster); !selected {
		return ctrl.Result{}, err
	}

	seen, err := r.observe(ctx, cluster)
	if err != nil {
		return ctrl.Result{}, err
	}

	recordEvacuations(seen.key, seen.deleted)

	if seen.secondCluster && cluster.DeletionTimestamp.IsZero() {
		return ctrl.Result{RequeueAfter: r.PollInterval}, nil
	}

	err = r.syncHooks(ctx, seen)
	if cluster.DeletionTimestamp.IsZero() {
		err = errors.Join(err, r.reportUnchecked(ctx, seen), r.ensureDrainRule(ctx, seen), r.evacuate(ctx, seen), r.recoverStorage(ctx, seen),
			r.uncordonSurvivors(ctx, seen))
	}

	switch {
	case err != nil:
		return retry.OnConflict(ctrl.Result{}, err)
	case seen.awaitsRebuilds, seen.awaitsOperation, seen.memo.recovering:
		return ctrl.Result{RequeueAfter: r.PollInterval}, nil
	case seen.awaitsData:
		return ctrl.Result{RequeueAfter: r.HealthInterval}, nil
	}

	return ctrl.Result{}, nil
}

func (r *Reconciler) memoOf(cluster *clusterv1.Cluster) *memo {
	stored, _ := r.memos.Load(client.ObjectKeyFromObject(cluster))

	m, found := stored.(*memo)
	if !found || m.cluster != cluster.UID {
		m = &memo{cluster: cluster.UID}
		r.memos.Store(client.ObjectKeyFromObject(cluster), m)
	}

	return m
}
