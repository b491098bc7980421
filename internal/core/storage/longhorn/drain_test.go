// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// ticket requests the volume's attachment to a node. Its ID is "id".
func ticket(attacher, node string) change {
	return func(c *cluster) {
		attachment := longhorn.Attachment{Metadata: longhorn.Metadata{Name: c.volume().Name}}
		attachment.Spec.Tickets = map[string]longhorn.Ticket{"id": {ID: "id", Type: attacher, NodeID: node}}
		c.Attachments = append(c.Attachments, attachment)
	}
}

func attachedBy(attacher, node string) change { return all(attachedTo(node), ticket(attacher, node)) }

func drainPolicy(value string) change { return setting("node-drain-policy", value) }

func standbyOn(node string) change {
	return all(attachedTo(node), ownedBy(node), editVolume(func(v *longhorn.Volume) {
		v.Spec.Standby = true
		v.Status.RestoreRequired = true
	}))
}

// needsUser expects a verdict that only the user can change.
func (o outcome) needsUser() outcome {
	o.user = new(true)

	return o
}

// endsByItself expects a verdict that needs no user.
func (o outcome) endsByItself() outcome {
	o.user = new(false)

	return o
}

// Each case permits the reboot of node a, or its deletion if deletes is set. KeepsPods must be true (keeps) if Longhorn
// would never let the drain evict its instance manager, so that the drain does not wait forever. volumeOn adds the
// detached volume "data" with a healthy replica on each listed node. attachedBy takes the type of the attachment ticket
// and its node.
func TestPermittedDrainLeavesTheInstanceManagersThatLonghornNeverReleases(t *testing.T) {
	const evict = "block-for-eviction"

	for name, test := range map[string]struct {
		given   given
		deletes bool
		keeps   bool
	}{
		"workload":                         {given: given{volumeOn("a b c"), attachedBy("csi-attacher", "a")}},
		"share manager":                    {given: given{volumeOn("a b c"), attachedBy("share-manager-controller", "a")}},
		"standby volume":                   {given: given{volumeOn("a b c"), standbyOn("a")}, keeps: true},
		"standby volume elsewhere":         {given: given{volumeOn("a b c"), standbyOn("b")}},
		"offline rebuild":                  {given: given{volumeOn("b c"), attachedBy("volume-rebuilding-controller", "a")}, keeps: true},
		"eviction of another node":         {given: given{volumeOn("b c"), attachedBy("volume-eviction-controller", "a")}, keeps: true},
		"the cordon detaches it":           {given: given{volumeOn("b c"), attachedBy("longhorn-api", "a"), setting("detach-manually-attached-volumes-when-cordoned", "true")}},
		"eviction has no target":           {given: given{volumeOn("a b c"), attachedTo("b"), drainPolicy(evict)}, keeps: true},
		"eviction has a target":            {given: given{volumeOn("a b"), drainPolicy(evict)}},
		"eviction precedes a standby":      {given: given{volumeOn("a b"), standbyOn("a"), drainPolicy(evict)}},
		"eviction leaves a failed one":     {given: given{volumeOn("a b c"), wantsReplicas(2), replicaFailedOn("a"), drainPolicy(evict)}, keeps: true},
		"None, only replica":               {given: given{volumeOn("a"), strategy("None")}, keeps: true},
		"None, faulted":                    {given: given{volumeOn("a b"), replicaFailedOn("a"), replicaFailedOn("b"), faulted, strategy("None")}, keeps: true},
		"None, always-allow":               {given: given{volumeOn("a"), strategy("None"), drainPolicy("always-allow")}},
		"None, stopped replica allowed":    {given: given{volumeOn("a"), strategy("None"), drainPolicy("allow-if-replica-is-stopped")}},
		"deleted Node, always-allow":       {given: given{volumeOn("a b c"), nodeDeleted("c"), drainPolicy("always-allow")}},
		"deletion, workload":               {given: given{volumeOn("b c"), attachedBy("csi-attacher", "a")}, deletes: true},
		"deletion, standby volume":         {given: given{addNodes("d"), volumeOn("b c d"), standbyOn("a")}, deletes: true, keeps: true},
		"deletion, eviction has no target": {given: given{volumeOn("a b c"), waitHealthy, drainPolicy(evict)}, deletes: true, keeps: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()

			verdict := c.state().Reboot(c.request)
			if test.deletes {
				verdict = c.state().Delete(c.request)
			}

			check.EqualIn(t, name, storage.ResultOK, verdict.Result)
			check.EqualIn(t, name, test.keeps, verdict.KeepsPods)
		})
	}
}

// If Longhorn would hold the drain of a node, because of an attachment or a last replica, the operation is blocked
// before the node is cordoned. The verdict either ends by itself, or needs the user and gives the command that resolves
// it. The verdict is for node a, of the nodes a, b and c. volumeOn adds the detached volume "data" with a healthy
// replica on each listed node.
func TestDrainThatCannotEndIsBlockedBeforeTheCordon(t *testing.T) {
	const (
		patch  = "kubectl -n longhorn-system patch "
		detach = patch + `volumeattachments.longhorn.io data --type=merge -p '{"spec":{"attachmentTickets":{"id":null}}}'`
		raise  = patch + `volumes.longhorn.io data --type=merge -p '{"spec":{"numberOfReplicas":2}}'`
	)

	var (
		attached, onlyReplica = blocked(storage.ReasonVolumeAttached).needsUser(), blocked(storage.ReasonOnlyReplicaOnNode)
		busy                  = blocked(storage.ReasonVolumeBusy).endsByItself()

		inUI, usedOnB = attachedBy("longhorn-api", "a"), attachedBy("csi-attacher", "b")
		skip          = func(c *cluster) { c.request.Policy.Reboot.InstanceManagerPods = bootstrapv1.InstanceManagerPodsSkip }
		engineOnA     = engine(func(e *longhorn.Engine) { e.Spec.NodeID = "a" })
		byJob         = editVolume(func(v *longhorn.Volume) { v.Status.KubernetesStatus.Workloads = []longhorn.Workload{{Type: "Job"}} })
	)

	checkNodeAOfThree(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"attached in the UI":          {given{volumeOn("a b c"), inUI}, attached.reporting(detach)},
		"the same elsewhere":          {given{volumeOn("a b c"), attachedBy("longhorn-api", "b")}, allowed()},
		"the same with None":          {given{volumeOn("a b c"), inUI, strategy("None")}, attached.reporting(detach)},
		"the same with Skip":          {given{volumeOn("a b c"), inUI, skip}, allowed()},
		"V2 engine for another one":   {given{volumeOn("b c"), onV2, attachedTo("b"), engineOnA}, attached.reporting(`{"spec":{"engineNodeID":""}}`)},
		"backup":                      {given{volumeOn("a b c"), attachedBy("backup-controller", "a")}, busy.reporting("its backup to finish (attachment ticket id)")},
		"source of a clone":           {given{volumeOn("a b c"), attachedBy("volume-clone-controller", "a")}, busy.reporting("its clone to finish")},
		"backup elsewhere":            {given{volumeOn("a b c"), attachedBy("backup-controller", "b")}, allowed()},
		"expansion that cannot start": {given{volumeOn("a b c"), expanding, ownedBy("a"), cordoned("a"), noInstanceManager("a")}, allowed()},

		"only replica":               {given{volumeOn("a")}, onlyReplica.needsUser().reporting(raise)},
		"only replica of a standby":  {given{volumeOn("a"), standbyOn("a"), allowStopped}, onlyReplica.needsUser().reporting(raise)},
		"None, used elsewhere":       {given{volumeOn("a"), usedOnB, strategy("None")}, onlyReplica.needsUser().reporting(raise)},
		"used elsewhere by a Job":    {given{volumeOn("a"), usedOnB, byJob, allowStopped}, onlyReplica.endsByItself().reporting(raise)},
		"backed up elsewhere":        {given{volumeOn("a"), attachedBy("backup-controller", "b"), allowStopped}, busy.reporting("backup")},
		"None, other one rebuilding": {given{volumeOn("a b"), attachedTo("b"), rebuildingOn("b"), strategy("None")}, blocked(storage.ReasonNoHealthyReplicaElsewhere).endsByItself()},

		"eviction without rebuilds": {
			given{volumeOn("a"), allowStopped, drainPolicy("block-for-eviction-if-contains-last-replica"), rebuildsDisabled},
			onlyReplica.needsUser().reporting(patch + `settings.longhorn.io concurrent-replica-rebuild-per-node-limit --type=merge -p '{"value":"5"}'`),
		},
		"offline rebuild without salvage": {
			given{volumeOn("a"), allowStopped, offlineRebuilding("enabled"), setting("auto-salvage", "false")},
			onlyReplica.needsUser().reporting(patch + `settings.longhorn.io auto-salvage --type=merge -p '{"value":"true"}'`),
		},
	})
	checkNodeAOfThree(t, (*longhorn.State).Delete, map[string]verdictCase{
		"attached in the UI":  {given{volumeOn("b c"), inUI}, attached.notEvictable().reporting(detach)},
		"before its eviction": {given{volumeOn("a b"), inUI}, attached.notEvictable().reporting(detach)},
		"the node is down":    {given{volumeOn("b c"), inUI, nodeDown("a")}, allowed()},
		"backup":              {given{volumeOn("b c"), attachedBy("backup-controller", "a")}, busy.evictable().reporting("backup")},
	})
}

// Two volumes block the reboot of node a. The expansion of "busy" ends by itself, but "single" has its only replica
// there and needs the user, so the message lists it first.
func TestMessageStartsWithTheVolumesThatNeedTheUser(t *testing.T) {
	c := given{volume("busy", "a b c"), expanding, volume("single", "a")}.build()
	check.Contains(t, c.state().Reboot(c.request).Message(), "2 volumes block node a: single:")
}
