// SPDX-License-Identifier: Apache-2.0

package objects_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// A disruptive write is valid only for expiry.Limit after its safety checks ran (checked). A write that hangs is
// canceled at exactly that time, and one whose checks are already older is not sent.
func TestWriteIsCanceledWhenItsVerdictExpiresAndNotSentAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)
		checked := time.Now().Add(-time.Second)
		sent := 0

		hangs := func(ctx context.Context) error {
			sent++

			<-ctx.Done()

			return ctx.Err()
		}

		g.Expect(objects.UnlessExpired(t.Context(), clock.RealClock{}, checked, hangs)).To(MatchError(context.DeadlineExceeded))
		g.Expect(time.Since(checked)).To(Equal(expiry.Limit))

		g.Expect(objects.UnlessExpired(t.Context(), clock.RealClock{}, checked.Add(-time.Second), hangs)).To(MatchError(expiry.ErrExpired))
		g.Expect(sent).To(Equal(1))
	})
}
