// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/cluster-api/feature"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/test/framework/check"
)

var podKind = capicontroller.StructuredObject(corev1.SchemeGroupVersion, "Pod")

// An object is not reconciled until the caches reflect the writes of its last reconcile. Writes for other objects do not delay it.
func TestReconcileWaitsUntilCachesReflectEarlierWrites(t *testing.T) {
	node, other := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}}, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "other"}}
	request := func(of client.Object) ctrl.Request {
		return ctrl.Request{NamespacedName: client.ObjectKeyFromObject(of)}
	}

	tests := map[string]struct {
		// written lists the resource versions of the Pods that the previous reconcile wrote. cache is the version that the cache has
		// reached.
		written []string
		cache   string
		fault   error
		behind  bool
	}{
		"nothing written":              {nil, "5", nil, false},
		"cache has the write":          {[]string{"10"}, "10", nil, false},
		"cache is ahead":               {[]string{"9"}, "10", nil, false},
		"cache is stale":               {[]string{"10"}, "9", nil, true},
		"cache lacks the newest write": {[]string{"9", "11", "10"}, "10", nil, true},
		"the cache is not filled yet":  {[]string{"10"}, "", nil, true},
		"non-numeric versions":         {[]string{"a"}, "b", nil, false},
		"cache cannot be read":         {[]string{"10"}, "10", errors.New("no kind"), false},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			called := 0
			g := newGuard(
				reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
					called++

					return ctrl.Result{}, nil
				}),
				func(_ context.Context, kind schema.GroupVersionKind) (string, error) {
					check.EqualIn(t, "the cache that is queried", podKind.GroupVersionKind, kind)

					return test.cache, test.fault
				})

			for _, version := range test.written {
				g.DeferNextReconcileUntilCacheUpToDate(node, podKind, version)
			}

			for range 2 {
				before := called

				result, err := g.Reconcile(t.Context(), request(node))
				if !errors.Is(err, test.fault) {
					t.Errorf("error %v, want %v", err, test.fault)
				}

				check.EqualIn(t, "the reconcile waits", test.behind, result.RequeueAfter == staleCacheDelay)
				check.EqualIn(t, "the reconciler was called", !test.behind && test.fault == nil, called > before)
			}

			before := called

			if _, err := g.Reconcile(t.Context(), request(other)); err != nil || called != before+1 {
				t.Errorf("another object waits: %v", err)
			}

			if kept := len(g.written); kept != 0 && !test.behind && test.fault == nil {
				t.Errorf("%d records are kept, and nothing is waited for", kept)
			}

			g.ClearConsistencyStore(client.ObjectKeyFromObject(node), node.UID)

			check.EqualIn(t, "records of a deleted object", 0, len(g.written))
		})
	}
}

// With the feature gate ReconcilerRateLimiting on, Cluster API's controller delays a reconcile until the cache is up to date. With the gate
// off it does not, so the guard does the waiting itself.
func TestClusterAPIWaitsForTheCacheOnlyIfRateLimitingGateIsEnabled(t *testing.T) {
	g := newGuard(nil, nil)
	built := newGuard(nil, nil)

	if got := g.Deferrer(built); got != built {
		t.Errorf("%T, and Cluster API's controller waits", got)
	}

	check.NoError(t, feature.MutableGates.Set("ReconcilerRateLimiting=false"))

	t.Cleanup(func() {
		check.NoError(t, feature.MutableGates.Set("ReconcilerRateLimiting=true"))
	})

	if got := g.Deferrer(built); got != g {
		t.Errorf("%T, and Cluster API's controller waits for nothing", got)
	}
}
