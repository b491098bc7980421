// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"time"

	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// UnlessExpired calls write, which starts a disruption, unless the safety check made at checked is too old. It then
// returns expiry.ErrExpired. It also cancels a write that is still running when the check expires.
func UnlessExpired(ctx context.Context, c clock.PassiveClock, checked time.Time, write func(context.Context) error) error {
	now := c.Now()
	if err := expiry.Check(checked, now); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, expiry.Limit-expiry.Age(checked, now))
	defer cancel()

	return write(ctx)
}
