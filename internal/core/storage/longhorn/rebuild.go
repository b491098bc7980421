// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// RebuildAnnotation on a Longhorn volume records that Ichor has enabled its offline rebuilding until it has all replicas again.
const RebuildAnnotation = "controlplane.ichor.maesh.dev/offline-rebuilding"

// The values of a volume's offlineRebuilding. It is empty before Longhorn 1.9.
const (
	offlineEnabled  = "enabled"
	offlineDisabled = "disabled"
	offlineIgnored  = "ignored"
)

// planRebuilds enables offline rebuilding for degraded volumes, because by default Longhorn rebuilds only attached ones.
func (s *State) planRebuilds(recovery *Recovery) {
	for i := range s.volumes {
		v := &s.volumes[i]
		enabledByIchor := v.Annotations.Rebuild != ""

		switch {
		case enabledByIchor && s.rebuildHasEnded(v):
			recovery.Rebuilt = append(recovery.Rebuilt, *v.Volume)
		case enabledByIchor:
			recovery.Pending = true
		case s.needsOfflineRebuild(v):
			// An attached volume needs no help, unless it is detached before its rebuild ends.
			recovery.Pending = true

			if !v.attached() {
				recovery.Rebuild = append(recovery.Rebuild, *v.Volume)
			}
		}
	}
}

func (s *State) rebuildHasEnded(v *volumeState) bool {
	return s.intactReplicas(v) >= s.attainableReplicas(v) || v.faulted() || v.Spec.OfflineRebuilding == offlineDisabled
}

// needsOfflineRebuild respects a volume's own choice. A replica whose node is only down needs no rebuild.
func (s *State) needsOfflineRebuild(v *volumeState) bool {
	leftToIchor := v.Spec.OfflineRebuilding == offlineIgnored && !s.settings.of(v).enabled(settingOfflineRebuilding, "")
	if !leftToIchor || v.deleting() || s.recordedReplicas(v) >= s.attainableReplicas(v) {
		return false
	}

	// Longhorn counts such a replica as healthy, and does not check the volume again when it is removed (longhorn-manager,
	// controller/volume_rebuilding_controller.go).
	if slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.FailedAt == "" && s.onLostDisk(r) }) {
		return false
	}

	// Without a source, the attachment would fault the volume.
	hasSource := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return (r.intact() || v.complete(r)) && s.onWorkingDisk(r) })

	return hasSource && !s.rebuildsDisabled(v)
}

func (s *State) rebuildsDisabled(v *volumeState) bool {
	return s.settings.of(v).number(settingRebuildLimit) == 0
}

// rebuildsOffline reports whether the volume is rebuilt while it is detached, by Longhorn's settings or at Ichor's request.
func (s *State) rebuildsOffline(v *volumeState) bool {
	return v.Spec.OfflineRebuilding == offlineIgnored || s.settings.of(v).enabled(settingOfflineRebuilding, v.Spec.OfflineRebuilding)
}

// recordedReplicas counts the replicas on existing Nodes that offline rebuilding takes for healthy (isVolumeReplicasHealthy).
func (s *State) recordedReplicas(v *volumeState) int {
	count := 0

	for _, r := range v.replicas {
		neverStarted := !v.attached() && r.Spec.LastHealthyAt == "" && r.Spec.LastFailedAt == ""
		healthy := r.Spec.FailedAt == "" && (r.Spec.HealthyAt != "" || neverStarted)

		if h := s.hosts[r.Spec.NodeID]; healthy && h != nil && h.kubernetes != nil {
			count++
		}
	}

	return count
}

// onWorkingDisk reports whether a running manager reports the replica's disk as ready.
func (s *State) onWorkingDisk(r *Replica) bool {
	d := s.readyDiskOf(r)

	return d != nil && d.host.manager == managerCurrent
}

func (s *State) intactReplicas(v *volumeState) int {
	count := 0

	for _, r := range v.replicas {
		if v.complete(r) && s.onWorkingDisk(r) {
			count++
		}
	}

	return count
}

// attainableReplicas allows one replica on each node, or as many as are placed already, which soft anti-affinity permits.
func (s *State) attainableReplicas(v *volumeState) int {
	placed := 0

	for _, r := range v.replicas {
		if s.host(r.Spec.NodeID).kubernetes != nil {
			placed++
		}
	}

	return min(v.Spec.NumberOfReplicas, max(s.replicaNodes, placed))
}

// awaitRebuild blocks on a degraded volume. The Detail is the remedy, which needs the user if no rebuild will start.
func (s *State) awaitRebuild(v *volumeState, deletedNode string) storage.VolumeVerdict {
	const reason = storage.ReasonVolumeDegraded

	goal := "rebuild it"
	if deletedNode != "" {
		goal = "replace its replica on deleted node " + deletedNode
	}

	enable := func() string { return s.specAdvice(v, "offlineRebuilding", offlineEnabled) }
	stranded := slices.IndexFunc(v.tickets, func(t Ticket) bool { return t.Type == ticketManual && s.host(t.NodeID).kubernetes == nil })

	switch {
	case s.rebuildsDisabled(v):
		return ask(reason, "%s", s.rebuildLimitAdvice())
	case stranded >= 0:
		return ask(reason, "undo its manual attachment to deleted node %s: %s", v.tickets[stranded].NodeID, s.detachAdvice(v, v.tickets[stranded]))
	case !v.detached():
	case v.Spec.OfflineRebuilding == offlineDisabled:
		return ask(reason, "attach it to let Longhorn %s, or enable its offlineRebuilding %s", goal, enable())
	case !s.rebuildsOffline(v):
		return ask(reason, "attach it or enable offline replica rebuilding to let Longhorn %s", goal)
	case s.recordedReplicas(v) >= v.Spec.NumberOfReplicas:
		return ask(reason, "attach it to let Longhorn check its replicas")
	}

	if d := s.unidentifiedBlockDisk(); d != nil && v.Spec.DataEngine == dataEngineV2 {
		return ask(reason, "%s", s.reopenAdvice(d))
	}

	if obstacle := s.rebuildObstacle(v); obstacle != nil {
		return ask(reason, "it needs a new replica, which %s", obstacle.detail)
	}

	if v.detached() && s.needsOfflineRebuild(v) {
		return deny(reason, "wait for Ichor to let Longhorn %s, or enable its offlineRebuilding %s", goal, enable())
	}

	return deny(reason, "wait for Longhorn to rebuild it, or check why it cannot")
}

// rebuildObstacle returns the rule by which the existing nodes reject a new replica, or nil. A failed replica may be reused instead, and
// a node that is missing or not ready may be about to join.
func (s *State) rebuildObstacle(v *volumeState) *obstacle {
	reusable := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.FailedAt != "" && s.host(r.Spec.NodeID).kubernetes != nil })
	if reusable {
		return nil
	}

	scheduler := newScheduler(s, &storage.Request{})
	if obstacle := scheduler.place(v); obstacle != nil && obstacle.reason != storage.ReasonNoNodeLeft && scheduler.usesAllNodes() {
		return obstacle
	}

	return nil
}
