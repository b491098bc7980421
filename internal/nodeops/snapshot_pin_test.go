// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"slices"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestEtcdSnapshotsBeforeAnUpgradeAreRetained(t *testing.T) {
	var record nodeops.SnapshotRecord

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
