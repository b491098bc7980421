// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"slices"
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// maxRebuildRetries is how often a failed replica is reused (scheduler, FailedReplicaMaxRetryCount).
const maxRebuildRetries = 5

// place is a candidate disk for a replica.
type place struct {
	node, uuid string
	room       int64
}

// candidates returns the disks for a volume's new replica, best first. It applies Longhorn's default anti-affinity,
// which allows one replica on each node. Source: scheduler/replica_scheduler.go, FindDiskCandidates and
// getDiskCandidates.
func (s *State) candidates(v *lh.Volume, affinity string) []place {
	used := s.usedNodes(v, s.replenishing(v))

	return slices.DeleteFunc(s.places(v.Spec.DataEngine, v.Spec.Size, v.Status.ActualSize), func(p place) bool {
		return used[p.node] || (affinity != "" && p.node != affinity)
	})
}

// places returns the disks of working nodes that have space for a size and its used part, best first. Source:
// ListSchedulableNodes, getNodeCandidates, filterNodeDisksForReplica.
func (s *State) places(engine lh.DataEngine, size, used int64) []place {
	var places []place

	for _, n := range sorted(s.Nodes) {
		if !s.nodeSchedulable(n) || !s.Alive(n.Name) || !s.instanceManagerReady(n.Name, engine) {
			continue
		}

		for _, name := range sortedKeys(n.Status.DiskStatus) {
			spec := n.Spec.Disks[name]
			status := n.Status.DiskStatus[name]
			accepts := engineFor(spec) == engine && spec.AllowScheduling && isTrue(status.Conditions, lh.ConditionSchedulable)

			if accepts && s.space(spec, &status).refuses(size, used) == "" {
				places = append(places, place{n.Name, status.DiskUUID, status.StorageAvailable - spec.StorageReserved - status.StorageScheduled})
			}
		}
	}

	// Longhorn balances usage by choosing the disk with the most free space.
	slices.SortStableFunc(places, func(a, b place) int { return cmp.Compare(b.room, a.room) })

	return places
}

// usedNodes returns the nodes that hold a replica of a volume. Unless ignoreFailed is true, a failed replica counts as
// long as it can still be reused. Source: getCurrentNodesAndZones.
func (s *State) usedNodes(v *lh.Volume, ignoreFailed bool) map[string]bool {
	used := map[string]bool{}

	for _, r := range s.replicasOf(v.Name) {
		if r.DeletionTimestamp.IsZero() && (r.Spec.FailedAt == "" || (!ignoreFailed && reusable(r))) {
			used[r.Spec.NodeID] = true
		}
	}

	return used
}

// schedule places a new replica on a disk, and reports whether it succeeded.
func (s *State) schedule(r *lh.Replica, v *lh.Volume) bool {
	places := s.candidates(v, r.Spec.HardNodeAffinity)
	if len(places) == 0 {
		return false
	}

	best := places[0]
	if local := slices.IndexFunc(places, func(p place) bool { return p.node == v.Spec.NodeID }); local >= 0 && bestEffortLocal(v) {
		best = places[local]
	}

	r.Spec.NodeID = best.node
	r.Spec.DiskID = best.uuid
	setLabels(r)

	return true
}

// reuse returns the most recently failed replica that can be reused, or nil. Source: CheckAndReuseFailedReplica,
// isFailedReplicaReusable.
func (s *State) reuse(v *lh.Volume, affinity string) *lh.Replica {
	var best *lh.Replica

	used := s.usedNodes(v, true)

	for _, r := range s.replicasOf(v.Name) {
		if !used[r.Spec.NodeID] && s.reusableNow(r, affinity) && (best == nil || r.Spec.FailedAt > best.Spec.FailedAt) {
			best = r
		}
	}

	return best
}

func (s *State) reusableNow(r *lh.Replica, affinity string) bool {
	if !reusable(r) || !r.Spec.Active || (affinity != "" && r.Spec.NodeID != affinity) {
		return false
	}

	n, name := s.disk(r.Spec.DiskID)
	if n == nil || n.Name != r.Spec.NodeID || !s.nodeSchedulable(n) {
		return false
	}

	spec := n.Spec.Disks[name]
	status := n.Status.DiskStatus[name]
	schedulable := lh.FindCondition(status.Conditions, lh.ConditionSchedulable)

	// A failed replica can be reused on an unschedulable disk only if the disk is merely overcommitted and still has
	// enough free space.
	if schedulable.Status != lh.ConditionTrue &&
		(schedulable.Reason != lh.ReasonDiskPressure || status.StorageAvailable <= status.StorageMaximum*s.number(SettingMinimalAvailable)/100) {
		return false
	}

	return isTrue(status.Conditions, lh.ConditionReady) && spec.AllowScheduling && s.Alive(n.Name) && s.instanceManagerReady(n.Name, r.Spec.DataEngine)
}

// nodeSchedulable reports whether a node accepts new replicas.
func (s *State) nodeSchedulable(n *lh.Node) bool {
	return n.DeletionTimestamp.IsZero() && n.Spec.AllowScheduling &&
		isTrue(n.Status.Conditions, lh.ConditionReady) && isTrue(n.Status.Conditions, lh.ConditionSchedulable)
}

// reusable reports whether a failed replica may eventually be reused. Source: IsPotentiallyReusableReplica.
func reusable(r *lh.Replica) bool {
	return r.Spec.FailedAt != "" && r.Spec.NodeID != "" && r.Spec.DiskID != "" &&
		r.Spec.RebuildRetryCount < maxRebuildRetries && !r.Spec.EvictionRequested
}

// replenishing reports whether a degraded volume has waited long enough for its failed replicas.
func (s *State) replenishing(v *lh.Volume) bool {
	return v.Status.Robustness == lh.RobustnessDegraded && s.replenishIn(v) <= 0
}

func (s *State) replenishIn(v *lh.Volume) time.Duration {
	return s.seconds(SettingReplenishmentWait) - s.since(v.Status.LastDegradedAt)
}

// mayAdd reports whether a new replica may be created now. A degraded volume first waits for a reusable replica.
// Source: RequireNewReplica.
func (s *State) mayAdd(v *lh.Volume, affinity string) bool {
	if v.Status.Robustness != lh.RobustnessDegraded || affinity != "" ||
		!slices.ContainsFunc(s.replicasOf(v.Name), reusable) {
		return true
	}

	wait := s.replenishIn(v)
	s.wakeAt(s.Now.Add(wait))

	return wait <= 0
}
