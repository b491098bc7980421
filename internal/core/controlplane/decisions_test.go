// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// settled returns a control plane in steady state: Machines cp1, cp2 and so on, with etcd members 1, 2 and so on.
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

// joining returns a change in which cp04 is being deleted, has lost its hook and does not respond, while cp03 is joining etcd. etcd has
// listed cp03's learner, under the hostname talos-b, for the given time. cp03's own probe is older, so the learner matches no Machine.
func joining(since time.Duration) edit {
	return func(s *controlplane.Snapshot) {
		for i := range 2 {
			s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members[:3])
			s.Machines[i].Etcd.Members[2].Name, s.Machines[i].Etcd.Members[2].Learner = "talos-b", true
		}

		for i := 2; i < 4; i++ {
			clearEtcdState(s, i)
			s.Machines[i].AddressRecorded, s.Machines[i].NodeName = true, ""
		}

		markDeleting(s, 3, stages[4])
		s.Machines[3].Hook, s.Machines[3].Etcd = false, etcd.View{Problem: "no answer"}
		s.Orphans = map[etcd.MemberID]time.Time{3: s.Now.Add(-since)}
	}
}

// decision holds the fields of a controlplane.Decision that tests compare: its action and reason, but not its message.
type decision struct {
	Action any
	Reason string
}

func wait(reason string) decision { return decision{controlplane.Wait{}, reason} }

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

// planCase is a change to a steady control plane with the given replicas, and the expected decision.
type planCase struct {
	replicas int32
	change   edit
	want     decision
}

func checkDecisions(t *testing.T, cases map[string]planCase) {
	t.Helper()

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.replicas)
			tc.change(&s)

			d := controlplane.Plan(s)
			check.EqualIn(t, d.Message, tc.want, decision{d.Action, d.Reason})

			if _, waits := d.Action.(controlplane.Wait); waits && (d.RetryAfter <= 0 || d.Message == "") {
				t.Errorf("the wait has no message or no requeue delay: %+v", d)
			}
		})
	}
}

// Ownership, hooks, records and the etcd bootstrap are handled before scaling and replacement.
//
// contract: orphans are adopted, and the hook is restored.
func TestAdoptionHooksAndEtcdBootstrapPrecedeScalingAndReplacement(t *testing.T) {
	t.Parallel()

	orphaning := func(s *controlplane.Snapshot) { s.ControlPlane.Orphaning = true }
	withWorker := func(s *controlplane.Snapshot) { s.Workers = []string{"w-1"} }
	onlySecond := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:2] }
	recordsDiffer := func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap.Record.Machine = "other" }

	checkDecisions(t, map[string]planCase{
		"steady state":                {3, unchanged, decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason}},
		"no Cluster":                  {3, func(s *controlplane.Snapshot) { s.Cluster = nil }, wait(controlplanev1.PlanClusterMissingReason)},
		"paused":                      {3, func(s *controlplane.Snapshot) { s.Cluster.Paused = true }, wait(controlplanev1.PlanPausedReason)},
		"the control plane is paused": {3, func(s *controlplane.Snapshot) { s.ControlPlane.Paused, s.ControlPlane.Deleting = true, true }, wait(controlplanev1.PlanPausedReason)},
		"a Machine without an owner":  {3, withoutOwner(1), decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason}},
		"a deleting Machine without an owner waits for its hook": {
			3, with(atItsHook(1), withoutOwner(1)), decision{controlplane.AdoptMachine{Machine: "cp02"}, controlplanev1.PlanAdoptingReason},
		},
		"the control plane is deleted, and its Machines are orphaned": {
			3, with(controlPlaneDeleting, orphaning), wait(controlplanev1.PlanDeletingReason),
		},
		"the control plane is deleted without its Machines, along with the workers that need it": {
			3, with(controlPlaneDeleting, orphaning, withWorker, atItsHook(1)),
			wait(controlplanev1.PlanDeletingReason),
		},
		"the control plane was deleted without its Machines, and workers exist": {
			1, with(controlPlaneDeleting, withWorker, withoutOwner(0)),
			decision{controlplane.ReleaseHooks{Machines: []string{"cp01"}}, controlplanev1.PlanDeletingReason},
		},
		"the deleting control plane has no Machine, and workers exist": {
			1, with(controlPlaneDeleting, withWorker, noMachines),
			decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and its Cluster never had infrastructure": {
			1, with(uninitialized, controlPlaneDeleting, noMachines, noInfrastructure),
			decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine with the hook has lost its owner": {
			3, with(controlPlaneDeleting, onlySecond, withoutOwner(0)),
			decision{controlplane.ReleaseHooks{Machines: []string{"cp02"}}, controlplanev1.PlanDeletingReason},
		},
		"the control plane is deleted, and a Machine has lost its owner and its hook": {
			3, with(controlPlaneDeleting, onlySecond, withoutOwner(0), withoutHook(0)),
			decision{controlplane.ReleaseControlPlane{}, controlplanev1.PlanDeletingReason},
		},
		"a Machine without the etcd hook": {
			3, withoutHook(1), decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
		"a member that is not recorded": {
			3, func(s *controlplane.Snapshot) { s.Machines[1].RecordedMembers = nil },
			decision{controlplane.RecordMember{Machine: "cp02", Member: 2}, controlplanev1.PlanRecordingReason},
		},
		"the record in one place only": {
			3, func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = controlplane.BootstrapMark{} },
			decision{controlplane.RecordBootstrap{Record: controlplane.BootstrapRecord{Machine: "cp1", Done: true}}, controlplanev1.PlanRecordingReason},
		},
		"records that differ": {
			3, recordsDiffer, wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"a record that cannot be read": {
			3, func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = controlplane.ParseBootstrapMark("{}", true) }, wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"records that differ, of a cluster that is initialized": {
			3, with(recordsDiffer, wantReplicas(5)),
			decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"records differ, and initialization is unknown": {
			3, func(s *controlplane.Snapshot) {
				uninitialized(s)
				s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = markFor("cp01"), markFor("cp02")
				markDeleting(s, 2, stages[3])
			},
			wait(controlplanev1.PlanBootstrapRecordInvalidReason),
		},
		"only the control plane has the record, and the Secret is gone": {
			3, with(noSecrets, func(s *controlplane.Snapshot) { s.ControlPlane.BundleBootstrap = controlplane.BootstrapMark{} }),
			decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason},
		},
		"an address that is not recorded": {
			3, withoutEtcdState(1), decision{controlplane.RecordAddress{Machine: "cp02"}, controlplanev1.PlanRecordingReason},
		},
		"not bootstrapped, and a machine that had an address before a move is unreachable": {
			2, func(s *controlplane.Snapshot) {
				unbootstrapped(s)

				s.Machines[0].Addresses, s.Machines[0].Etcd = nil, etcd.View{}
			},
			wait(controlplanev1.PlanBootstrapUnprovenReason),
		},
		"not bootstrapped, and a machine that never had an address is unreachable": {
			2, func(s *controlplane.Snapshot) {
				unbootstrapped(s)
				s.Machines[0].Addresses, s.Machines[0].Etcd, s.Machines[0].HadAddress, s.Machines[0].AddressRecorded = nil, etcd.View{}, false, false
			},
			decision{controlplane.RecordBootstrap{Record: controlplane.BootstrapRecord{Machine: "cp02"}}, controlplanev1.PlanRecordingReason},
		},
		"not bootstrapped, and the secrets are gone": {1, with(unbootstrapped, noSecrets), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"hook removed before initialization, with etcd data": {
			1, with(uninitialized, atItsHook(0), withoutHook(0)), wait(controlplanev1.PlanMachineDeletingReason),
		},
		"hook removed by a user while it is a member": {
			3, with(atItsHook(1), withoutHook(1)), decision{controlplane.AddHook{Machine: "cp02"}, controlplanev1.PlanProtectingReason},
		},
		"hook removed without a member, and its node joins while its infrastructure is deleted": {
			2, func(s *controlplane.Snapshot) {
				markDeleting(s, 1, stages[4])
				s.Machines[1].Hook, s.Machines[1].RecordedMembers, s.Machines[1].AddressRecorded = false, nil, false
			},
			decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: 2, Through: "cp01"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and its unreachable node has joined under another name": {
			3, func(s *controlplane.Snapshot) {
				markDeleting(s, 2, stages[4])
				s.Machines[2].Hook, s.Machines[2].RecordedMembers, s.Machines[2].Etcd = false, nil, etcd.View{Problem: "no answer"}

				for i := range 2 {
					s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members)
					s.Machines[i].Etcd.Members[2].Name, s.Machines[i].Etcd.Members[2].PeerURLs = "talos-b", []string{"https://172.16.0.9:2380"}
				}
			},
			decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: 3, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"hook removed without a member, and one is being added for a starting machine": {
			4, joining(0), wait(controlplanev1.PlanMachineDeletingReason),
		},
		"hook removed without a member, one was added long ago, and another machine is starting": {
			4, joining(controlplane.OrphanGrace), decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: 3, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"an unreachable machine is deleted, and a member is being added for a starting one": {
			4, func(s *controlplane.Snapshot) {
				joining(0)(s)
				s.Machines[3].Hook = true
				markDeleting(s, 3, stages[atHook])
			},
			wait(controlplanev1.PlanEtcdUnaccountedReason),
		},
		"an unreachable machine is deleted, and a member may belong to another that is draining": {
			4, func(s *controlplane.Snapshot) {
				for i := 2; i < 4; i++ {
					clearEtcdState(s, i)
					s.Machines[i].AddressRecorded, s.Machines[i].Etcd = true, etcd.View{Problem: "no answer"}
				}

				for i := range 2 {
					s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members[:3])
					s.Machines[i].Etcd.Members[2].Name = "talos-b"
				}

				markDeleting(s, 2, stages[2])
				markDeleting(s, 3, stages[atHook])
			},
			wait(controlplanev1.PlanMachineDeletingReason),
		},
		"two hooks are removed, and the second node has joined since": {
			4, func(s *controlplane.Snapshot) {
				for i := range 2 {
					markDeleting(s, i+2, stages[4])
					s.Machines[i+2].Hook, s.Machines[i+2].RecordedMembers, s.Machines[i+2].AddressRecorded = false, nil, false
				}

				for i := range s.Machines {
					s.Machines[i].Etcd.Members = slices.Delete(slices.Clone(s.Machines[i].Etcd.Members), 2, 3)
				}

				clearEtcdState(s, 2)
			},
			decision{controlplane.RemoveEtcdMember{Machine: "cp04", Member: 4, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"the leader is deleted": {
			3, atItsHook(0), decision{controlplane.ForwardLeadership{Machine: "cp01", From: 1, To: 3}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader cannot transfer leadership": {
			3, func(s *controlplane.Snapshot) {
				markDeleting(s, 0, stages[3])
				s.Machines[0].ForwardFailed = true
			},
			decision{controlplane.LeaveEtcd{Machine: "cp01", Member: 1}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a deleted leader can neither transfer leadership nor leave": {
			3, func(s *controlplane.Snapshot) {
				markDeleting(s, 0, stages[3])
				s.Machines[0].ForwardFailed, s.Machines[0].LeaveFailed = true, true
			},
			decision{controlplane.RemoveEtcdMember{Machine: "cp01", Member: 1, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"one is deleted during an operation on another": {3, with(atItsHook(1), rebooting(2)), wait(controlplanev1.PlanOperationRunningReason)},
		"one is deleted during its own operation": {
			3, with(atItsHook(1), rebooting(1)), decision{controlplane.LeaveEtcd{Machine: "cp02", Member: 2}, controlplanev1.PlanLeavingEtcdReason},
		},
		"one that has left etcd is deleted during an operation on another": {
			3, func(s *controlplane.Snapshot) {
				markDeleting(s, 1, stages[3])
				s.Machines[2].Operation = "reboot"
				s.Machines[1].Etcd = etcd.View{Answered: true, Data: etcd.DataAbsent}

				for _, i := range []int{0, 2} {
					s.Machines[i].Etcd.Members = slices.Delete(slices.Clone(s.Machines[i].Etcd.Members), 1, 2)
				}
			},
			decision{controlplane.ReleaseHook{Machine: "cp02"}, controlplanev1.PlanReleasingReason},
		},
		"a deleted machine was reset, rejoined with another address, and is unreachable": {
			3, func(s *controlplane.Snapshot) {
				unreachableWith("no answer within 10s")(s)
				changeMember3(s, func(m *etcd.Member) { m.ID, m.PeerURLs = 4, []string{"https://10.0.0.44:2380"} })
				markDeleting(s, 2, stages[3])
			},
			decision{controlplane.RemoveEtcdMember{Machine: "cp03", Member: 4, Through: "cp02"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"an unmatched member is not needed for quorum, during an operation": {
			4, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](3)
				s.Machines = s.Machines[:3]
				s.Orphans = map[etcd.MemberID]time.Time{4: s.Now.Add(-time.Hour)}
				s.Machines[2].Operation = "reboot"
			},
			decision{controlplane.RemoveEtcdMember{Member: 4, Through: "cp03"}, controlplanev1.PlanRemovingOrphanReason},
		},
	})
}
