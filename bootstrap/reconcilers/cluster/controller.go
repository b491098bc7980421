// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// The TalosConfig reconciler's RBAC markers cover the rest.
//
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=patch

const (
	maxReported = 1024

	// maxRequeueDelay caps the requeue delay, because a six-month timer would miss clock changes.
	maxRequeueDelay = 24 * time.Hour
)

// Reconciler keeps the secrets of Clusters that have TalosConfigs.
type Reconciler struct {
	// Client reads from the manager's cache.
	Client client.Client

	// Metadata caches the metadata of all Secrets.
	Metadata cache.Cache

	// Secrets keeps the secrets of clusters.
	Secrets *clustersecrets.Keeper

	// Clock is used to schedule certificate renewal.
	Clock clock.PassiveClock

	// WatchFilter is the value of the watch-filter label on the TalosConfigs of the Clusters to reconcile. Empty: all.
	WatchFilter string

	// lastReported holds the last reported error, by Cluster UID.
	lastReported *lru.Cache[types.UID, string]
}

// Reconcile maintains the secrets of one Cluster, and the record of its TalosClusterConfig.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	cluster := &clusterv1.Cluster{}
	if err := r.Client.Get(ctx, req.NamespacedName, cluster); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	// A paused Cluster may be on its way to another management cluster.
	if !cluster.DeletionTimestamp.IsZero() || annotations.IsPaused(cluster, cluster) {
		return ctrl.Result{}, nil
	}

	if responsible, err := r.responsible(ctx, cluster); !responsible || err != nil {
		return ctrl.Result{}, err
	}

	if err := r.recordClusterConfig(ctx, cluster); err != nil {
		return ctrl.Result{}, err
	}

	next, err := r.Secrets.Keep(ctx, cluster)

	return r.report(cluster, next, err)
}

// recordClusterConfig annotates the Cluster with the name of its TalosClusterConfig. If that object is later lost, the
// annotation makes renders fail instead of falling back to Talos' defaults.
func (r *Reconciler) recordClusterConfig(ctx context.Context, cluster *clusterv1.Cluster) error {
	configs := &bootstrapv1.TalosClusterConfigList{}
	if err := r.Client.List(ctx, configs, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	config, _ := machineconfig.SelectClusterConfig(cluster, configs.Items) // The TalosConfigs report the error.
	if config == nil || cluster.Annotations[bootstrapv1.ClusterConfigAnnotation] == config.Name {
		return nil
	}

	err := objects.Annotate(ctx, r.Client, cluster.DeepCopy(), map[string]*string{bootstrapv1.ClusterConfigAnnotation: &config.Name})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("record TalosClusterConfig %s on Cluster %s: %w", config.Name, cluster.Name, err)
	}

	return nil
}

// responsible reports whether the Cluster has a TalosConfig that this manager reconciles. Until it has one, its Secrets
// may belong to another Talos provider, which uses the same Secret names.
func (r *Reconciler) responsible(ctx context.Context, cluster *clusterv1.Cluster) (bool, error) {
	labels := watchfilter.Labels(r.WatchFilter)
	labels[clusterv1.ClusterNameLabel] = cluster.Name

	configs := &bootstrapv1.TalosConfigList{}

	err := r.Client.List(ctx, configs, client.InNamespace(cluster.Namespace), labels, client.Limit(1), client.UnsafeDisableDeepCopy)
	if err != nil {
		return false, fmt.Errorf("list TalosConfigs: %w", err)
	}

	return len(configs.Items) > 0, nil
}

// report turns the result of Keeper.Keep into a reconcile result. It requeues at next, and emits one event per fault.
func (r *Reconciler) report(cluster *clusterv1.Cluster, next time.Time, err error) (ctrl.Result, error) {
	if fault, ok := errors.AsType[*clustersecrets.FaultError](err); ok {
		isNew := r.recordIfNew(cluster, fault)

		switch {
		case fault.Again:
			return ctrl.Result{}, err
		case isNew:
			// No retry is needed: the user's fix triggers a watch.
			return ctrl.Result{}, reconcile.TerminalError(err)
		}

		return ctrl.Result{}, nil
	}

	if err != nil {
		return retry.OnConflict(ctrl.Result{}, err)
	}

	r.lastReported.Remove(cluster.UID)

	if next.IsZero() {
		return ctrl.Result{}, nil
	}

	return ctrl.Result{RequeueAfter: min(max(next.Sub(r.Clock.Now()), time.Second), maxRequeueDelay)}, nil
}

// recordIfNew emits an event unless it repeats the last one, and reports whether it did.
func (r *Reconciler) recordIfNew(cluster *clusterv1.Cluster, fault *clustersecrets.FaultError) bool {
	if last, ok := r.lastReported.Get(cluster.UID); ok && last == fault.Error() {
		return false
	}

	r.lastReported.Add(cluster.UID, fault.Error())
	r.Secrets.RecordFault(cluster, fault)

	return true
}
