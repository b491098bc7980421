// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestPreUpgradeEtcdSnapshotCoversOnlyItsOwnUpgradeAndExpiresInAnHour(t *testing.T) {
	record := nodeops.SnapshotRecord{Upgrade: "first"}
	record.LastSuccessTime.Time = now

	for _, test := range []struct {
		upgrade string
		age     time.Duration
		want    bool
	}{{"first", time.Minute, true}, {"first", time.Hour, false}, {"second", time.Minute, false}} {
		if got := record.Covers(test.upgrade, now.Add(test.age)); got != test.want {
			t.Errorf("upgrade %s after %s: got %t", test.upgrade, test.age, got)
		}
	}
}

func TestEtcdSnapshotIsDueAccordingToItsSchedule(t *testing.T) {
	var record nodeops.SnapshotRecord

	record.LastSuccessTime.Time = now

	for schedule, want := range map[string]bool{"30 * * * *": true, "0 0 * * *": false, "0 0 30 2 *": false, "": false} {
		if got := record.Due(schedule, now.Add(time.Hour)); got != want {
			t.Errorf("schedule %q: got %t", schedule, got)
		}
	}
}
