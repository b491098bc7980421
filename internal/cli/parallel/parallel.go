// SPDX-License-Identifier: Apache-2.0

// Package parallel spreads independent computations over the processors.
package parallel

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Map returns the result of compute for each item, in the order of the items, and joins the errors in that order. It
// calls compute concurrently, and repeats a panic in the caller's goroutine, where a server can recover from it.
func Map[T, R any](items []T, compute func(T) (R, error)) ([]R, error) {
	var (
		workers  sync.WaitGroup
		taken    atomic.Int64
		panicked atomic.Value
	)

	results := make([]R, len(items))
	errs := make([]error, len(items))

	for range min(len(items), runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panicked.Store(fmt.Sprintf("%v\n\n%s", cause, debug.Stack()))
				}
			}()

			for i := taken.Add(1) - 1; i < int64(len(items)); i = taken.Add(1) - 1 {
				results[i], errs[i] = compute(items[i])
			}
		})
	}

	workers.Wait()

	if cause := panicked.Load(); cause != nil {
		panic(cause)
	}

	return results, errors.Join(errs...)
}

// Each is Map for a computation without a result.
func Each[T any](items []T, compute func(T) error) error {
	_, err := Map(items, func(item T) (struct{}, error) { return struct{}{}, compute(item) })

	return err
}
