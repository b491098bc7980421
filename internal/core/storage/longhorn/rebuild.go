// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// RebuildAnnotation on a Longhorn volume records that Ichor enabled its offline rebuilding until it has all replicas.
const RebuildAnnotation = "controlplane.ichor.maesh.dev/offline-rebuilding"

// The values of a volume's offlineRebuilding. It is empty before Longhorn 1.9.
const (
	offlineEnabled  = "enabled"
	offlineDisabled = "disabled"
	offlineIgnored  = "ignored"
)

// rebuilds predicts whether Longhorn gives degraded volumes their replicas back.
type rebuilds struct{ state *State }

// plan enables offline rebuilding for degraded volumes, because by default Longhorn rebuilds only attached ones.
func (b rebuilds) plan(recovery *Recovery) {
	for i := range b.state.volumes {
		v := &b.state.volumes[i]
		enabledByIchor := v.Annotations.Rebuild != ""

		switch {
		case enabledByIchor && b.hasEnded(v):
			recovery.Rebuilt = append(recovery.Rebuilt, *v.Volume)
		case enabledByIchor:
			recovery.Pending = true
		case b.needsOffline(v):
			// An attached volume needs no help, unless it is detached before its rebuild ends.
			recovery.Pending = true

			if !v.attached() {
				recovery.Rebuild = append(recovery.Rebuild, *v.Volume)
			}
		}
	}
}

// hasEnded reports whether an offline rebuild that Ichor enabled has finished, cannot finish, or was turned off.
func (b rebuilds) hasEnded(v *volumeState) bool {
	return b.state.disks.intactReplicas(v) >= b.attainableReplicas(v) || v.faulted() || v.Spec.OfflineRebuilding == offlineDisabled
}

// needsOffline reports whether Ichor should enable offline rebuilding for a volume that lacks replicas. It respects a
// volume's own setting, and a replica whose node is only down needs no rebuild.
func (b rebuilds) needsOffline(v *volumeState) bool {
	leftToIchor := v.Spec.OfflineRebuilding == offlineIgnored && !v.settings.enabled(settingOfflineRebuilding, "")
	if !leftToIchor || v.deleting() || b.state.hosts.recordedReplicas(v) >= b.attainableReplicas(v) {
		return false
	}

	// Wait until a replica on a lost disk is removed. Longhorn counts it as healthy, and would not check the volume
	// again afterward (longhorn-manager, controller/volume_rebuilding_controller.go).
	if slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.FailedAt == "" && onLostDisk(b.state, r) }) {
		return false
	}

	// Without a source, the attachment would fault the volume.
	hasSource := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return (r.intact() || v.complete(r)) && b.state.disks.onWorkingDisk(r) })

	return hasSource && !v.rebuildsDisabled()
}

func (v *volumeState) rebuildsDisabled() bool {
	return v.settings.number(settingRebuildLimit) == 0
}

// rebuildsOffline reports whether the volume is rebuilt while detached, by Longhorn's settings or at Ichor's request.
func (v *volumeState) rebuildsOffline() bool {
	return v.Spec.OfflineRebuilding == offlineIgnored || v.settings.enabled(settingOfflineRebuilding, v.Spec.OfflineRebuilding)
}

// recordedReplicas counts the replicas on existing Nodes that offline rebuilds deem healthy (isVolumeReplicasHealthy).
func (hosts hostIndex) recordedReplicas(v *volumeState) int {
	return lists.Count(v.replicas, func(r *Replica) bool {
		neverStarted := !v.attached() && r.Spec.LastHealthyAt == "" && r.Spec.LastFailedAt == ""
		healthy := r.Spec.FailedAt == "" && (r.Spec.HealthyAt != "" || neverStarted)
		h := hosts[r.Spec.NodeID]

		return healthy && h != nil && h.kubernetes != nil
	})
}

// attainableReplicas returns how many replicas the volume can have: one per node, or more if that many are placed.
func (b rebuilds) attainableReplicas(v *volumeState) int {
	placed := lists.Count(v.replicas, func(r *Replica) bool { return b.state.hosts.get(r.Spec.NodeID).kubernetes != nil })

	return min(v.Spec.NumberOfReplicas, max(b.state.replicaNodes, placed))
}

// await returns the verdict that blocks on a degraded volume. Its remedy needs the user if no rebuild will start.
func (b rebuilds) await(v *volumeState, deletedNode string) storage.VolumeVerdict {
	const reason = storage.ReasonVolumeDegraded

	goal := "rebuild it"
	if deletedNode != "" {
		goal = "replace its replica on deleted node " + deletedNode
	}

	enable := func() string { return b.state.commands.specAdvice(v, "offlineRebuilding", offlineEnabled) }
	stranded := slices.IndexFunc(v.tickets, func(t Ticket) bool { return t.Type == ticketManual && b.state.hosts.get(t.NodeID).kubernetes == nil })

	switch {
	case v.rebuildsDisabled():
		return needUser(reason, "%s", b.state.commands.rebuildLimitAdvice())
	case stranded >= 0:
		return needUser(reason, "undo its manual attachment to deleted node %s: %s", v.tickets[stranded].NodeID, b.state.commands.detachAdvice(v, v.tickets[stranded]))
	case !v.detached():
	case v.Spec.OfflineRebuilding == offlineDisabled:
		return needUser(reason, "attach it to let Longhorn %s, or enable its offlineRebuilding %s", goal, enable())
	case !v.rebuildsOffline():
		return needUser(reason, "attach it or enable offline replica rebuilding to let Longhorn %s", goal)
	case b.state.hosts.recordedReplicas(v) >= v.Spec.NumberOfReplicas:
		return needUser(reason, "attach it to let Longhorn check its replicas")
	}

	if d := b.state.disks.unidentifiedBlockDisk(); d != nil && v.Spec.DataEngine == dataEngineV2 {
		return needUser(reason, "%s", b.state.commands.reopenAdvice(d))
	}

	if obstacle := b.obstacle(v); obstacle != nil {
		return needUser(reason, "it needs a new replica, which %s", obstacle.detail)
	}

	if v.detached() && b.needsOffline(v) {
		return deny(reason, "wait for Ichor to let Longhorn %s, or enable its offlineRebuilding %s", goal, enable())
	}

	return deny(reason, "wait for Longhorn to rebuild it, or check why it cannot")
}

// obstacle returns the scheduling rule that prevents a new replica for good, or nil. It is also nil if a failed replica
// may be reused instead, or if a node that is missing or not ready may still join.
func (b rebuilds) obstacle(v *volumeState) *obstacle {
	reusable := slices.ContainsFunc(v.replicas, func(r *Replica) bool {
		return r.Spec.FailedAt != "" && b.state.hosts.get(r.Spec.NodeID).kubernetes != nil
	})
	if reusable {
		return nil
	}

	scheduler := newScheduler(b.state, &storage.Request{})
	if obstacle := scheduler.place(v); obstacle != nil && obstacle.reason != storage.ReasonNoNodeLeft && scheduler.usesAllNodes() {
		return obstacle
	}

	return nil
}
