// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"fmt"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/cluster-api/feature"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// staleCacheDelay is the requeue delay while the cache is stale.
const staleCacheDelay = 100 * time.Millisecond

// Deferrer records a reconcile's writes and delays the next reconcile until they are cached.
type Deferrer interface {
	// DeferNextReconcileUntilCacheUpToDate records the kind and resource version of a write.
	DeferNextReconcileUntilCacheUpToDate(reconciled metav1.Object, kind capicontroller.GroupVersionKindType, version string)

	// ClearConsistencyStore forgets an object that is gone.
	ClearConsistencyStore(key client.ObjectKey, uid types.UID)
}

// Guard wraps a reconciler and implements Deferrer for it.
type Guard struct {
	reconciler reconcile.Reconciler

	// version returns the resource version of a kind's cache, or "" until it has synced.
	version func(context.Context, schema.GroupVersionKind) (string, error)

	mu      sync.Mutex
	written map[client.ObjectKey]map[schema.GroupVersionKind]string
}

// NewGuard returns a Guard of the reconciler, which reads from the manager's cache.
func NewGuard(mgr ctrl.Manager, reconciler reconcile.Reconciler) *Guard {
	return newGuard(reconciler, func(ctx context.Context, kind schema.GroupVersionKind) (string, error) {
		informer, err := mgr.GetCache().GetInformerForKind(ctx, kind, cache.BlockUntilSynced(false))
		if err != nil {
			return "", err
		}

		shared, ok := informer.(toolscache.SharedIndexInformer)
		if !ok {
			return "", fmt.Errorf("its informer is a %T", informer)
		}

		return shared.GetStore().LastStoreSyncResourceVersion(), nil
	})
}

func newGuard(reconciler reconcile.Reconciler, version func(context.Context, schema.GroupVersionKind) (string, error)) *Guard {
	return &Guard{reconciler: reconciler, version: version, written: map[client.ObjectKey]map[schema.GroupVersionKind]string{}}
}

// Deferrer returns where to record writes: Cluster API's controller if it defers reconciles itself, otherwise the Guard.
func (g *Guard) Deferrer(built Deferrer) Deferrer {
	if feature.Gates.Enabled(feature.ReconcilerRateLimiting) {
		return built
	}

	return g
}

// Reconcile calls the wrapped reconciler, or requeues if the object's recorded writes are not cached yet.
func (g *Guard) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	behind, err := g.hasUncachedWrites(ctx, req.NamespacedName)
	if err != nil {
		return ctrl.Result{}, err
	}

	if behind {
		return ctrl.Result{RequeueAfter: staleCacheDelay}, nil
	}

	return g.reconciler.Reconcile(ctx, req)
}

// DeferNextReconcileUntilCacheUpToDate records a write made while reconciling an object.
func (g *Guard) DeferNextReconcileUntilCacheUpToDate(reconciled metav1.Object, kind capicontroller.GroupVersionKindType, version string) {
	g.mu.Lock()
	defer g.mu.Unlock()

	key := client.ObjectKey{Namespace: reconciled.GetNamespace(), Name: reconciled.GetName()}
	if g.written[key] == nil {
		g.written[key] = map[schema.GroupVersionKind]string{}
	}

	if order, err := resourceversion.CompareResourceVersion(g.written[key][kind.GroupVersionKind], version); err != nil || order < 0 {
		g.written[key][kind.GroupVersionKind] = version
	}
}

// ClearConsistencyStore forgets an object that is gone.
func (g *Guard) ClearConsistencyStore(key client.ObjectKey, _ types.UID) {
	g.mu.Lock()
	defer g.mu.Unlock()

	delete(g.written, key)
}

// hasUncachedWrites reports whether any write recorded for the object is not cached yet.
func (g *Guard) hasUncachedWrites(ctx context.Context, key client.ObjectKey) (bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	for kind, version := range g.written[key] {
		seen, err := g.version(ctx, kind)
		if err != nil {
			return false, fmt.Errorf("cache of %s: %w", kind.Kind, err)
		}

		// Ignore incomparable versions, which would block forever.
		if order, err := resourceversion.CompareResourceVersion(version, seen); seen == "" || (err == nil && order > 0) {
			return true, nil
		}
	}

	delete(g.written, key)

	return false, nil
}
