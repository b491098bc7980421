// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"slices"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestPreUpgradeEtcdSnapshotCoversOnlyItsOwnUpgradeAndExpiresInAnHour(t *testing.T) {
	record := schedule.SnapshotRecord{Upgrade: "first"}
	record.LastSuccessTime.Time = now

	for _, test := range []struct {
		upgrade string
		age     time.Duration
		want    bool
	}{{"first", time.Minute, true}, {"first", time.Hour, false}, {"second", time.Minute, false}} {
		check.EqualIn(t, test.upgrade+" after "+test.age.String(), test.want, record.Covers(test.upgrade, now.Add(test.age)))
	}
}

func TestEtcdSnapshotIsDueAccordingToItsSchedule(t *testing.T) {
	var record schedule.SnapshotRecord

	record.LastSuccessTime.Time = now

	for cron, want := range map[string]bool{"30 * * * *": true, "0 0 * * *": false, "0 0 30 2 *": false, "": false} {
		check.EqualIn(t, "schedule "+cron, want, record.Due(cron, now.Add(time.Hour)))
	}
}

func TestEtcdSnapshotsBeforeAnUpgradeAreRetained(t *testing.T) {
	var record schedule.SnapshotRecord

	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

	for _, taken := range []struct {
		name, upgrade string
		pinned        []string
	}{
		{"a", "", nil},
		{"b", "first", []string{"b"}},
		{"c", "", []string{"b"}},
		{"d", "first", []string{"b", "d"}},
		{"e", "first", []string{"b", "e"}},
		{"f", "second", []string{"f"}},
	} {
		record = record.With(taken.name, now, taken.upgrade)

		covered := taken.upgrade == "" || record.Covers(taken.upgrade, now)
		if record.Name != taken.name || !covered || !slices.Equal(record.Pinned, taken.pinned) {
			t.Errorf("after snapshot %s: got %+v, want %v pinned", taken.name, record, taken.pinned)
		}
	}
}
