// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// The indexes of the Machines in a snapshot.
const cp01, cp02, cp03, cp04, cp05, cp06, cp07 = 0, 1, 2, 3, 4, 5, 6

// The IDs of their etcd members.
const cp01Member, cp02Member, cp03Member, cp04Member = 1, 2, 3, 4

// farAheadIndex is an applied Raft index. Members that stay at the default lag too far behind it to be healthy.
const farAheadIndex = 250_000

// alreadyDeleted names a Machine that is in no snapshot.
const alreadyDeleted = "gone"

// edit changes a snapshot.
type edit = func(*controlplane.Snapshot)

// with applies the edits in order.
func with(edits ...edit) edit {
	return func(s *controlplane.Snapshot) {
		for _, each := range edits {
			each(s)
		}
	}
}

func edited(s controlplane.Snapshot, edits ...edit) controlplane.Snapshot {
	with(edits...)(&s)

	return s
}

// onMachines makes an edit of some Machines out of a change to one.
func onMachines(change func(*controlplane.Machine)) func(machines ...int) edit {
	return func(machines ...int) edit {
		return func(s *controlplane.Snapshot) {
			for _, i := range machines {
				change(&s.Machines[i])
			}
		}
	}
}

var (
	unchanged = with()

	servedElsewhere           = func(s *controlplane.Snapshot) { s.ControlPlane.ServedElsewhere = true }
	clusterDeleting           = func(s *controlplane.Snapshot) { s.Cluster.Deleting = true }
	controlPlaneDeleting      = func(s *controlplane.Snapshot) { s.ControlPlane.Deleting = true }
	topologyWantsNewerVersion = func(s *controlplane.Snapshot) { s.Cluster.TopologyVersion = "v1.37.0" }
	topologyStepIsSpecVersion = func(s *controlplane.Snapshot) { s.Cluster.UpgradeStep = s.ControlPlane.Spec.Version }

	noInfrastructure = func(s *controlplane.Snapshot) { s.Cluster.InfrastructureProvisioned = false }
	noMachines       = func(s *controlplane.Snapshot) { s.Machines = nil }
	noSecrets        = func(s *controlplane.Snapshot) { s.ControlPlane.SecretsProblem = "no bundle" }
	maxSurgeZero     = func(s *controlplane.Snapshot) {
		s.ControlPlane.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32)
	}
	noTemplate = func(s *controlplane.Snapshot) {
		s.ControlPlane.TemplateProblem = "SimMachineTemplate t2 does not exist"
	}

	deleteMachineAnnotated      = onMachines(func(m *controlplane.Machine) { m.DeleteRequested = true })
	rebooting                   = onMachines(func(m *controlplane.Machine) { m.Operation = "reboot" })
	talosUnhealthy              = onMachines(func(m *controlplane.Machine) { m.Conditions = onlyTalosUnhealthy })
	deadAndMarkedForRemediation = onMachines(killAndMarkForRemediation)
	unreachable                 = onMachines(func(m *controlplane.Machine) { m.Etcd = etcd.View{Problem: "no answer"} })
	leadershipTransferFailed    = onMachines(func(m *controlplane.Machine) { m.ForwardFailed = true })
	etcdLeaveFailed             = onMachines(func(m *controlplane.Machine) { m.LeaveFailed = true })
	healthUnknown               = onMachines(func(m *controlplane.Machine) { m.Conditions = allUnknown })
	withoutNode                 = onMachines(func(m *controlplane.Machine) { m.NodeName = "" })
	noMemberOrAddressRecorded   = onMachines(func(m *controlplane.Machine) {
		m.RecordedMembers = nil
		m.AddressRecorded = false
	})
	onlyAddressRecorded = onMachines(func(m *controlplane.Machine) {
		m.RecordedMembers = nil
		m.AddressRecorded = true
	})
	reportsNoEtcdData = onMachines(func(m *controlplane.Machine) { m.Etcd = etcd.View{Answered: true, Data: etcd.DataAbsent} })
	withoutEtcdHook   = onMachines(func(m *controlplane.Machine) { m.Hook = false })
	withoutOwner      = onMachines(func(m *controlplane.Machine) {
		m.Ours = false
		m.Orphan = true
	})

	outdated = onMachines(func(m *controlplane.Machine) {
		m.Differences = []controlplane.Difference{{Field: "version", Message: "Version v1.35.4, v1.36.1 required", InPlace: true}}
	})
	schedulerUnhealthy = onMachines(func(m *controlplane.Machine) {
		m.Conditions = slices.Clone(m.Conditions)
		m.Conditions[2].Status = metav1.ConditionFalse
	})

	dead = onMachines(func(m *controlplane.Machine) {
		killAndMarkForRemediation(m)
		m.Conditions = m.Conditions[:5] // without the mark
	})
)

func wantReplicas(n int32) edit {
	return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Replicas = &n }
}

// remediationStartedFor records that a Machine's remediation has started.
func remediationStartedFor(machine string) edit {
	return func(s *controlplane.Snapshot) {
		s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: machine}
	}
}

func markDeleting(s *controlplane.Snapshot, i int, stage int) {
	s.Machines[i].Deletion = &controlplane.Deletion{Since: s.Now, Stage: stages[stage], AtHook: stage == atHook}
}

func deletedUpTo(i int, stage int) edit {
	return func(s *controlplane.Snapshot) { markDeleting(s, i, stage) }
}

func deletingAtEtcdHook(i int) edit { return deletedUpTo(i, atHook) }

// etcdMemberHealthy restores what an earlier edit made a Machine's node report about etcd.
func etcdMemberHealthy(i int) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[i].Etcd = healthyReplicas(int32(len(s.Machines))).Machines[i].Etcd
	}
}

func noEtcdDataOrRecordedMember(i int) edit {
	return func(s *controlplane.Snapshot) { clearEtcdState(s, i) }
}

func uninitializedWithoutRecord(s *controlplane.Snapshot) {
	s.ControlPlane.Initialized = false
	s.ControlPlane.Bootstrap = controlplane.BootstrapMark{}
	s.ControlPlane.BundleBootstrap = controlplane.BootstrapMark{}
	for i := range s.Machines {
		s.Machines[i].NodeName = ""
	}
}

// bootstrapPendingOnCP01 records in both places that etcd is to be bootstrapped on cp01.
func bootstrapPendingOnCP01(s *controlplane.Snapshot) {
	s.ControlPlane.Bootstrap = bootstrapPendingOn("cp01")
	s.ControlPlane.BundleBootstrap = bootstrapPendingOn("cp01")
}

func bootstrapCalledOnCP01(ago time.Duration) edit {
	return func(s *controlplane.Snapshot) { s.Machines[cp01].BootstrapCalled = s.Now.Add(-ago) }
}

// withMember changes an etcd member in the member list of every node.
func withMember(id etcd.MemberID, change func(*etcd.Member)) edit {
	return func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			view := &s.Machines[i].Etcd
			if at := slices.IndexFunc(view.Members, func(m etcd.Member) bool { return m.ID == id }); at >= 0 {
				view.Members = slices.Clone(view.Members)
				change(&view.Members[at])
			}
		}
	}
}

func asLearner(m *etcd.Member) { m.Learner = true }

func named(name string) func(*etcd.Member) { return func(m *etcd.Member) { m.Name = name } }

// etcdListsOnly removes all other etcd members from the member list of every node.
func etcdListsOnly(ids ...etcd.MemberID) edit {
	return func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			view := &s.Machines[i].Etcd
			view.Members = slices.DeleteFunc(slices.Clone(view.Members), func(m etcd.Member) bool { return !slices.Contains(ids, m.ID) })
		}
	}
}

// cp02PredatesRolloutAfter sets the rollout strategy, and marks the second Machine as outdated because it was created
// before spec.rollout.after.
func cp02PredatesRolloutAfter(strategy controlplanev1.RolloutStrategyType) edit {
	return func(s *controlplane.Snapshot) {
		s.ControlPlane.Spec.Rollout.Strategy.Type = strategy
		s.Machines[cp02].Differences = []controlplane.Difference{{Field: "rollout.after", Message: "Created before spec.rollout.after"}}
	}
}

// unhealthyAtAge sets a Machine's age, and each of its health conditions to unhealthy with the given reason.
func unhealthyAtAge(i int, age time.Duration, reason string) edit {
	return func(s *controlplane.Snapshot) {
		m := &s.Machines[i]
		m.Created = s.Now.Add(-age)
		m.Conditions = conditionsOf(metav1.ConditionFalse, "It is not")

		for j := range m.Conditions {
			m.Conditions[j].Reason = reason
		}
	}
}
