// SPDX-License-Identifier: Apache-2.0

package fairqueue_test

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/controller/fairqueue"
)

// workers reconcile like a controller's. Those in a namespace other than fast wait for release.
type workers struct {
	priorityqueue.PriorityQueue[reconcile.Request]

	release chan struct{}

	mu      sync.Mutex
	started map[string]int
	last    string
}

func start(t *testing.T, concurrency int) *workers {
	t.Helper()

	options := fairqueue.Options(concurrency)
	w := &workers{release: make(chan struct{}), started: map[string]int{}}
	w.PriorityQueue, _ = options.NewQueue("", nil).(priorityqueue.PriorityQueue[reconcile.Request])

	t.Cleanup(func() {
		synctest.Wait() // The priority queue can block forever if it shuts down while it hands out a request.
		w.ShutDown()
	})

	for range options.MaxConcurrentReconciles {
		go func() {
			for request, _, down := w.GetWithPriority(); !down; request, _, down = w.GetWithPriority() {
				w.mu.Lock()
				w.started[request.Namespace]++
				w.last = request.Name
				w.mu.Unlock()

				if request.Namespace != "fast" {
					<-w.release
				}

				w.Done(request)
			}
		}()
	}

	return w
}

func (w *workers) add(namespace, prefix string, count, priority int) {
	for i := range count {
		w.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: fmt.Sprint(prefix, i)}})
	}

	synctest.Wait()
}

func (w *workers) counts() map[string]int {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()

	return maps.Clone(w.started)
}

// Reconciles in the namespaces "first" and "second" block until release is closed. With a concurrency of 10, the first
// may run 10 and the second only 6, so that all 100 reconciles of "fast" still run. add takes a namespace, a name
// prefix, a number of requests and their priority; counts returns how many each namespace has started.
func TestSlowNamespacesLeaveWorkersForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)
		w := start(t, 10)

		w.add("first", "", 50, 0)
		w.add("second", "", 50, 0)
		w.add("fast", "", 100, 0)
		g.Expect(w.counts()).To(Equal(map[string]int{"first": 10, "second": 6, "fast": 100}))

		close(w.release)
		g.Expect(w.counts()).To(Equal(map[string]int{"first": 50, "second": 50, "fast": 100}))
	})
}

// The slow namespaces take all workers that they may, and never return them.
func TestThirtyBlockedNamespacesDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, 10)
		defer close(w.release)

		for i := range 30 {
			w.add(fmt.Sprint(i), "", 50, 0)
		}

		w.add("fast", "", 100, 0)
		NewWithT(t).Expect(w.counts()).To(And(HaveLen(31), HaveKeyWithValue("fast", 100)))
	})
}

// The arguments of add are the namespace, a name prefix, the number of requests and their priority. While one request
// blocks the namespace, duplicates of waiting requests merge and keep the higher priority. So "edited" runs next, and
// seven requests run in total.
func TestWaitingRequestsKeepTheirPriorityAndRunOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)
		w := start(t, 1)

		w.add("slow", "running", 1, 0)
		w.add("slow", "resync", 5, -100)
		w.add("slow", "resync", 5, -100)
		w.add("slow", "edited", 1, -100)
		w.add("slow", "edited", 1, 0)

		w.release <- struct{}{}

		g.Expect(w.counts()).To(HaveKeyWithValue("slow", 2))
		g.Expect(w.last).To(Equal("edited0"))

		close(w.release)
		g.Expect(w.counts()).To(HaveKeyWithValue("slow", 7))
	})
}

// An event during a reconcile queues its object again, which must then wait behind the objects that were already
// queued. One reconcile runs at a time, and each send on release ends it. add takes a namespace, a name prefix, a
// number of requests and their priority.
func TestBusyObjectDoesNotStarveTheOthersOfItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)
		w := start(t, 1)
		defer close(w.release)

		w.add("slow", "busy", 1, 0)

		for round := range 100 {
			w.add("slow", "waiting", 2, 0)
			w.add("slow", "busy", 1, 0)

			for _, next := range []string{"waiting0", "waiting1", "busy0"} {
				w.release <- struct{}{}

				synctest.Wait()
				g.Expect(w.last).To(Equal(next), "round %d", round)
			}
		}
	})
}

// With a concurrency of 2, more namespaces than have a worker each queue 30 requests at one of two priorities,
// and all block until release is closed. No request may be lost while it waits for its namespace's share.
func TestEveryRequestOfManyNamespacesRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, 2)
		want := map[string]int{}

		for i := range 100 {
			w.add(fmt.Sprint(i), "", 30, -(i % 2))
			want[fmt.Sprint(i)] = 30
		}

		close(w.release)
		NewWithT(t).Expect(w.counts()).To(Equal(want))
	})
}
