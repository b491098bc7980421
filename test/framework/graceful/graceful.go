// SPDX-License-Identifier: Apache-2.0

// Package graceful runs in-process managers that tests stop while they are busy.
package graceful

import (
	"context"
	"errors"
	"runtime/pprof"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Run runs a manager until ctx ends. A shutdown that times out is an error, unless controller-runtime's own queue is the cause.
//
// In controller-runtime v0.24, the priority queue may hand an item to a worker that has just exited. It then keeps its lock forever, and
// the other workers cannot finish. Source: pkg/controller/priorityqueue, handleReadyItems.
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
