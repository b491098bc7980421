// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

var (
	waitsForEviction = blocked(storage.ReasonReplicaOnNode).evictable()
	noNodeLeft       = blocked(storage.ReasonNoNodeLeft).notEvictable()
	noOtherCopy      = blocked(storage.ReasonNoHealthyReplicaElsewhere).notEvictable()
)

// With the default strategy, Evict, a node is deleted only once its replicas have moved. An evictable verdict blocks
// only until Longhorn has moved the data, and a notEvictable one means that an eviction cannot succeed. The verdict is
// for node a, of the nodes a, b and c. volumeOn adds the detached volume "data" with a healthy replica on each listed
// node. reporting expects a text in the message or a warning.
func TestDeleteWithEvictionWaitsForReplicasToMove(t *testing.T) {
	stranded := blocked(storage.ReasonReplicaStranded).notEvictable()
	rebuilds := blocked(storage.ReasonWaitingForRebuild).evictable()

	clonedFrom := func(on string) change {
		return func(c *cluster) {
			source := c.replica(on).Name
			all(volume("clone", "b"), replica("b", func(r *longhorn.Replica) { r.Spec.LinkedCloneSource = source }))(c)
		}
	}

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"no data":                {given{volumeOn("b c"), attachedTo("a")}, allowed()},
		"no shard":               {given{sharded("b c", parity(1)), attachedTo("a")}, allowed()},
		"no data, faulted":       {given{volumeOn("b c"), attachedTo("a"), faulted, expanding}, allowed()},
		"no data, busy":          {given{volumeOn("b c"), attachedTo("a"), expanding}, blocked(storage.ReasonVolumeBusy).evictable()},
		"a replica must move":    {given{volumeOn("a b")}, waitsForEviction.reporting("must move to another node\n")},
		"it is being copied":     {given{volumeOn("a b c"), wantsReplicas(2), attachedTo("b"), rebuiltToPercent("c", 47)}, waitsForEviction.reporting("(40% copied)")}, // rounded down
		"copied but not removed": {given{volumeOn("a b c"), wantsReplicas(2)}, waitsForEviction},
		"busy and movable":       {given{volumeOn("a b"), expanding}, blocked(storage.ReasonVolumeBusy).evictable()},
		"busy and not movable":   {given{volumeOn("a b c"), expanding}, noNodeLeft},
		"faulted":                {given{volumeOn("a b"), faulted}, blocked(storage.ReasonVolumeFaulted).notEvictable()},
		"strict-local":           {given{volumeOn("a"), strictLocal}, blocked(storage.ReasonStrictLocal).notEvictable().reporting(`{"dataLocality":"disabled"}}'` + "\n")},
		"strategy None":          {given{volumeOn("a"), strategy("None")}, allowed()},
		"one of two cannot move": {given{volume("x", "a b"), volume("y", "a b c")}, blocked(storage.ReasonNoNodeLeft, storage.ReasonReplicaOnNode).notEvictable().reporting("1 volume blocks node a: y:")},
		"both can move":          {given{volume("y", "a b"), volume("x", "a c")}, waitsForEviction.reporting("2 volumes block node a: x:")},
		"only one has data here": {given{volume("x", "a b"), volume("y", "b c"), attachedTo("a")}, waitsForEviction.reporting("1 volume blocks node a: x:")},

		"manager down":            {given{volumeOn("a b"), longhornNotReady("a", "ManagerPodDown")}, blocked(storage.ReasonStorageNotReady).notEvictable().reporting("repair its pod")},
		"manager missing":         {given{volumeOn("a b"), longhornNotReady("a", "ManagerPodMissing")}, blocked(storage.ReasonStorageNotReady).notEvictable()},
		"rebuilds disabled":       {given{volumeOn("a b"), rebuildsDisabled}, blocked(storage.ReasonRebuildLimitZero).notEvictable()},
		"source of a clone":       {given{volumeOn("a b"), clonedFrom("a")}, blocked(storage.ReasonLinkedCloneSource).notEvictable()},
		"the clone reads another": {given{volumeOn("a b"), clonedFrom("b")}, waitsForEviction},

		"drained with the only copy":  {given{volumeOn("a"), noInstanceManager("a")}, stranded.reporting("uncordon node a")},
		"drained with another copy":   {given{volumeOn("a b"), noInstanceManager("a")}, waitsForEviction},
		"detached, owner drained":     {given{volumeOn("a"), ownedBy("c"), noInstanceManager("c")}, stranded.reporting("uncordon node c")},
		"attached, owner drained":     {given{volumeOn("a"), attachedTo("b"), ownedBy("c"), noInstanceManager("c")}, waitsForEviction},
		"detached, owner down":        {given{volumeOn("a"), ownedBy("c"), noInstanceManager("c"), nodeDown("c")}, waitsForEviction},
		"detached, owner works":       {given{volumeOn("a"), ownedBy("c")}, waitsForEviction},
		"local replica has no disk":   {given{volumeOn("a"), attachedTo("c"), unscheduledReplicaPinnedTo("c")}, blocked(storage.ReasonLocalReplicaUnscheduled).notEvictable()},
		"another replica has no disk": {given{volumeOn("a"), attachedTo("c"), unscheduledReplica}, waitsForEviction},
		"local replica, copy started": {given{volumeOn("a b"), wantsReplicas(1), attachedTo("c"), rebuildingOn("b"), unscheduledReplicaPinnedTo("c")}, waitsForEviction},
		"local replica, copy done":    {given{volumeOn("a b"), wantsReplicas(1), attachedTo("c"), unscheduledReplicaPinnedTo("c")}, waitsForEviction},
		"local replica, own failed":   {given{volumeOn("a b"), attachedTo("c"), replicaFailedOn("a"), unscheduledReplicaPinnedTo("c")}, rebuilds},

		"failed here, replaceable":     {given{volumeOn("a b"), replicaFailedOn("a")}, rebuilds},
		"failed here, not replaceable": {given{volumeOn("a b c"), replicaFailedOn("a")}, allowed().reporting("stays degraded")},
		"failed here, replaced":        {given{volumeOn("a b c"), wantsReplicas(2), replicaFailedOn("a")}, allowed()},
		"failed here, replaced, busy":  {given{volumeOn("a b c"), wantsReplicas(2), replicaFailedOn("a"), expanding}, blocked(storage.ReasonVolumeBusy).evictable()},
		"failed here, volume healthy":  {given{volumeOn("a b"), replicaFailedOn("a"), robustness("healthy")}, allowed()},
		"failed here, other unusable":  {given{volumeOn("a b"), replicaFailedOn("a"), cordoned("b")}, blocked(storage.ReasonReplicaNodeUnschedulable).notEvictable()},
	})
}

// A volume that was never attached holds no data. Its replica is evicted from the deleted node a if that is possible.
// Any obstacle to the eviction causes only a warning, instead of blocking the deletion.
func TestNeverAttachedVolumeOnlyWarnsOnDeletionIfItsReplicaCannotMove(t *testing.T) {
	const warning = "was never attached and loses an empty replica"

	unused := all(volumeOn("a b"), replicaEmptyOn("a"), replicaEmptyOn("b"))

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"its replica moves":        {given{unused}, waitsForEviction},
		"attached for eviction":    {given{unused, attachedTo("b")}, waitsForEviction},
		"WaitHealthy":              {given{unused, waitHealthy}, allowed().reporting(warning)},
		"strict-local":             {given{unused, strictLocal}, allowed().reporting(warning)},
		"faulted":                  {given{unused, faulted}, allowed().reporting(warning)},
		"busy":                     {given{unused, expanding}, allowed().reporting(warning)},
		"a replica has no disk":    {given{unused, unscheduledReplica}, allowed().reporting(warning)},
		"a disk was removed":       {given{unused, diskless("b")}, allowed().reporting(warning)},
		"a disk is not ready":      {given{unused, diskConditions("b", notReady(""))}, allowed().reporting(warning)},
		"a node is down":           {given{unused, nodeDown("b")}, allowed().reporting(warning)},
		"no instance manager runs": {given{unused, noInstanceManager("b")}, allowed().reporting(warning)},
	})
}

// Nothing is evicted under the strategy WaitHealthy, or from a node that is down. The deletion then needs healthy
// replicas on other nodes: as many as a reboot under WaitHealthy, and one for a node that is down, unless the user
// accepts the loss. The verdict is for node a, of the nodes a, b and c. volumeOn adds the detached volume "data" with a
// healthy replica on each listed node.
func TestDeleteWithoutEvictionNeedsEnoughReplicas(t *testing.T) {
	degraded := blocked(storage.ReasonVolumeDegraded).notEvictable()

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"enough replicas":            {given{waitHealthy, volumeOn("a b c")}, allowed()},
		"too few":                    {given{waitHealthy, volumeOn("a b c"), replicaFailedOn("c")}, degraded},
		"replacement is registering": {given{waitHealthy, volumeOn("a b c"), nodeDeleted("c"), unregisteredWithDiskLabel("d", "config")}, degraded.reporting("add a disk on d")},
		"minimum 0 keeps last copy":  {given{waitHealthy, volumeOn("a"), minHealthy(0)}, noOtherCopy},
		"sharded":                    {given{waitHealthy, sharded("a b c", parity(1))}, allowed()},
		"sharded, second loss":       {given{waitHealthy, sharded("a b c", parity(1)), nodeDown("b")}, blocked(storage.ReasonShardGroupNotTolerant).notEvictable()},

		"down, one other copy":       {given{nodeDown("a"), volumeOn("a b c"), replicaFailedOn("c")}, allowed()},
		"down, only its engine":      {given{nodeDown("a"), volumeOn("b"), attachedTo("a"), expanding}, allowed()},
		"down, last copy":            {given{nodeDown("a"), volumeOn("a")}, noOtherCopy.reporting("bring the node back, or accept the loss")},
		"down, other Node deleted":   {given{nodeDown("a"), volumeOn("a b"), nodeDeleted("b")}, noOtherCopy.reporting("bring the node back")},
		"down, other copy unusable":  {given{nodeDown("a"), volumeOn("a b"), cordoned("b")}, blocked(storage.ReasonReplicaNodeUnschedulable).notEvictable().reporting("uncordon node b")},
		"down, sharded":              {given{nodeDown("a"), sharded("a b c", parity(1)), shardFailed("a")}, allowed()},
		"loss accepted":              {given{nodeDown("a"), volumeOn("a"), acceptLoss("other,data")}, allowed().reporting("loss of its data on this node was accepted")},
		"another loss accepted":      {given{nodeDown("a"), volumeOn("a"), acceptLoss("true")}, noOtherCopy},
		"accepted, but data movable": {given{volumeOn("a"), acceptLoss("data")}, waitsForEviction},
		"accepted, but nothing lost": {given{nodeDown("a"), volumeOn("a b"), acceptLoss("data")}, allowed()},
	})
}

// Node a may be deleted only if each backing image on it has a ready copy on another usable node, or its loss is
// accepted. Otherwise the deletion waits for an eviction to copy the image (copied), or for the user if none can
// (stuck).
func TestDeletionProtectsTheLastCopyOfABackingImage(t *testing.T) {
	copied := blocked(storage.ReasonBackingImageOnNode).evictable()
	stuck := blocked(storage.ReasonBackingImageOnNode).notEvictable()

	here := backingImageOn("a", "ready")
	scheduled := func(size int64) change {
		return diskStatus("a", func(d *longhorn.DiskStatus) { d.ScheduledBackingImage = map[string]int64{"base": size} })
	}

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"only copy":             {given{here}, copied.reporting("base: is a backing image that must be copied")},
		"only scheduled":        {given{scheduled(gib)}, copied},
		"not on this node":      {given{backingImageOn("b", "ready"), nodeDown("b")}, allowed()},
		"another copy":          {given{here, backingImageOn("b", "ready")}, allowed()},
		"other copy incomplete": {given{here, backingImageOn("b", "in-progress")}, copied},
		"other disk unknown":    {given{here, backingImageOn("z", "ready")}, copied},
		"other node down":       {given{here, backingImageOn("b", "ready"), nodeDown("b")}, copied},
		"other node disrupted":  {given{here, backingImageOn("b", "ready"), disrupted("b")}, copied},
		"too large":             {given{here, scheduled(100 * gib)}, stuck.reporting("copy or delete it")},
		"WaitHealthy":           {given{here, waitHealthy}, stuck},
		"loss accepted":         {given{here, nodeDown("a"), acceptLoss("base")}, allowed().reporting("was accepted")},
	})
}

// The user gives up the replica on a, because no node is left for it. Then the other two fail.
func TestConsentToLoseAReplicaDoesNotCoverTheLastCopy(t *testing.T) {
	before := given{volumeOn("a b c")}.build()
	offer := storage.OfferLoss(consents.DataLoss, "m", before.state().Delete, before.request)
	accepted := before.request.WithAnnotations(consenttest.Accepting(offer, "m"))

	check.Contains(t, offer, "[data:replica]")
	check.Equal(t, true, before.state().Delete(accepted).OK())

	after := given{volumeOn("a b c"), replicaFailedOn("b"), replicaFailedOn("c"), cordoned("b"), cordoned("c")}.build()
	check.Equal(t, false, after.state().Delete(accepted).OK())

	again := storage.OfferLoss(consents.DataLoss, "m", after.state().Delete, accepted)
	check.Contains(t, again, "[data]")
	check.Equal(t, true, after.state().Delete(after.request.WithAnnotations(consenttest.Accepting(again, "m"))).OK())
}
