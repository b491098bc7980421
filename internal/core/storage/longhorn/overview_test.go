// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The overview gives a volume's health, its numbers of healthy and wanted replicas or shards, and the health of each.
// volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestOverviewReportsTheHealthOfEachVolume(t *testing.T) {
	for name, test := range map[string]struct {
		given           given
		health          longhorn.Health
		healthy, wanted int
		replicas        []longhorn.Health // on nodes a, b and c
	}{
		"healthy":      {given: given{volumeOn("a b c"), attachedTo("a")}, health: longhorn.HealthHealthy, healthy: 3, wanted: 3, replicas: []longhorn.Health{"Healthy", "Healthy", "Healthy"}},
		"failed":       {given: given{volumeOn("a b"), replicaFailedOn("b")}, health: longhorn.HealthDegraded, healthy: 1, wanted: 2, replicas: []longhorn.Health{"Healthy", "Failed"}},
		"rebuilding":   {given: given{volumeOn("a b"), attachedTo("a"), rebuildingOn("b")}, health: longhorn.HealthDegraded, healthy: 1, wanted: 2, replicas: []longhorn.Health{"Healthy", "Rebuilding"}},
		"node down":    {given: given{volumeOn("a b"), nodeDown("b")}, health: longhorn.HealthDegraded, healthy: 1, wanted: 2, replicas: []longhorn.Health{"Healthy", "Unavailable"}},
		"too few":      {given: given{volumeOn("a"), wantsReplicas(2)}, health: longhorn.HealthDegraded, healthy: 1, wanted: 2, replicas: []longhorn.Health{"Healthy"}},
		"faulted":      {given: given{volumeOn("a"), replicaFailedOn("a"), robustness("faulted")}, health: longhorn.HealthFaulted, healthy: 0, wanted: 1, replicas: []longhorn.Health{"Failed"}},
		"never used":   {given: given{volumeOn("a"), replicaEmptyOn("a")}, health: longhorn.HealthEmpty, healthy: 0, wanted: 1, replicas: []longhorn.Health{"Empty"}},
		"failed shard": {given: given{sharded("a b c", parity(1)), shardFailed("c")}, health: longhorn.HealthDegraded, healthy: 2, wanted: 3, replicas: []longhorn.Health{"Healthy", "Healthy", "Failed"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := test.given.build().state().Overview().Volumes[0]
			check.EqualIn(t, name, test.health, v.Health)
			check.EqualIn(t, name, test.healthy, v.Healthy)
			check.EqualIn(t, name, test.wanted, v.Wanted)
			check.EqualIn(t, name, len(test.replicas), len(v.Replicas))

			for i, node := range []string{"a", "b", "c"}[:len(test.replicas)] {
				check.EqualIn(t, name, longhorn.ReplicaOverview{Node: node, Health: test.replicas[i]}, v.Replicas[i])
			}
		})
	}
}

func TestOverviewReportsTheStateAndReplicasOfEachNode(t *testing.T) {
	got := given{volumeOn("a b"), cordoned("a"), nodeDown("b"), evicting("c")}.build().state().Overview().Nodes
	want := []longhorn.NodeOverview{{Name: "a", Ready: true, Cordoned: true, Replicas: 1}, {Name: "b", Replicas: 1}, {Name: "c", Ready: true, Evicting: true}}

	check.Equal(t, want, got)
}
