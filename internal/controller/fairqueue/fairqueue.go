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

// maxNamespaces is how many namespaces can be reconciled at once. Each of them has a worker of its own.
const maxNamespaces = 64

// Options returns controller options that let one namespace reconcile concurrency objects at once. Its first worker is
// its own. The others come from a shared pool of about twice that size, so that some are left for other namespaces.
func Options(concurrency int) controller.Options {
	shared := 2*concurrency - 1

	return controller.Options{
		MaxConcurrentReconciles: maxNamespaces + shared,
		NewQueue: func(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) workqueue.TypedRateLimitingInterface[reconcile.Request] {
			all := priorityqueue.New(name, func(o *priorityqueue.Opts[reconcile.Request]) {
				o.Log = ctrl.Log.WithValues("controller", name)
				o.RateLimiter = limiter
			})

			return &queue{
				PriorityQueue: all, turn: make(chan struct{}, 1), free: shared,
				running: map[string]int{}, waiting: map[string]*backlog{}, reserved: map[reconcile.Request]bool{},
			}
		},
	}
}

// queue gives a namespace a shared worker only while it has fewer workers than are free, so several slow ones leave some.
type queue struct {
	priorityqueue.PriorityQueue[reconcile.Request]

	// turn lets one worker at a time take requests, so that a backlog has them in the order of the queue.
	turn chan struct{}

	mu sync.Mutex

	// free is the number of unused workers in the shared pool.
	free int

	// A namespace has a backlog only while it may have no further worker. The end of any reconcile may change that.
	running map[string]int
	waiting map[string]*backlog

	// reserved has the requests that have left a backlog. They count as running, so that no later request takes their worker.
	reserved map[reconcile.Request]bool
}

// GetWithPriority returns the next request whose namespace may have a worker.
func (q *queue) GetWithPriority() (reconcile.Request, int, bool) {
	q.turn <- struct{}{}
	defer func() { <-q.turn }()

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

// takeWorker gives the namespace another worker if it may have one, and reports that.
func (q *queue) takeWorker(namespace string) bool {
	switch running := q.running[namespace]; {
	case running == 0 && len(q.running) < maxNamespaces: // its own
	case running > 0 && running < q.free:
		q.free--
	default:
		return false
	}

	q.running[namespace]++

	return true
}

// Done frees a worker, and queues one waiting request of each namespace that may now have it.
func (q *queue) Done(request reconcile.Request) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.PriorityQueue.Done(request)
	q.running[request.Namespace]--

	if q.running[request.Namespace] > 0 {
		q.free++
	} else {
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
