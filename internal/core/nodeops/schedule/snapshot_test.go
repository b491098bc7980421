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

	check.EqualIn(t, "its upgrade", true, record.Covers("first", now.Add(time.Minute)))
	check.EqualIn(t, "an hour later", false, record.Covers("first", now.Add(time.Hour)))
	check.EqualIn(t, "another upgrade", false, record.Covers("second", now.Add(time.Minute)))
}

func TestEtcdSnapshotIsDueAccordingToItsSchedule(t *testing.T) {
	const hourly, atMidnight, onFebruary30, noSchedule = "30 * * * *", "0 0 * * *", "0 0 30 2 *", ""

	record := schedule.SnapshotRecord{}
	record.LastSuccessTime.Time = now // noon

	for cron, dueAnHourLater := range map[string]bool{hourly: true, atMidnight: false, onFebruary30: false, noSchedule: false} {
		t.Run(cron, func(t *testing.T) {
			check.EqualIn(t, "schedule "+cron, dueAnHourLater, record.Due(cron, now.Add(time.Hour)))
		})
	}
}

// The record pins the first and the latest snapshot taken for the current upgrade, so that they are kept. Scheduled
// snapshots do not change the pins, and a new upgrade replaces them. The rows are applied in order to one record.
func TestFirstAndLatestEtcdSnapshotOfTheCurrentUpgradeArePinned(t *testing.T) {
	var record schedule.SnapshotRecord

	for _, taken := range []struct {
		name, upgrade string // snapshots in the order taken; a scheduled one has no upgrade
		pinned        []string
	}{
		{name: "a"},
		{name: "b", upgrade: "first", pinned: []string{"b"}},
		{name: "c", pinned: []string{"b"}},
		{name: "d", upgrade: "first", pinned: []string{"b", "d"}},
		{name: "e", upgrade: "first", pinned: []string{"b", "e"}},
		{name: "f", upgrade: "second", pinned: []string{"f"}},
	} {
		record = record.With(taken.name, now, taken.upgrade)

		covered := taken.upgrade == "" || record.Covers(taken.upgrade, now)
		if record.Name != taken.name || !covered || !slices.Equal(record.Pinned, taken.pinned) {
			t.Errorf("after snapshot %s: got %+v, want %v pinned", taken.name, record, taken.pinned)
		}
	}
}

// The condition reports a failed snapshot, and a scheduled one that is 20 minutes late, but not yet one that is 10
// minutes late. now is noon, initialized is when etcd was bootstrapped, and the condition is evaluated at now plus
// after.
func TestFailedOrOverdueEtcdSnapshotIsReported(t *testing.T) {
	const hourly = "0 * * * *"

	var none schedule.SnapshotRecord

	taken := none.With("name", now, "")
	failed := taken
	failed.Failure = "403"

	for name, test := range map[string]struct {
		record      schedule.SnapshotRecord
		cron        string
		initialized time.Time
		after       time.Duration
		want        string
	}{
		"being taken":       {record: taken, cron: hourly, initialized: now, after: 70 * time.Minute, want: "SnapshotsCurrent"},
		"late":              {record: taken, cron: hourly, initialized: now, after: 80 * time.Minute, want: "SnapshotOverdue"},
		"no schedule":       {record: taken, initialized: now, after: 80 * time.Minute, want: "SnapshotsCurrent"},
		"failed":            {record: failed, initialized: now, want: "SnapshotFailed"},
		"the first is late": {record: none, cron: hourly, initialized: now, after: 20 * time.Minute, want: "SnapshotOverdue"},
		"no etcd yet":       {record: none, cron: hourly, after: 20 * time.Minute, want: "SnapshotsCurrent"},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, test.record.Condition(test.cron, test.initialized, now.Add(test.after)).Reason)
		})
	}
}
