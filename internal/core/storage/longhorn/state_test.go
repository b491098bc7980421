// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var incomplete = unknown(storage.ReasonDataIncomplete)

func fromCache(c *cluster)  { c.Cached = true }
func fromDump(c *cluster)   { c.Dump = true }
func noVolumes(c *cluster)  { c.Volumes = nil }
func noReplicas(c *cluster) { c.Replicas = nil }
func noEngines(c *cluster)  { c.Engines = nil }

// Without Longhorn, reboots and deletions are allowed. If Longhorn is unreadable or has an unknown version, the verdict
// is unknown, and any node may hold data. Each verdict must include the message that says why.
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

// If a Longhorn object that concerns node a is missing, such as the engine of an attached volume, safety cannot be
// evaluated. The verdict must then be unknown and name the missing object, which is also the case's name.
func TestMissingLonghornObjectsMakeTheStorageCheckUnknown(t *testing.T) {
	noShardGroups := func(c *cluster) { c.ShardGroups = nil }

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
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

// A dump of Longhorn's objects may be partial, and must not be mistaken for a safe cluster. If its objects refer to
// others that it lacks, the verdict is unknown (incomplete) and names them. Objects that may be absent in a live
// cluster too are not required. volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestStorageCheckDetectsObjectsMissingFromALonghornDump(t *testing.T) {
	inState := func(state string) change { return editVolume(func(v *longhorn.Volume) { v.Status.State = state }) }
	scheduled := func(name string) change {
		return diskStatus("c", func(d *longhorn.DiskStatus) { d.ScheduledReplica = map[string]int64{name: gib} })
	}

	// Check a reboot of node a. It holds no replica, so the check can fail only because objects are missing from the dump.
	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"complete":               {given{fromDump, volumeOn("b c"), scheduled("replica-1")}, allowed()},
		"complete with shards":   {given{fromDump, sharded("b c", parity(1)), scheduled("shard-c")}, allowed()},
		"no Kubernetes Nodes":    {given{fromDump, func(c *cluster) { c.KubernetesNodes = nil }}, incomplete.reporting("the Kubernetes Nodes")},
		"no Longhorn nodes":      {given{fromDump, func(c *cluster) { c.Nodes = nil }}, incomplete.reporting("lacks nodes.longhorn.io")},
		"no instance managers":   {given{fromDump, func(c *cluster) { c.InstanceManagers = nil }}, incomplete.reporting("instancemanagers.longhorn.io")},
		"one Kubernetes Node":    {given{fromDump, withoutKubeNode("c")}, incomplete.reporting("Kubernetes Node c")},
		"a deleted Node":         {given{fromDump, nodeDeleted("c")}, allowed()},
		"one Longhorn node":      {given{fromDump, volumeOn("c"), withoutLonghornNode("c")}, incomplete.reporting("Longhorn node c")},
		"a Node without storage": {given{fromDump, unregisteredWithDiskLabel("d", "")}, allowed()},

		"no volume status":      {given{fromDump, volumeOn("c"), inState("")}, incomplete.reporting("status of volume data")},
		"a new volume":          {given{fromDump, volumeOn("c"), replicaEmptyOn("c"), inState("")}, allowed()},
		"no replicas":           {given{fromDump, volumeOn("c"), noReplicas}, incomplete.reporting("replicas.longhorn.io of volume data")},
		"none yet":              {given{fromDump, volumeOn("c"), noReplicas, inState("creating")}, allowed()},
		"none any more":         {given{fromDump, volumeOn("c"), noReplicas, editVolume(func(v *longhorn.Volume) { v.DeletionTimestamp = later })}, allowed()},
		"no shards":             {given{fromDump, sharded("b c", parity(1)), func(c *cluster) { c.Shards = nil }}, incomplete.reporting("shards.longhorn.io of volume data")},
		"a scheduled replica":   {given{fromDump, volumeOn("b"), scheduled("other")}, incomplete.reporting("scheduled on node c")},
		"stale on a down node":  {given{fromDump, volumeOn("b"), scheduled("other"), nodeDown("c")}, allowed()},
		"no replica at all":     {given{fromDump, scheduled("other"), nodeDown("c")}, incomplete.reporting("scheduled on node c")},
		"live lists may dangle": {given{volumeOn("b"), scheduled("other")}, allowed()},
	})
}

// Node a only has a volume attached, node b has replicas but its Kubernetes Node is deleted, and node c has a replica.
// HoldsData depends only on the replicas.
func TestNodeWithAReplicaHoldsDataEvenAfterItsDeletion(t *testing.T) {
	state := given{volumeOn("b"), attachedTo("a"), volume("next", "c"), volume("last", "b"), attachedTo("c"), nodeDeleted("b")}.build().state()

	check.EqualIn(t, "the deleted Node stays listed", "b", state.Nodes()[1].Name)
	check.EqualIn(t, "only an attachment", false, state.HoldsData("a"))
	check.EqualIn(t, "replicas on a deleted Node", true, state.HoldsData("b"))
	check.EqualIn(t, "a replica", true, state.HoldsData("c"))
	check.EqualIn(t, "an unknown node", false, state.HoldsData("z"))
}

// Three volumes use node a, but only the first has a replica there. The verdict on a's deletion must name that volume
// with its claim, and report only its rebuild progress, while it still lists all three.
func TestStorageVerdictNamesTheBlockingVolumeAndItsPVC(t *testing.T) {
	claimed := editVolume(func(v *longhorn.Volume) {
		v.Status.KubernetesStatus.Namespace = "db"
		v.Status.KubernetesStatus.PVCName = "pg"
	})
	c := given{
		volumeOn("a b c"), wantsReplicas(2), attachedTo("b"), rebuiltToPercent("c", 47), claimed,
		volume("other", "b c"), attachedTo("a"), rebuildingOn("c"), volume("another", "b c"), attachedTo("a"), rebuildingOn("c"),
	}.build()
	verdict := c.state().Delete(c.request)

	checkVerdict(t, waitsForEviction.reporting("1 volume blocks node a: claim db/pg (volume data): its data must move"), verdict)

	check.EqualIn(t, "progress of the blocking volume alone", 47, verdict.Progress)
	check.EqualIn(t, "volumes that use the node", 3, len(verdict.Volumes))
}

func TestDeletionMayStartOnlyIfItIsAllowedOrEvictionIsFeasible(t *testing.T) {
	for name, test := range map[string]struct {
		verdict storage.Verdict
		want    bool
	}{
		"allowed":                {verdict: storage.Verdict{Result: storage.ResultOK}, want: true},
		"eviction is feasible":   {verdict: storage.Verdict{Result: storage.ResultBlocked, Eviction: storage.EvictionFeasible}, want: true},
		"eviction is infeasible": {verdict: storage.Verdict{Result: storage.ResultBlocked, Eviction: storage.EvictionInfeasible}},
		"zero value":             {},
	} {
		t.Run(name, func(t *testing.T) { check.Equal(t, test.want, test.verdict.MayStart()) })
	}
}
