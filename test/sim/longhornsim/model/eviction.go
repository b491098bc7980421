// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// syncEvictionRequests propagates eviction requests from nodes to replicas and backing image files. Each node's
// own manager does that, so nothing changes on a node that is down. Source: controller/node_controller.go,
// syncReplicaEvictionRequested and syncBackingImageEvictionRequested.
func (s *State) syncEvictionRequests() {
	for _, n := range sorted(s.Nodes) {
		if !s.managerUp(n.Name) {
			continue
		}

		requested := s.evictionStarted(n)

		for _, status := range n.Status.DiskStatus {
			for name := range status.ScheduledReplica {
				if r := s.Replicas[name]; r != nil {
					r.Spec.EvictionRequested = (requested || s.drainEvicts(r)) && !s.downOrDeleted(n.Name)
				}
			}

			s.requestFileEviction(status.DiskUUID, requested)
		}
	}
}

// drainEvicts reports whether the drain policy moves a replica off its node. Source: controller/node_controller.go,
// shouldEvictReplica.
func (s *State) drainEvicts(r *lh.Replica) bool {
	if !s.cordoned(r.Spec.NodeID) {
		return false
	}

	switch s.setting(SettingNodeDrainPolicy) {
	case DrainEvict:
		return true
	case DrainEvictIfLastReplica:
		elsewhere, known := s.protectedElsewhere(r.Spec.VolumeName, r.Spec.NodeID)

		return known && !elsewhere
	}

	return false
}

// evictionStarted reports whether a node's manager has noticed that its eviction is requested.
func (s *State) evictionStarted(n *lh.Node) bool {
	starts := s.Reality.evictions
	if !n.Spec.EvictionRequested {
		delete(starts, n.Name)

		return false
	}

	if starts[n.Name].IsZero() {
		starts[n.Name] = s.Now.Add(s.Reality.Pace.EvictionStart)
	}

	return s.due(starts[n.Name])
}

func (s *State) requestFileEviction(uuid string, requested bool) {
	for _, image := range s.BackingImages {
		if file, here := image.Spec.DiskFileSpecMap[uuid]; here {
			file.EvictionRequested = requested
			image.Spec.DiskFileSpecMap[uuid] = file
		}
	}
}

// syncEvictionTicket attaches a volume that has replicas to evict, if there is a target disk. Otherwise the volume
// silently stays as it is, which can be attached. Source: controller/volume_eviction_controller.go, reconcile.
func (s *State) syncEvictionTicket(v *lh.Volume) {
	replicas := s.replicasOf(v.Name)

	switch {
	case !slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.EvictionRequested }):
		s.ownTicket(v, lh.AttacherEviction, false)
	case !evictionIsUseless(v) && (s.hasPendingReplica(replicas) || len(s.candidates(v, "")) > 0):
		s.ownTicket(v, lh.AttacherEviction, true)
	}
}

// evictionIsUseless reports whether a volume's replica cannot move, because strict-local binds it to the engine's node.
func evictionIsUseless(v *lh.Volume) bool {
	return v.Spec.DataLocality == lh.DataLocalityStrictLocal
}

// hasPendingReplica reports whether a new replica is already being built.
func (s *State) hasPendingReplica(replicas []*lh.Replica) bool {
	return slices.ContainsFunc(replicas, func(r *lh.Replica) bool {
		return r.Spec.HealthyAt == "" && r.Spec.FailedAt == "" && r.Spec.NodeID != ""
	})
}

// evict adds a replica to a healthy volume that has replicas to evict. Source: controller/volume_controller.go, EvictReplicas.
func (s *State) evict(v *lh.Volume, e *lh.Engine, replicas []*lh.Replica, healthy int) {
	for _, r := range replicas {
		if r.Spec.HealthyAt == "" && r.Spec.FailedAt == "" {
			return // one at a time
		}

		if r.Spec.EvictionRequested && e.Status.ReplicaModeMap[r.Name] == lh.ModeRW {
			healthy--
		}
	}

	if healthy < v.Spec.NumberOfReplicas {
		// For a strict-local volume, Longhorn pins the replacement replica to the node being evicted, so the replacement is
		// never scheduled.
		affinity := ""
		if evictionIsUseless(v) {
			affinity = v.Spec.NodeID
		}

		s.replenish(v, e, affinity)
	}
}

// removeEvicted deletes one evicted replica once the volume has a surplus. One healthy replica always remains. Source:
// controller/volume_controller.go, cleanupEvictionRequestedReplicas.
func (s *State) removeEvicted(replicas []*lh.Replica) bool {
	last := ""

	for _, r := range replicas {
		if !availableHealthy(r) {
			continue
		}

		if !r.Spec.EvictionRequested {
			last = ""

			break
		}

		last = r.Name
	}

	for _, r := range replicas {
		if r.Spec.EvictionRequested && r.Name != last {
			s.deleteReplica(r)

			return true
		}
	}

	return false
}

// availableHealthy is Longhorn's term for a replica with all data (datastore/longhorn.go, IsAvailableHealthyReplica).
func availableHealthy(r *lh.Replica) bool {
	return r.DeletionTimestamp.IsZero() && r.Spec.FailedAt == "" && r.Spec.HealthyAt != ""
}
