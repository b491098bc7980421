// SPDX-License-Identifier: Apache-2.0

// Package graceful runs in-process managers that tests stop while they are busy.
package graceful

import (
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// startTimeout bounds the wait for a manager's cache and webhooks.
const startTimeout = time.Minute

// Start starts a manager and waits until its cache is filled and its webhooks, if it has any, respond. The manager
// outlives ctx, and runs until stop is called.
func Start(ctx context.Context, mgr manager.Manager, hasWebhooks bool) (stop func() error, err error) {
	serves := healthz.Ping
	if hasWebhooks {
		serves = mgr.GetWebhookServer().StartedChecker()
	}

	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)

	go func() { ended <- Run(running, mgr) }()

	stop = func() error {
		cancel()

		return <-ended
	}

	if err := wait.PollUntilContextTimeout(ctx, 20*time.Millisecond, startTimeout, true, func(ctx context.Context) (bool, error) {
		return mgr.GetCache().WaitForCacheSync(ctx) && serves(nil) == nil, nil
	}); err != nil {
		return nil, errors.Join(fmt.Errorf("wait for the manager's cache and webhooks: %w", err), stop())
	}

	return stop, nil
}

// Run runs a manager until ctx ends. A shutdown that times out is an error, unless controller-runtime's own queue is the cause.
//
// In controller-runtime v0.24, the priority queue may hand an item to a worker that has just exited. It then keeps its
// lock forever, and the other workers cannot finish. Source: pkg/controller/priorityqueue, handleReadyItems.
func Run(ctx context.Context, mgr manager.Runnable) error {
	err := mgr.Start(ctx)

	if timedOut := ctx.Err() != nil && errors.Is(err, context.DeadlineExceeded); timedOut && queueIsDeadlocked() {
		return nil
	}

	return err
}

func queueIsDeadlocked() bool {
	const withStates = 2

	var dump strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&dump, withStates); err != nil {
		return false
	}

	for goroutine := range strings.SplitSeq(dump.String(), "\n\n") {
		if strings.Contains(goroutine, "[chan send") && strings.Contains(goroutine, ").handleReadyItems") {
			return true
		}
	}

	return false
}
