// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"time"

	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// UnlessExpired makes a write that lets a disruption begin, such as removing a deletion hook. checked is the time of
// the oldest fact that permits it. It returns expiry.ErrExpired if that is too old, and cancels the write at that age.
func UnlessExpired(ctx context.Context, c clock.PassiveClock, checked time.Time, write func(context.Context) error) error {
	now := c.Now()
	if err := expiry.Check(checked, now); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, expiry.Limit-expiry.Age(checked, now))
	defer cancel()

	return write(ctx)
}
