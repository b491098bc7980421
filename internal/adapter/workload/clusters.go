// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
)

// Clusters is a manager's ClusterCache together with its cache of Longhorn's objects.
type Clusters struct {
	clustercache.ClusterCache

	Longhorn *longhornapi.Cache
}

// GetClusterSource wraps the ClusterCache's source so that it keeps receiving events after its controller has stopped.
// Cluster API v1.14 sends them on an unbuffered channel and ignores its context. Without a receiver, a connection
// attempt that ends during shutdown would block, and the manager would fail after its grace period.
func (c Clusters) GetClusterSource(
	controller string, toRequests func(context.Context, client.Object) []reconcile.Request, options ...clustercache.GetClusterSourceOption,
) source.Source {
	events := c.ClusterCache.GetClusterSource(controller, toRequests, options...)

	return source.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		return events.Start(context.WithoutCancel(ctx), queue)
	})
}
