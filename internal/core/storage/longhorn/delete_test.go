// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	moves  = "blocked ReplicaOnNode Feasible"
	noNode = "blocked NoNodeLeft Infeasible"
	noCopy = "blocked NoHealthyReplicaElsewhere Infeasible"
)

func TestDeleteWithEvictionWaitsForReplicasToMove(t *testing.T) {
	const stranded, rebuilds = "blocked ReplicaStranded Infeasible", "blocked WaitingForRebuild Feasible"

	ownedBy := func(name string) change { return edit(func(v *longhorn.Volume) { v.Status.OwnerID = name }) }
	clonedFrom := func(on string) change {
		return func(c *cluster) {
			source := c.replica(on).Name
			all(volume("clone", "b"), replica("b", func(r *longhorn.Replica) { r.Spec.LinkedCloneSource = source }))(c)
		}
	}

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"no data":                {given{data("b c"), attached("a")}, "ok", ""},
		"no shard":               {given{sharded("b c", 1), attached("a")}, "ok", ""},
		"no data, faulted":       {given{data("b c"), attached("a"), faulted, expanding}, "ok", ""},
		"no data, busy":          {given{data("b c"), attached("a"), expanding}, "blocked VolumeBusy Feasible", ""},
		"a replica must move":    {given{data("a b")}, moves, "must move to another node\n"},
		"it is being copied":     {given{data("a b c"), wants(2), attached("b"), rebuilding("c")}, moves, "(40% copied)"},
		"copied but not removed": {given{data("a b c"), wants(2)}, moves, ""},
		"busy and movable":       {given{data("a b"), expanding}, "blocked VolumeBusy Feasible", ""},
		"busy and not movable":   {given{data("a b c"), expanding}, noNode, ""},
		"faulted":                {given{data("a b"), faulted}, "blocked VolumeFaulted Infeasible", ""},
		"strict-local":           {given{data("a"), strictLocal}, "blocked StrictLocal Infeasible", "or delete it\n"},
		"strategy None":          {given{data("a"), strategy("None")}, "ok", ""},
		"one of two cannot move": {given{volume("x", "a b"), volume("y", "a b c")}, "blocked NoNodeLeft ReplicaOnNode Infeasible", "1 volume blocks node a: y:"},
		"both can move":          {given{volume("y", "a b"), volume("x", "a c")}, moves, "2 volumes block node a: x:"},
		"only one has data here": {given{volume("x", "a b"), volume("y", "b c"), attached("a")}, moves, "1 volume blocks node a: x:"},

		"manager down":            {given{data("a b"), longhornNotReady("a", "ManagerPodDown")}, "blocked StorageNotReady Infeasible", "repair its pod"},
		"manager missing":         {given{data("a b"), longhornNotReady("a", "ManagerPodMissing")}, "blocked StorageNotReady Infeasible", ""},
		"rebuilds disabled":       {given{data("a b"), rebuildsDisabled}, "blocked RebuildLimitZero Infeasible", ""},
		"source of a clone":       {given{data("a b"), clonedFrom("a")}, "blocked LinkedCloneSource Infeasible", ""},
		"the clone reads another": {given{data("a b"), clonedFrom("b")}, moves, ""},

		"drained with the only copy":  {given{data("a"), noInstanceManager("a")}, stranded, "uncordon node a"},
		"drained with another copy":   {given{data("a b"), noInstanceManager("a")}, moves, ""},
		"detached, owner drained":     {given{data("a"), ownedBy("c"), noInstanceManager("c")}, stranded, "uncordon node c"},
		"attached, owner drained":     {given{data("a"), attached("b"), ownedBy("c"), noInstanceManager("c")}, moves, ""},
		"detached, owner down":        {given{data("a"), ownedBy("c"), noInstanceManager("c"), down("c")}, moves, ""},
		"detached, owner works":       {given{data("a"), ownedBy("c")}, moves, ""},
		"local replica has no disk":   {given{data("a"), attached("c"), unscheduled("c")}, "blocked LocalReplicaUnscheduled Infeasible", ""},
		"another replica has no disk": {given{data("a"), attached("c"), unscheduled("")}, moves, ""},
		"local replica, copy started": {given{data("a b"), wants(1), attached("c"), rebuilding("b"), unscheduled("c")}, moves, ""},
		"local replica, copy done":    {given{data("a b"), wants(1), attached("c"), unscheduled("c")}, moves, ""},
		"local replica, own failed":   {given{data("a b"), attached("c"), failed("a"), unscheduled("c")}, rebuilds, ""},

		"failed here, replaceable":     {given{data("a b"), failed("a")}, rebuilds, ""},
		"failed here, not replaceable": {given{data("a b c"), failed("a")}, "ok", "stays degraded"},
		"failed here, replaced":        {given{data("a b c"), wants(2), failed("a")}, "ok", ""},
		"failed here, replaced, busy":  {given{data("a b c"), wants(2), failed("a"), expanding}, "blocked VolumeBusy Feasible", ""},
		"failed here, volume healthy":  {given{data("a b"), failed("a"), robustness("healthy")}, "ok", ""},
		"failed here, other unusable":  {given{data("a b"), failed("a"), cordoned("b")}, "blocked ReplicaNodeUnschedulable Infeasible", ""},
	})
}

func TestNeverAttachedVolumeOnlyWarnsOnDeletionIfItsReplicaCannotMove(t *testing.T) {
	const warning = "was never attached and loses an empty replica"

	unused := all(data("a b"), empty("a"), empty("b"))

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"its replica moves":        {given{unused}, moves, ""},
		"attached for eviction":    {given{unused, attached("b")}, moves, ""},
		"WaitHealthy":              {given{unused, waitHealthy}, "ok", warning},
		"strict-local":             {given{unused, strictLocal}, "ok", warning},
		"faulted":                  {given{unused, faulted}, "ok", warning},
		"busy":                     {given{unused, expanding}, "ok", warning},
		"a replica has no disk":    {given{unused, unscheduled("")}, "ok", warning},
		"a disk was removed":       {given{unused, diskless("b")}, "ok", warning},
		"a disk is not ready":      {given{unused, diskConditions("b", notReady(""))}, "ok", warning},
		"a node is down":           {given{unused, down("b")}, "ok", warning},
		"no instance manager runs": {given{unused, noInstanceManager("b")}, "ok", warning},
	})
}

func TestDeleteWithoutEvictionNeedsEnoughReplicas(t *testing.T) {
	const degraded = "blocked VolumeDegraded Infeasible"

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"enough replicas":            {given{waitHealthy, data("a b c")}, "ok", ""},
		"too few":                    {given{waitHealthy, data("a b c"), failed("c")}, degraded, ""},
		"replacement is registering": {given{waitHealthy, data("a b c"), deleted("c"), unregistered("d", "config")}, degraded, "add a disk on d"},
		"minimum 0 keeps last copy":  {given{waitHealthy, data("a"), minHealthy(0)}, noCopy, ""},
		"sharded":                    {given{waitHealthy, sharded("a b c", 1)}, "ok", ""},
		"sharded, second loss":       {given{waitHealthy, sharded("a b c", 1), down("b")}, "blocked ShardGroupNotTolerant Infeasible", ""},

		"down, one other copy":       {given{down("a"), data("a b c"), failed("c")}, "ok", ""},
		"down, only its engine":      {given{down("a"), data("b"), attached("a"), expanding}, "ok", ""},
		"down, last copy":            {given{down("a"), data("a")}, noCopy, "bring the node back, or accept the loss by adding data"},
		"down, other Node deleted":   {given{down("a"), data("a b"), deleted("b")}, noCopy, "bring the node back"},
		"down, other copy unusable":  {given{down("a"), data("a b"), cordoned("b")}, "blocked ReplicaNodeUnschedulable Infeasible", "uncordon node b"},
		"down, sharded":              {given{down("a"), sharded("a b c", 1), shardFailed("a")}, "ok", ""},
		"loss accepted":              {given{down("a"), data("a"), acceptLoss("other,data")}, "ok", "loss of its data on this node was accepted"},
		"another loss accepted":      {given{down("a"), data("a"), acceptLoss("true")}, noCopy, ""},
		"accepted, but data movable": {given{data("a"), acceptLoss("data")}, moves, ""},
		"accepted, but nothing lost": {given{down("a"), data("a b"), acceptLoss("data")}, "ok", ""},
	})
}

func TestDeletionProtectsTheLastCopyOfABackingImage(t *testing.T) {
	const copied, stuck = "blocked BackingImageOnNode Feasible", "blocked BackingImageOnNode Infeasible"

	here := image("a", "ready")
	scheduled := func(size int64) change {
		return diskStatus("a", func(d *longhorn.DiskStatus) { d.ScheduledBackingImage = map[string]int64{"base": size} })
	}

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"only copy":             {given{here}, copied, "base: is a backing image that must be copied"},
		"only scheduled":        {given{scheduled(gib)}, copied, ""},
		"not on this node":      {given{image("b", "ready"), down("b")}, "ok", ""},
		"another copy":          {given{here, image("b", "ready")}, "ok", ""},
		"other copy incomplete": {given{here, image("b", "in-progress")}, copied, ""},
		"other disk unknown":    {given{here, image("z", "ready")}, copied, ""},
		"other node down":       {given{here, image("b", "ready"), down("b")}, copied, ""},
		"other node disrupted":  {given{here, image("b", "ready"), disrupted("b")}, copied, ""},
		"too large":             {given{here, scheduled(100 * gib)}, stuck, "copy or delete it"},
		"WaitHealthy":           {given{here, waitHealthy}, stuck, ""},
		"loss accepted":         {given{here, down("a"), acceptLoss("base")}, "ok", "was accepted"},
	})
}
