// SPDX-License-Identifier: Apache-2.0

// Package retry caps the backoff of failed reconciles. All providers use it.
//
// The work queue's own backoff grows to about 16 minutes, and Cluster API's controller builder overrides custom rate
// limiters. No watch reports that an API server or an RBAC permission is back, so recovery would take that long.
package retry

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Capped wraps a reconciler and retries its failures within a fixed limit. Errors still reach controller-runtime, which
// logs and counts them.
type Capped struct {
	reconcile.Reconciler

	limit time.Duration
	queue atomic.Pointer[queue]
}

// Within wraps a reconciler so that failures are retried within limit. The controller must watch [Capped.Source].
func Within(limit time.Duration, reconciler reconcile.Reconciler) *Capped {
	return &Capped{Reconciler: reconciler, limit: limit}
}

// Source captures the controller's queue. It emits no events.
func (c *Capped) Source() source.Source {
	return source.Func(func(_ context.Context, q queue) error {
		c.queue.Store(&q)

		return nil
	})
}

// Reconcile calls the wrapped reconciler. A RequeueAfter returned together with an error lowers the limit for that retry.
// Terminal errors without one are not retried: a watch reports the user's fix.
func (c *Capped) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	result, err := c.Reconciler.Reconcile(ctx, req)

	switch {
	case err == nil:
		return result, nil
	case result.RequeueAfter > 0:
		c.requeue(req, min(c.limit, result.RequeueAfter))
	case !errors.Is(err, reconcile.TerminalError(nil)):
		c.requeue(req, c.limit)
	}

	return ctrl.Result{Priority: result.Priority}, err
}

// requeue relies on the queue merging duplicates: it keeps the earlier time and the higher priority.
func (c *Capped) requeue(req ctrl.Request, delay time.Duration) {
	q := c.queue.Load()
	if q == nil {
		return
	}

	if byPriority, ok := (*q).(priorityqueue.PriorityQueue[reconcile.Request]); ok {
		byPriority.AddWithOpts(priorityqueue.AddOpts{After: delay, Priority: new(handler.LowPriority)}, req)
	} else {
		(*q).AddAfter(req, delay)
	}
}
