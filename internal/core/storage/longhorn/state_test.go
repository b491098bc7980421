// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const incomplete = "unknown DataIncomplete"

func noVolumes(c *cluster)  { c.Volumes = nil }
func noReplicas(c *cluster) { c.Replicas = nil }
func noEngines(c *cluster)  { c.Engines = nil }

func TestStorageChecksExplainAbsentOrUnreadableLonghorn(t *testing.T) {
	for name, test := range map[string]struct {
		state          *longhorn.State
		reboot, delete string
		holdsData      bool
	}{
		"not installed":   {longhorn.NotInstalled(), "ok LonghornNotInstalled", "ok LonghornNotInstalled", false},
		"unreadable":      {longhorn.Unreadable(errors.New("forbidden")), "unknown LonghornUnreadable", "unknown LonghornUnreadable Infeasible", true},
		"unknown version": {longhorn.UnknownVersion("v9"), "unknown LonghornVersionUnknown", "unknown LonghornVersionUnknown Infeasible", true},
	} {
		t.Run(name, func(t *testing.T) {
			request := given{}.build().request
			_, message := test.state.Unavailable()

			verdictCase{want: test.reboot, text: message}.expect(t, test.state.Reboot(request))
			verdictCase{want: test.delete, text: message}.expect(t, test.state.Delete(request))

			check.EqualIn(t, "Installed", false, test.state.Installed())
			check.EqualIn(t, "HoldsData", test.holdsData, test.state.HoldsData("a"))
		})
	}
}

func TestMissingLonghornObjectsMakeTheStorageCheckUnknown(t *testing.T) {
	noShardGroups := func(c *cluster) { c.ShardGroups = nil }

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"engine":                   {given{data("a b"), attached("b"), noEngines}, incomplete, "engines.longhorn.io"},
		"volume":                   {given{data("a b"), noVolumes}, incomplete, "volume data of replica replica-0"},
		"volume of another node":   {given{data("b"), noVolumes}, "ok", ""},
		"Longhorn node":            {given{data("a b"), withoutLonghornNode("a")}, incomplete, "nodes.longhorn.io"},
		"shard":                    {given{sharded("a b c", 1), func(c *cluster) { c.Shards = c.Shards[:2] }}, incomplete, "shards.longhorn.io"},
		"shard group":              {given{sharded("a b c", 1), noShardGroups}, incomplete, "shard group or volume of shard shard-a"},
		"shard group of an engine": {given{sharded("b c", 1), attached("a"), noShardGroups}, incomplete, "shardgroups.longhorn.io"},
		"shards need no engine":    {given{sharded("a b c", 1), attached("a"), noEngines}, "ok", ""},

		"unknown outranks blocked": {
			given{data("a b"), attached("b"), noEngines, volume("single", "a")}, incomplete + " OnlyReplicaOnNode", "2 volumes block",
		},
	})
}

func TestStorageCheckDetectsObjectsMissingFromALonghornDump(t *testing.T) {
	dump := func(c *cluster) { c.Dump = true }
	inState := func(state string) change { return edit(func(v *longhorn.Volume) { v.Status.State = state }) }
	scheduled := func(name string) change {
		return diskStatus("c", func(d *longhorn.DiskStatus) { d.ScheduledReplica = map[string]int64{name: gib} })
	}

	// Check a reboot of node a. It holds no replica, so the check can fail only because objects are missing from the dump.
	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"complete":               {given{dump, data("b c"), scheduled("replica-1")}, "ok", ""},
		"complete with shards":   {given{dump, sharded("b c", 1), scheduled("shard-c")}, "ok", ""},
		"no Kubernetes Nodes":    {given{dump, func(c *cluster) { c.KubernetesNodes = nil }}, incomplete, "the Kubernetes Nodes"},
		"no Longhorn nodes":      {given{dump, func(c *cluster) { c.Nodes = nil }}, incomplete, "lacks nodes.longhorn.io"},
		"no instance managers":   {given{dump, func(c *cluster) { c.InstanceManagers = nil }}, incomplete, "instancemanagers.longhorn.io"},
		"one Kubernetes Node":    {given{dump, withoutKubeNode("c")}, incomplete, "Kubernetes Node c"},
		"a deleted Node":         {given{dump, deleted("c")}, "ok", ""},
		"one Longhorn node":      {given{dump, data("c"), withoutLonghornNode("c")}, incomplete, "Longhorn node c"},
		"a Node without storage": {given{dump, unregistered("d", "")}, "ok", ""},

		"no volume status":      {given{dump, data("c"), inState("")}, incomplete, "status of volume data"},
		"a new volume":          {given{dump, data("c"), empty("c"), inState("")}, "ok", ""},
		"no replicas":           {given{dump, data("c"), noReplicas}, incomplete, "replicas.longhorn.io of volume data"},
		"none yet":              {given{dump, data("c"), noReplicas, inState("creating")}, "ok", ""},
		"none any more":         {given{dump, data("c"), noReplicas, edit(func(v *longhorn.Volume) { v.DeletionTimestamp = later })}, "ok", ""},
		"no shards":             {given{dump, sharded("b c", 1), func(c *cluster) { c.Shards = nil }}, incomplete, "shards.longhorn.io of volume data"},
		"a scheduled replica":   {given{dump, data("b"), scheduled("other")}, incomplete, "scheduled on node c"},
		"stale on a down node":  {given{dump, data("b"), scheduled("other"), down("c")}, "ok", ""},
		"no replica at all":     {given{dump, scheduled("other"), down("c")}, incomplete, "scheduled on node c"},
		"live lists may dangle": {given{data("b"), scheduled("other")}, "ok", ""},
	})
}

func TestNodesHoldDataEvenAfterTheirDeletion(t *testing.T) {
	state := given{data("b"), attached("a"), volume("next", "c"), volume("last", "b"), attached("c"), deleted("b")}.build().state()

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
		data("a b c"), wants(2), attached("b"), rebuilding("c"), claimed,
		volume("other", "b c"), attached("a"), rebuilding("c"), volume("another", "b c"), attached("a"), rebuilding("c"),
	}.build()
	verdict := c.state().Delete(c.request)

	verdictCase{want: moves, text: "1 volume blocks node a: claim db/pg (volume data): its data must move"}.expect(t, verdict)

	if verdict.Progress != 47 || len(verdict.Volumes) != 3 {
		t.Errorf("got progress %d and %d volumes, want 47 from the blocking volume alone and 3", verdict.Progress, len(verdict.Volumes))
	}

	for verdict, want := range map[*storage.Verdict]bool{
		{Result: storage.ResultOK}: true,
		{Result: storage.ResultBlocked, Eviction: storage.EvictionFeasible}:   true,
		{Result: storage.ResultBlocked, Eviction: storage.EvictionInfeasible}: false,
		{}: false,
	} {
		if verdict.MayStart() != want {
			t.Errorf("MayStart of %+v is %t", verdict, !want)
		}
	}
}
