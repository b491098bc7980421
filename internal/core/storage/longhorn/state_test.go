// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var incomplete = unknown(storage.ReasonDataIncomplete)

func cached(c *cluster)     { c.Cached = true }
func dump(c *cluster)       { c.Dump = true }
func noVolumes(c *cluster)  { c.Volumes = nil }
func noReplicas(c *cluster) { c.Replicas = nil }
func noEngines(c *cluster)  { c.Engines = nil }

func TestStorageChecksExplainAbsentOrUnreadableLonghorn(t *testing.T) {
	for name, test := range map[string]struct {
		state       *longhorn.State
		want        outcome
		eviction    storage.Eviction // for a deletion
		mayHoldData bool
	}{
		"not installed":   {state: longhorn.NotInstalled(), want: allowed(storage.ReasonNotInstalled), eviction: storage.EvictionNotNeeded},
		"unreadable":      {state: longhorn.Unreadable(errors.New("forbidden")), want: unknown(storage.ReasonUnreadable), eviction: storage.EvictionInfeasible, mayHoldData: true},
		"unknown version": {state: longhorn.UnknownVersion("v9"), want: unknown(storage.ReasonUnknownVersion), eviction: storage.EvictionInfeasible, mayHoldData: true},
	} {
		t.Run(name, func(t *testing.T) {
			request := given{}.build().request
			_, message := test.state.Unavailable()

			checkVerdict(t, test.want.reporting(message), test.state.Reboot(request))
			test.want.eviction = test.eviction
			checkVerdict(t, test.want.reporting(message), test.state.Delete(request))

			check.EqualIn(t, "Installed", false, test.state.Installed())
			check.EqualIn(t, "HoldsData", test.mayHoldData, test.state.HoldsData("a"))
		})
	}
}

func TestMissingLonghornObjectsMakeTheStorageCheckUnknown(t *testing.T) {
	noShardGroups := func(c *cluster) { c.ShardGroups = nil }

	checkNodeA(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"engine":                   {given{volumeOn("a b"), attachedTo("b"), noEngines}, incomplete.reporting("engines.longhorn.io")},
		"volume":                   {given{volumeOn("a b"), noVolumes}, incomplete.reporting("volume data of replica replica-0")},
		"volume of another node":   {given{volumeOn("b"), noVolumes}, allowed()},
		"Longhorn node":            {given{volumeOn("a b"), withoutLonghornNode("a")}, incomplete.reporting("nodes.longhorn.io")},
		"shard":                    {given{sharded("a b c", parity(1)), func(c *cluster) { c.Shards = c.Shards[:2] }}, incomplete.reporting("shards.longhorn.io")},
		"shard group":              {given{sharded("a b c", parity(1)), noShardGroups}, incomplete.reporting("shard group or volume of shard shard-a")},
		"shard group of an engine": {given{sharded("b c", parity(1)), attachedTo("a"), noShardGroups}, incomplete.reporting("shardgroups.longhorn.io")},
		"shards need no engine":    {given{sharded("a b c", parity(1)), attachedTo("a"), noEngines}, allowed()},

		"unknown outranks blocked": {
			given{volumeOn("a b"), attachedTo("b"), noEngines, volume("single", "a")},
			unknown(storage.ReasonDataIncomplete, storage.ReasonOnlyReplicaOnNode).reporting("2 volumes block"),
		},
	})
}

func TestStorageCheckDetectsObjectsMissingFromALonghornDump(t *testing.T) {
	inState := func(state string) change { return edit(func(v *longhorn.Volume) { v.Status.State = state }) }
	scheduled := func(name string) change {
		return diskStatus("c", func(d *longhorn.DiskStatus) { d.ScheduledReplica = map[string]int64{name: gib} })
	}

	// Check a reboot of node a. It holds no replica, so the check can fail only because objects are missing from the dump.
	checkNodeA(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"complete":               {given{dump, volumeOn("b c"), scheduled("replica-1")}, allowed()},
		"complete with shards":   {given{dump, sharded("b c", parity(1)), scheduled("shard-c")}, allowed()},
		"no Kubernetes Nodes":    {given{dump, func(c *cluster) { c.KubernetesNodes = nil }}, incomplete.reporting("the Kubernetes Nodes")},
		"no Longhorn nodes":      {given{dump, func(c *cluster) { c.Nodes = nil }}, incomplete.reporting("lacks nodes.longhorn.io")},
		"no instance managers":   {given{dump, func(c *cluster) { c.InstanceManagers = nil }}, incomplete.reporting("instancemanagers.longhorn.io")},
		"one Kubernetes Node":    {given{dump, withoutKubeNode("c")}, incomplete.reporting("Kubernetes Node c")},
		"a deleted Node":         {given{dump, deleted("c")}, allowed()},
		"one Longhorn node":      {given{dump, volumeOn("c"), withoutLonghornNode("c")}, incomplete.reporting("Longhorn node c")},
		"a Node without storage": {given{dump, unregistered("d", "")}, allowed()},

		"no volume status":      {given{dump, volumeOn("c"), inState("")}, incomplete.reporting("status of volume data")},
		"a new volume":          {given{dump, volumeOn("c"), emptyOn("c"), inState("")}, allowed()},
		"no replicas":           {given{dump, volumeOn("c"), noReplicas}, incomplete.reporting("replicas.longhorn.io of volume data")},
		"none yet":              {given{dump, volumeOn("c"), noReplicas, inState("creating")}, allowed()},
		"none any more":         {given{dump, volumeOn("c"), noReplicas, edit(func(v *longhorn.Volume) { v.DeletionTimestamp = later })}, allowed()},
		"no shards":             {given{dump, sharded("b c", parity(1)), func(c *cluster) { c.Shards = nil }}, incomplete.reporting("shards.longhorn.io of volume data")},
		"a scheduled replica":   {given{dump, volumeOn("b"), scheduled("other")}, incomplete.reporting("scheduled on node c")},
		"stale on a down node":  {given{dump, volumeOn("b"), scheduled("other"), down("c")}, allowed()},
		"no replica at all":     {given{dump, scheduled("other"), down("c")}, incomplete.reporting("scheduled on node c")},
		"live lists may dangle": {given{volumeOn("b"), scheduled("other")}, allowed()},
	})
}

func TestNodeWithAReplicaHoldsDataEvenAfterItsDeletion(t *testing.T) {
	state := given{volumeOn("b"), attachedTo("a"), volume("next", "c"), volume("last", "b"), attachedTo("c"), deleted("b")}.build().state()

	check.Equal(t, "b", state.Nodes()[1].Name)

	for node, want := range map[string]bool{"a": false, "b": true, "c": true, "z": false} {
		check.Equal(t, want, state.HoldsData(node))
	}
}

func TestStorageVerdictNamesTheBlockingVolumeAndItsPVC(t *testing.T) {
	claimed := edit(func(v *longhorn.Volume) {
		v.Status.KubernetesStatus.Namespace, v.Status.KubernetesStatus.PVCName = "db", "pg"
	})
	c := given{
		volumeOn("a b c"), wantsReplicas(2), attachedTo("b"), rebuilding("c"), claimed,
		volume("other", "b c"), attachedTo("a"), rebuilding("c"), volume("another", "b c"), attachedTo("a"), rebuilding("c"),
	}.build()
	verdict := c.state().Delete(c.request)

	checkVerdict(t, waitsForEviction.reporting("1 volume blocks node a: claim db/pg (volume data): its data must move"), verdict)

	check.EqualIn(t, "progress of the blocking volume alone", rebuildPercent, verdict.Progress)
	check.EqualIn(t, "volumes that use the node", 3, len(verdict.Volumes))
}

func TestDeletionMayStartOnlyIfItIsAllowedOrEvictionIsFeasible(t *testing.T) {
	for verdict, want := range map[*storage.Verdict]bool{
		{Result: storage.ResultOK}: true,
		{Result: storage.ResultBlocked, Eviction: storage.EvictionFeasible}:   true,
		{Result: storage.ResultBlocked, Eviction: storage.EvictionInfeasible}: false,
		{}: false,
	} {
		check.EqualIn(t, fmt.Sprint(*verdict), want, verdict.MayStart())
	}
}
