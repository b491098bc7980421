// SPDX-License-Identifier: Apache-2.0

package workload_test

import (
	"context"
	"testing"
	"testing/synctest"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

// channelCache builds its source as Cluster API's ClusterCache does.
type channelCache struct {
	clustercache.ClusterCache

	events chan event.GenericEvent
}

func (c channelCache) GetClusterSource(
	_ string, toRequests func(context.Context, client.Object) []reconcile.Request, _ ...clustercache.GetClusterSourceOption,
) source.Source {
	return source.Channel(c.events, handler.EnqueueRequestsFromMapFunc(toRequests))
}

// The ClusterCache sends connection events on an unbuffered channel. The source must enqueue them while its controller
// runs, and keep receiving afterward, or the sender would block during shutdown.
func TestClusterEventDoesNotBlockAfterItsControllerHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)

		events := make(chan event.GenericEvent)
		defer close(events)

		clusters := workload.Clusters{ClusterCache: channelCache{events: events}}
		toOneRequest := func(context.Context, client.Object) []reconcile.Request { return make([]reconcile.Request, 1) }
		queue := priorityqueue.New[reconcile.Request]("test")
		ctx, stop := context.WithCancel(t.Context())
		disconnect := event.GenericEvent{Object: &clusterv1.Cluster{}}

		g.Expect(clusters.GetClusterSource("test", toOneRequest).Start(ctx, queue)).To(Succeed())

		events <- disconnect

		synctest.Wait()
		g.Expect(queue.Len()).To(Equal(1))

		stop()
		queue.ShutDown()
		synctest.Wait()

		g.Expect(events).To(BeSent(disconnect))
	})
}
