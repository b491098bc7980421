// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// tickUp advances a running node. It pulls the etcd image before it joins, and may still join while shutting down.
func (w *world) tickUp(n *node) {
	switch {
	case n.etcdStartTicks > 0:
		w.start(n)
	case n.pullTicks > 0:
		n.pullTicks--
	default:
		w.join(n)
	}

	if n.shutdownTicks > 0 {
		n.shutdownTicks--
		n.up = n.shutdownTicks > 0
	}
}

// shutDown stops a node within one tick, if it has no etcd data.
func (w *world) shutDown(n *node) {
	known := w.initialized || w.controlPlaneRecord.Record.Done || w.secretRecord.Record.Done // status may have been lost

	if n.stage != atHook || !known || n.shutdownTicks > 0 {
		w.violation("%s is shut down at the wrong time", n.Name)
	}

	if n.ShutdownCalled.IsZero() {
		n.ShutdownCalled = w.now
	}

	if w.view(n).Data == etcd.DataAbsent {
		n.shutdownTicks = 1
		n.Operation = ""
		n.operationTicks = 0
	}
}

// lastMachineDeletedBeforeJoining returns a control plane whose last machine has not joined etcd and is being deleted.
func lastMachineDeletedBeforeJoining(change func(s *controlplane.Snapshot, last *controlplane.Machine)) edit {
	return func(s *controlplane.Snapshot) {
		at := len(s.Machines) - 1
		clearEtcdState(s, at)
		markDeleting(s, at, atHook)

		for i := range at {
			s.Machines[i].Etcd.Members = s.Machines[i].Etcd.Members[:at]
		}

		last := &s.Machines[at]
		last.AddressRecorded = true
		change(s, last)
	}
}

// The node of a deleting Machine that has not joined etcd yet is shut down, so that it cannot join later. This delays
// removing the Machine's pre-terminate hook by at most a minute (ShutdownWait). An unreachable node may still be
// starting until StartWait has passed. Steady is false for a node that is shutting down or down.
func TestStartingNodeIsShutDownBeforeDeletion(t *testing.T) {
	t.Parallel()

	var (
		shutDown    = decision{controlplane.ShutDownNode{Machine: "cp02"}, controlplanev1.PlanReleasingReason}
		releaseHook = decision{controlplane.ReleaseHook{Machine: "cp02"}, controlplanev1.PlanReleasingReason}
	)

	unreachableAtAge := func(age time.Duration) func(*controlplane.Snapshot, *controlplane.Machine) {
		return func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.Etcd = etcd.View{Problem: "no answer"}
			last.Steady = false
			last.Created = s.Now.Add(-age)
		}
	}

	checkDecisions(t, map[string]planCase{
		"it is starting": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(*controlplane.Snapshot, *controlplane.Machine) {}), want: shutDown},
		"shutdown was requested, and it keeps running": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.ShutdownCalled = s.Now.Add(-controlplane.ShutdownWait / 2)
		}), want: shutDown},
		"shutdown was requested, and it is shutting down": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.ShutdownCalled = s.Now.Add(-time.Second)
			last.Steady = false
		}), want: wait(controlplanev1.PlanReleasingReason)},
		"shutdown was requested a minute ago, and it keeps running": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.ShutdownCalled = s.Now.Add(-controlplane.ShutdownWait)
		}), want: releaseHook},
		"shutdown was requested a minute ago, and it is still shutting down": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.ShutdownCalled = s.Now.Add(-controlplane.ShutdownWait)
			last.Steady = false
		}), want: releaseHook},
		"it is shutting down without a recorded request": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(_ *controlplane.Snapshot, last *controlplane.Machine) { last.Steady = false }), want: releaseHook},
		"it is down":                             {healthyReplicas(2), lastMachineDeletedBeforeJoining(unreachableAtAge(controlplane.StartWait)), releaseHook},
		"it is unreachable, and may be starting": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(unreachableAtAge(controlplane.StartWait - time.Nanosecond)), want: wait(controlplanev1.PlanReleasingReason)},
		"it is unreachable, and was created when a clock was a year ahead": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(unreachableAtAge(-365 * 24 * time.Hour)), want: wait(controlplanev1.PlanReleasingReason)},
		"it is unreachable, was created when a clock was a year ahead, and was deleted a while ago": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			unreachableAtAge(-365*24*time.Hour)(s, last)
			last.Deletion.Since = s.Now.Add(-controlplane.StartWait)
		}), want: releaseHook},
		"it reports no data, and a member of another name has just been added": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, _ *controlplane.Machine) {
			s.Machines[cp01].Etcd.Members = append(slices.Clone(s.Machines[cp01].Etcd.Members), etcd.Member{ID: cp02Member, Name: "unknown-hostname", Learner: true})
		}), want: wait(controlplanev1.PlanRemovingOrphanReason)},
		"it reports no data, and a member of another name was added long ago": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, _ *controlplane.Machine) {
			s.Machines[cp01].Etcd.Members = append(slices.Clone(s.Machines[cp01].Etcd.Members), etcd.Member{ID: cp02Member, Name: "unknown-hostname", Learner: true})
			s.Orphans = map[etcd.MemberID]time.Time{cp02Member: s.Now.Add(-controlplane.OrphanGrace)}
		}), want: decision{controlplane.RemoveEtcdMember{Member: cp02Member, Through: "cp01"}, controlplanev1.PlanRemovingOrphanReason}},
		"it responds, but cannot report yet whether it has data": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.Etcd = etcd.View{Answered: true, Problem: "service etcd is Waiting"}
			last.Created = s.Now
		}), want: wait(controlplanev1.PlanReleasingReason)},
		"it responds, and runs a member that the other did not list yet": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Self: cp02Member}
			last.Created = s.Now
		}), want: wait(controlplanev1.PlanReleasingReason)},
		"it is unreachable after a shutdown request": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			unreachableAtAge(justNow)(s, last)
			last.ShutdownCalled = s.Now.Add(-time.Second)
		}), want: releaseHook},
		"it is unreachable, and was never provisioned": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			unreachableAtAge(justNow)(s, last)
			last.Addresses = nil
			last.NodeName = ""
			last.HadAddress = false
			last.AddressRecorded = false
		}), want: releaseHook},
		"it is unreachable, and two other members keep quorum even if it joins": {start: healthyReplicas(3), change: lastMachineDeletedBeforeJoining(unreachableAtAge(justNow)), want: decision{controlplane.ReleaseHook{Machine: "cp03"}, controlplanev1.PlanReleasingReason}},
		"it was a member, and has left": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(_ *controlplane.Snapshot, last *controlplane.Machine) {
			last.RecordedMembers = []etcd.MemberID{cp02Member}
		}), want: releaseHook},
		"it is starting during an operation on another": {start: healthyReplicas(2), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, _ *controlplane.Machine) {
			s.Machines[cp01].Operation = "reboot"
		}), want: wait(controlplanev1.PlanOperationRunningReason)},
		"it is starting, and a member matches no Machine": {start: healthyReplicas(4), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			s.Machines = append(s.Machines[:cp03], *last) // cp03 is gone, and its member stays
		}), want: decision{controlplane.ReleaseHook{Machine: "cp04"}, controlplanev1.PlanReleasingReason}},
		"it is down, and a member matches no Machine": {start: healthyReplicas(4), change: lastMachineDeletedBeforeJoining(func(s *controlplane.Snapshot, last *controlplane.Machine) {
			last.Etcd = etcd.View{Problem: "no answer"}
			last.Steady = false
			s.Machines = append(s.Machines[:cp03], *last) // cp03 is gone, and its member stays
		}), want: decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: cp03Member, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason}},
	})
}
