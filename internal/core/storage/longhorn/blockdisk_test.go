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

// onV2 moves the volume, and the disks and instance managers of the nodes, to the V2 data engine.
func onV2(c *cluster) {
	c.volume().Spec.DataEngine = "v2"

	for _, n := range c.Nodes {
		diskSpec(n.Name, func(d *longhorn.DiskSpec) { d.Type = storage.LonghornBlockDisk })(c)
		manager(n.Name, func(m *longhorn.InstanceManager) { m.Spec.DataEngine = "v2" })(c)
	}
}

func blockDiskClosed(on string) change { return diskConditions(on, notReady("NoDiskInfo")) }

// Longhorn cannot open the wiped V2 block disk of a reinstalled node while it expects the old UUID. Ichor clears that
// UUID (ForgetsDisk) without waiting for Longhorn to start, unless the disk had a volume's last replica. volumeOn lists
// the nodes with a replica.
func TestReinstalledNodeForgetsItsBlockDiskBeforeItsInstanceManagerOpensIt(t *testing.T) {
	forgets := recovery{ForgetsDisk: "a/disk", Pending: true}
	waits := recovery{Pending: true}
	threeReplicas := all(volumeOn("a b c"), onV2, reinstalled("a"))
	starting := all(managerDown("a"), noInstanceManager("a"), diskConditions("a", notReady("NodeNotReady")))

	for name, test := range map[string]struct {
		given given
		want  recovery
	}{
		"Longhorn has not started": {given{threeReplicas, starting}, forgets},
		"it has failed to open it": {given{threeReplicas, blockDiskClosed("a")}, recovery{DeletesReplica: "replica-0", ForgetsDisk: "a/disk", Pending: true}},
		"the disk was empty":       {given{threeReplicas, newDisk("a")}, recovery{DeletesReplica: "replica-0", Pending: true}},
		"the disk kept its data":   {given{threeReplicas}, recovery{ClearsPreviousDisksOf: "a", Pending: true}},
		"a last replica":           {given{volumeOn("a"), onV2, reinstalled("a"), starting}, waits},
		"not reinstalled":          {given{volumeOn("a b c"), onV2, blockDiskClosed("a")}, recovery{}},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, plannedRecovery(test.given))
		})
	}
}

// A V2 block disk that is still closed after its instance manager has been ready for five minutes is reported, with the
// commands that fix it (want). Such a disk on another node also blocks the reboot of node a.
func TestBlockDiskCountsAsLostOnceItsInstanceManagerHasHadTimeToOpenIt(t *testing.T) {
	const restart = "kubectl -n longhorn-system delete pod manager-a"

	readyFor := func(duration time.Duration) change {
		return func(c *cluster) {
			c.CachedAt = time.Date(2026, 1, 3, 0, 0, 0, 0, time.UTC)
			c.InstanceManagerPods[0].Status.Conditions[0].LastTransitionTime = metav1.NewTime(c.CachedAt.Add(-duration))
		}
	}
	forgotten := diskStatus("a", func(d *longhorn.DiskStatus) { d.UUID = "" })

	for name, test := range map[string]struct {
		given given
		want  string
	}{
		"still opening":        {given{readyFor(4 * time.Minute)}, ""},
		"no instance manager":  {given{readyFor(time.Hour), noInstanceManager("a")}, ""},
		"wiped":                {given{readyFor(5 * time.Minute)}, `{"diskUUID":""}}}}' && ` + restart},
		"forgotten too late":   {given{readyFor(time.Hour), forgotten}, "open it again with: " + restart},
		"it serves a workload": {given{readyFor(time.Hour), forgotten, attachedTo("a")}, "open it again with: kubectl drain a "},
	} {
		t.Run(name, func(t *testing.T) {
			c := given{volumeOn("a b c"), onV2, blockDiskClosed("a"), all(test.given...)}.build()
			problems := strings.Join(c.state().ChangedDisks("a"), "\n")

			check.EqualIn(t, name, test.want == "", problems == "")
			check.Contains(t, problems, test.want)
		})
	}

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"another node's disk": {given{volumeOn("a b"), onV2, blockDiskClosed("b")}, blocked(storage.ReasonDiskChanged).needsUser().reporting("original block disk of node b")},
		"it stays closed": {
			given{volumeOn("a b"), onV2, byDefault, wantsReplicas(3), blockDiskClosed("c"), diskStatus("c", func(d *longhorn.DiskStatus) { d.UUID = "" })},
			blocked(storage.ReasonVolumeDegraded).needsUser().reporting("delete pod manager-c"),
		},
	})
}

// While a V2 volume purges snapshots, a node with one of its replicas is neither rebooted nor deleted, even urgently or
// under the strategy None. Those two proceed only if the purge status may be outdated, because its Longhorn manager is
// down. V1 volumes are not affected.
func TestNoV2NodeStopsDuringASnapshotPurge(t *testing.T) {
	waits := blocked(storage.ReasonVolumeBusy).endsByItself().reporting("snapshot purge")

	purge := func(running bool) change {
		return all(attachedTo("b"), engine(func(e *longhorn.Engine) { merge(&e.Status.PurgeStatus, `{"replica": {"isPurging": %t}}`, running) }))
	}
	purging := all(volumeOn("a b c"), onV2, purge(true))

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"V2":               {given{purging}, waits},
		"strategy None":    {given{purging, strategy("None")}, waits},
		"None, old status": {given{purging, strategy("None"), managerDown("b")}, allowed()},
		"finished":         {given{volumeOn("a b c"), onV2, purge(false)}, allowed()},
		"V1":               {given{volumeOn("a b c"), purge(true)}, allowed()},
		"not on this node": {given{volumeOn("b c"), onV2, purge(true)}, allowed()},

		"only its ticket shows it": {given{volumeOn("a b c"), onV2, attachedBy("snapshot-controller", "b")}, waits},
		"the same on V1":           {given{volumeOn("a b c"), attachedBy("snapshot-controller", "b")}, allowed()},
	})
	checkNodeAOfThree(t, (*longhorn.State).Repair, map[string]verdictCase{
		"urgent":             {given{purging}, waits},
		"urgent, old status": {given{purging, managerDown("b")}, allowed()},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{"deletion": {given{purging, waitHealthy}, waits.notEvictable()}})
}
