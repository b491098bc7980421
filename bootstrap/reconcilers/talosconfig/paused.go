// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/pause"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// ensurePaused maintains the Paused condition and reports whether to stop. Normally the condition is only set in memory
// and is written with the rest of the status. Pausing and unpausing are written immediately, and the next reconcile
// waits for the cache so that it does not repeat the write.
func (r *Reconciler) ensurePaused(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosConfig) (bool, error) {
	paused := annotations.HasPaused(config) || (cluster != nil && annotations.IsPaused(cluster, config))
	if !paused && !conditions.IsTrue(config, clusterv1.PausedCondition) {
		pause.SetCondition(config, false, "")

		return false, nil
	}

	stop, version, err := pause.Ensure(ctx, r.Client, cluster, config, func() { config.Status.ObservedGeneration = config.Generation })
	if version != "" {
		r.deferrer.DeferNextReconcileUntilCacheUpToDate(config, configKind, version)
	}

	if secrets.IsRefusal(err) {
		r.recordStatusRejected(config, err)
	}

	return stop, err
}

// isPausedNow rechecks the cache just before a write, because clusterctl move may have paused the cluster during the
// render. A deleted or recreated object also counts as paused, so that no stale Secret blocks its successor.
func (r *Reconciler) isPausedNow(ctx context.Context, seen observation) (bool, error) {
	cluster := &clusterv1.Cluster{}
	config := &bootstrapv1.TalosConfig{}

	for _, object := range []struct{ then, now client.Object }{{seen.cluster, cluster}, {seen.config, config}} {
		if err := r.Client.Get(ctx, client.ObjectKeyFromObject(object.then), object.now); err != nil {
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		}

		if object.now.GetUID() != object.then.GetUID() {
			return true, nil
		}
	}

	return annotations.IsPaused(cluster, config), nil
}
