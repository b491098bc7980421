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

// healthyReplicas returns a control plane in steady state: Machines cp01, cp02 and so on, with etcd members 1, 2 and so
// on. cp01 is the oldest, and leads.
func healthyReplicas(n int32) controlplane.Snapshot {
	record := bootstrapDoneOn("cp1")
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
		m.up = true
		m.provisioned = true
		m.joined = true
		m.Addresses = []string{m.address}
		m.NodeName = m.Name
		m.bootTicks = 0
		m.member = w.add(m)
		m.data = true
		m.RecordedMembers = []etcd.MemberID{m.member}
		w.members[i].learner = false
		w.members[i].started = true
	}

	w.leader = 1

	for _, m := range w.nodes {
		s.Machines = append(s.Machines, w.observe(m))
	}

	return s
}

// killAndMarkForRemediation makes a machine's node unreachable and marks the machine for remediation.
func killAndMarkForRemediation(m *controlplane.Machine) {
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
	m.Etcd = etcd.View{Answered: true, Data: etcd.DataAbsent}
	m.RecordedMembers = nil
	m.HadAddress = true
}

var noRecord controlplane.BootstrapMark

func bootstrapDoneOn(machine string) controlplane.BootstrapMark {
	return controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: machine, Done: true}}
}

func bootstrapPendingOn(machine string) controlplane.BootstrapMark {
	return controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: machine}}
}

// withoutEtcdDataOrRecord makes the control plane one whose nodes have an address, but no etcd data yet.
func withoutEtcdDataOrRecord(s *controlplane.Snapshot) {
	uninitializedWithoutRecord(s)

	for i := range s.Machines {
		clearEtcdState(s, i)
		s.Machines[i].AddressRecorded = true
	}
}

// decision holds the fields of a controlplane.Decision that tests compare: its action and reason, but not its message.
type decision struct {
	Action any
	Reason string
}

func wait(reason string) decision { return decision{controlplane.Wait{}, reason} }

func recordsBootstrapOn(machine string) decision {
	return decision{controlplane.RecordBootstrap{Record: bootstrapPendingOn(machine).Record}, controlplanev1.PlanRecordingReason}
}

func recordsBootstrapDone(machine string) decision {
	return decision{controlplane.RecordBootstrap{Record: bootstrapDoneOn(machine).Record}, controlplanev1.PlanRecordingReason}
}

func plansAction(t *testing.T, s controlplane.Snapshot, want controlplane.Action) {
	t.Helper()

	if d := controlplane.Plan(s); d.Action != want {
		t.Errorf("got %s, want %#v", describe(d), want)
	}
}

func plansReason(t *testing.T, s controlplane.Snapshot, want string) {
	t.Helper()

	if d := controlplane.Plan(s); d.Reason != want {
		t.Errorf("got %s, want %s", describe(d), want)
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
		"steady state":          {start: healthyReplicas(3), change: unchanged, want: decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason}},
		"no Cluster":            {start: healthyReplicas(3), change: func(s *controlplane.Snapshot) { s.Cluster = nil }, want: wait(controlplanev1.PlanClusterMissingReason)},
		"the Cluster is paused": {start: healthyReplicas(3), change: func(s *controlplane.Snapshot) { s.Cluster.Paused = true }, want: wait(controlplanev1.PlanPausedReason)},
		"the control plane is paused, even though it is deleted": {start: healthyReplicas(3), change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Paused = true
			s.ControlPlane.Deleting = true
		}, want: wait(controlplanev1.PlanPausedReason)},
	})
}

// If a Machine lacks its owner, its etcd hook, or the record of its etcd member or address, the plan restores it. Each
// case has a starting snapshot, an edit of it, and the expected decision.
//
// contract: orphans are adopted, and the hook is restored.
func TestMachineRegainsAMissingOwnerHookOrRecord(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"a Machine without an owner": {start: healthyReplicas(3), change: withoutOwner(cp02), want: decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason}},
		"a deleting Machine without an owner waits for its hook": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), withoutOwner(cp02)), want: decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason},
		},
		"a Machine without the etcd hook": {
			start: healthyReplicas(3), change: withoutEtcdHook(cp02), want: decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
		"a member that is not recorded": {
			start: healthyReplicas(3), change: func(s *controlplane.Snapshot) { s.Machines[cp02].RecordedMembers = nil },
			want: decision{controlplane.RecordMember{Machine: "cp02", Member: cp02Member}, controlplanev1.PlanRecordingReason},
		},
		"an address that is not recorded": {
			start: healthyReplicas(3), change: noEtcdDataOrRecordedMember(cp02), want: decision{controlplane.RecordAddress{Machine: "cp02"}, controlplanev1.PlanRecordingReason},
		},
		"hook removed by a user while it is a member": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), withoutEtcdHook(cp02)), want: decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
	})
}

// A control plane can be deleted without its Machines (--cascade=orphan). The plan waits until the garbage collector
// has orphaned them, then removes their etcd hooks (ReleaseHooks), and finally removes its own finalizer
// (ReleaseControlPlane). It does not wait for workers.
func TestDeletedControlPlaneReleasesMachinesThatItNoLongerOwns(t *testing.T) {
	cascadeOrphan := func(s *controlplane.Snapshot) { s.ControlPlane.Orphaning = true }
	withWorker := func(s *controlplane.Snapshot) { s.Workers = []string{"w-1"} }
	onlyCP02Left := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:2] }

	checkDecisions(t, map[string]planCase{
		"the garbage collector is still orphaning its Machines": {
			start: healthyReplicas(3), change: with(controlPlaneDeleting, cascadeOrphan), want: wait(controlplanev1.PlanDeletingReason),
		},
		"the garbage collector is still orphaning its Machines, one of which is deleted": {
			start: healthyReplicas(3), change: with(controlPlaneDeleting, cascadeOrphan, withWorker, deletingAtEtcdHook(cp02)), want: wait(controlplanev1.PlanDeletingReason),
		},
		"the control plane was deleted without its Machines, and workers exist": {
			start: healthyReplicas(1), change: with(controlPlaneDeleting, withWorker, withoutOwner(cp01)),
			want: decision{controlplane.ReleaseHooks{Machines: []string{"cp01"}}, controlplanev1.PlanDeletingReason},
		},
		"the deleting control plane has no Machine, and workers exist": {
			start: healthyReplicas(1), change: with(controlPlaneDeleting, withWorker, noMachines), want: decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and its Cluster never had infrastructure": {
			start: healthyReplicas(1), change: with(uninitializedWithoutRecord, controlPlaneDeleting, noMachines, noInfrastructure),
			want: decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine with the hook has lost its owner": {
			start: healthyReplicas(3), change: with(controlPlaneDeleting, withoutOwner(cp02), onlyCP02Left),
			want: decision{controlplane.ReleaseHooks{Machines: []string{"cp02"}}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine has lost its owner and its hook": {
			start: healthyReplicas(3), change: with(controlPlaneDeleting, withoutOwner(cp02), withoutEtcdHook(cp02), onlyCP02Left),
			want: decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
	})
}

// The etcd bootstrap is recorded twice: on the control plane and on the Secret of the secrets bundle. A missing record
// is copied from the other. Unreadable or conflicting records are reported, but do not stop an initialized cluster from
// scaling.
func TestMissingBootstrapRecordIsCopiedAndAnInvalidOneIsReported(t *testing.T) {
	records := func(onControlPlane, onSecret controlplane.BootstrapMark) edit {
		return func(s *controlplane.Snapshot) {
			s.ControlPlane.Bootstrap = onControlPlane
			s.ControlPlane.BundleBootstrap = onSecret
		}
	}
	recordsDiffer := records(bootstrapDoneOn("cp01"), bootstrapDoneOn("cp02"))

	checkDecisions(t, map[string]planCase{
		"only the Secret has the record": {
			start: healthyReplicas(3), change: records(noRecord, bootstrapDoneOn("cp01")), want: recordsBootstrapDone("cp01"),
		},
		"records that differ are reported when nothing else is to do": {start: healthyReplicas(3), change: recordsDiffer, want: wait(controlplanev1.PlanBootstrapRecordInvalidReason)},
		"a record that cannot be read": {
			start: healthyReplicas(3), change: records(controlplane.ParseBootstrapMark("{}", true), bootstrapDoneOn("cp01")),
			want: wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"records that differ do not block scaling up an initialized cluster": {
			start: healthyReplicas(3), change: with(recordsDiffer, wantReplicas(5)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"records differ, and initialization is unknown": {
			start: healthyReplicas(3), change: with(uninitializedWithoutRecord, records(bootstrapPendingOn("cp01"), bootstrapPendingOn("cp02")), deletingAtEtcdHook(cp03)),
			want: wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"only the control plane has the record, and the Secret is gone": {
			start: healthyReplicas(3), change: with(noSecrets, records(bootstrapDoneOn("cp01"), noRecord)),
			want: decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason},
		},
	})
}

// Bootstrapping etcd while a node has etcd data would create a second cluster. The plan therefore waits for each
// Machine that ever had an address to report that it has no data. It also waits for the secrets bundle.
func TestEtcdBootstrapWaitsForSecretsAndForEveryMachineThatMayHaveData(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"cp01 had an address before a move, so it may have data": {
			start: edited(healthyReplicas(2), withoutEtcdDataOrRecord), change: func(s *controlplane.Snapshot) {
				s.Machines[cp01].Addresses = nil
				s.Machines[cp01].Etcd = etcd.View{}
			},
			want: wait(controlplanev1.PlanBootstrapUnprovenReason),
		},
		"cp01 never had an address, so it has no data": {
			start: edited(healthyReplicas(2), withoutEtcdDataOrRecord), change: func(s *controlplane.Snapshot) {
				s.Machines[cp01].Addresses = nil
				s.Machines[cp01].Etcd = etcd.View{}
				s.Machines[cp01].HadAddress = false
				s.Machines[cp01].AddressRecorded = false
			},
			want: recordsBootstrapOn("cp02"),
		},
		"not bootstrapped, and the secrets are gone": {start: healthyReplicas(1), change: with(withoutEtcdDataOrRecord, noSecrets), want: wait(controlplanev1.PlanWaitingForSecretsReason)},
		"hook removed before initialization, with etcd data": {
			start: healthyReplicas(1), change: with(uninitializedWithoutRecord, deletingAtEtcdHook(cp01), withoutEtcdHook(cp01)), want: wait(controlplanev1.PlanMachineDeletingReason),
		},
	})
}

// A deleting Machine's node can still join etcd, even after its pre-terminate hook was removed (pastHook). The plan
// removes such a member, so that it does not count against quorum once the node is gone. It waits if the member may
// instead belong to another Machine, until that is known or OrphanGrace has passed. Through is the newest healthy
// Machine, which serves the call.
func TestMemberThatJoinedDuringADeletionIsRemovedUnlessItMayBelongToAnotherMachine(t *testing.T) {
	// cp04 is past its hook and unreachable. cp03 is starting and reports no member yet, so its learner matches no Machine.
	learnerUnmatchedFor := func(age time.Duration) edit {
		return with(etcdListsOnly(cp01Member, cp02Member, cp03Member), withMember(cp03Member, named("unknown-hostname")), withMember(cp03Member, asLearner),
			noEtcdDataOrRecordedMember(cp03), noEtcdDataOrRecordedMember(cp04), onlyAddressRecorded(cp03, cp04), withoutNode(cp03, cp04),
			deletedUpTo(cp04, pastHook), withoutEtcdHook(cp04), unreachable(cp04),
			func(s *controlplane.Snapshot) { s.Orphans = map[etcd.MemberID]time.Time{cp03Member: s.Now.Add(-age)} })
	}

	const rejoinedMember = 44

	checkDecisions(t, map[string]planCase{
		"hook removed without a member, and its node joins while its infrastructure is deleted": {
			start: healthyReplicas(2), change: with(deletedUpTo(cp02, pastHook), withoutEtcdHook(cp02), noMemberOrAddressRecorded(cp02)),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: cp02Member, Through: "cp01"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and its unreachable node has joined under another name": {
			start: healthyReplicas(3), change: with(deletedUpTo(cp03, pastHook), withoutEtcdHook(cp03), noMemberOrAddressRecorded(cp03), unreachable(cp03),
				withMember(cp03Member, func(m *etcd.Member) {
					m.Name = "unknown-hostname"
					m.PeerURLs = []string{"https://172.16.0.9:2380"}
				})),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: cp03Member, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and one is being added for a starting machine": {
			start: healthyReplicas(4), change: learnerUnmatchedFor(justNow), want: wait(controlplanev1.PlanMachineDeletingReason),
		},
		"hook removed without a member, one was added long ago, and another machine is starting": {
			start: healthyReplicas(4), change: learnerUnmatchedFor(controlplane.OrphanGrace),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: cp03Member, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"an unreachable machine is deleted, and a member is being added for a starting one": {
			start: healthyReplicas(4), change: with(learnerUnmatchedFor(justNow), deletingAtEtcdHook(cp04), func(s *controlplane.Snapshot) { s.Machines[cp04].Hook = true }),
			want: wait(controlplanev1.PlanEtcdUnaccountedReason),
		},
		"an unreachable machine is deleted, and a member may belong to another that is draining": {
			start: healthyReplicas(4), change: with(onlyAddressRecorded(cp03, cp04), unreachable(cp03, cp04), deletedUpTo(cp03, draining), deletingAtEtcdHook(cp04),
				etcdListsOnly(cp01Member, cp02Member, cp03Member), withMember(cp03Member, named("unknown-hostname"))),
			want: wait(controlplanev1.PlanMachineDeletingReason),
		},
		"two hooks are removed, and the second node has joined since": {
			start: healthyReplicas(4), change: with(deletedUpTo(cp03, pastHook), deletedUpTo(cp04, pastHook), withoutEtcdHook(cp03, cp04), noMemberOrAddressRecorded(cp03, cp04),
				etcdListsOnly(cp01Member, cp02Member, cp04Member), noEtcdDataOrRecordedMember(cp03)),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: cp04Member, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted machine was reset, rejoined with another address, and is unreachable": {
			start: healthyReplicas(3), change: with(unreachable(cp03), healthUnknown(cp03), deletingAtEtcdHook(cp03),
				withMember(cp03Member, func(m *etcd.Member) {
					m.ID = rejoinedMember
					m.PeerURLs = []string{"https://10.0.0.44:2380"}
				})),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: rejoinedMember, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}

// The etcd leader on a deleting Machine first transfers its leadership. If that fails, it leaves etcd anyway, and if
// that fails too, another Machine removes it. cp01 leads at the start. cp03, the newest Machine, gets the leadership or
// serves the removal call.
func TestDeletedLeaderForwardsLeadershipOrElseLeavesOrIsRemoved(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"the leader is deleted": {
			start: healthyReplicas(3), change: deletingAtEtcdHook(cp01), want: decision{controlplane.ForwardLeadership{Machine: "cp01", From: cp01Member, To: cp03Member}, controlplanev1.PlanLeavingEtcdReason},
		},
		"only its own node reports that it leads": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd.Leader = cp02Member }),
			want: decision{controlplane.ForwardLeadership{Machine: "cp02", From: cp02Member, To: cp03Member}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader cannot transfer leadership": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp01), leadershipTransferFailed(cp01)), want: decision{controlplane.LeaveEtcd{Machine: "cp01", Member: cp01Member}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader can neither transfer leadership nor leave": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp01), leadershipTransferFailed(cp01), etcdLeaveFailed(cp01)),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp01", Member: cp01Member, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}

// A deleting Machine's member stays in etcd while another Machine reboots, because two missing members could break
// quorum. Its own reboot is no obstacle, and a Machine whose member has already left needs no wait.
func TestMemberDoesNotLeaveEtcdDuringAnOperationOnAnotherMachine(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"one is deleted during an operation on another": {start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), rebooting(cp03)), want: wait(controlplanev1.PlanOperationRunningReason)},
		"one is deleted during its own operation": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), rebooting(cp02)), want: decision{controlplane.LeaveEtcd{Machine: "cp02", Member: cp02Member}, controlplanev1.PlanLeavingEtcdReason},
		},
		"one that has left etcd is deleted during an operation on another": {
			start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp02), reportsNoEtcdData(cp02), etcdListsOnly(cp01Member, cp03Member), rebooting(cp03)),
			want: decision{controlplane.ReleaseHook{Machine: "cp02"}, controlplanev1.PlanReleasingReason},
		},
	})
}
