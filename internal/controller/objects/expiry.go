// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"time"

	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// UnlessExpired calls write, which lets a disruption begin, only while the safety check that permits it is recent.
// checked is the time of that check's oldest read. It returns expiry.ErrExpired, or cancels write, once that is too
// old.
func UnlessExpired(ctx context.Context, c clock.PassiveClock, checked time.Time, write func(context.Context) error) error {
	now := c.Now()
	if err := expiry.Check(checked, now); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, expiry.Limit-expiry.Age(checked, now))
	defer cancel()

	return write(ctx)
}
