// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

const outdated = "unknown LonghornManagerDown"

var allManagersDown = managerDown("a b c")

func ownedBy(node string) change { return edit(func(v *longhorn.Volume) { v.Status.OwnerID = node }) }

func managerPod(node string, edit func(*longhorn.ManagerPod)) change {
	return func(c *cluster) {
		edit(find(c.ManagerPods, func(p longhorn.ManagerPod) bool { return p.Spec.NodeName == node }))
	}
}

func managerReadyFor(node string, age time.Duration) change {
	now := time.Date(2026, 1, 3, 0, 0, 0, 0, time.UTC)

	return all(func(c *cluster) { c.ReadAt = now }, managerPod(node, func(p *longhorn.ManagerPod) {
		p.Status.Conditions[0].LastTransitionTime = metav1.NewTime(now.Add(-age))
	}))
}

func TestRebootNeedsTheManagersThatKeepTheStatusCurrent(t *testing.T) {
	used := all(data("a b"), attached("c"), ownedBy("c"))
	unready := managerPod("c", func(p *longhorn.ManagerPod) { p.Status.Conditions[0].Status = "False" })
	terminating := managerPod("c", func(p *longhorn.ManagerPod) { p.DeletionTimestamp = later })
	crashed := replica("b", func(r *longhorn.Replica) { r.Status.CurrentState = "error" })
	dump := func(c *cluster) { c.Dump = true }
	noPods := func(c *cluster) { c.ManagerPods, c.InstanceManagerPods = nil, nil }

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"all run":                 {given{used}, "ok", ""},
		"all down":                {given{used, allManagersDown}, outdated, "may be outdated, so check why longhorn-manager is not running on node c"},
		"all down, detached":      {given{data("a b"), allManagersDown}, outdated, "0 of 1 required healthy replicas on other nodes, so check why longhorn-manager"},
		"all down, no volume":     {given{data("b c"), allManagersDown}, "ok", ""},
		"the owner's is unready":  {given{used, unready}, outdated, "node c"},
		"the owner's terminates":  {given{used, terminating}, outdated, "node c"},
		"the owner is down":       {given{used, down("c")}, outdated, "node c"},
		"taken over from it":      {given{used, down("c"), ownedBy("b")}, "ok", ""},
		"its engine may run on":   {given{used, managerDown("c"), ownedBy("b")}, outdated, "node c"},
		"a replica crashed since": {given{used, down("c"), ownedBy("b"), crashed}, "blocked VolumeDegraded", "crashed replica on node b"},
		"detached, owner's down":  {given{data("a b"), ownedBy("c"), managerDown("c")}, "ok", ""},
		"the node's own is down":  {given{used, managerDown("a")}, "ok", ""},
		"a needed replica's":      {given{used, managerDown("b")}, outdated, "node b"},
		"a spare replica's":       {given{data("a b c"), minHealthy(1), managerDown("b")}, "ok", ""},
		"reported by another":     {given{used, managerDown("b"), longhornNotReady("b", "ManagerPodMissing")}, "blocked ReplicaNodeNotReady", "repair node b"},
		"sharded":                 {given{sharded("a b c", 1), managerDown("b")}, "blocked ShardGroupNotTolerant", "would lose 2 shards"},

		"just started":      {given{used, managerReadyFor("c", 59*time.Second)}, outdated, "has run for a minute on node c"},
		"ready long enough": {given{used, managerReadyFor("c", time.Minute)}, "ok", ""},

		"dump with pods":    {given{used, dump, allManagersDown}, outdated, "node c"},
		"dump without pods": {given{used, dump, noPods}, "ok", "The dump has none of Longhorn's pods"},
		"live without pods": {given{used, noPods}, outdated, "node c"},
	})
}

func TestDeletionNeedsTheManagersThatKeepTheStatusCurrent(t *testing.T) {
	const held = outdated + " Infeasible"

	used := all(data("a b"), attached("a"), ownedBy("a"))

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"Evict":                   {given{used, allManagersDown}, held, "not running on node a"},
		"WaitHealthy":             {given{used, waitHealthy, allManagersDown}, held, "not running on node a"},
		"detached":                {given{data("a b"), allManagersDown}, held, "must move to another node, so check why"},
		"detached, owner's down":  {given{data("a"), ownedBy("c"), managerDown("c")}, held, "only by the manager of its owner node"},
		"unreachable":             {given{used, down("a"), allManagersDown}, held, "accept-data-loss"},
		"unreachable, taken over": {given{used, down("a"), ownedBy("b")}, "ok", ""},
		"loss accepted":           {given{used, down("a"), allManagersDown, acceptLoss("data")}, "ok", "was accepted"},
	})
}

func TestManagersDoNotCountWhileAnOldPodBlocksTheirUpgrade(t *testing.T) {
	runs := func(node, version string) change {
		return managerPod(node, func(p *longhorn.ManagerPod) {
			p.Spec.Containers = []longhorn.Container{{Name: "longhorn-manager", Image: version}, {Name: "sidecar", Image: node}}
		})
	}
	upgraded := all(data("a b"), attached("b"), ownedBy("b"), runs("a", "new"), runs("b", "new"), runs("c", "new"), down("c"))
	stuck := all(runs("c", "old"), managerPod("c", func(p *longhorn.ManagerPod) { p.DeletionTimestamp = later }))

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"one image":          {given{upgraded}, "ok", ""},
		"old on a dead node": {given{upgraded, stuck}, outdated, "delete it with --force"},
		"old pod is deleted": {given{upgraded, stuck, managerDown("c")}, "ok", ""},
	})
	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{upgraded, stuck, waitHealthy, minHealthy(1)}, outdated + " Infeasible", "Longhorn's upgrade"},
	})
}

func TestRepairDoesNotWaitForManagersThatTheChangeMayHaveStopped(t *testing.T) {
	checkVerdicts(t, (*longhorn.State).Repair, map[string]verdictCase{
		"another replica":  {given{data("a b"), attached("c"), ownedBy("c"), allManagersDown}, "ok", ""},
		"the last replica": {given{data("a"), attached("c"), ownedBy("c"), allManagersDown}, "blocked NoHealthyReplicaElsewhere", "last healthy replica"},
	})
}

func TestUrgentRevertKeepsTheLastReplicaUnlessItRestoresTheAPI(t *testing.T) {
	unreadable := longhorn.Unreadable(errors.New("connection refused"))

	for name, test := range map[string]struct {
		state                 *longhorn.State
		controlPlane, blocked bool
	}{
		"another replica":                  {given{data("a b"), attached("c")}.build().state(), false, false},
		"the last replica":                 {given{data("a"), attached("c")}.build().state(), false, true},
		"the last, on the control plane":   {given{data("a"), attached("c")}.build().state(), true, true},
		"unreadable":                       {unreadable, false, true},
		"unreadable, on the control plane": {unreadable, true, false},
	} {
		disruption := safety.Disruption{
			Machine: "cp0", ControlPlane: test.controlPlane, Etcd: nodeopstest.Etcd("-"),
			Work:     &nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeUrgentRevert, Impact: nodeops.ImpactReboot},
			Longhorn: test.state, Request: storage.Request{Node: "a", Policy: storage.PolicyOf(nil)},
		}

		if got := disruption.Check(); (got.Reason == controlplanev1.StorageUnsafeReason) != test.blocked || got.Blocks() != test.blocked {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestOverviewShowsNothingAsHealthyWithoutManagers(t *testing.T) {
	overview := given{data("a b"), attached("c"), ownedBy("c"), allManagersDown}.build().state().Overview()

	if volume := overview.Volumes[0]; volume.Health != longhorn.HealthUnknown || volume.Healthy != 0 || overview.Nodes[0].Ready {
		t.Errorf("got %+v", overview)
	}
}

func TestAttachmentInProgressDelaysButDoesNotFailACheck(t *testing.T) {
	attaching := all(attached("b"), engine(func(e *longhorn.Engine) { e.Status.ReplicaModeMap = nil }))

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"only replica":   {given{data("a"), attaching}, "blocked VolumeBusy Feasible", "waiting for its attachment"},
		"never attached": {given{data("a"), empty("a"), attaching}, moves, "must move"},
		"without room":   {given{data("a b c"), attaching}, "blocked NoNodeLeft Infeasible", "add a storage node"},
	})
	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"reboot": {given{data("a b"), attaching}, "blocked VolumeBusy", "waiting for its attachment"},
	})
}
