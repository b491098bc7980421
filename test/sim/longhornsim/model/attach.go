// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// salvageWindow is Longhorn's AutoSalvageTimeLimit. When all replicas of a volume have failed, only those that failed
// within this time of the last failure are recovered.
const salvageWindow = time.Minute

// syncState moves a volume between detached and attached. Source: reconcileAttachDetachStateMachine.
func (s *State) syncState(v *lh.Volume, e *lh.Engine) {
	switch {
	case v.Status.State == lh.VolumeCreating:
		v.Status.State = lh.VolumeDetached
	case v.Spec.NodeID != "" && v.Status.State == lh.VolumeDetached && v.Status.Robustness != lh.RobustnessFaulted:
		v.Status.State = lh.VolumeAttaching
		v.Status.CurrentNodeID = v.Spec.NodeID
		s.Reality.attaching[v.Name] = s.Now
	case v.Status.State == lh.VolumeAttaching && v.Spec.NodeID == v.Status.CurrentNodeID:
		s.open(v, e)
	case v.Status.State == lh.VolumeAttached && s.stillAttached(v, e):
		// The volume stays attached.
	case v.Status.State == lh.VolumeDetached:
		if v.Status.Robustness != lh.RobustnessFaulted {
			v.Status.Robustness = lh.RobustnessUnknown
		}
	default:
		v.Status.State = lh.VolumeDetaching
		s.close(v, e)
	}
}

// stillAttached reports whether an attached volume should stay attached. An engine in an unknown state is left alone; a
// dead one is restarted after a detach.
func (s *State) stillAttached(v *lh.Volume, e *lh.Engine) bool {
	if v.Spec.NodeID != v.Status.CurrentNodeID {
		return false
	}

	return s.runs(e.Name) || !s.Alive(v.Status.CurrentNodeID)
}

// open performs the attachment of a volume: it starts the replicas that can start, marks the others as failed, and
// starts the engine once the replicas run.
func (s *State) open(v *lh.Volume, e *lh.Engine) {
	if !s.Alive(v.Spec.NodeID) || !s.instanceManagerReady(v.Spec.NodeID, v.Spec.DataEngine) {
		return
	}

	if !s.due(s.Reality.attaching[v.Name].Add(s.Reality.Pace.Attach)) {
		return
	}

	replicas := s.replicasOf(v.Name)
	s.startReplicas(v, replicas)

	starting := slices.ContainsFunc(replicas, func(r *lh.Replica) bool {
		return r.Spec.FailedAt == "" && r.Spec.DesireState == lh.InstanceRunning && !s.runs(r.Name)
	})

	// Without a usable replica, salvage decides next.
	if starting || len(s.initialModes(replicas)) == 0 {
		return
	}

	e.Spec.NodeID = v.Spec.NodeID
	e.Spec.DesireState = lh.InstanceRunning
	e.Status.InstanceManagerName = InstanceManagerName(v.Spec.NodeID, v.Spec.DataEngine)
	e.Status.OwnerID = v.Spec.NodeID
	e.Status.CurrentState = lh.InstanceRunning
	s.Reality.unpolled[e.Name] = s.Now.Add(s.Reality.Pace.EnginePoll)
	s.Reality.processes[e.Name] = process{node: v.Spec.NodeID, engine: v.Spec.DataEngine}
	delete(s.Reality.attaching, v.Name)

	v.Status.State = lh.VolumeAttached
	if v.Status.ActualSize == 0 {
		v.Status.ActualSize = v.Spec.Size / 10
	}
}

// initialModes returns the replicas that a new engine reads from.
func (s *State) initialModes(replicas []*lh.Replica) map[string]lh.ReplicaMode {
	first := !slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.HealthyAt != "" || r.Spec.LastHealthyAt != "" })
	modes := map[string]lh.ReplicaMode{}

	for _, r := range replicas {
		if r.Spec.FailedAt == "" && r.Spec.DesireState == lh.InstanceRunning && (r.Spec.HealthyAt != "" || first) {
			modes[r.Name] = lh.ModeRW
		}
	}

	return modes
}

// startReplicas starts the replicas that can run, and fails those whose node or disk is not ready. Source:
// openVolumeDependentResources.
func (s *State) startReplicas(v *lh.Volume, replicas []*lh.Replica) {
	for _, r := range replicas {
		if r.Spec.NodeID == "" || r.Spec.FailedAt != "" || s.runs(r.Name) {
			continue
		}

		switch {
		case s.launchable(r), s.hangs(r), s.awaitsManager(r):
			if r.Spec.DesireState != lh.InstanceRunning || r.Status.CurrentState != lh.InstanceError {
				r.Spec.DesireState = lh.InstanceRunning
			}
		case v.Status.State == lh.VolumeAttaching:
			s.failReplica(r)
		}
	}
}

func (s *State) launchable(r *lh.Replica) bool {
	return s.nodeLaunches(r) && s.diskReady(r.Spec.DiskID)
}

func (s *State) nodeLaunches(r *lh.Replica) bool {
	return s.Alive(r.Spec.NodeID) && !s.downOrDeleted(r.Spec.NodeID) && s.instanceManagerReady(r.Spec.NodeID, r.Spec.DataEngine)
}

// hangs reports whether a replica neither starts nor fails, because its node has no disk with its UUID. Source:
// controller/replica_controller.go, getDiskNameFromUUID.
func (s *State) hangs(r *lh.Replica) bool {
	n, _ := s.disk(r.Spec.DiskID)

	return n == nil && s.nodeLaunches(r)
}

// awaitsManager reports whether a replica's disk is not ready only because its node is not. Such a replica is neither
// started nor failed. Source: controller/volume_controller.go, canInstanceManagerLaunchReplica.
func (s *State) awaitsManager(r *lh.Replica) bool {
	n, name := s.disk(r.Spec.DiskID)

	return n != nil && s.nodeLaunches(r) && lh.FindCondition(n.Status.DiskStatus[name].Conditions, lh.ConditionReady).Reason == lh.ReasonNodeNotReady
}

// close stops a volume's engine, and then its replicas. Source: closeVolumeDependentResources.
func (s *State) close(v *lh.Volume, e *lh.Engine) {
	s.Reality.Kill(e.Name)
	e.Spec.NodeID = ""
	e.Spec.DesireState = lh.InstanceStopped
	e.Status.CurrentState = lh.InstanceStopped
	e.Status.InstanceManagerName = ""
	e.Status.ReplicaModeMap = nil
	e.Status.RebuildStatus = nil

	replicas := s.replicasOf(v.Name)

	for _, r := range replicas {
		r.Spec.DesireState = lh.InstanceStopped

		// Discard a replica whose rebuild has not finished, or not begun.
		if r.Spec.HealthyAt == "" && !firstAttachment(replicas) {
			s.failReplica(r)
		}

		s.Reality.Kill(r.Name)
	}

	delete(s.Reality.attaching, v.Name)
	delete(s.Reality.unpolled, e.Name)
	v.Status.State = lh.VolumeDetached
	v.Status.CurrentNodeID = ""

	if v.Status.Robustness != lh.RobustnessFaulted {
		v.Status.Robustness = lh.RobustnessUnknown
	}
}

// salvage recovers a volume whose replicas have all failed, from those that failed last, once their nodes and disks are
// back. Source: ReconcileVolumeState, isAutoSalvageNeeded.
func (s *State) salvage(v *lh.Volume, e *lh.Engine) {
	replicas := s.replicasOf(v.Name)
	failed := slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.FailedAt != "" })
	healthy := slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.FailedAt == "" && r.Spec.HealthyAt != "" && r.Spec.Active })

	if healthy || !failed || (firstAttachment(replicas) && slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.FailedAt == "" })) {
		if v.Status.Robustness == lh.RobustnessFaulted && v.Status.State == lh.VolumeDetached {
			v.Status.Robustness = lh.RobustnessUnknown
		}

		return
	}

	v.Status.Robustness = lh.RobustnessFaulted

	if v.Status.State == lh.VolumeAttaching || v.Status.State == lh.VolumeAttached {
		v.Status.State = lh.VolumeDetaching
		s.close(v, e)
	}

	automatic := s.on(SettingAutoSalvage) && !v.Status.RestoreRequired
	if automatic && v.Status.State == lh.VolumeDetached && s.revive(replicas) {
		v.Status.Robustness = lh.RobustnessUnknown
	}
}

// revive clears the failure mark from the replicas that can be salvaged.
func (s *State) revive(replicas []*lh.Replica) bool {
	var (
		usable []*lh.Replica
		last   time.Time
	)

	for _, r := range replicas {
		if r.Spec.HealthyAt == "" || s.downOrDeleted(r.Spec.NodeID) || !s.launchable(r) || !s.diskSchedulable(r.Spec.DiskID) {
			continue
		}

		failed, err := time.Parse(time.RFC3339, r.Spec.FailedAt)
		if err != nil {
			continue
		}

		usable = append(usable, r)

		if failed.After(last) {
			last = failed
		}
	}

	for _, r := range usable {
		if failed, _ := time.Parse(time.RFC3339, r.Spec.FailedAt); last.Sub(failed) <= salvageWindow {
			r.Spec.FailedAt = ""
		}
	}

	return len(usable) > 0
}

func (s *State) diskSchedulable(uuid string) bool {
	n, name := s.disk(uuid)

	return n != nil && isTrue(n.Status.DiskStatus[name].Conditions, lh.ConditionSchedulable)
}

func firstAttachment(replicas []*lh.Replica) bool {
	return !slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return r.Spec.HealthyAt != "" })
}
