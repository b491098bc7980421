// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// The tests in this file evict a Longhorn replica from node a. Node c is its only possible destination, unless a case adds another node.

func TestReplicaEvictionNeedsAnEligibleNode(t *testing.T) {
	two := data("a b")
	shareNodes, separateDisks := setting("replica-soft-anti-affinity", "true"), setting("replica-disk-soft-anti-affinity", "false")
	nodeAffinity := func(value string) change {
		return edit(func(v *longhorn.Volume) { v.Spec.ReplicaSoftAntiAffinity = value })
	}
	v2 := all(edit(func(v *longhorn.Volume) { v.Spec.DataEngine = "v2" }),
		manager("b", func(m *longhorn.InstanceManager) { m.Spec.DataEngine = "v2" }),
		manager("c", func(m *longhorn.InstanceManager) { m.Spec.DataEngine = "v2" }))
	blockDisk := diskSpec("c", func(d *longhorn.DiskSpec) { d.Type = "block" })

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"all nodes have a replica": {given{data("a b c")}, noNode, "add a storage node, lower its numberOfReplicas, or set"},
		"no other node":            {given{onlyNodes("a"), data("a")}, noNode, "add a storage node\n"},
		"down":                     {given{two, down("c")}, noNode, ""},
		"cordoned":                 {given{two, cordoned("c")}, noNode, ""},
		"disrupted":                {given{two, disrupted("c")}, noNode, ""},
		"scheduling disabled":      {given{two, schedulingDisabled("c")}, noNode, ""},
		"evicting":                 {given{two, evicting("c")}, noNode, ""},
		"unschedulable":            {given{two, node("c", func(n *longhorn.Node) { n.Status.Conditions = unschedulable() })}, noNode, ""},
		"disk disabled":            {given{two, diskDisabled("c")}, noNode, ""},
		"disk not ready":           {given{two, diskConditions("c", notReady(""))}, noNode, ""},
		"no instance manager":      {given{two, noInstanceManager("c")}, noNode, ""},

		"V1 volume, block disk":         {given{two, blockDisk}, noNode, ""},
		"V2 volume, file system":        {given{two, v2}, noNode, ""},
		"V2 volume, block disk":         {given{two, v2, blockDisk}, moves, ""},
		"V2 volume, V1 rebuilds off":    {given{two, v2, blockDisk, setting("concurrent-replica-rebuild-per-node-limit", `{"v1":"0"}`)}, moves, ""},
		"V2 volume, V2 rebuilds off":    {given{two, v2, blockDisk, setting("concurrent-replica-rebuild-per-node-limit", `{"v2":"0"}`)}, "blocked RebuildLimitZero Infeasible", ""},
		"a failed replica needs a disk": {given{addNodes("d"), data("a b c"), failed("b"), diskDisabled("b")}, noNode, ""},
		"an evicted replica needs one":  {given{addNodes("d"), data("a b c"), evicting("b")}, noNode, ""},
		"a lost replica needs one":      {given{addNodes("d"), data("a b c"), down("b")}, noNode, ""},

		"replicas may share a node":     {given{data("a b c"), shareNodes}, moves, ""},
		"the volume allows it":          {given{data("a b c"), nodeAffinity("enabled")}, moves, ""},
		"the volume forbids it":         {given{data("a b c"), shareNodes, nodeAffinity("disabled")}, noNode, ""},
		"they may not share a disk":     {given{data("a b c"), shareNodes, separateDisks}, noNode, ""},
		"the node has a second disk":    {given{data("a b c"), shareNodes, separateDisks, addDisk("c", "second")}, moves, ""},
		"shards never share a node":     {given{sharded("a b c", 1), shareNodes}, noNode, ""},
		"a shard moves to a spare node": {given{addNodes("d"), sharded("a b c", 1)}, moves, ""},
	})
}

func TestEvictionRespectsTagsAndTopology(t *testing.T) {
	const (
		tags     = "blocked TagMismatch Infeasible"
		topology = "blocked TopologyMismatch Infeasible"
	)

	two := all(data("a b"), inZone("b", "east", "one"), inZone("c", "east", "two"))
	wantsNode := edit(func(v *longhorn.Volume) { v.Spec.NodeSelector = []string{"fast"} })
	wantsDisk := edit(func(v *longhorn.Volume) { v.Spec.DiskSelector = []string{"ssd", "nvme"} })
	taggedNode := node("c", func(n *longhorn.Node) { n.Spec.Tags = []string{"fast"} })
	taggedDisk := func(tags ...string) change { return diskSpec("c", func(d *longhorn.DiskSpec) { d.Tags = tags }) }
	requires := func(region, zone string) change {
		return edit(func(v *longhorn.Volume) {
			v.Spec.TopologyRequirement = []longhorn.TopologyTerm{{Region: region, Zone: zone}}
		})
	}
	separateZones := setting("replica-zone-soft-anti-affinity", "false")
	reserveTagged := setting("allow-empty-node-selector-volume", "false")

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"node tag missing":          {given{two, wantsNode}, tags, ""},
		"one disk tag missing":      {given{two, wantsDisk, taggedDisk("ssd")}, tags, ""},
		"all tags match":            {given{two, wantsNode, wantsDisk, taggedNode, taggedDisk("nvme", "ssd")}, moves, ""},
		"no selector, tagged node":  {given{two, taggedNode}, moves, ""},
		"tagged nodes are reserved": {given{two, taggedNode, reserveTagged}, tags, ""},
		"untagged nodes are not":    {given{two, reserveTagged}, moves, ""},

		"required zone":      {given{two, requires("", "two")}, moves, ""},
		"required region":    {given{two, requires("east", "")}, moves, ""},
		"wrong zone":         {given{two, requires("east", "one")}, topology, ""},
		"wrong region":       {given{two, requires("west", "two")}, topology, ""},
		"an unused zone":     {given{two, separateZones}, moves, ""},
		"all zones are used": {given{two, separateZones, inZone("c", "east", "one")}, "blocked ZoneAntiAffinity Infeasible", ""},
	})
}

// A replica can be evicted only if another node has room for it. In every case the volume's size is 10 GiB, of which 1 GiB is used, and by
// default 25 GiB of each disk must stay free.
func TestReplicaEvictionNeedsFreeSpaceOnAnotherNode(t *testing.T) {
	const noSpace = "blocked NoSpace Infeasible"

	two := data("a b")
	reserved := func(on string, size int64) change {
		return diskSpec(on, func(d *longhorn.DiskSpec) { d.StorageReserved = size * gib })
	}
	available := func(size int64) change {
		return diskStatus("c", func(d *longhorn.DiskStatus) { d.StorageAvailable = size * gib })
	}
	needsSSD := edit(func(v *longhorn.Volume) { v.Spec.DiskSelector = []string{"ssd"} })

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"fits exactly":         {given{two, reserved("c", 90)}, moves, ""},
		"too much reserved":    {given{two, reserved("c", 91)}, noSpace, "add capacity"},
		"over-provisioning":    {given{two, reserved("c", 95), setting("storage-over-provisioning-percentage", "200")}, moves, ""},
		"enough stays free":    {given{two, available(27)}, moves, ""},
		"too little stays":     {given{two, available(26)}, noSpace, ""},
		"disk under pressure":  {given{two, diskConditions("c", unschedulable())}, noSpace, ""},
		"scheduled space adds": {given{two, volume("second", "a b"), reserved("c", 85)}, "blocked NoSpace ReplicaOnNode Infeasible", "second: does not fit"},
		"used space adds":      {given{two, volume("second", "a b"), available(27)}, "blocked NoSpace ReplicaOnNode Infeasible", "second: does not fit"},
		"a shard is smaller":   {given{addNodes("d"), sharded("a b c", 1), reserved("d", 95)}, moves, ""},

		"the emptiest disk is used first": {
			given{addNodes("d"), reserved("c", 85), diskSpec("c", func(d *longhorn.DiskSpec) { d.Tags = []string{"ssd"} }), two, volume("second", "a b"), needsSSD},
			moves, "",
		},
	})
}
