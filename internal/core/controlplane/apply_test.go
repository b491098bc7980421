// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// apply performs a planned action on the model and records any invariant that it violates. If interrupted is true, the
// controller is killed between the action's two writes.
func (w *world) apply(action controlplane.Action, interrupted bool) {
	hadQuorum := w.quorum(0)

	switch a := action.(type) {
	case controlplane.Rest, controlplane.Wait:
		return
	case controlplane.AdoptMachine:
		n := w.node(a.Machine)
		n.Ours = true
		n.Orphan = false
	case controlplane.AddHook:
		if n := w.node(a.Machine); n.released {
			w.violation("%s has its hook restored right after its release", a.Machine)
		} else {
			n.Hook = true
		}
	case controlplane.RecordAddress:
		if n := w.node(a.Machine); !n.provisioned || n.AddressRecorded {
			w.violation("an address is recorded for %s, which has none or already has it recorded", a.Machine)
		} else {
			n.AddressRecorded = true
		}
	case controlplane.RecordMember:
		n := w.node(a.Machine)
		n.RecordedMembers = append(n.RecordedMembers, a.Member)
	case controlplane.RecordBootstrap:
		w.secretRecord = controlplane.BootstrapMark{Set: true, Record: a.Record}
		if !interrupted {
			w.controlPlaneRecord = w.secretRecord
		}
	case controlplane.RecordAdoption:
		w.violation("a control plane that is not being adopted is recorded as adopted")
	case controlplane.Defragment, controlplane.DisarmAlarms:
		w.violation("%s is planned, although no database is near its quota", controlplane.Name(action))
	case controlplane.RecordServing:
		w.recordServing()
	case controlplane.Bootstrap:
		w.bootstrap(a.Machine, interrupted)
	case controlplane.CreateMachine:
		w.create(a)
	case controlplane.DeleteMachine:
		w.delete(a.Machine)
	case controlplane.RecordRemediation:
		w.remediate(a.Record)
	case controlplane.ClearRemediation:
		w.remediation = nil
	case controlplane.ForwardLeadership:
		w.forward(a)
	case controlplane.LeaveEtcd:
		w.leave(a)
	case controlplane.RemoveEtcdMember:
		w.remove(a)
	case controlplane.ShutDownNode:
		w.shutDown(w.node(a.Machine))
	case controlplane.ReleaseHook:
		w.release(a.Machine)
	case controlplane.ReleaseHooks:
		w.checkControlPlaneDeletion()

		for _, name := range a.Machines {
			w.node(name).Hook = false
		}
	case controlplane.DeleteMachines:
		w.checkControlPlaneDeletion()

		for _, name := range a.Machines {
			w.userDeletes(w.node(name))
		}
	case controlplane.ReleaseControlPlane:
		w.checkControlPlaneDeletion()

		if len(w.nodes) > 0 {
			w.violation("the control plane's finalizer is removed while Machines remain")
		}

		w.gone = true
	}

	if hadQuorum && !w.quorum(0) && !w.deleting {
		w.violation("%s breaks quorum", controlplane.Name(action))
	}

	w.elect()

	for _, n := range w.nodes {
		n.staleView = nil // the controller observes again after acting
	}
}

func (w *world) checkControlPlaneDeletion() {
	if !w.deleting || (!w.clusterGone && len(w.workers) > 0) {
		w.violation("the whole control plane is deleted too early")
	}
}

// bootstrap makes a node start a single-member cluster some ticks later, or never if the call is lost. interrupted
// kills the controller before the call.
func (w *world) bootstrap(machine string, interrupted bool) {
	if w.controlPlaneRecord.Record.Machine != machine || w.secretRecord.Record.Machine != machine {
		w.violation("etcd is bootstrapped on %s without a record in both places", machine)
	}

	for _, n := range w.nodes {
		if n.data {
			w.violation("etcd is bootstrapped on %s, and %s has data", machine, n.Name)
		}
	}

	if interrupted {
		return
	}

	n := w.node(machine)

	if called := n.BootstrapCalled; !called.IsZero() && w.now.Before(called.Add(controlplane.BootstrapWait)) {
		w.violation("Bootstrap is called on %s at %s, and again at %s", machine, called, w.now)
	}

	n.BootstrapCalled = w.now
	n.etcdStartTicks = 2

	switch {
	case w.rng != nil && w.rng.IntN(8) == 0, n.startFails:
		n.etcdStartTicks = 0
	case w.rng != nil:
		n.etcdStartTicks = 1 + w.rng.IntN(6)
	}
}

// start brings up etcd on a bootstrapped node.
func (w *world) start(n *node) {
	if n.etcdStartTicks--; n.etcdStartTicks > 0 {
		return
	}

	if w.bootstraps++; w.bootstraps > 1 {
		w.violation("etcd is bootstrapped a second time")
	}

	n.member = w.add(n)
	n.data = true
	n.staleView = nil // the controller observes before it bootstraps

	m := w.memberBy(n.member)
	m.learner = false
	m.started = true
}

func (w *world) create(a controlplane.CreateMachine) {
	live, deleting := 0, 0

	for _, n := range w.localNodes() {
		if n.stage == 0 {
			live++
		} else {
			deleting++
		}
	}

	if live > int(*w.spec.Replicas) {
		w.violation("a machine is created in addition to %d, and replicas is %d", live, *w.spec.Replicas)
	}

	if deleting > 0 && live > 0 {
		w.violation("a machine is created while another is being deleted")
	}

	// Creating a machine is a violation while an etcd voter is down, because the voter may stay down. A learner soon
	// finishes joining, so it is not counted.
	if up, all := w.voters(0); up < all && len(w.nodes) > 0 {
		w.violation("a machine is created while %d of %d voters are down: etcd may reject it", all-up, all)
	}

	if live+deleting == 0 && w.hasForeignNodes() && !w.initialized && !w.controlPlaneRecord.Record.Done && !w.secretRecord.Record.Done {
		w.violation("a first machine is created while another control plane of this cluster is running")
	}

	n := w.machine()
	n.FailureDomain = a.FailureDomain
	n.RemediationFor = a.Remediation

	if w.rng != nil && w.rng.IntN(3) == 0 {
		n.pullTicks = w.rng.IntN(8)
	}

	if w.rng != nil && len(w.freed) > 0 && w.rng.IntN(2) == 0 {
		n.address = w.freed[len(w.freed)-1]
		w.freed = w.freed[:len(w.freed)-1]
	}
}

// busy is true while an in-place operation runs on another machine.
func (w *world) busy(except *node) bool {
	for _, n := range w.nodes {
		if n != except && n.Operation != "" {
			return true
		}
	}

	return false
}

func (w *world) delete(machine string) {
	n := w.node(machine)

	for _, other := range w.nodes {
		// A dead machine may be deleted while another deletion is in progress, to unblock it.
		if other.stage > 0 && (n.up || other.stage < atHook || !other.Hook) {
			w.violation("%s is deleted while %s is being deleted", machine, other.Name)
		}
	}

	if !n.Hook {
		w.violation("%s is deleted without the etcd hook", machine)
	}

	if !w.quorum(n.member) && w.initialized {
		w.violation("%s is deleted although the other members do not form a quorum", machine)
	}

	if w.busy(n) && n.up && n.reachable {
		w.violation("%s is deleted during an in-place operation", machine)
	}

	w.userDeletes(n)
}

// remediate records which machine is being replaced. It reports a violation if a remediation starts before the previous
// one has its replacement, unless this machine blocks that replacement from joining.
func (w *world) remediate(record controlplane.RemediationRecord) {
	if last := w.remediation; last != nil && last.Machine != record.Machine && w.node(last.Machine) == nil {
		replaced := false
		for _, n := range w.nodes {
			replaced = replaced || (n.RemediationFor != nil && n.RemediationFor.Machine == last.Machine)
		}

		m := w.memberBy(w.node(record.Machine).member)
		waits := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.stage == atHook }) // for a new machine
		if !replaced && ((m == nil && !waits) || (m != nil && w.runs(m) && w.respondedToLastPoll(record.Machine))) {
			w.violation("%s is remediated before %s has a replacement", record.Machine, last.Machine)
		}

		if !replaced && record.RetryCount < last.RetryCount {
			w.violation("the retry count of %d is lost", last.RetryCount)
		}
	}

	w.remediation = &record
}

// respondedToLastPoll is true if the node responded when the controller last probed it.
func (w *world) respondedToLastPoll(machine string) bool {
	return slices.ContainsFunc(w.observed, func(m controlplane.Machine) bool { return m.Name == machine && m.Etcd.Answered })
}

// forward transfers leadership to the first other running voter. Like Talos, it takes no target.
func (w *world) forward(a controlplane.ForwardLeadership) {
	if a.From != w.leader {
		w.violation("leadership is forwarded by %s, which is not the leader", a.Machine)
	}

	if candidate := w.memberBy(a.To); candidate == nil || candidate.learner || !w.runs(candidate) {
		w.violation("leadership is forwarded to a member that is not a running voter")
	}

	if n := w.node(a.Machine); n.forwardFails {
		n.ForwardFailed = true

		return
	}

	for _, m := range w.members {
		if m.id != a.From && !m.learner && w.runs(m) {
			w.leader = m.id

			return
		}
	}
}

func (w *world) leave(a controlplane.LeaveEtcd) {
	n := w.node(a.Machine)
	if n.stage != atHook {
		w.violation("the member of %s leaves before it is drained", a.Machine)
	}

	if w.leader == a.Member && !n.ForwardFailed && n.staleView == nil {
		w.violation("the leader leaves etcd without forwarding leadership")
	}

	if w.busy(n) {
		w.violation("the member of %s leaves during an in-place operation on another machine", a.Machine)
	}

	if n.leaveFails {
		n.LeaveFailed = true

		return
	}

	w.drop(a.Member)

	n.data = false
	n.member = noMember // Talos does not rejoin before the next boot
}

// noMember is the member ID of a node that has left etcd.
const noMember = etcd.MemberID(1 << 60)

func (w *world) remove(a controlplane.RemoveEtcdMember) {
	if through := w.node(a.Through); through == nil || !through.up || !through.reachable || w.memberBy(through.member) == nil || through.member == a.Member {
		w.violation("member %s is removed through %s, which is not another reachable member", a.Member, a.Through)
	}

	m := w.memberBy(a.Member)
	if m == nil {
		w.violation("member %s is removed but does not exist", a.Member)

		return
	}

	if a.Machine == "" {
		w.checkOrphanRemoval(a.Member)
	}

	n := w.node(m.host)

	switch {
	case n == nil || n.stage >= atHook:
	case !n.foreign:
		w.violation("the member of %s is removed although its Machine has not reached the hook", m.host)
	case w.servingRecorded:
		w.violation("the member of %s is removed although its Machine has not been restored yet", m.host)
	}

	// Removing a live member during an in-place operation on another machine is a violation. It is allowed if the member
	// looks dead to the controller, even if only because a probe result is stale.
	if w.busy(n) && n != nil && n.up && n.reachable && n.staleView == nil && n.member == a.Member && !n.foreign && m.started {
		w.violation("live member %s is removed during an in-place operation on another machine", a.Member)
	}

	w.drop(a.Member)
}

func (w *world) release(machine string) {
	n := w.node(machine)
	if n.stage != atHook {
		w.violation("the hook of %s is removed before the deletion reaches it", machine)
	}

	// Releasing the hook is a violation only if the machine is a voting member. A learner has no vote, and the controller
	// cannot tell whether it will ever finish joining.
	m := w.memberBy(n.member)
	if m != nil && !m.learner && w.initialized {
		w.violation("the hook of %s is removed while it is a voting member of etcd", machine)
	}

	if w.initialized && !w.quorum(0) {
		w.violation("the hook of %s is removed without a quorum", machine)
	}

	for _, other := range w.nodes {
		if other != n && other.stage > 0 && !other.Hook {
			w.violation("the hook of %s is removed while %s is being deleted", machine, other.Name)
		}
	}

	n.Hook = false
	n.released = m == nil

	if w.rng != nil {
		n.deletionTicks = w.rng.IntN(4)
	}
}
