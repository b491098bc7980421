// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestStorageBaselineRecordsTheStateBeforeAReboot(t *testing.T) {
	state := given{
		addDisk("a", "second"), diskConditions("a", notReady("")), cordoned("a"), unregistered("d", ""),
		data("a b"), failed("b"), replica("a", func(r *longhorn.Replica) { r.Spec.FailedAt = earlier }),
	}.build().state()

	for node, want := range map[string]longhorn.Baseline{
		"a": {Ready: true, Cordoned: true, Disks: map[string]string{"second": "a/second"}, Pods: []string{"pod-a"}, LastFailure: earlier},
		"d": {},
	} {
		check.EqualIn(t, node, want, state.Baseline(node))
	}
}

func TestStorageHasRecoveredOnceItMatchesItsStateBeforeTheReboot(t *testing.T) {
	const (
		starting   = "blocked StorageNotReady"
		rebuilds   = "blocked WaitingForRebuild"
		degraded   = "stays degraded"
		notWaiting = "Not waiting for the replicas of node a"
	)

	pod := func(edit func(*longhorn.Pod)) change { return func(c *cluster) { edit(&c.InstanceManagerPods[0]) } }
	restarted := pod(func(p *longhorn.Pod) { p.UID = "new" })
	process := func(state string) change {
		return manager("a", func(m *longhorn.InstanceManager) {
			merge(&m.Status.InstanceReplicas, `{"replica-0": {"status": {"state": %q}}}`, state)
		})
	}
	uncordoned := kubeNode("a", func(n *longhorn.KubernetesNode) { n.Spec.Unschedulable = false })
	uuid := func(value string) change { return diskStatus("a", func(d *longhorn.DiskStatus) { d.UUID = value }) }
	inUse, lost := given{data("a b"), attached("b")}, all(restarted, failed("a"))

	// In each case, before sets up the cluster as it was before the reboot, and after lists the changes since then.
	for name, test := range map[string]struct {
		before, after given
		want, text    string
	}{
		"recovered":                {inUse, given{restarted, process("running")}, "ok", ""},
		"objects are still stale":  {inUse, given{process("running")}, starting, "has not restarted"},
		"new pod is not ready":     {nil, given{restarted, pod(func(p *longhorn.Pod) { p.Status.Conditions = nil })}, starting, "has not restarted"},
		"new pod of another name":  {nil, given{restarted, pod(func(p *longhorn.Pod) { p.Name = "other" })}, starting, "has not restarted"},
		"instance manager stopped": {nil, given{restarted, noInstanceManager("a")}, starting, "has not restarted"},
		"there was no pod":         {given{func(c *cluster) { c.InstanceManagerPods = nil }}, nil, "ok", ""},
		"cordoned meanwhile":       {nil, given{restarted, cordoned("a")}, starting, "uncordon it"},
		"manager does not start":   {nil, given{restarted, longhornNotReady("a", "ManagerPodDown")}, starting, "system extensions"},
		"not schedulable yet":      {nil, given{restarted, node("a", func(n *longhorn.Node) { n.Status.Conditions = unschedulable() })}, starting, "not ready"},

		"disk not ready":          {nil, given{restarted, diskConditions("a", notReady(""))}, starting, "check that /var/mnt/longhorn is mounted"},
		"disk was not ready":      {given{diskConditions("a", notReady("DiskFilesystemChanged"))}, given{restarted}, "ok", ""},
		"disk has no UUID yet":    {nil, given{restarted, uuid("")}, "ok", ""},
		"disk has another UUID":   {nil, given{uuid("other")}, "blocked DiskChanged", "wiped or replaced"},
		"disk reported as wiped":  {nil, given{diskConditions("a", notReady("DiskFilesystemChanged"))}, "blocked DiskChanged", ""},
		"no Longhorn on the node": {given{withoutLonghornNode("a")}, nil, "ok", ""},
		"node was not ready":      {given{down("a")}, nil, "ok", notWaiting},
		"node stays cordoned":     {given{cordoned("a")}, nil, "ok", notWaiting},
		"node was uncordoned":     {given{cordoned("a")}, given{uncordoned}, starting, "has not restarted"},

		"replica has not started":   {inUse, given{restarted, process("starting")}, rebuilds, ""},
		"detached replica":          {given{data("a b")}, given{restarted}, "ok", ""},
		"replica failed":            {inUse, given{lost}, rebuilds, ""},
		"replica is being rebuilt":  {inUse, given{restarted, rebuilding("a")}, rebuilds, "(40% copied)"},
		"rebuilt on another node":   {inUse, given{lost, addReplica("c"), mode("c", "RW")}, "ok", ""},
		"rebuilding on another":     {inUse, given{lost, diskDisabled("a"), addReplica("c"), rebuilding("c")}, rebuilds, ""},
		"inactive replica":          {inUse, given{lost, replica("a", func(r *longhorn.Replica) { r.Spec.Active = false })}, "ok", ""},
		"another node's replica":    {inUse, given{restarted, process("running"), failed("b")}, "ok", ""},
		"failed while detached":     {given{data("a b")}, given{lost}, "ok", degraded},
		"failed before the reboot":  {given{all(inUse...), failed("a")}, given{restarted}, "ok", degraded},
		"rebuilds are disabled":     {inUse, given{lost, rebuildsDisabled}, "ok", degraded},
		"retries are used up":       {inUse, given{lost, replica("a", func(r *longhorn.Replica) { r.Spec.RebuildRetryCount = 5 })}, "ok", degraded},
		"healthy without it":        {inUse, given{lost, robustness("healthy")}, "ok", degraded},
		"its disk is disabled":      {inUse, given{lost, diskDisabled("a")}, "ok", degraded},
		"its disk is full":          {inUse, given{lost, diskConditions("a", unschedulable())}, "ok", degraded},
		"shard group degraded":      {given{sharded("a b c", 1), attached("b")}, given{restarted, groupDegraded}, rebuilds, ""},
		"shard group healthy":       {given{sharded("a b c", 1), attached("b")}, given{restarted}, "ok", ""},
		"detached group is ignored": {given{sharded("a b c", 1)}, given{restarted, groupDegraded}, "ok", ""},
	} {
		t.Run(name, func(t *testing.T) {
			baseline := test.before.build().state().Baseline("a")
			after := given{all(test.before...), all(test.after...)}.build().state()

			verdictCase{want: test.want, text: test.text}.expect(t, after.Healed("a", baseline))
		})
	}
}

func TestStorageRecoveryIsUnknownWhileLonghornIsUnreadable(t *testing.T) {
	verdict := longhorn.Unreadable(errors.New("timeout")).Healed("a", longhorn.Baseline{Ready: true})
	verdictCase{want: "unknown LonghornUnreadable", text: "timeout"}.expect(t, verdict)
}
