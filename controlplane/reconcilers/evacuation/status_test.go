// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

func TestEvacuationIsReportedAsStalledAfterTheTimeout(t *testing.T) {
	const blockingVolumes = 1

	m := &memo{}
	deletions := []storage.Deletion{{Machine: "w1"}}
	deletions[0].Request.Policy.Delete.StallTimeoutSeconds = 60

	for _, test := range []struct {
		second  int64
		percent int
		stalled bool
	}{
		{second: 0, percent: 1},
		{second: 59, percent: 1},
		{second: 100, percent: 2}, // progress restarts the timeout
		{second: 160, percent: 2, stalled: true},
		{second: 9999, percent: 2, stalled: true},
		{second: 10000, percent: 3}, // and ends a stall
	} {
		decisions := []storage.DeletionDecision{{Action: storage.ActionEvict, Progress: [2]int{blockingVolumes, test.percent}}}
		m.markStalled(time.Unix(test.second, 0), deletions, decisions)

		if got := decisions[0]; got.Action != storage.ActionEvict || (got.Reason == controlplanev1.StorageEvacuationStalledReason) != test.stalled {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
