// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// Workers is the number of concurrent requests. It matches the manager's TalosConfig concurrency.
const Workers = 100

// Each calls do for 0 to n-1 with at most workers concurrent calls, and returns the first error.
func Each(ctx context.Context, n, workers int, do func(context.Context, int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(workers)

	for i := range n {
		if ctx.Err() != nil {
			break
		}

		group.Go(func() error { return do(ctx, i) })
	}

	return group.Wait()
}
