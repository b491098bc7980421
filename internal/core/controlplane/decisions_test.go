// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// settled returns a control plane in steady state: Machines cp01, cp02 and so on, with etcd members 1, 2 and so on.
func settled(n int32) controlplane.Snapshot {
	record := controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: "cp1", Done: true}}
	s := controlplane.Snapshot{
		Now:     time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC),
		Cluster: &controlplane.Cluster{Name: "demo", InfrastructureProvisioned: true, Endpoint: true},
		ControlPlane: controlplane.ControlPlane{
			Name: "demo", Initialized: true, Bootstrap: record, BundleBootstrap: record,
			Spec: controlplanev1.TalosControlPlaneSpec{Replicas: &n, Version: "v1.36.1", Rollout: controlplanev1.RolloutSpec{
				Strategy: controlplanev1.RolloutStrategy{Type: controlplanev1.RollingUpdateRollout},
			}},
		},
		Nodes: controlplane.Nodes{Known: true},
	}

	w := newWorld(n, controlplanev1.RollingUpdateRollout)
	w.spec = s.ControlPlane.Spec

	for i := range int(n) {
		w.create(controlplane.CreateMachine{})
		m := w.nodes[i]
		m.up, m.provisioned, m.joined, m.Addresses, m.NodeName, m.bootTicks = true, true, true, []string{m.address}, m.Name, 0
		m.member, m.data = w.add(m), true
		m.RecordedMembers = []etcd.MemberID{m.member}
		w.members[i].learner, w.members[i].started = false, true
	}

	w.leader = 1

	for _, m := range w.nodes {
		s.Machines = append(s.Machines, w.observe(m))
	}

	return s
}

// markForRemediation makes a machine's node unreachable and marks the machine for remediation.
func markForRemediation(m *controlplane.Machine) {
	m.Etcd = etcd.View{Problem: "no answer"}
	m.Conditions = slices.Clone(m.Conditions)

	for i := range m.Conditions {
		m.Conditions[i].Status = metav1.ConditionUnknown
	}

	m.Conditions = append(m.Conditions,
		metav1.Condition{Type: clusterv1.MachineHealthCheckSucceededCondition, Status: metav1.ConditionFalse},
		metav1.Condition{Type: clusterv1.MachineOwnerRemediatedCondition, Status: metav1.ConditionFalse})
}

// clearEtcdState makes a Machine's node report no etcd data, and removes the Machine's recorded member and address.
func clearEtcdState(s *controlplane.Snapshot, i int) {
	m := &s.Machines[i]
	m.Etcd, m.RecordedMembers, m.HadAddress = etcd.View{Answered: true, Data: etcd.DataAbsent}, nil, true
}

// markFor returns a record that etcd is to be bootstrapped on the machine.
func markFor(machine string) controlplane.BootstrapMark {
	return controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: machine}}
}

// unbootstrapped makes the control plane one whose nodes have an address, but no etcd data yet.
func unbootstrapped(s *controlplane.Snapshot) {
	uninitialized(s)

	for i := range s.Machines {
		clearEtcdState(s, i)
		s.Machines[i].AddressRecorded = true
	}
}

// learnerListed returns a change in which cp04 is being deleted, has lost its hook and does not respond, while cp03 is joining etcd. etcd has
// listed cp03's learner, under the hostname talos-b, for the given time. cp03's own probe is older, so the learner matches no Machine.
func learnerListed(since time.Duration) edit {
	return func(s *controlplane.Snapshot) {
		with(listingMembers(1, 2, 3), withMember(3, named("talos-b")), withMember(3, asLearner))(s)

		for i := 2; i < 4; i++ {
			clearEtcdState(s, i)
			s.Machines[i].AddressRecorded, s.Machines[i].NodeName = true, ""
		}

		markDeleting(s, cp04, pastHook)
		s.Machines[cp04].Hook, s.Machines[cp04].Etcd = false, etcd.View{Problem: "no answer"}
		s.Orphans = map[etcd.MemberID]time.Time{3: s.Now.Add(-since)}
	}
}

// decision holds the fields of a controlplane.Decision that tests compare: its action and reason, but not its message.
type decision struct {
	Action any
	Reason string
}

func wait(reason string) decision { return decision{controlplane.Wait{}, reason} }

func recordsBootstrapOn(machine string) decision {
	return decision{controlplane.RecordBootstrap{Record: markFor(machine).Record}, controlplanev1.PlanRecordingReason}
}

func recordsBootstrapDone(machine string) decision {
	return decision{controlplane.RecordBootstrap{Record: controlplane.BootstrapRecord{Machine: machine, Done: true}}, controlplanev1.PlanRecordingReason}
}

func plansAction(t *testing.T, s controlplane.Snapshot, want controlplane.Action) {
	t.Helper()

	if d := controlplane.Plan(s); d.Action != want {
		t.Errorf("got %s, want %#v", line(d), want)
	}
}

func plansReason(t *testing.T, s controlplane.Snapshot, want string) {
	t.Helper()

	if d := controlplane.Plan(s); d.Reason != want {
		t.Errorf("got %s, want %s", line(d), want)
	}
}

// planCase is a change to a control plane, and the expected decision.
type planCase struct {
	start  controlplane.Snapshot
	change edit
	want   decision
}

func checkDecisions(t *testing.T, cases map[string]planCase) {
	t.Helper()

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			d := controlplane.Plan(edited(tc.start, tc.change))
			check.EqualIn(t, d.Message, tc.want, decision{d.Action, d.Reason})

			if _, waits := d.Action.(controlplane.Wait); waits && (d.RetryAfter <= 0 || d.Message == "") {
				t.Errorf("the wait has no message or no requeue delay: %+v", d)
			}
		})
	}
}

func TestNothingIsDoneWhileUpToDatePausedOrWithoutACluster(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"steady state":                {settled(3), unchanged, decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason}},
		"no Cluster":                  {settled(3), func(s *controlplane.Snapshot) { s.Cluster = nil }, wait(controlplanev1.PlanClusterMissingReason)},
		"paused":                      {settled(3), func(s *controlplane.Snapshot) { s.Cluster.Paused = true }, wait(controlplanev1.PlanPausedReason)},
		"the control plane is paused": {settled(3), func(s *controlplane.Snapshot) { s.ControlPlane.Paused, s.ControlPlane.Deleting = true, true }, wait(controlplanev1.PlanPausedReason)},
	})
}

// contract: orphans are adopted, and the hook is restored.
func TestMachineRegainsAMissingOwnerHookOrRecord(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"a Machine without an owner": {settled(3), withoutOwner(cp02), decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason}},
		"a deleting Machine without an owner waits for its hook": {
			settled(3), with(atItsHook(cp02), withoutOwner(cp02)), decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason},
		},
		"a Machine without the etcd hook": {
			settled(3), withoutHook(cp02), decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
		"a member that is not recorded": {
			settled(3), func(s *controlplane.Snapshot) { s.Machines[cp02].RecordedMembers = nil },
			decision{controlplane.RecordMember{Machine: "cp02", Member: 2}, controlplanev1.PlanRecordingReason},
		},
		"an address that is not recorded": {
			settled(3), withoutEtcdState(cp02), decision{controlplane.RecordAddress{Machine: "cp02"}, controlplanev1.PlanRecordingReason},
		},
		"hook removed by a user while it is a member": {
			settled(3), with(atItsHook(cp02), withoutHook(cp02)), decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
	})
}

func TestDeletedControlPlaneReleasesMachinesThatItNoLongerOwns(t *testing.T) {
	orphaning := func(s *controlplane.Snapshot) { s.ControlPlane.Orphaning = true }
	withWorker := func(s *controlplane.Snapshot) { s.Workers = []string{"w-1"} }
	onlySecond := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:2] }

	checkDecisions(t, map[string]planCase{
		"the control plane is deleted, and its Machines are orphaned": {
			settled(3), with(controlPlaneDeleting, orphaning), wait(controlplanev1.PlanDeletingReason),
		},
		"the control plane is deleted without its Machines, along with the workers that need it": {
			settled(3), with(controlPlaneDeleting, orphaning, withWorker, atItsHook(cp02)), wait(controlplanev1.PlanDeletingReason),
		},
		"the control plane was deleted without its Machines, and workers exist": {
			settled(1), with(controlPlaneDeleting, withWorker, withoutOwner(cp01)),
			decision{controlplane.ReleaseHooks{Machines: []string{"cp01"}}, controlplanev1.PlanDeletingReason},
		},
		"the deleting control plane has no Machine, and workers exist": {
			settled(1), with(controlPlaneDeleting, withWorker, noMachines), decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and its Cluster never had infrastructure": {
			settled(1), with(uninitialized, controlPlaneDeleting, noMachines, noInfrastructure),
			decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine with the hook has lost its owner": {
			settled(3), with(controlPlaneDeleting, withoutOwner(cp02), onlySecond),
			decision{controlplane.ReleaseHooks{Machines: []string{"cp02"}}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine has lost its owner and its hook": {
			settled(3), with(controlPlaneDeleting, withoutOwner(cp02), withoutHook(cp02), onlySecond),
			decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
	})
}

func TestMissingBootstrapRecordIsCopiedAndAnInvalidOneIsReported(t *testing.T) {
	recordsDiffer := func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap.Record.Machine = "other" }

	checkDecisions(t, map[string]planCase{
		"the record in one place only": {
			settled(3), func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = controlplane.BootstrapMark{} }, recordsBootstrapDone("cp1"),
		},
		"records that differ": {settled(3), recordsDiffer, wait(controlplanev1.PlanBootstrapRecordInvalidReason)},
		"a record that cannot be read": {
			settled(3), func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = controlplane.ParseBootstrapMark("{}", true) },
			wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"records that differ, of a cluster that is initialized": {
			settled(3), with(recordsDiffer, wantReplicas(5)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"records differ, and initialization is unknown": {
			settled(3), func(s *controlplane.Snapshot) {
				uninitialized(s)
				s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = markFor("cp01"), markFor("cp02")
				markDeleting(s, cp03, atHook)
			},
			wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"only the control plane has the record, and the Secret is gone": {
			settled(3), with(noSecrets, func(s *controlplane.Snapshot) { s.ControlPlane.BundleBootstrap = controlplane.BootstrapMark{} }),
			decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason},
		},
	})
}

func TestEtcdBootstrapWaitsForSecretsAndForEveryMachineThatMayHaveData(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"not bootstrapped, and a machine that had an address before a move is unreachable": {
			settled(2), func(s *controlplane.Snapshot) {
				unbootstrapped(s)

				s.Machines[cp01].Addresses, s.Machines[cp01].Etcd = nil, etcd.View{}
			},
			wait(controlplanev1.PlanBootstrapUnprovenReason),
		},
		"not bootstrapped, and a machine that never had an address is unreachable": {
			settled(2), func(s *controlplane.Snapshot) {
				unbootstrapped(s)
				s.Machines[cp01].Addresses, s.Machines[cp01].Etcd, s.Machines[cp01].HadAddress, s.Machines[cp01].AddressRecorded = nil, etcd.View{}, false, false
			},
			recordsBootstrapOn("cp02"),
		},
		"not bootstrapped, and the secrets are gone": {settled(1), with(unbootstrapped, noSecrets), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"hook removed before initialization, with etcd data": {
			settled(1), with(uninitialized, atItsHook(cp01), withoutHook(cp01)), wait(controlplanev1.PlanMachineDeletingReason),
		},
	})
}

func TestMemberThatJoinedDuringADeletionIsRemovedUnlessItMayBelongToAnotherMachine(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"hook removed without a member, and its node joins while its infrastructure is deleted": {
			settled(2), with(deletedUpTo(cp02, pastHook), withoutHook(cp02), nothingRecorded(cp02)),
			decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: 2, Through: "cp01"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and its unreachable node has joined under another name": {
			settled(3), with(deletedUpTo(cp03, pastHook), withoutHook(cp03), nothingRecorded(cp03), unreachable(cp03),
				withMember(3, func(m *etcd.Member) { m.Name, m.PeerURLs = "talos-b", []string{"https://172.16.0.9:2380"} })),
			decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: 3, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and one is being added for a starting machine": {
			settled(4), learnerListed(justNow), wait(controlplanev1.PlanMachineDeletingReason),
		},
		"hook removed without a member, one was added long ago, and another machine is starting": {
			settled(4), learnerListed(controlplane.OrphanGrace),
			decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: 3, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"an unreachable machine is deleted, and a member is being added for a starting one": {
			settled(4), with(learnerListed(justNow), atItsHook(cp04), func(s *controlplane.Snapshot) { s.Machines[cp04].Hook = true }),
			wait(controlplanev1.PlanEtcdUnaccountedReason),
		},
		"an unreachable machine is deleted, and a member may belong to another that is draining": {
			settled(4), with(onlyAddressRecorded(cp03, cp04), unreachable(cp03, cp04), deletedUpTo(cp03, draining), atItsHook(cp04),
				listingMembers(1, 2, 3), withMember(3, named("talos-b"))),
			wait(controlplanev1.PlanMachineDeletingReason),
		},
		"two hooks are removed, and the second node has joined since": {
			settled(4), with(deletedUpTo(cp03, pastHook), deletedUpTo(cp04, pastHook), withoutHook(cp03, cp04), nothingRecorded(cp03, cp04),
				listingMembers(1, 2, 4), withoutEtcdState(cp03)),
			decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: 4, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted machine was reset, rejoined with another address, and is unreachable": {
			settled(3), with(unreachable(cp03), healthUnknown(cp03), atItsHook(cp03),
				withMember(3, func(m *etcd.Member) { m.ID, m.PeerURLs = 4, []string{"https://10.0.0.44:2380"} })),
			decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: 4, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}

func TestDeletedLeaderForwardsLeadershipOrElseLeavesOrIsRemoved(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"the leader is deleted": {
			settled(3), atItsHook(cp01), decision{controlplane.ForwardLeadership{Machine: "cp01", From: 1, To: 3}, controlplanev1.PlanLeavingEtcdReason},
		},
		"only its own node reports that it leads": {
			settled(3), with(atItsHook(cp02), func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd.Leader = 2 }),
			decision{controlplane.ForwardLeadership{Machine: "cp02", From: 2, To: 3}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader cannot transfer leadership": {
			settled(3), with(atItsHook(cp01), forwardFailed(cp01)), decision{controlplane.LeaveEtcd{Machine: "cp01", Member: 1}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader can neither transfer leadership nor leave": {
			settled(3), with(atItsHook(cp01), forwardFailed(cp01), leaveFailed(cp01)),
			decision{controlplane.RemoveEtcdMember{Machine: "cp01", Member: 1, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}

func TestMemberDoesNotLeaveEtcdDuringAnOperationOnAnotherMachine(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"one is deleted during an operation on another": {settled(3), with(atItsHook(cp02), rebooting(cp03)), wait(controlplanev1.PlanOperationRunningReason)},
		"one is deleted during its own operation": {
			settled(3), with(atItsHook(cp02), rebooting(cp02)), decision{controlplane.LeaveEtcd{Machine: "cp02", Member: 2}, controlplanev1.PlanLeavingEtcdReason},
		},
		"one that has left etcd is deleted during an operation on another": {
			settled(3), with(atItsHook(cp02), reportsNoEtcdData(cp02), listingMembers(1, 3), rebooting(cp03)),
			decision{controlplane.ReleaseHook{Machine: "cp02"}, controlplanev1.PlanReleasingReason},
		},
	})
}
