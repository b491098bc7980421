// SPDX-License-Identifier: Apache-2.0

// Package fairqueue keeps the reconciles of one namespace from taking all workers of a controller, as they would while
// they wait for a server that does not respond.
package fairqueue

import (
	"maps"
	"slices"
	"sync"

	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Options returns controller options that let one namespace reconcile concurrency objects at once. The controller has
// twice that many workers, so that some are left for other namespaces.
func Options(concurrency int) controller.Options {
	workers := 2 * concurrency

	return controller.Options{
		MaxConcurrentReconciles: workers,
		NewQueue: func(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request] {
			all := priorityqueue.New(name, func(o *priorityqueue.Opts[reconcile.Request]) {
				o.Log = ctrl.Log.WithValues("controller", name)
				o.RateLimiter = limiter
			})

			return &queue{
				PriorityQueue: all, free: workers, running: map[string]int{}, waiting: map[string]*backlog{}, reserved: map[reconcile.Request]bool{},
			}
		},
	}
}

// queue gives a namespace another worker only while it has fewer than are free, so even several slow ones leave some.
type queue struct {
	priorityqueue.PriorityQueue[reconcile.Request]

	mu   sync.Mutex
	free int

	// A namespace has a backlog only while it may have no further worker. The end of any reconcile may change that.
	running map[string]int
	waiting map[string]*backlog

	// reserved has the requests that have left a backlog. They count as running, so that no later request takes their worker.
	reserved map[reconcile.Request]bool
}

// GetWithPriority returns the next request whose namespace may have a worker.
func (q *queue) GetWithPriority() (reconcile.Request, int, bool) {
	for {
		request, priority, shutdown := q.PriorityQueue.GetWithPriority()
		if shutdown || q.admit(request, priority) {
			return request, priority, shutdown
		}
	}
}

// admit reports whether the request may run now. If not, it moves it from the queue to its namespace's backlog.
func (q *queue) admit(request reconcile.Request, priority int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.reserved[request] {
		delete(q.reserved, request)

		return true
	}

	namespace := request.Namespace

	if q.takeWorker(namespace) {
		return true
	}

	if q.waiting[namespace] == nil {
		q.waiting[namespace] = &backlog{priorities: map[reconcile.Request]int{}, byPriority: map[int][]reconcile.Request{}}
	}

	q.waiting[namespace].add(request, priority)
	q.PriorityQueue.Done(request)

	return false
}

// takeWorker gives the namespace another worker and returns true, unless it already uses as many as are still free.
func (q *queue) takeWorker(namespace string) bool {
	if q.running[namespace] >= q.free {
		return false
	}

	q.running[namespace]++
	q.free--

	return true
}

// Done frees a worker, and queues one waiting request of each namespace that may now have it.
func (q *queue) Done(request reconcile.Request) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.PriorityQueue.Done(request)
	q.free++

	if q.running[request.Namespace]--; q.running[request.Namespace] == 0 {
		delete(q.running, request.Namespace)
	}

	for namespace, waiting := range q.waiting {
		if !q.takeWorker(namespace) {
			continue
		}

		next, priority := waiting.take()
		q.reserved[next] = true
		q.AddWithOpts(priorityqueue.AddOpts{Priority: &priority}, next)

		if len(waiting.priorities) == 0 {
			delete(q.waiting, namespace)
		}
	}
}

// backlog holds each request once, in the order of the priority queue.
type backlog struct {
	priorities map[reconcile.Request]int
	byPriority map[int][]reconcile.Request
}

func (b *backlog) add(request reconcile.Request, priority int) {
	if before, waits := b.priorities[request]; !waits || priority > before {
		b.priorities[request] = priority
		b.byPriority[priority] = append(b.byPriority[priority], request)
	}
}

// take removes the next request of a non-empty backlog. It skips the old entry of a request whose priority has risen.
func (b *backlog) take() (reconcile.Request, int) {
	for {
		priority := slices.Max(slices.Collect(maps.Keys(b.byPriority)))
		request := b.byPriority[priority][0]

		if b.byPriority[priority] = b.byPriority[priority][1:]; len(b.byPriority[priority]) == 0 {
			delete(b.byPriority, priority)
		}

		if current, waits := b.priorities[request]; waits && current == priority {
			delete(b.priorities, request)

			return request, priority
		}
	}
}
