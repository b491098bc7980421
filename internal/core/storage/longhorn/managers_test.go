// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var statusOutdated = unknown(storage.ReasonManagerDown)

var allManagersDown = managerDown("a b c")

func ownedBy(node string) change {
	return editVolume(func(v *longhorn.Volume) { v.Status.OwnerID = node })
}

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

// Longhorn's status is current only while the responsible longhorn-manager runs: that of an attached volume's owner
// node, and those of the nodes with the needed replicas. If one is down or has run for less than a minute, the reboot
// waits (statusOutdated). The verdict is for node a, of the nodes a, b and c. volumeOn adds the detached volume "data"
// with a healthy replica on each listed node.
func TestRebootNeedsTheLonghornManagersThatKeepAVolumesStatusCurrent(t *testing.T) {
	attachedToC := all(volumeOn("a b"), attachedTo("c"), ownedBy("c"))
	unready := managerPod("c", func(p *longhorn.ManagerPod) { p.Status.Conditions[0].Status = "False" })
	terminating := managerPod("c", func(p *longhorn.ManagerPod) { p.DeletionTimestamp = later })
	crashed := replica("b", func(r *longhorn.Replica) { r.Status.CurrentState = "error" })
	noPods := func(c *cluster) {
		c.ManagerPods = nil
		c.InstanceManagerPods = nil
	}

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"all run":                        {given{attachedToC}, allowed()},
		"all down":                       {given{attachedToC, allManagersDown}, statusOutdated.reporting("may be outdated, so check why longhorn-manager is not running on node c")},
		"all down, detached":             {given{volumeOn("a b"), allManagersDown}, statusOutdated.reporting("0 of 1 required healthy replicas on other nodes, so check why longhorn-manager")},
		"all down, no volume":            {given{volumeOn("b c"), allManagersDown}, allowed()},
		"owner's manager is unready":     {given{attachedToC, unready}, statusOutdated.reporting("node c")},
		"owner's manager terminates":     {given{attachedToC, terminating}, statusOutdated.reporting("node c")},
		"the owner is down":              {given{attachedToC, nodeDown("c")}, statusOutdated.reporting("node c")},
		"taken over from it":             {given{attachedToC, nodeDown("c"), ownedBy("b")}, allowed()},
		"its engine may run on":          {given{attachedToC, managerDown("c"), ownedBy("b")}, statusOutdated.reporting("node c")},
		"a replica crashed since":        {given{attachedToC, nodeDown("c"), ownedBy("b"), crashed}, blocked(storage.ReasonVolumeDegraded).reporting("crashed replica on node b")},
		"detached, owner's manager down": {given{volumeOn("a b"), ownedBy("c"), managerDown("c")}, allowed()},
		"its own manager is down":        {given{attachedToC, managerDown("a")}, allowed()},
		"manager of a needed replica":    {given{attachedToC, managerDown("b")}, statusOutdated.reporting("node b")},
		"manager of a spare replica":     {given{volumeOn("a b c"), minHealthy(1), managerDown("b")}, allowed()},
		"reported by another":            {given{attachedToC, managerDown("b"), longhornNotReady("b", "ManagerPodMissing")}, blocked(storage.ReasonReplicaNodeNotReady).reporting("repair node b")},
		"sharded":                        {given{sharded("a b c", parity(1)), managerDown("b")}, blocked(storage.ReasonShardGroupNotTolerant).reporting("would lose 2 shards")},

		"just started":      {given{attachedToC, managerReadyFor("c", 59*time.Second)}, statusOutdated.reporting("has run for a minute on node c")},
		"ready long enough": {given{attachedToC, managerReadyFor("c", time.Minute)}, allowed()},

		"dump with pods":    {given{attachedToC, fromDump, allManagersDown}, statusOutdated.reporting("node c")},
		"dump without pods": {given{attachedToC, fromDump, noPods}, allowed().reporting("The dump has none of Longhorn's pods")},
		"live without pods": {given{attachedToC, noPods}, statusOutdated.reporting("node c")},
	})
}

// A volume's status is updated by the Longhorn manager of its owner node. While that manager is down, the status may be
// outdated, so the deletion of node a waits. It proceeds once a running manager owns the volume, or the user accepts
// the loss.
func TestDeletionNeedsTheLonghornManagersThatKeepAVolumesStatusCurrent(t *testing.T) {
	heldAsOutdated := statusOutdated.notEvictable()

	attachedToA := all(volumeOn("a b"), attachedTo("a"), ownedBy("a"))

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"Evict":                          {given{attachedToA, allManagersDown}, heldAsOutdated.reporting("not running on node a")},
		"WaitHealthy":                    {given{attachedToA, waitHealthy, allManagersDown}, heldAsOutdated.reporting("not running on node a")},
		"detached":                       {given{volumeOn("a b"), allManagersDown}, heldAsOutdated.reporting("must move to another node, so check why")},
		"detached, owner's manager down": {given{volumeOn("a"), ownedBy("c"), managerDown("c")}, heldAsOutdated.reporting("only by the manager of its owner node")},
		"unreachable":                    {given{attachedToA, nodeDown("a"), allManagersDown}, heldAsOutdated.reporting("accept the loss")},
		"unreachable, taken over":        {given{attachedToA, nodeDown("a"), ownedBy("b")}, allowed()},
		"loss accepted":                  {given{attachedToA, nodeDown("a"), allManagersDown, acceptLoss("data")}, allowed().reporting("was accepted")},
	})
}

// Upgraded Longhorn managers wait until no pod with the old image remains, and update no status meanwhile. An old pod
// that is stuck terminating on the dead node c therefore blocks reboots and deletions, and the message says how to
// remove it.
func TestLonghornStatusCountsAsOutdatedWhileAnOldManagerPodBlocksLonghornsUpgrade(t *testing.T) {
	managerImage := func(node, version string) change {
		return managerPod(node, func(p *longhorn.ManagerPod) {
			p.Spec.Containers = []longhorn.Container{{Name: "longhorn-manager", Image: version}, {Name: "sidecar", Image: node}}
		})
	}
	upgraded := all(volumeOn("a b"), attachedTo("b"), ownedBy("b"), managerImage("a", "new"), managerImage("b", "new"), managerImage("c", "new"), nodeDown("c"))
	oldPodStuckOnC := all(managerImage("c", "old"), managerPod("c", func(p *longhorn.ManagerPod) { p.DeletionTimestamp = later }))

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"one image":          {given{upgraded}, allowed()},
		"old on a dead node": {given{upgraded, oldPodStuckOnC}, statusOutdated.reporting("delete it with --force")},
		"old pod is deleted": {given{upgraded, oldPodStuckOnC, managerDown("c")}, allowed()},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{upgraded, oldPodStuckOnC, waitHealthy, minHealthy(1)}, statusOutdated.notEvictable().reporting("Longhorn's upgrade")},
	})
}

// An urgent reboot (Repair) reverts a change that may be what stopped Longhorn's managers, so it relies on their last
// status. It is still blocked if that status shows the last replica on the node. The verdict is for node a, of the
// nodes a, b and c. volumeOn adds the detached volume "data" with a healthy replica on each listed node.
func TestUrgentRebootDoesNotWaitForLonghornManagersThatTheChangeMayHaveStopped(t *testing.T) {
	checkNodeAOfThree(t, (*longhorn.State).Repair, map[string]verdictCase{
		"another replica":  {given{volumeOn("a b"), attachedTo("c"), ownedBy("c"), allManagersDown}, allowed()},
		"the last replica": {given{volumeOn("a"), attachedTo("c"), ownedBy("c"), allManagersDown}, blocked(storage.ReasonNoHealthyReplicaElsewhere).reporting("last healthy replica")},
	})
}

// Even an urgent revert does not reboot a node that has the last replica of an attached volume. Unreadable storage
// blocks it too, unless the node's own API server is down, because the revert may be what restores the API.
func TestUrgentRevertKeepsAKnownLastReplicaAndIgnoresUnreadableStorageOnlyToRestoreTheAPI(t *testing.T) {
	apiDown := health.APIServers{{Machine: "cp0", Responded: true, NotReady: "/readyz returned 500"}}
	apiServes := health.APIServers{{Machine: "cp0", Responded: true}}
	unreadable := longhorn.Unreadable(errors.New("connection refused"))

	for name, test := range map[string]struct {
		state   *longhorn.State
		ownAPI  health.APIServers // nil on a worker
		blocked bool
	}{
		"another replica":             {state: given{volumeOn("a b"), attachedTo("c")}.build().state(), blocked: false},
		"the last replica":            {state: given{volumeOn("a"), attachedTo("c")}.build().state(), blocked: true},
		"the last, its API is down":   {state: given{volumeOn("a"), attachedTo("c")}.build().state(), ownAPI: apiDown, blocked: true},
		"unreadable":                  {state: unreadable, blocked: true},
		"unreadable, its API serves":  {state: unreadable, ownAPI: apiServes, blocked: true},
		"unreadable, its API is down": {state: unreadable, ownAPI: apiDown, blocked: false},
	} {
		t.Run(name, func(t *testing.T) {
			disruption := safety.Disruption{
				Facts: nodeopstest.Facts(), Machine: "cp0", ControlPlane: test.ownAPI != nil,
				Work:    &nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeUrgentRevert, Impact: nodeops.ImpactReboot},
				Request: storage.Request{Node: "a", Policy: storage.PolicyOf(nil)},
			}
			nodeopstest.SetLonghorn(&disruption.Facts, test.state)
			disruption.APIServers = test.ownAPI
			disruption.Etcd = nodeopstest.Etcd(nodeopstest.Down, nodeopstest.Up, nodeopstest.Up) // etcd can spare cp0

			if got := disruption.Check(); (got.Reason == controlplanev1.StorageUnsafeReason) != test.blocked || got.Blocks() != test.blocked {
				t.Errorf("%s: got %+v", name, got)
			}
		})
	}
}

// While all Longhorn managers are down, their last status may be outdated. The overview must not repeat it: the
// volume's health is unknown, no replica counts as healthy, and the node is not ready.
func TestOverviewShowsNothingAsHealthyWithoutLonghornManagers(t *testing.T) {
	overview := given{volumeOn("a b"), attachedTo("c"), ownedBy("c"), allManagersDown}.build().state().Overview()

	if volume := overview.Volumes[0]; volume.Health != longhorn.HealthUnknown || volume.Healthy != 0 || overview.Nodes[0].Ready {
		t.Errorf("got %+v", overview)
	}
}

// While a volume is attaching, its engine reports no replicas yet, so node a is neither rebooted nor deleted. The
// verdict must still let an eviction start (evictable), provided that another node can take the replica.
func TestAttachmentInProgressBlocksARebootOrDeletionButNotAnEviction(t *testing.T) {
	attaching := all(attachedTo("b"), engine(func(e *longhorn.Engine) { e.Status.ReplicaModeMap = nil }))

	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"only replica":   {given{volumeOn("a"), attaching}, blocked(storage.ReasonVolumeBusy).evictable().reporting("waiting for its attachment")},
		"never attached": {given{volumeOn("a"), replicaEmptyOn("a"), attaching}, waitsForEviction.reporting("must move")},
		"without room":   {given{volumeOn("a b c"), attaching}, blocked(storage.ReasonNoNodeLeft).notEvictable().reporting("add a storage node")},
	})
	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"reboot": {given{volumeOn("a b"), attaching}, blocked(storage.ReasonVolumeBusy).reporting("waiting for its attachment")},
	})
}
