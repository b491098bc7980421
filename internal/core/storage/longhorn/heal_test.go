// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The baseline is what a node must return to after its reboot: its readiness, its cordon, its ready disks with their
// UUIDs, its instance manager pods, and the time of its last replica failure. Node a has a first disk that is not
// ready, and its replica failed at earlier.
func TestStorageBaselineRecordsTheStateBeforeAReboot(t *testing.T) {
	state := given{
		addDisk("a", "second"), diskConditions("a", notReady("")), cordoned("a"), unregisteredWithDiskLabel("d", ""),
		volumeOn("a b"), replicaFailedOn("b"), replica("a", func(r *longhorn.Replica) { r.Spec.FailedAt = earlier }),
	}.build().state()

	for node, want := range map[string]longhorn.Baseline{
		"a": {Ready: true, Cordoned: true, Disks: map[string]string{"second": "a/second"}, Pods: []string{"pod-a"}, LastFailure: earlier}, // only ready disks
		"d": {},                                                                                                                           // Longhorn does not know it
	} {
		t.Run(node, func(t *testing.T) {
			check.EqualIn(t, node, want, state.Baseline(node))
		})
	}
}

// After its reboot, node a has recovered once it has a new instance manager pod, and its disks and replicas are back as
// they were. Healed does not wait for what was broken before, or for a replica that Longhorn will not rebuild, and only
// warns about those. volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestStorageHasRecoveredOnceItMatchesItsStateBeforeTheReboot(t *testing.T) {
	var (
		notRecovered = blocked(storage.ReasonStorageNotReady)
		rebuilds     = blocked(storage.ReasonWaitingForRebuild)
		degraded     = "stays degraded"
		notWaiting   = "Not waiting for the replicas of node a"
	)

	pod := func(edit func(*longhorn.Pod)) change { return func(c *cluster) { edit(&c.InstanceManagerPods[0]) } }
	podRestarted := pod(func(p *longhorn.Pod) { p.UID = "new" }) // the instance manager of the rebooted node a
	replicaProcess := func(state string) change {
		return manager("a", func(m *longhorn.InstanceManager) {
			merge(&m.Status.InstanceReplicas, `{"replica-0": {"status": {"state": %q}}}`, state)
		})
	}
	uncordoned := kubeNode("a", func(n *longhorn.KubernetesNode) { n.Spec.Unschedulable = false })
	uuid := func(value string) change { return diskStatus("a", func(d *longhorn.DiskStatus) { d.UUID = value }) }
	volumeInUse := given{volumeOn("a b"), attachedTo("b")}
	restartedWithAFailedReplica := all(podRestarted, replicaFailedOn("a"))

	// In each case, before sets up the cluster as it was before the reboot, and after lists the changes since then.
	for name, test := range map[string]struct {
		before, after given
		want          outcome
	}{
		"recovered":                {before: volumeInUse, after: given{podRestarted, replicaProcess("running")}, want: allowed()},
		"objects are still stale":  {before: volumeInUse, after: given{replicaProcess("running")}, want: notRecovered.reporting("has not restarted")},
		"new pod is not ready":     {after: given{podRestarted, pod(func(p *longhorn.Pod) { p.Status.Conditions = nil })}, want: notRecovered.reporting("has not restarted")},
		"new pod of another name":  {after: given{podRestarted, pod(func(p *longhorn.Pod) { p.Name = "other" })}, want: notRecovered.reporting("has not restarted")},
		"instance manager stopped": {after: given{podRestarted, noInstanceManager("a")}, want: notRecovered.reporting("has not restarted")},
		"there was no pod":         {before: given{func(c *cluster) { c.InstanceManagerPods = nil }}, want: allowed()},
		"cordoned meanwhile":       {after: given{podRestarted, cordoned("a")}, want: notRecovered.reporting("uncordon it")},
		"manager does not start":   {after: given{podRestarted, longhornNotReady("a", "ManagerPodDown")}, want: notRecovered.reporting("system extensions")},
		"not schedulable yet":      {after: given{podRestarted, node("a", func(n *longhorn.Node) { n.Status.Conditions = unschedulable() })}, want: notRecovered.reporting("not ready")},

		"disk not ready":          {after: given{podRestarted, diskConditions("a", notReady(""))}, want: notRecovered.reporting("check that /var/mnt/longhorn is mounted")},
		"disk was not ready":      {before: given{diskConditions("a", notReady("DiskFilesystemChanged"))}, after: given{podRestarted}, want: allowed()},
		"disk has no UUID yet":    {after: given{podRestarted, uuid("")}, want: allowed()},
		"disk has another UUID":   {after: given{uuid("other")}, want: blocked(storage.ReasonDiskChanged).reporting("wiped or replaced")},
		"disk reported as wiped":  {after: given{diskConditions("a", notReady("DiskFilesystemChanged"))}, want: blocked(storage.ReasonDiskChanged)},
		"no Longhorn on the node": {before: given{withoutLonghornNode("a")}, want: allowed()},
		"node was not ready":      {before: given{nodeDown("a")}, want: allowed().reporting(notWaiting)},
		"node stays cordoned":     {before: given{cordoned("a")}, want: allowed().reporting(notWaiting)},
		"node was uncordoned":     {before: given{cordoned("a")}, after: given{uncordoned}, want: notRecovered.reporting("has not restarted")},

		"replica has not started":   {before: volumeInUse, after: given{podRestarted, replicaProcess("starting")}, want: rebuilds},
		"detached replica":          {before: given{volumeOn("a b")}, after: given{podRestarted}, want: allowed()},
		"replica failed":            {before: volumeInUse, after: given{restartedWithAFailedReplica}, want: rebuilds},
		"replica is being rebuilt":  {before: volumeInUse, after: given{podRestarted, rebuiltToPercent("a", 47)}, want: rebuilds.reporting("(40% copied)")}, // rounded down
		"rebuilt on another node":   {before: volumeInUse, after: given{restartedWithAFailedReplica, addReplica("c"), engineModeOf("c", "RW")}, want: allowed()},
		"rebuilding on another":     {before: volumeInUse, after: given{restartedWithAFailedReplica, diskDisabled("a"), addReplica("c"), rebuildingOn("c")}, want: rebuilds},
		"inactive replica":          {before: volumeInUse, after: given{restartedWithAFailedReplica, replica("a", func(r *longhorn.Replica) { r.Spec.Active = false })}, want: allowed()},
		"another node's replica":    {before: volumeInUse, after: given{podRestarted, replicaProcess("running"), replicaFailedOn("b")}, want: allowed()},
		"failed while detached":     {before: given{volumeOn("a b")}, after: given{restartedWithAFailedReplica}, want: allowed().reporting(degraded)},
		"failed before the reboot":  {before: given{all(volumeInUse...), replicaFailedOn("a")}, after: given{podRestarted}, want: allowed().reporting(degraded)},
		"rebuilds are disabled":     {before: volumeInUse, after: given{restartedWithAFailedReplica, rebuildsDisabled}, want: allowed().reporting(degraded)},
		"retries are used up":       {before: volumeInUse, after: given{restartedWithAFailedReplica, replica("a", func(r *longhorn.Replica) { r.Spec.RebuildRetryCount = 5 })}, want: allowed().reporting(degraded)},
		"healthy without it":        {before: volumeInUse, after: given{restartedWithAFailedReplica, robustness("healthy")}, want: allowed().reporting(degraded)},
		"its disk is disabled":      {before: volumeInUse, after: given{restartedWithAFailedReplica, diskDisabled("a")}, want: allowed().reporting(degraded)},
		"its disk is full":          {before: volumeInUse, after: given{restartedWithAFailedReplica, diskConditions("a", unschedulable())}, want: allowed().reporting(degraded)},
		"shard group degraded":      {before: given{sharded("a b c", parity(1)), attachedTo("b")}, after: given{podRestarted, groupDegraded}, want: rebuilds},
		"shard group healthy":       {before: given{sharded("a b c", parity(1)), attachedTo("b")}, after: given{podRestarted}, want: allowed()},
		"detached group is ignored": {before: given{sharded("a b c", parity(1))}, after: given{podRestarted, groupDegraded}, want: allowed()},
	} {
		t.Run(name, func(t *testing.T) {
			baseline := test.before.build().state().Baseline("a")
			after := given{all(test.before...), all(test.after...)}.build().state()

			checkVerdict(t, test.want, after.Healed("a", baseline))
		})
	}
}

func TestStorageRecoveryIsUnknownWhileLonghornIsUnreadable(t *testing.T) {
	verdict := longhorn.Unreadable(errors.New("timeout")).Healed("a", longhorn.Baseline{Ready: true})
	checkVerdict(t, unknown(storage.ReasonUnreadable).reporting("timeout"), verdict)
}
