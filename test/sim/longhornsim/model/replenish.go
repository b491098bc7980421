// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// replenish adds a replica or reuses a failed one, if the volume has too few. Source: replenishReplicas.
func (s *State) replenish(v *lh.Volume, e *lh.Engine, affinity string) {
	replicas := s.replicasOf(v.Name)
	if s.number(SettingConcurrentRebuildPerNode) == 0 || v.Status.State != lh.VolumeAttached ||
		s.isRebuilding(v.Name) || s.hasPendingReplica(replicas) || (affinity == "" && s.missing(v, replicas) <= 0) {
		return
	}

	if r := s.reuse(v, affinity); r != nil && s.retry(r.Name) {
		r.Spec.FailedAt = ""
		r.Spec.HealthyAt = ""
		r.Spec.RebuildRetryCount++

		return
	}

	if !s.mayAdd(v, affinity) {
		return
	}

	if affinity == "" && len(s.candidates(v, "")) == 0 {
		s.setScheduled(v, lh.ConditionFalse, lh.ReasonReplicaSchedulingFailure, "no disk takes one more replica")

		return
	}

	r := s.addReplica(v, e, affinity)
	// Start the new replica at the retry limit, so that it is never reused if it fails before it has any data.
	r.Spec.RebuildRetryCount = maxRebuildRetries
	s.schedule(r, v)
}

// The first and the maximum backoff between attempts to reuse one failed replica (volume_controller.go, backoff).
const (
	firstBackoff = time.Minute
	maxBackoff   = 3 * time.Minute
)

// retry reports whether a failed replica may be retried now.
func (s *State) retry(name string) bool {
	b := s.Reality.backoffs[name]
	if s.Now.Before(b.until) {
		s.wakeAt(b.until)

		return false
	}

	b.wait = min(maxBackoff, max(firstBackoff, 2*b.wait))
	b.until = s.Now.Add(b.wait)
	s.Reality.backoffs[name] = b

	return true
}

// missing returns how many replicas the volume lacks, not counting those being evicted. Source: getReplenishReplicasCount.
func (s *State) missing(v *lh.Volume, replicas []*lh.Replica) int {
	usable := 0

	for _, r := range replicas {
		if r.Spec.FailedAt == "" && !r.Spec.EvictionRequested {
			usable++
		}
	}

	return v.Spec.NumberOfReplicas - usable
}

// cleanUp deletes the replicas that a volume no longer needs. Source: cleanupReplicas.
func (s *State) cleanUp(v *lh.Volume, e *lh.Engine) {
	if migrating(v) {
		return
	}

	replicas := s.replicasOf(v.Name)
	healthy := 0

	for _, r := range replicas {
		if availableHealthy(r) && r.Spec.Active {
			healthy++
		}
	}

	for _, r := range replicas {
		if s.useless(v, r, healthy) {
			s.deleteReplica(r)
		}
	}

	if healthy >= v.Spec.NumberOfReplicas {
		s.removeUnplaced(v, replicas)
	}

	if healthy > v.Spec.NumberOfReplicas && !s.removeEvicted(replicas) {
		s.removeRemote(v, e)
	}
}

// removeUnplaced deletes unscheduled replicas if the volume has enough without them.
func (s *State) removeUnplaced(v *lh.Volume, replicas []*lh.Replica) {
	if slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.EvictionRequested }) {
		return
	}

	for _, r := range replicas {
		if r.Spec.HealthyAt == "" && r.Spec.NodeID == "" && (!bestEffortLocal(v) || r.Spec.HardNodeAffinity != v.Status.CurrentNodeID) {
			s.deleteReplica(r)
		}
	}
}

// useless reports whether a replica can never be used again. Source: cleanupCorruptedOrStaleReplicas.
func (s *State) useless(v *lh.Volume, r *lh.Replica, healthy int) bool {
	if !r.Spec.Active {
		return true
	}

	if r.Spec.FailedAt == "" || healthy == 0 {
		return false
	}

	timeout := time.Duration(v.Spec.StaleReplicaTimeout) * time.Minute
	if timeout > 0 {
		s.wakeAt(s.Now.Add(timeout - s.since(r.Spec.FailedAt)))
	}

	return r.Spec.RebuildRetryCount >= maxRebuildRetries || (timeout > 0 && s.since(r.Spec.FailedAt) >= timeout)
}

func migrating(v *lh.Volume) bool {
	return v.Spec.MigrationNodeID != "" || v.Status.CurrentMigrationNodeID != ""
}

func bestEffortLocal(v *lh.Volume) bool { return v.Spec.DataLocality == lh.DataLocalityBestEffort }

// address is where an engine finds a replica.
func address(r *lh.Replica) string { return "tcp://" + r.Spec.NodeID + "/" + r.Name }

// Labels by which Longhorn finds replicas.
const (
	labelVolume = "longhornvolume"
	labelNode   = "longhornnode"
	labelDisk   = "longhorndiskuuid"
)

func setLabels(r *lh.Replica) {
	if r.Labels == nil {
		r.Labels = map[string]string{}
	}

	r.Labels[labelVolume] = r.Spec.VolumeName

	if r.Spec.NodeID != "" {
		r.Labels[labelNode] = r.Spec.NodeID
		r.Labels[labelDisk] = r.Spec.DiskID
	}
}
