// SPDX-License-Identifier: Apache-2.0

package expiry_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// A decision may be acted on for 20 seconds after its inputs were read. It counts as expired if the time of that read
// is missing.
func TestVerdictHoldsUpToTheLimitAndNotWithoutATime(t *testing.T) {
	g := NewWithT(t)
	read := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

	g.Expect(expiry.Check(read, read.Add(20*time.Second))).To(Succeed())
	g.Expect(expiry.Check(read, read.Add(20*time.Second+time.Millisecond))).To(MatchError(expiry.ErrExpired))
	g.Expect(expiry.Check(time.Time{}, read)).To(MatchError(expiry.ErrExpired))
}
