// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// leave takes the etcd members of Machines that are being deleted out of etcd and lets the Machines go. It is the only place where a
// member with a Machine is removed, whoever deleted the Machine and why. It is derived anew each time from the member list: a leave that
// failed, or whose outcome nobody knows, shows as a member that is still there.
func (p *planner) leave() *Decision {
	if len(p.leaving) == 0 {
		return nil
	}

	if d := p.strip(); d != nil {
		return d
	}

	var blocked, begun *Decision

	for _, m := range p.leaving {
		d := p.leaveInTurn(m)

		if _, done := d.Action.(ReleaseHook); done { // what has left etcd is finished first
			return d
		}

		if acts(d.Action) {
			begun = cmp.Or(begun, d)
		} else {
			blocked = cmp.Or(blocked, d)
		}
	}

	if begun != nil {
		return begun
	}

	// With the last member on its way out, only a new one helps: a machine may be made, and need not wait for the drain, which may wait for it. With too few healthy members beside it, or one that
	// joins for ever, only the replacement of those machines helps.
	switch blocked.Reason {
	case controlplanev1.PlanEtcdLastMemberReason, controlplanev1.PlanEtcdQuorumAtRiskReason, controlplanev1.PlanEtcdChangingReason:
	default:
		if !p.lastLeaves() && !p.needsSurge() {
			return blocked
		}
	}

	p.hold(blocked)

	return nil
}

// strip waits for Machines that nothing of ours keeps. Their nodes may have joined etcd after they were let go without a member: the vote must be
// taken from them as long as they run. With one gone, a second member of two could not be removed any more.
func (p *planner) strip() *Decision {
	var waits *Decision

	for _, m := range p.leaving {
		if m.Hook {
			continue
		}

		if d := p.lateMember(m); d != nil && acts(d.Action) && (p.removesDeadMember(d.Action) || p.operates(m) == nil) {
			return d
		}

		waits = cmp.Or(waits, wait(controlplanev1.PlanMachineDeletingReason,
			"Waiting for Cluster API to finish deleting Machine %s: %s", m.Name, m.stage()))
	}

	return waits
}

// lateMember removes a member that a machine has, or certainly is of one that goes, such as this.
func (p *planner) lateMember(m *Machine) *Decision {
	for _, member := range p.etcd.MembersOf(m.Name) {
		if p.etcd.MayRemove(member.ID).OK {
			through := p.heir(member.ID).Host

			return do(RemoveEtcdMember{m.Name, member.ID, through}, controlplanev1.PlanLeavingEtcdReason,
				"Machine %s is being deleted without its etcd hook: removing its etcd member %s through Machine %s", m.Name, member.ID, through)
		}
	}

	if p.accounted(m) {
		return nil
	}

	return p.removeStranger(m)
}

// leaveInTurn is leaveOne as long as no other machine is away for an operation in place: one disturbance of etcd at a time. The operation of
// the machine itself ends with it.
func (p *planner) leaveInTurn(m *Machine) *Decision {
	d := p.leaveOne(m)

	if _, done := d.Action.(ReleaseHook); acts(d.Action) && !done && !p.removesDeadMember(d.Action) {
		if busy := p.operates(m); busy != nil {
			return busy
		}
	}

	return d
}

func (p *planner) leaveOne(m *Machine) *Decision {
	switch {
	case !m.Deletion.AtHook, m.StorageBlocker != "":
		return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s is being deleted: %s", m.Name, m.stage())
	case len(m.OtherHooks) > 0:
		return wait(controlplanev1.PlanMachineDeletingReason, "Machine %s will leave etcd after its other pre-terminate hooks are removed: %s", m.Name, prose.Names(m.OtherHooks))
	case p.nothingToLeave(m):
		if d := p.served(); d != nil && p.mayServe(m) {
			return p.stays(m, d)
		}

		return do(ReleaseHook{m.Name}, controlplanev1.PlanReleasingReason, "Allowing deletion of Machine %s: the control plane is not initialized and no other Machine has joined its etcd", m.Name)
	}

	members := p.etcd.MembersOf(m.Name)
	if len(members) == 0 {
		return p.letGo(m)
	}

	// Of several, the one that does not run goes first.
	slices.SortStableFunc(members, func(a, b etcd.MemberState) int { return int(a.Evidence) - int(b.Evidence) })

	return p.removeMember(m, members[0])
}

// nothingToLeave is true before the control plane is initialized when no other machine can have a member of the same etcd: each says that it
// has no data, or never had an address. One that is going too and does not answer is none that anybody counts on, or neither would ever go.
func (p *planner) nothingToLeave(m *Machine) bool {
	return !p.initialized && !p.bootstrapsBeside(m) && len(p.etcd.Members) <= 1 && !slices.ContainsFunc(p.Machines, func(other Machine) bool {
		return other.Name != m.Name && other.HadAddress && !other.empty() && (other.Deletion == nil || other.Etcd.Answered)
	})
}

// mayServe is true for a machine that may run an API server although etcd was never bootstrapped from here: it may be all that there is of a control
// plane which was brought without its status, and has not said yet what it runs.
func (p *planner) mayServe(m *Machine) bool {
	record, _ := p.record()

	return record == nil && m.HadAddress && !m.empty()
}

// stays keeps such a machine once an API server has answered. What lets it go is its own hook: without the annotation on the control plane the
// endpoint would be asked again, and answer again.
func (p *planner) stays(m *Machine, served *Decision) *Decision {
	if acts(served.Action) {
		return served
	}

	return wait(controlplanev1.PlanServedElsewhereReason,
		"Waiting to delete Machine %s: it may run the Kubernetes API server that responded at this cluster's endpoint. If it does not, or you "+
			"accept losing its data, remove the annotation %s from Machine %s",
		m.Name, controlplanev1.PreTerminateHookAnnotation, m.Name)
}

// bootstrapsBeside tells whether etcd is being bootstrapped on another machine, or is about to be. A node that was let go would join it, and
// take its vote with it when it goes: it is kept, and leaves when there is an etcd. What the bootstrap waits for may go.
func (p *planner) bootstrapsBeside(m *Machine) bool {
	record, _ := p.record()
	if record == nil || record.Machine == m.Name {
		return false
	}

	first := p.machine(record.Machine)
	if first == nil || first.Deletion != nil {
		return false
	}

	asked := !first.BootstrapCalled.IsZero() && p.Now.Before(first.BootstrapCalled.Add(BootstrapWait))

	return asked || p.unproven() == nil && first.empty()
}

// removeMember has a member leave, or removes it by its ID when its node cannot.
func (p *planner) removeMember(m *Machine, member etcd.MemberState) *Decision {
	if verdict := p.etcd.MayRemove(member.ID); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until its etcd member can be removed")
	}

	heir := p.heir(member.ID)
	runs := member.Evidence == etcd.BySelf && m.Etcd.Answered
	leads := p.etcd.Leader == member.ID || m.Etcd.Leader == member.ID

	switch {
	case runs && leads && !m.ForwardFailed:
		return do(ForwardLeadership{m.Name, member.ID, heir.ID}, controlplanev1.PlanLeavingEtcdReason,
			"Machine %s is being deleted and is the etcd leader: transferring leadership, preferably to %s", m.Name, heir)
	case runs && member.Healthy() && !m.LeaveFailed:
		return do(LeaveEtcd{m.Name, member.ID}, controlplanev1.PlanLeavingEtcdReason, "Machine %s is being deleted: its member %s is leaving etcd", m.Name, member.ID)
	default:
		return do(RemoveEtcdMember{m.Name, member.ID, heir.Host}, controlplanev1.PlanLeavingEtcdReason,
			"Machine %s is being deleted and its etcd member %s cannot leave by itself: removing it through Machine %s", m.Name, member.ID, heir.Host)
	}
}

// heir is the member that carries on best without another. There is one whenever etcd says that the other may be removed.
func (p *planner) heir(of etcd.MemberID) etcd.MemberState {
	return p.etcd.Heirs(of, namesOf(p.heirs()))[0]
}

// heirs are the machines that leadership had better go to: those that stay, as the spec wants them before others, the newest first.
func (p *planner) heirs() []*Machine {
	out := slices.Clone(p.live)
	slices.SortStableFunc(out, func(a, b *Machine) int {
		if au, bu := len(a.Differences) == 0, len(b.Differences) == 0; au != bu {
			if au {
				return -1
			}

			return 1
		}

		return oldest(b, a)
	})

	return out
}

// letGo takes the hook off a Machine that has no member, once that is certain and those that stay are a quorum.
func (p *planner) letGo(m *Machine) *Decision {
	if verdict := p.etcd.HasQuorum(); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until etcd is healthy without it")
	}

	if d := p.shutDown(m); d != nil {
		return d
	}

	if p.accounted(m) {
		if m.empty() && len(m.RecordedMembers) == 0 && slices.ContainsFunc(p.etcd.Unowned(), p.justAdded) {
			return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: a newly added etcd member may belong to it", m.Name)
		}

		if d := p.mayJoin(m); d != nil {
			return d
		}

		return do(ReleaseHook{m.Name}, controlplanev1.PlanReleasingReason, "Allowing deletion of Machine %s: it has no etcd member and etcd is healthy without it", m.Name)
	}

	return p.removeStranger(m)
}

// accounted is true when it is certain which members are on a machine.
func (p *planner) accounted(m *Machine) bool {
	return p.etcd.Accounted(m.Name) || len(p.etcd.Unowned()) == 0
}

// removeStranger removes a member that is left over when a machine goes whose node tells nothing and never did. If every machine that stays knows
// its member, it is that of this machine or of one that is gone already.
func (p *planner) removeStranger(m *Machine) *Decision {
	stranger, doubt := p.stranger(func(name string) bool {
		going := p.machine(name).Deletion

		return going != nil && (going.AtHook || !going.beforeInfrastructure()) // before that it is drained, and needs its member
	})
	if stranger == nil {
		return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: %s", m.Name, doubt)
	}

	// It may as well be on a machine that has not been brought yet, as in orphans.
	if p.ControlPlane.ServedElsewhere {
		return wait(controlplanev1.PlanServedElsewhereReason,
			"Waiting to delete Machine %s: its node reports no etcd status, and etcd member %s may belong to it or to a missing Machine, because an "+
				"API server responded before any known Machine ran one. Move or restore that control plane's Machines, or remove the "+
				"annotation %s from TalosControlPlane %s if it is permanently gone",
			m.Name, stranger, controlplanev1.ServedElsewhereAnnotation, p.ControlPlane.Name)
	}

	if p.justAdded(*stranger) && slices.ContainsFunc(p.live, (*Machine).empty) {
		return wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s: etcd member %s may belong to it or to a Machine that is starting", m.Name, stranger)
	}

	if verdict := p.etcd.MaySpare(stranger.ID); !verdict.OK {
		return blockedByEtcd(verdict, "Machine "+m.Name+" cannot be deleted until the etcd member that may belong to it can be removed")
	}

	// What has no address yet has hardly joined: a voter that nothing links to any Machine is rather on a node without one, which may be rebooting.
	if left := p.graceOf(stranger.ID); left > 0 && !m.HadAddress && stranger.Evidence == etcd.NoEvidence && !stranger.Learner {
		d := wait(controlplanev1.PlanEtcdUnaccountedReason, "Waiting to delete Machine %s, which never had an address: etcd member %s matches no Machine and will be removed if still unmatched after %s",
			m.Name, stranger, minutes(OrphanGrace))
		d.RetryAfter = min(left, pollInterval)

		return d
	}

	through := p.heir(stranger.ID).Host

	return do(RemoveEtcdMember{m.Name, stranger.ID, through}, controlplanev1.PlanLeavingEtcdReason,
		"Machine %s is being deleted and reports no etcd status; etcd member %s matches no remaining Machine: removing it through Machine %s", m.Name, stranger, through)
}

// justAdded is true for a member without a vote that nothing links to a machine. It may be that of any which says that it has no etcd data: etcd has
// a member before its node can say so. If that lasts as long as for any orphan, it is none of theirs.
func (p *planner) justAdded(member etcd.MemberState) bool {
	return member.Learner && member.Orphan() && p.graceOf(member.ID) > 0
}

// ShutdownWait is how long a node may take to shut down, or refuse to. After that its Machine is let go as it is.
const ShutdownWait = time.Minute

// shutDown keeps a node that comes up from joining etcd once its Machine is let go: it would take its vote with it, and one of two voters is no
// quorum. One that was a member and has left does not join again by itself. As long as a member is on no machine the node stays up: once it is down
// it cannot say any more that the member is not its own.
func (p *planner) shutDown(m *Machine) *Decision {
	if !p.initialized || !m.empty() || len(m.RecordedMembers) > 0 || len(p.etcd.Unowned()) > 0 {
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

// mayJoin keeps a Machine whose node may be coming up and cannot be shut down, since it does not say that it has no etcd data: it tells nothing, or
// its disk is not there yet, or it has just been added. Beside a single member it would be the second voter and take the quorum with it, unless
// somebody looks between the two: nobody does while the control plane is paused. Once the node says so or has joined, its Machine goes as others do.
func (p *planner) mayJoin(m *Machine) *Decision {
	comesUp := p.young(m) && m.HadAddress && len(m.RecordedMembers) == 0
	if !comesUp || p.etcd.Voters() > 1 || m.empty() || !m.ShutdownCalled.IsZero() {
		return nil
	}

	return wait(controlplanev1.PlanReleasingReason,
		"Waiting to delete Machine %s: its node may be about to join the only etcd member. Deletion continues once that is known, or %s after the "+
			"Machine was created",
		m.Name, minutes(StartWait))
}

// blockedByEtcd turns a no of package etcd into a decision.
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

// stage says in words how far a Machine's deletion is.
func (m *Machine) stage() string {
	if m.StorageBlocker != "" {
		return m.StorageBlocker
	}

	if m.Deletion.Stage == "" {
		return "deletion has just started"
	}

	return "Cluster API reports " + m.Deletion.Stage
}
