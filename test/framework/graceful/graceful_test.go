// SPDX-License-Identifier: Apache-2.0

package graceful_test

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/maesh-dev/ichor/test/framework/graceful"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// The test provokes the deadlock in controller-runtime's priority queue that package graceful works around. If the
// deadlock no longer occurs, controller-runtime has fixed it, and the package can be removed.
func TestShutdownTimeoutIsIgnoredOnlyIfTheQueueIsDeadlocked(t *testing.T) {
	tier.OnlyLong(t) // it provokes a race

	g := NewWithT(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	run := func() error {
		return graceful.Run(ctx, manager.RunnableFunc(func(context.Context) error { return context.DeadlineExceeded }))
	}

	g.Expect(run()).To(MatchError(context.DeadlineExceeded))

	g.Eventually(func() error {
		for range 100 {
			shutDownBusyQueue()
		}

		return run()
	}, "1m", "1ms").Should(Succeed())
}

func shutDownBusyQueue() {
	const workers = 4

	queue := priorityqueue.New[int]("")
	working := make(chan struct{}, workers)

	for item := range workers {
		queue.Add(item)

		go func() {
			for next, stopped := queue.Get(); !stopped; next, stopped = queue.Get() {
				queue.Done(next)
				queue.Add(next)

				select {
				case working <- struct{}{}:
				default:
				}
			}
		}()
	}

	<-working
	queue.ShutDown()
}
