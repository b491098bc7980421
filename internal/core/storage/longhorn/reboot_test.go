// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

func allowStopped(c *cluster) {
	c.request.Policy.Reboot.SingleReplica = bootstrapv1.SingleReplicaAllowStopped
}

func allowStrictLocal(c *cluster) {
	c.request.Policy.Reboot.StrictLocal = bootstrapv1.StrictLocalAllowWithAcknowledgement
}

func acknowledge(names string) change {
	return annotated(bootstrapv1.AcknowledgeStrictLocalAnnotation, names)
}

// A node may reboot only if each volume that uses it has enough healthy replicas on other nodes. By default, that is
// one fewer than the volume wants, but at least one and at most two. The verdict is for node a, of the nodes a, b and
// c. volumeOn adds the detached volume "data" with a healthy replica on each listed node. reporting expects a text in
// the message or a warning.
func TestRebootNeedsHealthyReplicasElsewhere(t *testing.T) {
	threeReplicas := all(volumeOn("a b c"), attachedTo("b"))
	twoReplicas := all(volumeOn("a b"), attachedTo("b"))

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"all replicas healthy":    {given{threeReplicas}, allowed()},
		"own replica failed":      {given{threeReplicas, replicaFailedOn("a")}, allowed()},
		"own node down":           {given{threeReplicas, nodeDown("a")}, allowed()},
		"own node holds lease":    {given{threeReplicas, disrupted("a")}, allowed()},
		"rebuilding here":         {given{threeReplicas, rebuildingOn("a")}, allowed().reporting("will be interrupted")},
		"unscheduled replica":     {given{twoReplicas, wantsReplicas(3), unscheduledReplica}, blocked(storage.ReasonVolumeDegraded).reporting("check why it cannot")},
		"rebuilding elsewhere":    {given{threeReplicas, rebuiltToPercent("c", 47)}, blocked(storage.ReasonRebuildInProgress).reporting("rebuild to finish (40% copied)")}, // rounded down
		"one other failed":        {given{threeReplicas, replicaFailedOn("c")}, blocked(storage.ReasonVolumeDegraded).reporting("has 1 of 2 required healthy replicas")},
		"the only other failed":   {given{twoReplicas, replicaFailedOn("b")}, blocked(storage.ReasonNoHealthyReplicaElsewhere).reporting("wait for Longhorn to rebuild it")},
		"detached and degraded":   {given{volumeOn("a b c"), replicaFailedOn("c")}, blocked(storage.ReasonVolumeDegraded).reporting("let Longhorn rebuild it")},
		"detached, empty replica": {given{volumeOn("a b c"), replicaEmptyOn("c")}, blocked(storage.ReasonVolumeDegraded).reporting("attach it")},
		"two share another node":  {given{volumeOn("a b b")}, blocked(storage.ReasonColocatedReplicas).reporting("spread the replicas")},
		"two share this node":     {given{volumeOn("a a b")}, blocked(storage.ReasonColocatedReplicas).reporting("spread the replicas")},
		"never attached":          {given{volumeOn("a"), replicaEmptyOn("a")}, allowed()},
		"first attachment":        {given{volumeOn("a b"), attachedTo("b"), replicaEmptyOn("a"), replicaEmptyOn("b")}, blocked(storage.ReasonNoHealthyReplicaElsewhere)},
		"only an empty replica":   {given{volumeOn("a b"), replicaEmptyOn("a"), nodeDown("b")}, allowed()},
		"volume is being deleted": {given{volumeOn("a"), editVolume(func(v *longhorn.Volume) { v.DeletionTimestamp = later })}, allowed()},
		"faulted":                 {given{twoReplicas, faulted}, blocked(storage.ReasonVolumeFaulted).reporting("salvage")},
		"strategy None":           {given{volumeOn("a"), strategy("None")}, allowed()},

		"only the engine is here":           {given{volumeOn("b c"), attachedTo("a")}, allowed()},
		"only the engine is here, degraded": {given{volumeOn("b c"), attachedTo("a"), replicaFailedOn("b"), replicaFailedOn("c")}, blocked(storage.ReasonNoHealthyReplicaElsewhere)},
		"only the engine is here, faulted":  {given{volumeOn("b c"), attachedTo("a"), faulted}, allowed()},
		"only the engine is here, minimum":  {given{volumeOn("b"), attachedTo("a"), minHealthy(2)}, allowed()},
	})
}

// An urgent reboot (Repair) accepts a degraded volume. It is blocked only if it would stop the last running replica of
// a volume that is in use. The verdict is for node a, of the nodes a, b and c. volumeOn adds the detached volume "data"
// with a healthy replica on each listed node.
func TestUrgentRebootIsBlockedOnlyByTheLastHealthyReplicaOfAnAttachedVolume(t *testing.T) {
	lastReplica := blocked(storage.ReasonNoHealthyReplicaElsewhere)

	twoReplicas := all(volumeOn("a b"), attachedTo("c"))

	checkNodeAOfThree(t, (*longhorn.State).Repair, map[string]verdictCase{
		"degraded volume":             {given{volumeOn("a b c"), attachedTo("b"), replicaFailedOn("c")}, allowed()},
		"last replica":                {given{twoReplicas, replicaFailedOn("b")}, lastReplica.reporting("stop the workload")},
		"other node is disrupted":     {given{twoReplicas, disrupted("b")}, lastReplica},
		"other node runs no replica":  {given{twoReplicas, noInstanceManager("b")}, lastReplica},
		"own node runs no replica":    {given{twoReplicas, replicaFailedOn("b"), noInstanceManager("a")}, allowed()},
		"last replica, but detached":  {given{volumeOn("a b"), replicaFailedOn("b")}, allowed()},
		"last replica, strategy None": {given{twoReplicas, replicaFailedOn("b"), strategy("None")}, allowed()},
	})
}

// The reboot of node a relies on the volume's other replica, on node b. That replica counts only if its node, disk and
// instance manager work, nothing is evicting or deleting it, and the engine of an attached volume reports no error for
// it (its mode). The reason names the obstacle.
func TestRebootCountsOnlyUsableReplicas(t *testing.T) {
	noCopyElsewhere := blocked(storage.ReasonNoHealthyReplicaElsewhere)

	twoReplicas := all(volumeOn("a b"), attachedTo("c"))
	stopped := engine(func(e *longhorn.Engine) { e.Status.CurrentState = "stopped" })
	noModes := engine(func(e *longhorn.Engine) { e.Status.ReplicaModeMap = nil })
	inState := func(state string) change { return editVolume(func(v *longhorn.Volume) { v.Status.State = state }) }

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"node disrupted":      {given{twoReplicas, disrupted("b")}, blocked(storage.ReasonReplicaNodeDisrupted).reporting("operation on node b")},
		"node down":           {given{twoReplicas, nodeDown("b")}, blocked(storage.ReasonReplicaNodeNotReady).reporting("repair node b")},
		"Longhorn not ready":  {given{twoReplicas, longhornNotReady("b", "")}, blocked(storage.ReasonReplicaNodeNotReady).reporting("repair node b")},
		"node cordoned":       {given{twoReplicas, cordoned("b")}, blocked(storage.ReasonReplicaNodeUnschedulable).reporting("uncordon node b")},
		"disk not ready":      {given{twoReplicas, diskConditions("b", notReady(""))}, blocked(storage.ReasonReplicaNodeNotReady).reporting("disk of node b")},
		"disk removed":        {given{twoReplicas, diskless("b")}, blocked(storage.ReasonDiskChanged).reporting("disk of node b")},
		"no instance manager": {given{twoReplicas, noInstanceManager("b")}, blocked(storage.ReasonReplicaNodeNotReady).reporting("instance manager of node b")},
		"node evicting":       {given{twoReplicas, evicting("b")}, blocked(storage.ReasonReplicaEvicting).reporting("eviction from node b")},

		"Node being deleted": {
			given{twoReplicas, kubeNode("b", func(n *longhorn.KubernetesNode) { n.DeletionTimestamp = later })}, blocked(storage.ReasonReplicaNodeNotReady),
		},
		"instance manager of the other data engine": {
			given{twoReplicas, editVolume(func(v *longhorn.Volume) { v.Spec.DataEngine = "v2" })}, blocked(storage.ReasonReplicaNodeNotReady).reporting("instance manager"),
		},
		"disk evicting":    {given{twoReplicas, diskSpec("b", func(d *longhorn.DiskSpec) { d.EvictionRequested = true })}, blocked(storage.ReasonReplicaEvicting)},
		"replica evicting": {given{twoReplicas, replica("b", func(r *longhorn.Replica) { r.Spec.EvictionRequested = true })}, blocked(storage.ReasonReplicaEvicting)},
		"replica inactive": {given{twoReplicas, replica("b", func(r *longhorn.Replica) { r.Spec.Active = false })}, noCopyElsewhere},
		"replica deleted":  {given{twoReplicas, replica("b", func(r *longhorn.Replica) { r.DeletionTimestamp = later })}, noCopyElsewhere},

		"the engine reports an error":     {given{twoReplicas, engineModeOf("b", "ERR")}, noCopyElsewhere},
		"a running engine has no modes":   {given{twoReplicas, noModes}, blocked(storage.ReasonVolumeBusy).reporting("attachment")},
		"a stopped engine has no modes":   {given{twoReplicas, stopped, noModes}, allowed()},
		"a stopped engine saw an error":   {given{twoReplicas, stopped, engineModeOf("b", "ERR")}, noCopyElsewhere},
		"a detached volume ignores modes": {given{twoReplicas, engineModeOf("b", "ERR"), inState("detached")}, allowed()},
		"attaching without an engine":     {given{volumeOn("a b"), inState("attaching")}, allowed()},
	})
}

// A volume that wants three replicas needs two healthy ones on other nodes for a reboot. If only two nodes can hold
// replicas, that is impossible, so one is enough. A node that is down or still joining does count as a storage node.
// The verdict is for node a, of the nodes a, b and c. volumeOn adds the detached volume "data" with a healthy replica
// on each listed node.
func TestReplicasRequiredForARebootDependOnTheNumberOfUsableStorageNodes(t *testing.T) {
	const oneOfTwo = "has 1 of 2 required healthy replicas on other nodes"

	// degraded and replaced both leave one healthy replica on another node.
	degraded := all(volumeOn("a b"), wantsReplicas(3))
	replaced := all(volumeOn("a b c"), nodeDeleted("c"))

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"three storage nodes":            {given{degraded}, blocked(storage.ReasonVolumeDegraded).reporting(oneOfTwo)},
		"the third is down":              {given{degraded, nodeDown("c")}, blocked(storage.ReasonVolumeDegraded).reporting(oneOfTwo)},
		"the third was deleted":          {given{degraded, nodeDeleted("c")}, allowed()},
		"the third has no disk":          {given{degraded, diskless("c")}, allowed()},
		"the third's disk is disabled":   {given{degraded, labeledForStorage("c"), diskDisabled("c")}, allowed()},
		"the third is disabled":          {given{degraded, schedulingDisabled("c")}, allowed()},
		"a disabled third has a replica": {given{volumeOn("a b c"), replicaFailedOn("c"), schedulingDisabled("c")}, blocked(storage.ReasonVolumeDegraded).reporting(oneOfTwo)},
		"this node is disabled":          {given{degraded, schedulingDisabled("a")}, blocked(storage.ReasonVolumeDegraded).reporting(oneOfTwo)},
		"this and the third disabled":    {given{degraded, schedulingDisabled("a"), schedulingDisabled("c")}, allowed()},

		"at most two":        {given{addNodes("d"), volumeOn("a b c d"), replicaFailedOn("d")}, allowed()},
		"explicit minimum":   {given{degraded, minHealthy(1)}, allowed()},
		"unreachable target": {given{volumeOn("a b"), minHealthy(2)}, blocked(storage.ReasonVolumeDegraded).reporting("raise its numberOfReplicas")},

		"the replacement is not registered": {given{replaced, unregisteredWithDiskLabel("d", "config")}, blocked(storage.ReasonVolumeDegraded).reporting("add a disk on d")},
		"labeled for the default disk":      {given{replaced, unregisteredWithDiskLabel("d", "True")}, blocked(storage.ReasonVolumeDegraded).reporting("add a disk on d")},
		"the replacement has no disk yet":   {given{replaced, addNodes("d"), labeledForStorage("d"), diskless("d")}, blocked(storage.ReasonVolumeDegraded).reporting("add a disk on d")},
		"the diskless one is disabled":      {given{replaced, addNodes("d"), labeledForStorage("d"), diskless("d"), schedulingDisabled("d")}, allowed()},
		"an unlabeled Node is no storage":   {given{replaced, unregisteredWithDiskLabel("d", "")}, allowed()},
		"a joining node is not the cause":   {given{degraded, unregisteredWithDiskLabel("d", "config")}, blocked(storage.ReasonVolumeDegraded).reporting("let Longhorn rebuild it")},

		"replica on a deleted Node": {
			given{replaced, addNodes("d")},
			blocked(storage.ReasonVolumeDegraded).reporting("attach it or enable offline replica rebuilding to let Longhorn replace its replica on deleted node c"),
		},
		"replica on a deleted Node, attached": {given{replaced, addNodes("d"), attachedTo("a")}, blocked(storage.ReasonVolumeDegraded).reporting("wait for Longhorn")},
	})
}

// A reboot takes a volume offline if all its replicas are on the node. That needs the matching consent: AllowStopped
// for a single replica, the policy and an acknowledgement by name for a strict-local volume, or allowDowntime in a
// cluster of one node. Even then, the volume must be detached after the drain. The verdict is for node a, of the nodes
// a, b and c. volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestRebootThatTakesAVolumeOfflineRequiresAnExplicitOptIn(t *testing.T) {
	var (
		onlyReplica = blocked(storage.ReasonOnlyReplicaOnNode)
		local       = blocked(storage.ReasonStrictLocal)
		offline     = "data: will be unavailable until the node is back"
	)

	acknowledged := all(allowStrictLocal, acknowledge("other, data"))

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"no consent":                     {given{volumeOn("a")}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"no consent, attached":           {given{volumeOn("a"), attachedTo("a")}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"minimum 0 is no consent":        {given{volumeOn("a"), minHealthy(0)}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"acknowledgement is no consent":  {given{volumeOn("a"), acknowledged}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"accepted loss is no consent":    {given{volumeOn("a"), acceptLoss("data")}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"allowDowntime with other nodes": {given{volumeOn("a"), allowDowntime}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"a second copy needs no consent": {given{volumeOn("a b"), wantsReplicas(1)}, allowed()},

		"AllowStopped, detached":              {given{volumeOn("a"), allowStopped}, allowed().reporting(offline)},
		"AllowStopped, detached by the drain": {given{volumeOn("a"), allowStopped, afterTheDrain}, allowed().reporting(offline)},
		"AllowStopped, the drain will detach": {given{volumeOn("a"), attachedTo("a"), allowStopped}, allowed().reporting(offline)},
		"AllowStopped, attached after drain":  {given{volumeOn("a"), attachedTo("a"), allowStopped, afterTheDrain}, onlyReplica.reporting("stop the workload")},
		"AllowStopped, used on another node":  {given{volumeOn("a"), attachedTo("b"), allowStopped}, onlyReplica.reporting("stop the workload")},
		"AllowStopped, last of two replicas":  {given{volumeOn("a b"), replicaFailedOn("b"), allowStopped}, blocked(storage.ReasonNoHealthyReplicaElsewhere)},

		"strict-local":                          {given{volumeOn("a"), strictLocal}, local.reporting("spec.reboot.strictLocal")},
		"strict-local, AllowStopped":            {given{volumeOn("a"), strictLocal, allowStopped}, local.reporting("spec.reboot.strictLocal")},
		"strict-local, only acknowledged":       {given{volumeOn("a"), strictLocal, acknowledge("data")}, local.reporting("spec.reboot.strictLocal")},
		"strict-local, another is acknowledged": {given{volumeOn("a"), strictLocal, allowStrictLocal, acknowledge("other")}, local.reporting("accept its downtime")},
		"strict-local, acknowledged":            {given{volumeOn("a"), strictLocal, attachedTo("a"), acknowledged}, allowed().reporting(offline)},
		"strict-local, attached after drain":    {given{volumeOn("a"), strictLocal, attachedTo("a"), acknowledged, afterTheDrain}, local.reporting("stop the workload")},

		"only node":                       {given{onlyNodes("a"), volumeOn("a")}, onlyReplica.reporting("spec.reboot.singleReplica")},
		"only node, two replicas":         {given{onlyNodes("a"), volumeOn("a a")}, blocked(storage.ReasonNoHealthyReplicaElsewhere).reporting("allowDowntime")},
		"only node, allowDowntime":        {given{onlyNodes("a"), volumeOn("a a"), allowDowntime}, allowed().reporting(offline)},
		"only node, attached after drain": {given{onlyNodes("a"), volumeOn("a"), attachedTo("a"), allowDowntime, afterTheDrain}, onlyReplica.reporting("stop the workload")},
	})
}

// A reboot must not interrupt a live migration, restore, clone or expansion of a volume that uses the node. Each
// attachedTo adds an engine, and two active ones mean a migration. The verdict is for node a, of the nodes a, b and c.
// volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestRebootIsBlockedWhileAVolumeMigratesRestoresClonesOrExpands(t *testing.T) {
	migrating := blocked(storage.ReasonVolumeMigrating)
	busy := blocked(storage.ReasonVolumeBusy)

	threeReplicas := all(volumeOn("a b c"), attachedTo("b"))
	restoreRequired := editVolume(func(v *longhorn.Volume) { v.Status.RestoreRequired = true })
	standby := editVolume(func(v *longhorn.Volume) { v.Spec.Standby = true })
	restoring := engine(func(e *longhorn.Engine) { merge(&e.Status.RestoreStatus, `{"replica": {"isRestoring": true}}`) })

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"migration requested": {given{volumeOn("b c"), attachedTo("b"), editVolume(func(v *longhorn.Volume) { v.Spec.MigrationNodeID = "a" })}, migrating},
		"migration running":   {given{threeReplicas, editVolume(func(v *longhorn.Volume) { v.Status.CurrentMigrationNodeID = "c" })}, migrating},
		"two active engines":  {given{threeReplicas, attachedTo("c")}, migrating},
		"an inactive engine":  {given{threeReplicas, attachedTo("c"), engine(func(e *longhorn.Engine) { e.Spec.Active = false })}, allowed()},
		"a deleted engine":    {given{threeReplicas, attachedTo("c"), engine(func(e *longhorn.Engine) { e.DeletionTimestamp = later })}, allowed()},
		"restore":             {given{threeReplicas, restoreRequired}, busy.reporting("restore")},
		"idle standby":        {given{threeReplicas, restoreRequired, standby}, allowed()},
		"restoring standby":   {given{threeReplicas, restoreRequired, standby, restoring}, busy.reporting("restore")},
		"clone":               {given{threeReplicas, editVolume(func(v *longhorn.Volume) { v.Status.CloneStatus.State = "initiated" })}, busy.reporting("clone")},
		"expansion":           {given{threeReplicas, expanding}, busy.reporting("expansion")},
	})
}

// An erasure-coded volume survives the loss of as many shards as it has parity. Node a may reboot only if its shard and
// those already unavailable stay within that number, and no other shard has failed or is being rebuilt. sharded puts
// one shard on each listed node.
func TestRebootIsBlockedIfAnErasureCodedVolumeWouldLoseTooManyShards(t *testing.T) {
	intolerant := blocked(storage.ReasonShardGroupNotTolerant)

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"healthy":                {given{sharded("a b c", parity(1))}, allowed()},
		"own shard failed":       {given{sharded("a b c", parity(1)), shardFailed("a")}, allowed()},
		"another shard failed":   {given{sharded("a b c", parity(1)), shardFailed("b")}, intolerant.reporting("would lose 2 shards")},
		"another node down":      {given{sharded("a b c", parity(1)), nodeDown("b")}, intolerant.reporting("would lose 2 shards")},
		"another node cordoned":  {given{sharded("a b c", parity(1)), cordoned("b")}, intolerant.reporting("would lose 2 shards")},
		"another node disrupted": {given{sharded("a b c", parity(1)), disrupted("b")}, intolerant.reporting("would lose 2 shards")},
		"enough parity":          {given{sharded("a b c", parity(2)), disrupted("b")}, allowed()},
		"degraded elsewhere":     {given{sharded("a b c", parity(2)), shardFailed("b")}, intolerant.reporting("to become healthy")},
		"rebuilding":             {given{sharded("a b c", parity(1)), func(c *cluster) { c.ShardGroups[0].Status.RebuildInProgress = true }}, intolerant},
	})
}

// With the reboot strategy Evict, node a reboots only after its replicas with data have moved away. Nothing can be
// evicted from a node that is down, so that needs enough healthy replicas elsewhere instead. volumeOn lists the nodes
// with a replica.
func TestRebootWithEvictionWaitsForReplicasToMove(t *testing.T) {
	evict := strategy(bootstrapv1.StorageStrategyEvict)

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"a replica must move":     {given{volumeOn("a b"), evict}, blocked(storage.ReasonReplicaOnNode).evictable()},
		"the only replica moves":  {given{volumeOn("a"), evict}, blocked(storage.ReasonReplicaOnNode).evictable()},
		"no spare node":           {given{volumeOn("a b c"), evict}, blocked(storage.ReasonNoNodeLeft).notEvictable().reporting("spec.reboot.strategy: WaitHealthy")},
		"losses are not accepted": {given{volumeOn("a"), strictLocal, acceptLoss("data"), evict}, blocked(storage.ReasonStrictLocal).notEvictable()},
		"empty replicas stay":     {given{volumeOn("a"), replicaEmptyOn("a"), evict}, allowed()},
		"evacuated":               {given{volumeOn("b c"), attachedTo("a"), evict}, allowed()},
		"evacuated but degraded":  {given{volumeOn("b c"), attachedTo("a"), replicaFailedOn("b"), replicaFailedOn("c"), evict}, blocked(storage.ReasonNoHealthyReplicaElsewhere)},
		"down, enough elsewhere":  {given{volumeOn("a b c"), nodeDown("a"), evict}, allowed()},
		"down, too few elsewhere": {given{volumeOn("a b c"), nodeDown("a"), replicaFailedOn("c"), evict}, blocked(storage.ReasonVolumeDegraded)},
	})
}

// A drain normally evicts Longhorn's instance manager pods. It leaves them running if the policy says so, or if
// Longhorn would never release their PodDisruptionBudget: the user lets a last replica stop, or a volume on this node
// has a healthy replica on a deleted Node.
func TestDrainSkipsInstanceManagerPodsOnlyByPolicyConsentOrADeletedNode(t *testing.T) {
	skip := func(c *cluster) { c.request.Policy.Reboot.InstanceManagerPods = bootstrapv1.InstanceManagerPodsSkip }

	for name, test := range map[string]struct {
		given given
		skips bool
	}{
		"replicas elsewhere":                  {given: given{volumeOn("a b c")}, skips: false},
		"by policy":                           {given: given{volumeOn("a b c"), skip}, skips: true},
		"last replica with consent":           {given: given{volumeOn("a"), allowStopped}, skips: true},
		"last replica without consent":        {given: given{volumeOn("a")}, skips: false},
		"replica on a deleted Node":           {given: given{volumeOn("a b c"), nodeDeleted("c")}, skips: true},
		"the same with an empty replica here": {given: given{volumeOn("a b c"), replicaEmptyOn("a"), nodeDeleted("c")}, skips: true},
		"the same with only the engine here":  {given: given{volumeOn("b c"), attachedTo("a"), nodeDeleted("c")}, skips: false},
		"failed replica on a deleted Node":    {given: given{volumeOn("a b c"), replicaFailedOn("c"), nodeDeleted("c")}, skips: false},
		"empty replica on a deleted Node":     {given: given{volumeOn("a b c"), replicaEmptyOn("c"), nodeDeleted("c")}, skips: false},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()
			check.EqualIn(t, name, test.skips, c.state().SkipsInstanceManagers(c.request))
		})
	}
}

func TestDowntimeOfAStrictLocalVolumeIsOfferedOnlyIfThePolicyAllowsIt(t *testing.T) {
	g := NewWithT(t)
	c := given{volumeOn("a"), strictLocal}.build()
	state := c.state()

	g.Expect(storage.OfferDowntime("m", state.Reboot(c.request), state.Reboot, c.request)).To(BeEmpty())

	allowStrictLocal(c)

	offer := storage.OfferDowntime("m", state.Reboot(c.request), state.Reboot, c.request)
	g.Expect(state.Reboot(c.request.WithAnnotations(consenttest.Accepting(offer, "m"))).OK()).To(BeTrue(), offer)
}
