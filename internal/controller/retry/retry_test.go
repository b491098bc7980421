// SPDX-License-Identifier: Apache-2.0

package retry

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/controller/fairqueue"
)

type managerWith struct {
	ctrl.Manager

	options config.Controller
}

func (m managerWith) GetControllerOptions() config.Controller { return m.options }

// Cluster API's builder hands the queue its own rate limiter, which here would wait an hour. With every kind of queue,
// Within must cap the delay at 50 ms. Otherwise the queue is shut down after ten seconds, which Get reports.
func TestFailuresAreRetriedWithinTheMaximumDelay(t *testing.T) {
	tests := map[string]struct {
		manager config.Controller
		options controller.Options
	}{
		"by priority":  {},
		"by time":      {manager: config.Controller{UsePriorityQueue: new(false)}},
		"by namespace": {options: fairqueue.Options(1)},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			options := Within(50*time.Millisecond, managerWith{options: test.manager}, test.options)
			q := options.NewQueue(name, workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Hour, time.Hour))

			defer q.ShutDown()
			defer time.AfterFunc(10*time.Second, q.ShutDown).Stop()

			for range 3 {
				q.AddRateLimited(reconcile.Request{})

				request, timedOut := q.Get()
				NewWithT(t).Expect(timedOut).To(BeFalse())
				q.Done(request)
			}
		})
	}
}

func TestBackoffDoublesUpToTheLimit(t *testing.T) {
	limiter := Within(3*ConflictDelay, managerWith{}, controller.Options{}).RateLimiter

	for _, want := range []time.Duration{ConflictDelay, 2 * ConflictDelay, 3 * ConflictDelay, 3 * ConflictDelay} {
		NewWithT(t).Expect(limiter.When(reconcile.Request{})).To(Equal(want))
	}
}
