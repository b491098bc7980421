// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// Controllers that wait for Longhorn must use their cache, and list its objects from the API server only to permit a
// deletion. The test runs the benchmark that counts those requests, with 10 volumes. In CI, test/integration/longhorn
// checks that waiting needs no lists.
func TestWaitingControllersMakeNoLonghornListRequests(t *testing.T) {
	tier.OnlyLong(t)
	t.Parallel()

	g := NewWithT(t)

	results, err := measureStorageReads(t.Context(), sizes{volumes: 10, storageRounds: 1, storageWait: 5 * time.Second})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(results).To(HaveLen(11))
	g.Expect(named(results, "10 volumes: lists while waiting").measured).To(BeZero())
	g.Expect(named(results, "10 volumes: lists to permit a deletion").measured).To(BeNumerically(">=", 3))
}
