// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// connection is a fake ClusterCache. It counts the requests to the test cluster, and can delay the events of its watches.
type connection struct {
	clustercache.ClusterCache

	client client.Client
	config *rest.Config

	lists, watches, open atomic.Int32

	// delay blocks all watch events while it is locked.
	delay sync.RWMutex
}

func (c *connection) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	return c.client, nil
}

func (c *connection) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	return c.config, nil
}

type roundTripper func(*http.Request) (*http.Response, error)

func (r roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return r(request) }

// observe counts a request, and shortens each watch to a second so that the cache has to resume it.
func (c *connection) observe(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(request *http.Request) (*http.Response, error) {
		query := request.URL.Query()
		if !query.Has("watch") {
			c.lists.Add(1)

			return next.RoundTrip(request)
		}

		query.Set("timeoutSeconds", "1")

		request = request.Clone(request.Context())
		request.URL.RawQuery = query.Encode()

		response, err := next.RoundTrip(request)
		if err == nil {
			c.watches.Add(1)
			c.open.Add(1)
			response.Body = events{response.Body, c}
		}

		return response, err
	})
}

type events struct {
	io.ReadCloser

	connection *connection
}

func (e events) Read(p []byte) (int, error) {
	n, err := e.ReadCloser.Read(p)

	e.connection.delay.RLock()
	defer e.connection.delay.RUnlock()

	return n, err
}

func (e events) Close() error {
	e.connection.open.Add(-1)

	return e.ReadCloser.Close()
}

// connect returns cached connections to the test cluster. stop ends the cache as the manager does.
func (f fixture) connect(t *testing.T, idle time.Duration) (_ workload.Clusters, _ *connection, stop func()) {
	c := &connection{client: f.c, config: rest.CopyConfig(f.config)}
	c.config.Wrap(c.observe)

	cache := longhornapi.NewCache(idle)
	ctx, stop := context.WithCancel(f.ctx)
	t.Cleanup(stop)

	go func() { _ = cache.Start(ctx) }()

	return workload.Clusters{ClusterCache: c, Longhorn: cache}, c, stop
}

// noStorages is a management cluster without TalosStorages.
type noStorages struct{ client.Reader }

func (noStorages) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

func (f fixture) testCache(t *testing.T) {
	clusters, c, stop := f.connect(t, time.Hour)
	defer stop()

	reader := workload.Storage{Clients: clusters}
	request := storage.Request{Node: "c", Policy: storage.PolicyOf(nil)}
	cached := func() storage.Verdict { return reader.Cached(f.ctx, namespace).Delete(request) }
	blocker := func() string {
		machine := &clusterv1.Machine{Status: clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: request.Node}}}

		message, _ := storageguard.Obstacle(f.ctx, noStorages{}, clusters, &clusterv1.Cluster{}, machine)

		return message
	}

	var (
		changes atomic.Int32
		callers sync.WaitGroup
	)

	clusters.Longhorn.Subscribe(func(client.ObjectKey) { changes.Add(1) })

	f.Expect(reader.Fresh(f.ctx, namespace).Cached()).To(BeFalse())
	oneRead := c.lists.Swap(0)

	for range 3 {
		callers.Go(func() { cached() })
	}

	callers.Wait()
	f.Expect(c.lists.Swap(0)).To(Equal(oneRead), "concurrent callers share the initial lists")
	f.Expect(cached().OK()).To(BeTrue())

	// Block watch events, so that the cache misses the new strict-local volume and still shows that the node may be deleted.
	c.delay.Lock()
	f.must(f.Create(f.ctx, longhornsim.NewVolume("local").On("c").Locality(lh.DataLocalityStrictLocal)))
	f.Expect(cached().OK()).To(BeTrue())
	f.Expect(blocker()).To(ContainSubstring("strict-local"))
	f.Expect(c.lists.Swap(0)).To(BeNumerically(">", 0))
	c.delay.Unlock()

	f.Eventually(cached, time.Minute).Should(Equal(f.read().Delete(request)))
	f.Expect(blocker()).To(ContainSubstring("strict-local"))
	f.Expect(changes.Load()).To(BeNumerically(">", 0))

	resumed := c.watches.Load() + 2*c.open.Load()
	f.Eventually(c.watches.Load, time.Minute).Should(BeNumerically(">", resumed))

	f.must(f.c.Delete(f.ctx, &lh.Volume{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "local"}}), f.Settle(f.ctx))
	f.must(f.c.DeleteAllOf(f.ctx, &lh.Engine{}, client.InNamespace(namespace), client.MatchingLabels{"longhornvolume": "local"}),
		f.c.DeleteAllOf(f.ctx, &lh.Replica{}, client.InNamespace(namespace), client.MatchingLabels{"longhornvolume": "local"}))
	f.Eventually(cached, time.Minute).Should(HaveField("Result", storage.ResultOK))
	f.Expect(c.lists.Load()).To(BeZero(), "waiting and resuming need no lists")
}

// testCacheFailures breaks Longhorn's CRDs, so it must run last.
func (f fixture) testCacheFailures(t *testing.T) {
	clusters, c, stop := f.connect(t, time.Hour)
	unavailable := func() string {
		_, message := workload.Storage{Clients: clusters}.Cached(f.ctx, namespace).Unavailable()

		return message
	}
	serve := func(resource, served string) {
		f.must(f.c.Patch(f.ctx, &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: resource + ".longhorn.io"}},
			client.RawPatch(types.JSONPatchType, []byte(`[{"op":"replace","path":"/spec/versions/0/served","value":`+served+`}]`))))
	}

	f.Expect(unavailable()).To(BeEmpty())

	serve("engines", "false")
	f.Eventually(unavailable, time.Minute).Should(ContainSubstring("list Engine.longhorn.io"), "old objects are not served")

	serve("shards", "false")
	serve("engines", "true")
	f.Eventually(unavailable, time.Minute).Should(BeEmpty(), "shards are optional")

	stop()
	f.Eventually(c.open.Load, time.Minute).Should(BeZero())

	// An unused cache ends its watches, so the next call lists again.
	clusters, c, _ = f.connect(t, time.Second)
	unavailable()
	f.Eventually(func() int32 {
		c.lists.Store(0)
		unavailable()

		return c.lists.Load()
	}, time.Minute, 2*time.Second).Should(BeNumerically(">", 0))
}
