// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// byDefault leaves offline rebuilding to Longhorn's setting, as a new volume does.
var byDefault = offlineRebuilding("ignored")

// By default, Longhorn does not rebuild a detached volume. Ichor starts that rebuild if a replica is lost and both a
// source and a destination exist. It does not if the user has opted out, or if Longhorn is set to do it.
func TestDegradedVolumeGetsAnOfflineRebuildUnlessItOptsOut(t *testing.T) {
	starts := recovery{StartsRebuildOf: "data", Pending: true}
	nothing := recovery{}

	failed := all(volumeOn("a b c"), byDefault, replicaFailedOn("a"))
	deleted := all(volumeOn("a b c"), byDefault, nodeDeleted("a"))
	startedByIchor := editVolume(func(v *longhorn.Volume) { v.Annotations.Rebuild = "true" })

	for name, test := range map[string]struct {
		given given
		want  recovery
	}{
		"failed in a reboot":         {given{failed}, starts},
		"one of two failed":          {given{volumeOn("a b"), byDefault, replicaFailedOn("a")}, starts},
		"the others share a node":    {given{onlyNodes("a b"), volumeOn("a b b"), byDefault, replicaFailedOn("a")}, starts},
		"still attached":             {given{failed, attachedTo("b")}, recovery{Pending: true}},
		"Node deleted":               {given{deleted, addNodes("d")}, starts},
		"no node can replace it":     {given{deleted}, nothing},
		"the replacement is new":     {given{deleted, unregisteredWithDiskLabel("d", ""), nodeDown("d")}, starts},
		"a Node without Longhorn":    {given{deleted, unregisteredWithDiskLabel("d", "")}, nothing},
		"its node is only down":      {given{volumeOn("a b"), byDefault, nodeDown("a")}, nothing},
		"its source is down":         {given{volumeOn("a b"), byDefault, replicaFailedOn("a"), nodeDown("b")}, nothing},
		"opts out":                   {given{failed, offlineRebuilding("disabled")}, nothing},
		"opts out meanwhile":         {given{failed, startedByIchor, offlineRebuilding("disabled")}, recovery{EndsRebuildOf: "data"}},
		"rebuilds are disabled":      {given{failed, rebuildsDisabled}, nothing},
		"Longhorn does it by itself": {given{failed, setting("offline-replica-rebuilding", "true")}, nothing},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, plannedRecovery(test.given))
		})
	}
}

// A replica of a detached volume fails during the reboot of node a. The operation waits for its rebuild, unless the
// volume's offline rebuilding setting (the key) is disabled: then it ends with a warning.
func TestRebootEndsOnlyAfterTheOfflineRebuildOfAReplicaThatItFailed(t *testing.T) {
	for value, want := range map[string]outcome{
		"ignored":  blocked(storage.ReasonWaitingForRebuild),
		"enabled":  blocked(storage.ReasonWaitingForRebuild),
		"disabled": allowed().reporting("stays degraded"),
	} {
		t.Run(value, func(t *testing.T) {
			c := given{volumeOn("a b c"), offlineRebuilding(value)}.build()
			before := c.state().Baseline("a")

			c.InstanceManagerPods[0].UID = "after the reboot"
			replicaFailedOn("a")(c)
			checkVerdict(t, want, c.state().Healed("a", before))
		})
	}
}

// A degraded volume blocks a reboot or deletion. The verdict ends by itself if Longhorn or Ichor will rebuild the
// replica, or a node may still return. Otherwise it needs the user, and says what to do. The verdict is for node a, of
// the nodes a, b and c. volumeOn adds the detached volume "data" with a healthy replica on each listed node. byDefault
// leaves offline rebuilding to Longhorn's setting.
func TestDegradedVolumeNeedsTheUserOnlyIfNoRebuildWillStart(t *testing.T) {
	const enable = `kubectl -n longhorn-system patch volumes.longhorn.io data --type=merge -p '{"spec":{"offlineRebuilding":"enabled"}}'`

	degraded := blocked(storage.ReasonVolumeDegraded)
	noCopy := blocked(storage.ReasonNoHealthyReplicaElsewhere)
	failed := all(volumeOn("a b c"), byDefault, replicaFailedOn("c"))
	missing := all(volumeOn("a b"), byDefault, wantsReplicas(3))
	full := diskStatus("c", func(d *longhorn.DiskStatus) { d.StorageScheduled = 100 * gib })
	salvaged := replica("a", func(r *longhorn.Replica) { r.Spec.LastFailedAt = later })

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"Ichor enables it":      {given{failed}, degraded.endsByItself().reporting("wait for Ichor")},
		"it is enabled":         {given{failed, offlineRebuilding("enabled")}, degraded.endsByItself().reporting("wait for Longhorn")},
		"opts out":              {given{failed, offlineRebuilding("disabled")}, degraded.needsUser().reporting(enable)},
		"opts out, attached":    {given{failed, offlineRebuilding("disabled"), attachedTo("b")}, degraded.endsByItself()},
		"before Longhorn 1.9":   {given{failed, offlineRebuilding("")}, degraded.needsUser().reporting("attach it")},
		"rebuilds are disabled": {given{failed, attachedTo("b"), rebuildsDisabled}, degraded.needsUser().reporting(`-p '{"value":"5"}'`)},
		"no disk has space":     {given{missing, full}, degraded.needsUser().reporting("add capacity")},
		"a node may come back":  {given{missing, full, addNodes("d"), nodeDown("d")}, degraded.endsByItself()},

		"the only storage node": {
			given{diskless("b"), diskless("c"), volumeOn("a"), byDefault, wantsReplicas(3), attachedTo("b")},
			noCopy.needsUser().reporting(`AllowStopped and lower its numberOfReplicas in the workload cluster with: kubectl`),
		},
		"fewer nodes than minHealthyElsewhere": {given{missing, diskless("c"), minHealthy(2)}, degraded.needsUser().reporting("add a storage node")},
		"a deleted Node may be replaced":       {given{missing, diskless("c"), nodeDeleted("b")}, noCopy.endsByItself()},
		"attached in the UI to a deleted Node": {
			given{volumeOn("a b c"), addNodes("d"), attachedBy("longhorn-api", "c"), nodeDeleted("c")}, degraded.needsUser().reporting(`{"id":null}`),
		},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"the only storage node": {
			given{diskless("b"), diskless("c"), volumeOn("a"), byDefault, wantsReplicas(3), waitHealthy}, noCopy.notEvictable().needsUser().reporting("add a storage node"),
		},
		"salvaged only replica": {
			given{volumeOn("a"), salvaged}, blocked(storage.ReasonNoHealthyReplicaElsewhere).notEvictable().needsUser().reporting(`{"numberOfReplicas":2}`),
		},
	})
}
