// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// diskOfAMountedOn makes the disk of node a ready under a second record, as after mounting it at another path.
func diskOfAMountedOn(on, name string) change {
	return node(on, func(n *longhorn.Node) {
		n.Spec.Disks[name] = longhorn.DiskSpec{Path: "/var/mnt/old", AllowScheduling: true}
		n.Status.DiskStatus[name] = longhorn.DiskStatus{UUID: "a/disk", Conditions: ready()}
	})
}

// justRebooted leaves the node's disks as they were reported before, although its manager has long been ready.
func justRebooted(on string) change {
	return all(managerReadyFor(on, time.Hour), func(c *cluster) {
		pod := find(c.InstanceManagerPods, func(p longhorn.Pod) bool { return p.Spec.NodeName == on })
		pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(c.ReadAt.Add(-20 * time.Second))
	})
}

// Node a was reinstalled with an empty disk, and its old disk is mounted elsewhere: diskOfAMountedOn takes the node and
// the new disk name. The old replicas still exist, so the recovery deletes none. It may only clear the old UUID
// (ForgetsDisk) or the node's record of previous disks. volumeOn adds the detached volume "data" with a healthy replica
// on each listed node.
func TestRecoveryKeepsTheReplicasOfAMovedDisk(t *testing.T) {
	reinstalledEmpty := all(reinstalled("a"), diskWiped("a"))
	onB := replica("a", func(r *longhorn.Replica) { r.Spec.NodeID = "b" })

	for name, test := range map[string]struct {
		given given
		want  recovery
	}{
		"under a later name":     {given{volumeOn("a"), reinstalledEmpty, diskOfAMountedOn("a", "old")}, recovery{ForgetsDisk: "a/disk", Pending: true}},
		"under an earlier name":  {given{volumeOn("a"), reinstalledEmpty, diskOfAMountedOn("a", "aaa")}, recovery{ForgetsDisk: "a/disk", Pending: true}},
		"the other is deleted":   {given{volumeOn("a b"), nodeDeleted("b"), reinstalledEmpty, diskOfAMountedOn("a", "old")}, recovery{ForgetsDisk: "a/disk", Pending: true}},
		"to another node":        {given{volumeOn("a"), reinstalledEmpty, diskOfAMountedOn("b", "old"), onB}, recovery{ForgetsDisk: "a/disk", Pending: true}},
		"to a node that is down": {given{volumeOn("a"), reinstalledEmpty, diskOfAMountedOn("b", "old"), onB, nodeDown("b")}, recovery{Pending: true}},
		"the record is cleared":  {given{volumeOn("a"), reinstalled("a"), newDisk("a"), diskOfAMountedOn("a", "old")}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, plannedRecovery(test.given))
		})
	}
}

// Right after a node reboots, Longhorn's status of its disks may predate the reboot. Ichor must not rely on it to clean
// up after a reinstall, which stays pending, or to count a replica there as a copy.
func TestDiskStatusFromBeforeARebootPermitsNoRecoveryOrDeletion(t *testing.T) {
	for name, given := range map[string]given{
		"a reinstalled disk does not count as intact": {volumeOn("a b"), reinstalled("a"), justRebooted("a")},
		"a replica on it does not count as a copy":    {volumeOn("a b"), reinstalled("a"), diskWiped("a"), justRebooted("b")},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, recovery{Pending: true}, plannedRecovery(given))
		})
	}

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{volumeOn("a b"), waitHealthy, justRebooted("b")}, statusOutdated.notEvictable().reporting("instance manager has run for a minute on node b")},
	})
}

// The disk of node a is wiped. Ichor prints the command that deletes its replicas only if a fresh, current status shows
// another copy of every volume. In all other cases that command could destroy data, so the advice differs.
func TestDeletingReplicasOfALostDiskIsAdvisedOnlyIfLiveStateShowsAnotherCopy(t *testing.T) {
	lost := all(volumeOn("a b"), diskWiped("a"))

	for name, test := range map[string]struct {
		given           given
		advice          string
		advisesDeletion bool
	}{
		"live":            {given: given{lost}, advice: "longhorndiskuuid=a/disk", advisesDeletion: true},
		"cached":          {given: given{lost, fromCache}, advice: "storage check --node a --for delete"},
		"dump":            {given: given{lost, fromDump}, advice: "storage check --node a --for delete"},
		"frozen status":   {given: given{lost, attachedTo("c"), managerDown("c")}, advice: "not running on node c"},
		"unsampled copy":  {given: given{lost, justRebooted("b")}, advice: "keep its replicas for now"},
		"a last replica":  {given: given{lost, volume("only", "a")}, advice: "last replica on it: only"},
		"moved, not lost": {given: given{lost, diskOfAMountedOn("a", "aaa")}, advice: "has moved to /var/mnt/old on node a"},
	} {
		t.Run(name, func(t *testing.T) {
			advice := strings.Join(test.given.build().state().ChangedDisks("a"), "\n")
			if !strings.Contains(advice, test.advice) || strings.Contains(advice, "delete replicas") != test.advisesDeletion {
				t.Errorf("%s: got %q", name, advice)
			}
		})
	}
}

// Node a may be erased only if each of its volumes has a complete replica on another node's ready disk, holds no data,
// or has its loss accepted. In swapped, both a and b have an unrecognized disk, so b's only replica may now be in a.
func TestHostResetNeedsOneCopyOfEachVolumeOnAnotherNode(t *testing.T) {
	lastReplica := blocked(storage.ReasonNoHealthyReplicaElsewhere)

	swapped := all(volumeOn("b"), diskWiped("a"), diskWiped("b"))

	checkNodeAOfThree(t, (*longhorn.State).Erase, map[string]verdictCase{
		"one is enough":        {given{volumeOn("a b c"), replicaFailedOn("b")}, allowed()},
		"only replica":         {given{volumeOn("a")}, lastReplica.reporting("no complete replica on another ready disk")},
		"both on the node":     {given{volumeOn("a a")}, lastReplica.reporting("data")},
		"the other goes too":   {given{volumeOn("a b"), disrupted("b")}, lastReplica.reporting("data")},
		"the other is wiped":   {given{volumeOn("a b"), diskWiped("b")}, lastReplica.reporting("data")},
		"never attached":       {given{volumeOn("a"), replicaEmptyOn("a")}, allowed()},
		"loss accepted":        {given{volumeOn("a"), acceptLoss("data")}, allowed().reporting("was accepted")},
		"sharded":              {given{sharded("a b c", parity(1)), nodeDown("b")}, blocked(storage.ReasonShardGroupNotTolerant).reporting("would lose 2 shards")},
		"may have moved here":  {given{swapped}, blocked(storage.ReasonDiskChanged).reporting("accept the loss")},
		"is not on this node":  {given{volumeOn("b"), diskWiped("b")}, allowed()},
		"is on a known disk":   {given{volumeOn("b"), replicaFailedOn("b"), diskWiped("a")}, allowed()},
		"moved, loss accepted": {given{swapped, acceptLoss("data")}, allowed().reporting("was accepted")},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{swapped}, blocked(storage.ReasonDiskChanged).notEvictable().reporting("has not identified")},
	})
}

// Longhorn salvages a failed replica by clearing its failure, although its data may be stale. The replica on b permits
// deleting or erasing node a only if it was healthy after its last failure, or an engine uses it now.
func TestSalvagedReplicaIsNoCopyUntilItHasServed(t *testing.T) {
	lastHealthyAndFailedAt := func(healthy, failed string) change {
		return replica("b", func(r *longhorn.Replica) {
			merge(r, `{"spec": {"lastHealthyAt": %q, "lastFailedAt": %q}}`, healthy, failed)
		})
	}
	failedLast := lastHealthyAndFailedAt(earlier, later)
	servedLast := lastHealthyAndFailedAt(later, earlier)

	for name, test := range map[string]struct {
		replica      change
		countsAsCopy bool
	}{
		"salvaged":            {replica: failedLast, countsAsCopy: false},
		"it has served since": {replica: servedLast, countsAsCopy: true},
		"an engine uses it":   {replica: all(failedLast, attachedTo("c")), countsAsCopy: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := given{volumeOn("a b"), test.replica, replicaFailedOn("a"), nodeDown("a")}.build()
			check.EqualIn(t, name, test.countsAsCopy, c.state().Delete(c.request).OK())
			check.EqualIn(t, name, test.countsAsCopy, c.state().Erase(c.request).OK())
		})
	}
}
