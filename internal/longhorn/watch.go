// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/storage"
)

// coalesce merges a burst of changes into one reconcile, because each reconcile lists all objects.
const coalesce = time.Second

// Watcher triggers a controller when Longhorn's objects change. It caches only their metadata.
type Watcher struct {
	// Name must be unique among the controllers of the manager.
	Name       string
	Clusters   clustercache.ClusterCache
	Controller clustercache.SourceWatcher[reconcile.Request]

	// Requests returns what to reconcile. Longhorn updates status continually, so return only objects that are waiting for storage.
	Requests func(ctx context.Context, cluster client.ObjectKey) []reconcile.Request
}

// Watch starts the watches for a cluster if state shows that Longhorn is installed. Call it after every Read: it is idempotent, and
// watches end when the connection to the cluster is lost.
func (w Watcher) Watch(ctx context.Context, cluster client.ObjectKey, state *storage.State) error {
	if !state.Installed() {
		return nil
	}

	type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

	enqueue := func(ctx context.Context, q queue) {
		for _, request := range w.Requests(ctx, cluster) {
			q.AddAfter(request, coalesce)
		}
	}
	events := handler.Funcs{
		CreateFunc: func(ctx context.Context, _ event.CreateEvent, q queue) { enqueue(ctx, q) },
		UpdateFunc: func(ctx context.Context, _ event.UpdateEvent, q queue) { enqueue(ctx, q) },
		DeleteFunc: func(ctx context.Context, _ event.DeleteEvent, q queue) { enqueue(ctx, q) },
	}

	// Replicas are the most numerous kind and need no watch: their changes show in their engine, volume or node.
	for _, kind := range []string{"Node", "Volume", "Engine", "InstanceManager", "BackingImage", "Setting"} {
		object := &metav1.PartialObjectMetadata{}
		object.SetGroupVersionKind(groupVersion.WithKind(kind))

		if err := w.Clusters.Watch(ctx, cluster, clustercache.NewWatcher(clustercache.WatcherOptions{
			Name: w.Name + "-longhorn-" + kind, Watcher: w.Controller, Kind: object, EventHandler: events,
		})); err != nil {
			return fmt.Errorf("watch Longhorn in cluster %s: %w", cluster.Name, err)
		}
	}

	return nil
}
