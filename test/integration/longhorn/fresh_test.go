// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// manyVolumes is more than a fresh read lists if it has a cache.
const manyVolumes = 6010

// frozenCache is a transport on which the watches of a cache never get an event. It counts the pages of volumes.
type frozenCache struct {
	next  http.RoundTripper
	pages *atomic.Int32
}

func (f frozenCache) RoundTrip(request *http.Request) (*http.Response, error) {
	query := request.URL.Query()

	if query.Get("timeoutSeconds") == "300" {
		<-request.Context().Done()

		return nil, request.Context().Err()
	}

	if query.Get("limit") == "500" && strings.HasSuffix(request.URL.Path, "/volumes") {
		f.pages.Add(1)
	}

	return f.next.RoundTrip(request)
}

func longhornObject(kind, name string, spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "longhorn.io/v1beta2", "kind": kind, "metadata": map[string]any{"namespace": "default", "name": name}, "spec": spec,
	}}
}

// volumeOnA returns a volume that appears in the verdicts on node a.
func volumeOnA(name string) *unstructured.Unstructured {
	return longhornObject("Volume", name, map[string]any{"migrationNodeID": "a"})
}

// The cache gets no events, so a fresh check can know of a write only from what it reads itself.
func TestFreshCheckOfManyVolumesSeesEachPrecedingWrite(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	ctx := t.Context()
	cluster := harness.ForTest(t, harness.Options{})
	c := cluster.Client()

	crds, err := longhornsim.CRDs()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(cluster.InstallCRDs(ctx, crds...)).To(Succeed())
	g.Expect(c.Create(ctx, longhornObject("Node", "a", map[string]any{}))).To(Succeed())
	g.Expect(scale.Each(ctx, manyVolumes, 8, func(ctx context.Context, i int) error { return c.Create(ctx, volumeOnA(fmt.Sprint("v", i))) })).To(Succeed())

	var pages atomic.Int32

	config := rest.CopyConfig(cluster.Config())
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return frozenCache{next, &pages} })

	cache := longhornapi.NewCache(time.Hour)

	go func() { _ = cache.Start(ctx) }()

	reader := workload.Storage{Clients: workload.Clusters{ClusterCache: &connection{client: c, config: config}, Longhorn: cache}}
	verdict := func(state *longhorn.State) storage.Verdict {
		return state.Reboot(storage.Request{Node: "a", Policy: storage.PolicyOf(nil)})
	}
	fresh := func() storage.Verdict { return verdict(reader.Fresh(ctx, "default")) }
	named := func(name string) OmegaMatcher { return ContainElement(HaveField("Name", name)) }

	g.Expect(verdict(reader.Cached(ctx, "default")).Volumes).To(HaveLen(manyVolumes))

	g.Expect(c.Create(ctx, volumeOnA("created"))).To(Succeed())
	g.Expect(fresh().Volumes).To(named("created"))

	g.Expect(c.Patch(ctx, volumeOnA("v1"), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"migrationNodeID":"b"}}`)))).To(Succeed())
	g.Expect(fresh().Volumes).NotTo(named("v1"))

	g.Expect(c.Delete(ctx, volumeOnA("v2"))).To(Succeed())
	g.Expect(fresh().Volumes).NotTo(named("v2"))

	// After a write of another kind, only a bookmark shows that no volume has changed. A busy API server may send it too
	// late, so a check may fall back to the lists. Its verdict must be right either way.
	want := verdict(longhornapi.Source{Reader: c, Config: config}.Read(ctx, "default"))
	g.Expect(want.Volumes).To(HaveLen(manyVolumes - 1))

	g.Eventually(func() (int32, error) {
		other := longhornObject("Node", "other", map[string]any{})
		err := errors.Join(c.Create(ctx, other), c.Delete(ctx, other))

		pages.Store(0)
		g.Expect(fresh()).To(Equal(want))

		return pages.Load(), err
	}, time.Minute).Should(BeZero())

	g.Expect(verdict(reader.Cached(ctx, "default")).Volumes).To(And(named("v1"), named("v2"), Not(named("created"))), "the cache has lagged throughout")
}
