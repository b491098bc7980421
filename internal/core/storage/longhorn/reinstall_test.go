// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func diskWiped(on string) change { return diskConditions(on, notReady("DiskFilesystemChanged")) }

// newDisk makes Longhorn accept another file system in place of the node's disk.
func newDisk(on string) change {
	return diskStatus(on, func(d *longhorn.DiskStatus) { d.UUID = on + "/new" })
}

func reinstalled(on string) change {
	return node(on, func(n *longhorn.Node) { n.Annotations.PreviousDisks = on + "/disk" })
}

func offlineRebuilding(value string) change {
	return editVolume(func(v *longhorn.Volume) { v.Spec.OfflineRebuilding = value })
}

// recovery names the objects that a longhorn.Recovery changes. A disk is NODE/NAME.
type recovery struct {
	StartsRebuildOf, EndsRebuildOf, DeletesReplica, ForgetsDisk, ClearsPreviousDisksOf string
	Pending                                                                            bool // until all of that has taken effect
}

func plannedRecovery(g given) recovery {
	plan := g.build().state().PlanRecovery()
	got := recovery{Pending: plan.Pending}

	for _, v := range plan.Rebuild {
		got.StartsRebuildOf += v.Name
	}

	for _, v := range plan.Rebuilt {
		got.EndsRebuildOf += v.Name
	}

	for _, r := range plan.Replicas {
		got.DeletesReplica += r.Name
	}

	for _, d := range plan.Disks {
		got.ForgetsDisk += d.Node + "/" + d.Disk
	}

	for node, remaining := range plan.PreviousDisks {
		got.ClearsPreviousDisksOf += node + remaining
	}

	return got
}

// Node a was reinstalled, and its annotation lists its previous disk. If that disk is now empty, the recovery deletes
// the lost replica and clears the disk's UUID (ForgetsDisk), but only if a current status shows another copy. It then
// rebuilds a degraded, detached volume and removes the annotation (ClearsPreviousDisksOf). Pending means that it has
// not finished. volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestRecoveryOfAReinstalledNodeDeletesALostReplicaOnlyIfAnotherCopyExists(t *testing.T) {
	const replicaOnA = "replica-0"

	threeReplicas := all(volumeOn("a b c"), offlineRebuilding("ignored"))
	reinstalledEmpty := all(reinstalled("a"), diskWiped("a"))
	rebuildStartedByIchor := editVolume(func(v *longhorn.Volume) { v.Annotations.Rebuild = "true" })
	unidentified := diskStatus("a", func(d *longhorn.DiskStatus) { *d = longhorn.DiskStatus{} })

	for name, test := range map[string]struct {
		given given
		want  recovery
	}{
		// Another copy exists, so a lost replica is deleted. Once none is left, the annotation is removed.
		"empty disk":          {given{threeReplicas, reinstalledEmpty}, recovery{DeletesReplica: replicaOnA, ForgetsDisk: "a/disk", Pending: true}},
		"attached":            {given{threeReplicas, attachedTo("b"), replicaFailedOn("a"), reinstalledEmpty}, recovery{DeletesReplica: replicaOnA, ForgetsDisk: "a/disk", Pending: true}},
		"never attached":      {given{volumeOn("a b"), replicaEmptyOn("a"), replicaEmptyOn("b"), reinstalledEmpty}, recovery{DeletesReplica: replicaOnA, ForgetsDisk: "a/disk", Pending: true}},
		"added again by hand": {given{threeReplicas, reinstalled("a"), newDisk("a")}, recovery{DeletesReplica: replicaOnA, Pending: true}},
		"records are removed": {given{volumeOn("b c"), reinstalled("a"), newDisk("a")}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"a replica is missing": {
			given{volumeOn("b c"), wantsReplicas(3), offlineRebuilding("ignored"), reinstalled("a"), newDisk("a")}, recovery{StartsRebuildOf: "data", ClearsPreviousDisksOf: "a", Pending: true},
		},
		"disk kept its data":   {given{threeReplicas, reinstalled("a")}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"but missed writes":    {given{threeReplicas, replicaFailedOn("a"), reinstalled("a")}, recovery{StartsRebuildOf: "data", ClearsPreviousDisksOf: "a", Pending: true}},
		"disk is not readable": {given{volumeOn("a b"), reinstalled("a"), diskConditions("a", notReady("NoDiskInfo"))}, recovery{Pending: true}},
		"disk is unidentified": {given{volumeOn("a b"), reinstalled("a"), unidentified}, recovery{Pending: true}},

		// Nothing is deleted unless this very disk was reinstalled, and its node has reported for long enough.
		"not reinstalled":       {given{threeReplicas, diskWiped("a")}, recovery{}},
		"another disk was":      {given{volumeOn("a b"), diskWiped("a"), node("a", func(n *longhorn.Node) { n.Annotations.PreviousDisks = "other" })}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"the Node is gone":      {given{threeReplicas, reinstalledEmpty, nodeDeleted("a")}, recovery{}},
		"the node is not ready": {given{threeReplicas, reinstalledEmpty, nodeDown("a")}, recovery{Pending: true}},
		"its manager is new":    {given{threeReplicas, reinstalledEmpty, managerReadyFor("a", time.Second)}, recovery{Pending: true}},

		// No other usable copy is known, so the replica stays.
		"only replica":          {given{volumeOn("a"), reinstalledEmpty}, recovery{Pending: true}},
		"only replica, failed":  {given{volumeOn("a"), replicaFailedOn("a"), reinstalledEmpty}, recovery{Pending: true}},
		"only replica, empty":   {given{volumeOn("a"), replicaEmptyOn("a"), reinstalledEmpty}, recovery{Pending: true}},
		"only replica, later":   {given{volumeOn("a"), reinstalled("a"), newDisk("a")}, recovery{Pending: true}},
		"the other has failed":  {given{volumeOn("a b"), replicaFailedOn("b"), reinstalledEmpty}, recovery{Pending: true}},
		"the other is wiped":    {given{volumeOn("a b"), diskWiped("b"), reinstalledEmpty}, recovery{Pending: true}},
		"the other is down":     {given{volumeOn("a b"), nodeDown("b"), reinstalledEmpty}, recovery{Pending: true}},
		"the status is too old": {given{volumeOn("a b"), attachedTo("c"), managerDown("c"), reinstalledEmpty}, recovery{Pending: true}},

		// Ichor starts no rebuild that the user has turned off, or that Longhorn's own setting covers. It ends its rebuild
		// once the volume has as many replicas as the nodes allow.
		"volume opts out": {given{threeReplicas, offlineRebuilding("disabled"), replicaFailedOn("a"), reinstalled("a")}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"setting is on":   {given{threeReplicas, setting("offline-replica-rebuilding", "true"), replicaFailedOn("a"), reinstalled("a")}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"rebuilding":      {given{volumeOn("b c"), wantsReplicas(3), rebuildStartedByIchor}, recovery{Pending: true}},
		"too few nodes":   {given{threeReplicas, wantsReplicas(20), rebuildStartedByIchor}, recovery{EndsRebuildOf: "data"}},
		"rebuilt":         {given{threeReplicas, rebuildStartedByIchor}, recovery{EndsRebuildOf: "data"}},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, plannedRecovery(test.given))
		})
	}
}

// A replica on a wiped or replaced disk is no copy, so node a must wait if it relies on one. The message gives the
// commands that delete such replicas and clear the disk's UUID. If the disk had a volume's last replica, it names that
// volume instead.
func TestReplicaOnAWipedOrReplacedDiskBlocksARebootOrDeletionAndNamesTheRemedy(t *testing.T) {
	var (
		changed        = blocked(storage.ReasonDiskChanged)
		deleteReplicas = "kubectl -n longhorn-system delete replicas.longhorn.io -l longhorndiskuuid=b/disk"
		forgetDisk     = ` && kubectl -n longhorn-system patch nodes.longhorn.io b --subresource=status --type=merge -p '{"status":{"diskStatus":{"disk":{"diskUUID":""}}}}'`
	)

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"wiped":            {given{volumeOn("a b"), diskWiped("b")}, changed.reporting(deleteReplicas + forgetDisk)},
		"wiped, failed":    {given{volumeOn("a b"), attachedTo("a"), replicaFailedOn("b"), diskWiped("b")}, changed.reporting(deleteReplicas + forgetDisk)},
		"added again":      {given{volumeOn("a b"), newDisk("b")}, changed.reporting(deleteReplicas + "\n")},
		"Ichor recovers":   {given{volumeOn("a b"), diskWiped("b"), reinstalled("b")}, changed.reporting("wait for Ichor to remove")},
		"a last replica":   {given{volumeOn("a b"), volume("only", "b"), diskWiped("b")}, changed.reporting("last replica on it: only\n")},
		"other is deleted": {given{volumeOn("b c"), volume("own", "a b"), diskWiped("b"), nodeDeleted("c")}, changed.reporting("last replica on it: data\n")},
		"on the own node":  {given{volumeOn("a"), newDisk("a")}, changed.reporting("last replica on it: data\n")},
		"not needed":       {given{volumeOn("a b"), diskWiped("a")}, allowed()},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"Longhorn evicts nothing from it": {given{volumeOn("a b"), newDisk("a")}, changed.notEvictable().reporting("longhorndiskuuid=a/disk")},
	})
}
