// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// The deletion of node a evicts its replica, which needs a destination that Longhorn's scheduler would accept. If one
// exists, the deletion waits for the eviction, and otherwise it reports that no node is left. volumeOn adds the
// detached volume "data" with a healthy replica on each listed node. Of the nodes a, b and c, only c is free, unless a
// case says otherwise.
func TestReplicaEvictionNeedsAnEligibleNode(t *testing.T) {
	twoReplicas := volumeOn("a b")
	shareNodes := setting("replica-soft-anti-affinity", "true")
	separateDisks := setting("replica-disk-soft-anti-affinity", "false")
	nodeAffinity := func(value string) change {
		return editVolume(func(v *longhorn.Volume) { v.Spec.ReplicaSoftAntiAffinity = value })
	}
	v2 := all(editVolume(func(v *longhorn.Volume) { v.Spec.DataEngine = "v2" }),
		manager("b", func(m *longhorn.InstanceManager) { m.Spec.DataEngine = "v2" }),
		manager("c", func(m *longhorn.InstanceManager) { m.Spec.DataEngine = "v2" }))
	blockDisk := diskSpec("c", func(d *longhorn.DiskSpec) { d.Type = "block" })

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"all nodes have a replica": {given{volumeOn("a b c")}, noNodeLeft.reporting("add a storage node, lower its numberOfReplicas, or set")},
		"no other node":            {given{onlyNodes("a"), volumeOn("a")}, noNodeLeft.reporting("add a storage node\n")},
		"down":                     {given{twoReplicas, nodeDown("c")}, noNodeLeft},
		"cordoned":                 {given{twoReplicas, cordoned("c")}, noNodeLeft},
		"disrupted":                {given{twoReplicas, disrupted("c")}, noNodeLeft},
		"scheduling disabled":      {given{twoReplicas, schedulingDisabled("c")}, noNodeLeft},
		"evicting":                 {given{twoReplicas, evicting("c")}, noNodeLeft},
		"unschedulable":            {given{twoReplicas, node("c", func(n *longhorn.Node) { n.Status.Conditions = unschedulable() })}, noNodeLeft},
		"disk disabled":            {given{twoReplicas, diskDisabled("c")}, noNodeLeft},
		"disk not ready":           {given{twoReplicas, diskConditions("c", notReady(""))}, noNodeLeft},
		"no instance manager":      {given{twoReplicas, noInstanceManager("c")}, noNodeLeft},

		"V1 volume, block disk":         {given{twoReplicas, blockDisk}, noNodeLeft},
		"V2 volume, file system":        {given{twoReplicas, v2}, noNodeLeft},
		"V2 volume, block disk":         {given{twoReplicas, v2, blockDisk}, waitsForEviction},
		"V2 volume, V1 rebuilds off":    {given{twoReplicas, v2, blockDisk, setting("concurrent-replica-rebuild-per-node-limit", `{"v1":"0"}`)}, waitsForEviction},
		"V2 volume, V2 rebuilds off":    {given{twoReplicas, v2, blockDisk, setting("concurrent-replica-rebuild-per-node-limit", `{"v2":"0"}`)}, blocked(storage.ReasonRebuildLimitZero).notEvictable()},
		"a failed replica needs a disk": {given{addNodes("d"), volumeOn("a b c"), replicaFailedOn("b"), diskDisabled("b")}, noNodeLeft},
		"an evicted replica needs one":  {given{addNodes("d"), volumeOn("a b c"), evicting("b")}, noNodeLeft},
		"a lost replica needs one":      {given{addNodes("d"), volumeOn("a b c"), nodeDown("b")}, noNodeLeft},

		"replicas may share a node":     {given{volumeOn("a b c"), shareNodes}, waitsForEviction},
		"the volume allows it":          {given{volumeOn("a b c"), nodeAffinity("enabled")}, waitsForEviction},
		"the volume forbids it":         {given{volumeOn("a b c"), shareNodes, nodeAffinity("disabled")}, noNodeLeft},
		"they may not share a disk":     {given{volumeOn("a b c"), shareNodes, separateDisks}, noNodeLeft},
		"the node has a second disk":    {given{volumeOn("a b c"), shareNodes, separateDisks, addDisk("c", "second")}, waitsForEviction},
		"shards never share a node":     {given{sharded("a b c", parity(1)), shareNodes}, noNodeLeft},
		"a shard moves to a spare node": {given{addNodes("d"), sharded("a b c", parity(1))}, waitsForEviction},
	})
}

// The deletion of node a evicts its replica, and node c is the only possible destination. It must match the volume's
// tag selectors, region and zone, and the zone anti-affinity. If not, the verdict names the mismatch. inZone takes a
// node, its region and its zone.
func TestEvictionRespectsTagsAndTopology(t *testing.T) {
	var (
		tags     = blocked(storage.ReasonTagMismatch).notEvictable()
		topology = blocked(storage.ReasonTopologyMismatch).notEvictable()
	)

	twoReplicas := all(volumeOn("a b"), inZone("b", "east", "one"), inZone("c", "east", "two"))
	wantsNode := editVolume(func(v *longhorn.Volume) { v.Spec.NodeSelector = []string{"fast"} })
	wantsDisk := editVolume(func(v *longhorn.Volume) { v.Spec.DiskSelector = []string{"ssd", "nvme"} })
	taggedNode := node("c", func(n *longhorn.Node) { n.Spec.Tags = []string{"fast"} })
	taggedDisk := func(tags ...string) change { return diskSpec("c", func(d *longhorn.DiskSpec) { d.Tags = tags }) }
	requiresRegionAndZone := func(region, zone string) change {
		return editVolume(func(v *longhorn.Volume) {
			v.Spec.TopologyRequirement = []longhorn.TopologyTerm{{Region: region, Zone: zone}}
		})
	}
	separateZones := setting("replica-zone-soft-anti-affinity", "false")
	reserveTagged := setting("allow-empty-node-selector-volume", "false")

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"node tag missing":          {given{twoReplicas, wantsNode}, tags},
		"one disk tag missing":      {given{twoReplicas, wantsDisk, taggedDisk("ssd")}, tags},
		"all tags match":            {given{twoReplicas, wantsNode, wantsDisk, taggedNode, taggedDisk("nvme", "ssd")}, waitsForEviction},
		"no selector, tagged node":  {given{twoReplicas, taggedNode}, waitsForEviction},
		"tagged nodes are reserved": {given{twoReplicas, taggedNode, reserveTagged}, tags},
		"untagged nodes are not":    {given{twoReplicas, reserveTagged}, waitsForEviction},

		"required zone":      {given{twoReplicas, requiresRegionAndZone("", "two")}, waitsForEviction},
		"required region":    {given{twoReplicas, requiresRegionAndZone("east", "")}, waitsForEviction},
		"wrong zone":         {given{twoReplicas, requiresRegionAndZone("east", "one")}, topology},
		"wrong region":       {given{twoReplicas, requiresRegionAndZone("west", "two")}, topology},
		"an unused zone":     {given{twoReplicas, separateZones}, waitsForEviction},
		"all zones are used": {given{twoReplicas, separateZones, inZone("c", "east", "one")}, blocked(storage.ReasonZoneAntiAffinity).notEvictable()},
	})
}

// The deletion of node a evicts its replica to node c. The volume's size must fit in the disk's unreserved space, and
// its data must leave more than a quarter of the disk free. Each disk has 100 GiB. Each volume has 10 GiB, of which 1
// is used, and one of two data shards takes 5.
func TestReplicaEvictionNeedsFreeSpaceOnAnotherNode(t *testing.T) {
	noSpace := blocked(storage.ReasonNoSpace).notEvictable()

	twoReplicas := volumeOn("a b")
	reservedGiB := func(on string, size int64) change {
		return diskSpec(on, func(d *longhorn.DiskSpec) { d.StorageReserved = size * gib })
	}
	availableGiBOnC := func(size int64) change {
		return diskStatus("c", func(d *longhorn.DiskStatus) { d.StorageAvailable = size * gib })
	}
	needsSSD := editVolume(func(v *longhorn.Volume) { v.Spec.DiskSelector = []string{"ssd"} })

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"fits exactly":         {given{twoReplicas, reservedGiB("c", 90)}, waitsForEviction},
		"too much reserved":    {given{twoReplicas, reservedGiB("c", 91)}, noSpace.reporting("add capacity")},
		"over-provisioning":    {given{twoReplicas, reservedGiB("c", 95), setting("storage-over-provisioning-percentage", "200")}, waitsForEviction},
		"enough stays free":    {given{twoReplicas, availableGiBOnC(27)}, waitsForEviction},
		"too little stays":     {given{twoReplicas, availableGiBOnC(26)}, noSpace},
		"disk under pressure":  {given{twoReplicas, diskConditions("c", unschedulable())}, noSpace},
		"scheduled space adds": {given{twoReplicas, volume("second", "a b"), reservedGiB("c", 85)}, blocked(storage.ReasonNoSpace, storage.ReasonReplicaOnNode).notEvictable().reporting("second: does not fit")},
		"used space adds":      {given{twoReplicas, volume("second", "a b"), availableGiBOnC(27)}, blocked(storage.ReasonNoSpace, storage.ReasonReplicaOnNode).notEvictable().reporting("second: does not fit")},
		"a shard is smaller":   {given{addNodes("d"), sharded("a b c", parity(1)), reservedGiB("d", 95)}, waitsForEviction},

		"the emptiest disk is used first": {
			given{addNodes("d"), reservedGiB("c", 85), diskSpec("c", func(d *longhorn.DiskSpec) { d.Tags = []string{"ssd"} }), twoReplicas, volume("second", "a b"), needsSSD},
			waitsForEviction,
		},
	})
}
