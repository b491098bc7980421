// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// An etcd restore loses the Longhorn volumes that have no healthy replica on a worker, here nodes c and d. A case with
// no current state simulates an unreachable workload cluster, so only the snapshot is known.
func TestVolumesThatAnEtcdRestoreWouldLoseAreListed(t *testing.T) {
	for name, test := range map[string]struct {
		snapshot, current given
		lost              string // the volume, or empty if none is lost
	}{
		"only on the control plane":     {snapshot: given{volumeOn("a b")}, lost: "data"},
		"one replica on a worker":       {snapshot: given{volumeOn("a b c")}},
		"only a failed one on a worker": {snapshot: given{volumeOn("a b c"), replicaFailedOn("c")}, lost: "data"},
		"never written":                 {snapshot: given{volumeOn("a"), replicaEmptyOn("a")}},
		"more shards than parity":       {snapshot: given{sharded("a b c", parity(1))}, lost: "data"},
		"as many shards as parity":      {snapshot: given{sharded("a b c", parity(2))}},
		"unchanged":                     {snapshot: given{volumeOn("a c")}, current: given{volumeOn("a c")}},
		"moved to a worker since":       {snapshot: given{volumeOn("a b")}, current: given{volumeOn("c")}, lost: "data"},
		"moved between workers since":   {snapshot: given{volumeOn("c")}, current: given{addNodes("d"), volumeOn("d")}, lost: "data"},
		"the worker is down":            {snapshot: given{volumeOn("a c")}, current: given{volumeOn("a c"), nodeDown("c")}, lost: "data"},
		"being rebuilt":                 {snapshot: given{volumeOn("a c")}, current: given{volumeOn("a c"), replicaEmptyOn("c")}, lost: "data"},
		"shard moved since":             {snapshot: given{sharded("a b c", parity(2))}, current: given{addNodes("d"), sharded("a b d", parity(2))}, lost: "data"},
		"deleted since":                 {snapshot: given{volumeOn("a b")}, current: given{}},
		"created since":                 {snapshot: given{}, current: given{volumeOn("c")}, lost: "data"},
	} {
		t.Run(name, func(t *testing.T) {
			current := longhorn.Unreadable(errors.New("no quorum"))
			if test.current != nil {
				current = test.current.build().state()
			}

			check.EqualIn(t, name, test.lost, strings.Join(test.snapshot.build().state().LostByRestore([]string{"c", "d"}, current), " "))
		})
	}
}
