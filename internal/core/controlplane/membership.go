// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// planLeave removes the etcd members of deleted Machines and releases their hooks. No other step removes a Machine's
// member. Progress is derived from the member list, so a failed or interrupted leave is retried.
func planLeave(p *planner) *Decision {
	if len(p.leaving) == 0 {
		return nil
	}

	if d := awaitUnhookedDeletions(p); d != nil {
		return d
	}

	var firstWait, firstAction *Decision

	for _, m := range p.leaving {
		d := leaveInTurn(p, m)

		if _, done := d.Action.(ReleaseHook); done { // first finish Machines that have left etcd
			return d
		}

		if Acts(d.Action) {
			firstAction = cmp.Or(firstAction, d)
		} else {
			firstWait = cmp.Or(firstWait, d)
		}
	}

	if firstAction != nil {
		return firstAction
	}

	// Let later steps run when only they can help: the last member needs a new Machine, even before the drain ends, and
	// unhealthy or stuck members need remediation.
	switch firstWait.Reason {
	case controlplanev1.PlanEtcdLastMemberReason, controlplanev1.PlanEtcdQuorumAtRiskReason, controlplanev1.PlanEtcdChangingReason:
	default:
		if !p.lastMachineDeleting() && !p.needsSurge() && !p.remediatesDuringStorageWait() {
			return firstWait
		}
	}

	p.hold(firstWait)

	return nil
}

// awaitUnhookedDeletions waits for deleted Machines without the hook. If one joined etcd after its release, the member
// must be removed while the node runs: a two-member cluster cannot remove a dead member.
func awaitUnhookedDeletions(p *planner) *Decision {
	var waits *Decision

	for _, m := range p.leaving {
		if m.Hook {
			continue
		}

		if d := removeLateMember(p, m); d != nil && Acts(d.Action) && p.awaitTurnToLeave(m, d.Action) == nil {
			return d
		}

		waits = cmp.Or(waits, wait(controlplanev1.PlanMachineDeletingReason,
			"Waiting for Cluster API to finish deleting Machine %s: %s", m.Name, m.stage()))
	}

	return waits
}

// removeLateMember removes an etcd member of m, which is deleted without its hook, or an unmatched one that may be m's.
func removeLateMember(p *planner, m *Machine) *Decision {
	for _, member := range p.etcd.MembersOf(m.Name) {
		if p.etcd.MayRemove(member.ID).OK {
			through := p.leaderCandidate(member.ID).Host

			return do(RemoveEtcdMember{m.Name, member.ID, through}, controlplanev1.PlanLeavingEtcdReason,
				"Machine %s is being deleted without its etcd hook: removing its etcd member %s through Machine %s", m.Name, member.ID, through)
		}
	}

	if p.accounted(m) {
		return nil
	}

	return removeUnmatchedMember(p, m)
}

// leaveInTurn returns leaveOne's decision, or a wait for the node operation of another Machine.
func leaveInTurn(p *planner, m *Machine) *Decision {
	d := leaveOne(p, m)
	if !Acts(d.Action) {
		return d
	}

	return cmp.Or(p.awaitTurnToLeave(m, d.Action), d)
}

// awaitTurnToLeave asks the admission for a step of m's deletion. Releasing the hook or removing a dead member disrupts
// nothing.
func (p *planner) awaitTurnToLeave(m *Machine, action Action) *Decision {
	_, releases := action.(ReleaseHook)
	request := admission.Request{Machine: m.Name, TakesNothing: releases || p.removesDeadMember(action)}

	if m.unhealthy() {
		request.Purpose = admission.Repair
	}

	return p.awaitOperations(request)
}

// leaveOne returns the next step for one deleted Machine: wait for its drain, remove its etcd member, or release it.
func leaveOne(p *planner, m *Machine) *Decision {
	if d := removeHeldMember(p, m); d != nil {
		return d
	}

	switch {
	case !m.Deletion.AtHook, m.StorageBlocker != "":
		return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s is being deleted: %s", m.Name, m.stage())
	case len(m.OtherHooks) > 0:
		return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s will leave etcd after its other pre-terminate hooks are removed: %s", m.Name, prose.Names(m.OtherHooks))
	case p.nothingToLeave(m):
		if d := servedElsewhere(p); d != nil && p.mayRunAPIServer(m) {
			return holdPossibleAPIServer(m, d)
		}

		return do(ReleaseHook{m.Name}, controlplanev1.PlanReleasingReason, "Allowing deletion of Machine %s: the control plane is not initialized and no other Machine has joined its etcd", m.Name)
	}

	members := p.etcd.MembersOf(m.Name)
	if len(members) == 0 {
		return releaseMachine(p, m)
	}

	// Only a running member has the strongest evidence, BySelf, so this order removes a stopped member first.
	slices.SortStableFunc(members, func(a, b etcd.MemberState) int { return int(a.Evidence) - int(b.Evidence) })

	return removeMember(p, m, members[0])
}

// nothingToLeave reports whether m has no etcd cluster to leave: the control plane is not initialized, and no other
// Machine may have etcd data. Unreachable deleted Machines are ignored, or they would block each other.
func (p *planner) nothingToLeave(m *Machine) bool {
	return !p.initialized && !p.anotherBootstraps(m) && len(p.etcd.Members) <= 1 && !slices.ContainsFunc(p.Machines, func(other Machine) bool {
		return other.Name != m.Name && other.HadAddress && !other.hasNoEtcdData() && (other.Deletion == nil || other.Etcd.Answered)
	})
}

// mayRunAPIServer reports whether m may run an API server that Ichor did not bootstrap, as after a move without status.
func (p *planner) mayRunAPIServer(m *Machine) bool {
	record, _ := p.record()

	return record == nil && m.HadAddress && !m.hasNoEtcdData()
}

// holdPossibleAPIServer adapts a decision of servedElsewhere to the deletion of m, which may run that API server. It
// tells the user to remove m's hook, because the next probe would restore the control plane's annotation.
func holdPossibleAPIServer(m *Machine, served *Decision) *Decision {
	if Acts(served.Action) {
		return served
	}

	return wait(controlplanev1.PlanServedElsewhereReason,
		"Waiting to delete Machine %s: it may run the Kubernetes API server that responded at this cluster's endpoint. If it does not, or you "+
			"accept losing its data, remove the annotation %s from Machine %s",
		m.Name, controlplanev1.PreTerminateHookAnnotation, m.Name)
}

// anotherBootstraps reports whether a Machine other than m is bootstrapping etcd or about to. If m's deletion went
// ahead then, its node could still join the new etcd cluster, and break quorum when it is switched off.
func (p *planner) anotherBootstraps(m *Machine) bool {
	record, _ := p.record()
	if record == nil || record.Machine == m.Name {
		return false
	}

	first := p.machine(record.Machine)
	if first == nil || first.Deletion != nil {
		return false
	}

	if recentlyCalled := !first.BootstrapCalled.IsZero() && p.Now.Before(first.BootstrapCalled.Add(BootstrapWait)); recentlyCalled {
		return true
	}

	// The call is next once every node has reported whether it has etcd data.
	return awaitEtcdDataReports(p) == nil && first.hasNoEtcdData()
}

// removeMember makes a member leave, or removes it by ID if its node cannot do that.
func removeMember(p *planner, m *Machine, member etcd.MemberState) *Decision {
	if verdict := p.etcd.MayRemove(member.ID); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until its etcd member can be removed")
	}

	leaderCandidate := p.leaderCandidate(member.ID)
	runs := member.Evidence == etcd.BySelf && m.Etcd.Answered
	leads := p.etcd.Leader == member.ID || m.Etcd.Leader == member.ID

	switch {
	case runs && leads && !m.ForwardFailed:
		return do(ForwardLeadership{m.Name, member.ID, leaderCandidate.ID}, controlplanev1.PlanLeavingEtcdReason,
			"Machine %s is being deleted and is the etcd leader: transferring leadership, preferably to %s", m.Name, leaderCandidate)
	case runs && member.Healthy() && !m.LeaveFailed:
		return do(LeaveEtcd{m.Name, member.ID}, controlplanev1.PlanLeavingEtcdReason, "Machine %s is being deleted: its member %s is leaving etcd", m.Name, member.ID)
	default:
		return do(RemoveEtcdMember{m.Name, member.ID, leaderCandidate.Host}, controlplanev1.PlanLeavingEtcdReason,
			"Machine %s is being deleted and its etcd member %s cannot leave by itself: removing it through Machine %s", m.Name, member.ID, leaderCandidate.Host)
	}
}

// leaderCandidate returns the best member to lead once the given one is gone. One exists if that removal is allowed.
func (p *planner) leaderCandidate(removed etcd.MemberID) etcd.MemberState {
	return p.etcd.LeaderCandidates(removed, namesOf(p.leaderCandidates()))[0]
}

// leaderCandidates ranks the remaining Machines for leadership: up-to-date first, then newest.
func (p *planner) leaderCandidates() []*Machine {
	out := slices.Clone(p.live)
	slices.SortStableFunc(out, func(a, b *Machine) int {
		return cmp.Or(boolToInt(len(a.Differences) > 0)-boolToInt(len(b.Differences) > 0), oldest(b, a))
	})

	return out
}

// releaseMachine removes the hook once the Machine certainly has no member and the rest form a quorum.
func releaseMachine(p *planner, m *Machine) *Decision {
	if verdict := p.etcd.HasQuorum(); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until etcd is healthy without it")
	}

	if d := shutDown(p, m); d != nil {
		return d
	}

	if p.accounted(m) {
		if m.hasNoEtcdData() && len(m.RecordedMembers) == 0 && slices.ContainsFunc(p.etcd.Unowned(), p.justAdded) {
			return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: a newly added etcd member may belong to it", m.Name)
		}

		if d := awaitPossibleJoin(p, m); d != nil {
			return d
		}

		return do(ReleaseHook{m.Name}, controlplanev1.PlanReleasingReason, "Allowing deletion of Machine %s: it has no etcd member and etcd is healthy without it", m.Name)
	}

	return removeUnmatchedMember(p, m)
}

// accounted reports whether m's etcd members are certain: m has reported them, or every member has a known Machine.
func (p *planner) accounted(m *Machine) bool {
	return p.etcd.Accounted(m.Name) || len(p.etcd.Unowned()) == 0
}

// removeUnmatchedMember removes an unmatched member when the deleted Machine never reported its ID. If all remaining
// Machines know their members, it belongs to this Machine or to one that is gone.
func removeUnmatchedMember(p *planner, m *Machine) *Decision {
	unmatchedMember, uncertainty := p.unmatchedMember(func(name string) bool {
		deletion := p.machine(name).Deletion

		return deletion != nil && (deletion.AtHook || !deletion.beforeInfrastructure()) // until then it is draining and needs its member
	})
	if unmatchedMember == nil {
		return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: %s", m.Name, uncertainty)
	}

	// It may also belong to a Machine that has not been moved yet; see orphans.
	if p.ControlPlane.ServedElsewhere {
		return wait(controlplanev1.PlanServedElsewhereReason,
			"Waiting to delete Machine %s: its node reports no etcd status, and etcd member %s may belong to it or to a missing Machine, because an "+
				"API server responded before any known Machine ran one. Move or restore that control plane's Machines. If it is permanently gone, run %s",
			m.Name, unmatchedMember, p.ControlPlane.serverGone().Command())
	}

	if p.justAdded(*unmatchedMember) && slices.ContainsFunc(p.live, (*Machine).hasNoEtcdData) {
		return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: etcd member %s may belong to it or to a Machine that is starting", m.Name, unmatchedMember)
	}

	if verdict := p.etcd.MaySpare(unmatchedMember.ID); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until the etcd member that may belong to it can be removed")
	}

	// A Machine without an address is unlikely to have joined. The voter may be a rebooting node that has no Machine.
	if graceLeft := graceOf(p, unmatchedMember.ID); graceLeft > 0 && !m.HadAddress && unmatchedMember.Evidence == etcd.NoEvidence && !unmatchedMember.Learner {
		d := wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s, which never had an address: etcd member %s matches no Machine and will be removed if still unmatched after %s",
			m.Name, unmatchedMember, minutes(OrphanGrace))
		d.RetryAfter = min(graceLeft, pollInterval)

		return d
	}

	through := p.leaderCandidate(unmatchedMember.ID).Host

	return do(RemoveEtcdMember{m.Name, unmatchedMember.ID, through}, controlplanev1.PlanLeavingEtcdReason,
		"Machine %s is being deleted and reports no etcd status; etcd member %s matches no remaining Machine: removing it through Machine %s", m.Name, unmatchedMember, through)
}

// justAdded is true for an unmatched learner. etcd lists a member before its node reports it, so it may belong to any
// Machine without etcd data until OrphanGrace has passed.
func (p *planner) justAdded(member etcd.MemberState) bool {
	return member.Learner && member.Orphan() && graceOf(p, member.ID) > 0
}

// ShutdownWait limits the wait for a shutdown, after which the Machine is released anyway.
const ShutdownWait = time.Minute

// shutDown stops a deleted node that is still starting, so that it cannot join etcd and break a two-member quorum. It
// returns nil if no shutdown is needed or possible, or after ShutdownWait. Former members do not rejoin, so it skips
// them. While an etcd member is unmatched, the node stays up to report whether it runs that member.
func shutDown(p *planner, m *Machine) *Decision {
	if !p.initialized || !m.hasNoEtcdData() || len(m.RecordedMembers) > 0 || len(p.etcd.Unowned()) > 0 {
		return nil
	}

	switch called := !m.ShutdownCalled.IsZero(); {
	case called && !p.Now.Before(m.ShutdownCalled.Add(ShutdownWait)):
		return nil
	case m.Steady:
		return do(ShutDownNode{m.Name}, controlplanev1.PlanReleasingReason,
			"Shutting down Machine %s so that it cannot join etcd while it is being deleted", m.Name)
	case called:
		return wait(controlplanev1.PlanReleasingReason, "Waiting for Machine %s to shut down before deleting it", m.Name)
	default:
		return nil
	}
}

// awaitPossibleJoin delays deleting a starting Machine that has not reported whether it has etcd data, and so cannot be
// shut down. Its node could become the second voter and then break quorum unnoticed, for example during a pause.
func awaitPossibleJoin(p *planner, m *Machine) *Decision {
	isStarting := p.isNew(m) && m.HadAddress && len(m.RecordedMembers) == 0
	if !isStarting || p.etcd.Voters() > 1 || m.hasNoEtcdData() || !m.ShutdownCalled.IsZero() {
		return nil
	}

	return wait(controlplanev1.PlanReleasingReason,
		"Waiting to delete Machine %s: its node may be about to join the only etcd member. Deletion continues once that is known, or %s after the "+
			"Machine was created",
		m.Name, minutes(StartWait))
}

func blockedByEtcd(verdict etcd.Verdict, what string) *Decision {
	reason := controlplanev1.PlanEtcdUnknownReason

	switch verdict.Reason {
	case etcd.QuorumAtRisk:
		reason = controlplanev1.PlanEtcdQuorumAtRiskReason
	case etcd.LastMember:
		reason = controlplanev1.PlanEtcdLastMemberReason
	case etcd.MembersChanging:
		reason = controlplanev1.PlanEtcdChangingReason
	case etcd.AlarmRaised:
		reason = controlplanev1.PlanEtcdAlarmReason
	case etcd.OK, etcd.NotMember, etcd.MembersUnknown:
	}

	return wait(reason, "%s: %s", what, verdict.Message)
}

func (m *Machine) stage() string {
	switch {
	case m.StorageBlocker != "":
		return m.StorageBlocker
	case m.Deletion.Stage == "":
		return "deletion has just started"
	default:
		return "Cluster API reports " + m.Deletion.Stage
	}
}
