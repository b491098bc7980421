// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// priorities ranks tickets by attacher type. Source: k8s/pkg/apis/longhorn/v1beta2/volumeattachment.go.
var priorities = map[string]int{
	lh.AttacherAPI: 1000, lh.AttacherCSI: 900, lh.AttacherShareManager: 900,
	lh.AttacherEviction: 800, lh.AttacherRebuilding: 800,
}

// salvageWindow is Longhorn's AutoSalvageTimeLimit. When all replicas of a volume have failed, only those that failed within this time of
// the last failure are recovered.
const salvageWindow = time.Minute

func (s *State) ensureAttachment(v *lh.Volume) {
	if s.VolumeAttachments[v.Name] == nil {
		s.VolumeAttachments[v.Name] = &lh.VolumeAttachment{
			ObjectMeta: metav1.ObjectMeta{Name: v.Name, Namespace: s.Namespace, Labels: map[string]string{labelVolume: v.Name}},
			Spec:       lh.VolumeAttachmentSpec{Volume: v.Name},
		}
	}
}

func setTicket(va *lh.VolumeAttachment, ticket lh.AttachmentTicket) {
	if va.Spec.AttachmentTickets == nil {
		va.Spec.AttachmentTickets = map[string]lh.AttachmentTicket{}
	}

	va.Spec.AttachmentTickets[ticket.ID] = ticket
}

// syncAttachments chooses each volume's node. A volume stays attached while a ticket requests that node and no higher-priority ticket
// requests another. Source: controller/volume_attachment_controller.go.
func (s *State) syncAttachments() {
	for _, va := range sorted(s.VolumeAttachments) {
		v := s.Volumes[va.Spec.Volume]
		if v == nil {
			delete(s.VolumeAttachments, va.Name)

			continue
		}

		best, here := s.ranked(v, va)

		switch {
		case best == nil:
			v.Spec.NodeID = ""
		case v.Spec.NodeID == "" && v.Status.State == lh.VolumeDetached:
			v.Spec.NodeID = best.NodeID
		case v.Spec.NodeID != "" && here < priorities[best.Type]:
			v.Spec.NodeID = ""
		}

		va.Status.AttachmentTicketStatuses = nil

		for id, ticket := range va.Spec.AttachmentTickets {
			satisfied := v.Status.State == lh.VolumeAttached && v.Status.CurrentNodeID == ticket.NodeID
			if served(v) && ticket.Type == lh.AttacherCSI {
				sm := s.ShareManagers[v.Name]
				satisfied = sm != nil && sm.Status.State == lh.ManagerRunning
			}

			if va.Status.AttachmentTicketStatuses == nil {
				va.Status.AttachmentTicketStatuses = map[string]lh.AttachmentTicketStatus{}
			}

			va.Status.AttachmentTicketStatuses[id] = lh.AttachmentTicketStatus{ID: id, Satisfied: satisfied}
		}
	}
}

// ranked returns the volume's highest-priority attachment ticket, and the highest priority among the tickets for the node that the volume
// is attached to.
func (s *State) ranked(v *lh.Volume, va *lh.VolumeAttachment) (best *lh.AttachmentTicket, here int) {
	for _, id := range sortedKeys(va.Spec.AttachmentTickets) {
		ticket := va.Spec.AttachmentTickets[id]
		if served(v) && ticket.Type == lh.AttacherCSI {
			continue // the share manager attaches the volume
		}

		if best == nil || priorities[ticket.Type] > priorities[best.Type] {
			best = &ticket
		}

		if ticket.NodeID == v.Spec.NodeID {
			here = max(here, priorities[ticket.Type])
		}
	}

	return best, here
}

// syncState moves a volume between detached and attached. Source: reconcileAttachDetachStateMachine.
func (s *State) syncState(v *lh.Volume, e *lh.Engine) {
	switch {
	case v.Status.State == lh.VolumeCreating:
		v.Status.State = lh.VolumeDetached
	case v.Spec.NodeID != "" && v.Status.State == lh.VolumeDetached && v.Status.Robustness != lh.RobustnessFaulted:
		v.Status.State, v.Status.CurrentNodeID = lh.VolumeAttaching, v.Spec.NodeID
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

// stillAttached reports whether an attached volume should stay attached. An engine in an unknown state is left alone; a dead one is
// restarted after a detach.
func (s *State) stillAttached(v *lh.Volume, e *lh.Engine) bool {
	if v.Spec.NodeID != v.Status.CurrentNodeID {
		return false
	}

	return s.runs(e.Name) || !s.Alive(v.Status.CurrentNodeID)
}

// open performs the attachment of a volume: it starts the replicas that can start, marks the others as failed, and starts the engine once
// the replicas run.
func (s *State) open(v *lh.Volume, e *lh.Engine) {
	if !s.Alive(v.Spec.NodeID) || !s.instanceManagerReady(v.Spec.NodeID) {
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

	e.Spec.NodeID, e.Spec.DesireState = v.Spec.NodeID, lh.InstanceRunning
	e.Status.InstanceManagerName, e.Status.OwnerID = InstanceManagerName(v.Spec.NodeID, v.Spec.DataEngine), v.Spec.NodeID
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

// startReplicas starts the replicas that can run, and fails those whose node or disk is not ready. Source: openVolumeDependentResources.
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
	return s.Alive(r.Spec.NodeID) && !s.downOrDeleted(r.Spec.NodeID) && s.instanceManagerReady(r.Spec.NodeID)
}

// hangs reports whether a replica neither starts nor fails, because its node has no disk with its UUID. Source:
// controller/replica_controller.go, getDiskNameFromUUID.
func (s *State) hangs(r *lh.Replica) bool {
	n, _ := s.disk(r.Spec.DiskID)

	return n == nil && s.nodeLaunches(r)
}

// awaitsManager reports whether a replica's disk is not ready only because its node is not. Such a replica is neither started nor failed.
// Source: controller/volume_controller.go, canInstanceManagerLaunchReplica.
func (s *State) awaitsManager(r *lh.Replica) bool {
	n, name := s.disk(r.Spec.DiskID)

	return n != nil && s.nodeLaunches(r) && lh.FindCondition(n.Status.DiskStatus[name].Conditions, lh.ConditionReady).Reason == lh.ReasonNodeNotReady
}

// close stops a volume's engine, and then its replicas.
func (s *State) close(v *lh.Volume, e *lh.Engine) {
	s.Reality.Kill(e.Name)
	e.Spec.NodeID, e.Spec.DesireState = "", lh.InstanceStopped
	e.Status.CurrentState, e.Status.InstanceManagerName = lh.InstanceStopped, ""
	e.Status.ReplicaModeMap, e.Status.RebuildStatus = nil, nil

	for _, r := range s.replicasOf(v.Name) {
		r.Spec.DesireState = lh.InstanceStopped

		// Discard a replica whose rebuild has not finished.
		if _, making := s.Reality.rebuilds[r.Name]; making && r.Spec.HealthyAt == "" {
			s.failReplica(r)
		}

		s.Reality.Kill(r.Name)
	}

	delete(s.Reality.attaching, v.Name)
	delete(s.Reality.unpolled, e.Name)
	v.Status.State, v.Status.CurrentNodeID = lh.VolumeDetached, ""

	if v.Status.Robustness != lh.RobustnessFaulted {
		v.Status.Robustness = lh.RobustnessUnknown
	}
}

// salvage recovers a volume whose replicas have all failed, from those that failed last, once their nodes and disks are back. Source:
// ReconcileVolumeState, isAutoSalvageNeeded.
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

	if v.Status.State == lh.VolumeDetached && s.revive(replicas) {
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

// syncRebuildingTickets attaches detached volumes that lack replicas, if offline rebuilding is enabled. Source: Longhorn 1.12
// documentation, offline replica rebuilding; controller/volume_rebuilding_controller.go.
func (s *State) syncRebuildingTickets() {
	for _, v := range sorted(s.Volumes) {
		va := s.VolumeAttachments[v.Name]
		if va == nil {
			continue
		}

		id := lh.AttacherRebuilding + "-" + v.Name
		_, attachedForIt := va.Spec.AttachmentTickets[id]

		if s.wantsOfflineRebuild(v, attachedForIt) {
			setTicket(va, lh.AttachmentTicket{ID: id, Type: lh.AttacherRebuilding, NodeID: v.Status.OwnerID})
		} else {
			delete(va.Spec.AttachmentTickets, id)
		}
	}
}

func (s *State) rebuildsOffline(v *lh.Volume) bool {
	return v.Spec.OfflineRebuilding == lh.Enabled || (v.Spec.OfflineRebuilding != lh.Disabled && s.on(SettingOfflineRebuilding))
}

func (s *State) wantsOfflineRebuild(v *lh.Volume, attachedForIt bool) bool {
	if !s.rebuildsOffline(v) || v.Status.OwnerID == "" || v.Status.Robustness == lh.RobustnessFaulted || s.engineOf(v.Name) == nil {
		return false
	}

	healthy := 0

	for _, r := range s.replicasOf(v.Name) {
		if (availableHealthy(r) || !s.Used(v.Name)) && s.nodeLaunches(r) {
			healthy++
		}
	}

	degraded := healthy > 0 && healthy < v.Spec.NumberOfReplicas

	if v.Status.State == lh.VolumeDetached {
		return degraded && (s.reuse(v, "") != nil || len(s.candidates(v, "")) > 0)
	}

	return attachedForIt && degraded && isTrue(v.Status.Conditions, lh.VolumeConditionScheduled)
}
