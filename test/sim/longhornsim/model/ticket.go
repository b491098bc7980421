// SPDX-License-Identifier: Apache-2.0

package model

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// priorities ranks tickets by attacher type. Source: k8s/pkg/apis/longhorn/v1beta2/volumeattachment.go.
var priorities = map[string]int{
	lh.AttacherRestore: 2000, lh.AttacherExpansion: 2000,
	lh.AttacherAPI: 1000,
	lh.AttacherCSI: 900, lh.AttacherShareManager: 900,
	lh.AttacherEviction: 800, lh.AttacherRebuilding: 800, lh.AttacherClone: 800, lh.AttacherSnapshot: 800, lh.AttacherBackup: 800,
}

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

// ownTicket adds or removes the ticket of one of Longhorn's controllers. Those attach a volume to its owner, even if
// that is cordoned.
func (s *State) ownTicket(v *lh.Volume, attacher string, wanted bool) {
	va := s.VolumeAttachments[v.Name]
	id := attacher + "-" + v.Name

	if wanted {
		setTicket(va, lh.AttachmentTicket{ID: id, Type: attacher, NodeID: v.Status.OwnerID})
	} else {
		delete(va.Spec.AttachmentTickets, id)
	}
}

// syncTickets runs the controllers that request attachments.
func (s *State) syncTickets() {
	for _, v := range sorted(s.Volumes) {
		if s.VolumeAttachments[v.Name] == nil || v.Status.OwnerID == "" {
			continue
		}

		s.syncTasks(v)
		s.syncEvictionTicket(v)
		s.ownTicket(v, lh.AttacherRebuilding, s.wantsOfflineRebuild(v))
	}
}

// wantsOfflineRebuild follows controller/volume_rebuilding_controller.go, reconcile.
func (s *State) wantsOfflineRebuild(v *lh.Volume) bool {
	tickets := s.VolumeAttachments[v.Name].Spec.AttachmentTickets
	e := s.engineOf(v.Name)
	_, hasTicket := tickets[lh.AttacherRebuilding+"-"+v.Name]

	enabled := v.Spec.OfflineRebuilding == lh.Enabled || (v.Spec.OfflineRebuilding != lh.Disabled && s.on(SettingOfflineRebuilding))
	outranked := slices.ContainsFunc(sorted(tickets), func(t lh.AttachmentTicket) bool { return priorities[t.Type] > priorities[lh.AttacherRebuilding] })

	switch {
	case !enabled, outranked, e == nil, v.Status.Robustness == lh.RobustnessFaulted:
		return false
	case v.Status.State == lh.VolumeDetached:
		return hasTicket || (s.lacksReplicas(v) && (s.reuse(v, "") != nil || len(s.candidates(v, "")) > 0))
	case len(e.Status.ReplicaModeMap) == 0:
		return hasTicket
	}

	modes := slices.Collect(maps.Values(e.Status.ReplicaModeMap))
	incomplete := len(modes) < v.Spec.NumberOfReplicas || slices.ContainsFunc(modes, func(mode lh.ReplicaMode) bool { return mode != lh.ModeRW })

	return hasTicket && incomplete && isTrue(v.Status.Conditions, lh.VolumeConditionScheduled)
}

// lacksReplicas does not count a replica that another node's manager has taken over. Source: isVolumeReplicasHealthy.
func (s *State) lacksReplicas(v *lh.Volume) bool {
	healthy := 0

	for _, r := range s.replicasOf(v.Name) {
		owned := !s.downOrDeleted(r.Spec.NodeID) && !s.Reality.Faults.ManagerMissing[r.Spec.NodeID]
		neverStarted := r.Spec.LastFailedAt == "" && r.Spec.LastHealthyAt == ""

		if owned && r.Spec.FailedAt == "" && (r.Spec.HealthyAt != "" || neverStarted) {
			healthy++
		}
	}

	return healthy < v.Spec.NumberOfReplicas
}

// syncAttachments chooses each volume's node. Source: controller/volume_attachment_controller.go.
func (s *State) syncAttachments() {
	for _, va := range sorted(s.VolumeAttachments) {
		v := s.Volumes[va.Spec.Volume]
		if v == nil {
			delete(s.VolumeAttachments, va.Name)

			continue
		}

		// Source: handleNodeCordoned.
		maps.DeleteFunc(va.Spec.AttachmentTickets, func(_ string, t lh.AttachmentTicket) bool {
			return t.Type == lh.AttacherAPI && s.cordoned(t.NodeID) && s.on(SettingDetachWhenCordoned)
		})

		// The share manager attaches a volume in place of its CSI tickets.
		tickets := slices.DeleteFunc(sorted(va.Spec.AttachmentTickets), func(t lh.AttachmentTicket) bool { return served(v) && t.Type == lh.AttacherCSI })

		switch {
		case v.Spec.NodeID != "" && mustDetach(v, tickets):
			v.Spec.NodeID = ""
		case v.Spec.NodeID == "" && v.Status.State == lh.VolumeDetached && len(tickets) > 0:
			// Source: selectAttachmentTicketToAttach.
			v.Spec.NodeID = slices.MaxFunc(tickets, func(a, b lh.AttachmentTicket) int { return priorities[a.Type] - priorities[b.Type] }).NodeID
		}

		s.reportTickets(v, va)
	}
}

// mustDetach ignores priorities: only a snapshot or a backup gives way to a workload on another node. Source: shouldDoDetach.
func mustDetach(v *lh.Volume, tickets []lh.AttachmentTicket) bool {
	var wantedHere, uninterruptible, workloadElsewhere bool

	for _, t := range tickets {
		if t.NodeID == v.Spec.NodeID {
			wantedHere = true
			uninterruptible = uninterruptible || (t.Type != lh.AttacherSnapshot && t.Type != lh.AttacherBackup)
		} else if t.Type == lh.AttacherCSI || t.Type == lh.AttacherAPI || t.Type == lh.AttacherShareManager {
			workloadElsewhere = true
		}
	}

	return !wantedHere || (workloadElsewhere && !uninterruptible)
}

func (s *State) reportTickets(v *lh.Volume, va *lh.VolumeAttachment) {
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
