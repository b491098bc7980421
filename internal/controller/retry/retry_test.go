// SPDX-License-Identifier: Apache-2.0

package retry

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// Failures are retried within the limit although the queue would wait an hour. Terminal errors are not retried.
func TestFailuresAreRetriedWithinTheMaximumDelay(t *testing.T) {
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Hour, time.Hour)
	queues := map[string]func() queue{
		"by priority": func() queue {
			return priorityqueue.New("priority", func(o *priorityqueue.Opts[reconcile.Request]) { o.RateLimiter = limiter })
		},
		"by time": func() queue { return workqueue.NewTypedRateLimitingQueue[reconcile.Request](limiter) },
	}

	for name, newQueue := range queues {
		t.Run(name, func(t *testing.T) {
			q := newQueue()
			defer q.ShutDown()

			var fault error

			retried := Within(50*time.Millisecond, reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) { return ctrl.Result{}, fault }))

			check.NoError(t, retried.Source().Start(t.Context(), q))

			// reconciled simulates one reconcile of the named object that returns err, and updates the queue as controller-runtime would.
			reconciled := func(name string, err error) {
				t.Helper()

				req := reconcile.Request{}
				req.Name, fault = name, err
				q.Add(req)

				got, _ := q.Get()
				if got != req {
					t.Fatalf("got %v, want %v", got, req)
				}

				if _, err := retried.Reconcile(t.Context(), req); !errors.Is(err, fault) {
					t.Fatalf("got %v, want %v", err, fault)
				}

				if err != nil && !errors.Is(err, reconcile.TerminalError(nil)) {
					q.AddRateLimited(req)
				}

				q.Done(req)
			}

			reconciled("done", nil)
			reconciled("user", reconcile.TerminalError(errors.New("a fault of the inputs")))

			for range 3 {
				reconciled("failed", errors.New("no answer"))

				began := time.Now()
				got, _ := q.Get()

				if got.Name != "failed" || time.Since(began) > 10*time.Second {
					t.Fatalf("got %s after %s", got.Name, time.Since(began))
				}

				q.Done(got)
			}
		})
	}
}

func TestRequeueAfterShortensTheRetryDelay(t *testing.T) {
	q := priorityqueue.New[reconcile.Request]("sooner")
	defer q.ShutDown()
	defer time.AfterFunc(10*time.Second, q.ShutDown).Stop()

	failure := errors.New("connection refused")
	capped := Within(time.Hour, reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
		return ctrl.Result{RequeueAfter: time.Millisecond}, failure
	}))

	check.NoError(t, capped.Source().Start(t.Context(), q))

	if result, err := capped.Reconcile(t.Context(), ctrl.Request{}); !errors.Is(err, failure) || !result.IsZero() {
		t.Errorf("got %v, %v; want only the error", result, err)
	}

	if _, timedOut := q.Get(); timedOut {
		t.Error("the request was not requeued")
	}
}
