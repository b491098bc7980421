// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"context"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Tasks runs calls that may take minutes outside the reconcile workers, at most one for each Machine.
type Tasks struct {
	mu      sync.Mutex
	stopped bool
	cancels map[client.ObjectKey]context.CancelFunc
	group   sync.WaitGroup
}

// NewTasks returns Tasks, which must be added to the manager.
func NewTasks() *Tasks { return &Tasks{cancels: map[client.ObjectKey]context.CancelFunc{}} }

// Start implements manager.Runnable. It blocks until the manager stops, then cancels all tasks and waits for them.
func (t *Tasks) Start(ctx context.Context) error {
	<-ctx.Done()

	t.mu.Lock()
	t.stopped = true

	for _, cancel := range t.cancels {
		cancel()
	}
	t.mu.Unlock()

	t.group.Wait()

	return nil
}

// Run starts a Machine's task in the background, where it outlives ctx, and then calls done with its result. It does
// nothing if the Machine already has a task, or if the manager has stopped.
func (t *Tasks) Run(ctx context.Context, machine client.ObjectKey, task func(context.Context) error, done func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.stopped || t.cancels[machine] != nil {
		return
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t.cancels[machine] = cancel

	t.group.Go(func() {
		defer cancel()

		err := task(ctx)

		t.mu.Lock()
		delete(t.cancels, machine)
		t.mu.Unlock()

		done(err)
	})
}

// Running returns the function that cancels a Machine's task, or nil if it has none.
func (t *Tasks) Running(machine client.ObjectKey) context.CancelFunc {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.cancels[machine]
}
