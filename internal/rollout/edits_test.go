// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/rollout"
)

// edit changes a snapshot. Machines are given by their index, so 0 is cp01.
type edit = func(*rollout.Snapshot)

// with applies the edits in order.
func with(edits ...edit) edit {
	return func(s *rollout.Snapshot) {
		for _, each := range edits {
			each(s)
		}
	}
}

// onMachines makes an edit of some Machines out of a change to one.
func onMachines(change func(*rollout.Machine)) func(machines ...int) edit {
	return func(machines ...int) edit {
		return func(s *rollout.Snapshot) {
			for _, i := range machines {
				change(&s.Machines[i])
			}
		}
	}
}

var (
	unchanged       = with()
	machineDeleting = deletedUpTo(0, stages[1])
	healthUnknown   = func(s *rollout.Snapshot) { s.Machines[1].Conditions = allUnknown }

	clusterDeleting      = func(s *rollout.Snapshot) { s.Cluster.Deleting = true }
	controlPlaneDeleting = func(s *rollout.Snapshot) { s.ControlPlane.Deleting = true }
	topologyAhead        = func(s *rollout.Snapshot) { s.Cluster.TopologyVersion = "v1.37.0" }

	noInfrastructure = func(s *rollout.Snapshot) { s.Cluster.InfrastructureProvisioned = false }
	noMachines       = func(s *rollout.Snapshot) { s.Machines = nil }
	noSecrets        = func(s *rollout.Snapshot) { s.ControlPlane.SecretsProblem = "no bundle" }
	noSurge          = func(s *rollout.Snapshot) { s.ControlPlane.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32) }
	noTemplate       = func(s *rollout.Snapshot) { s.ControlPlane.TemplateProblem = "SimMachineTemplate t2 does not exist" }

	deleteRequested = onMachines(func(m *rollout.Machine) { m.DeleteRequested = true })
	rebooting       = onMachines(func(m *rollout.Machine) { m.Operation = "reboot" })
	talosUnhealthy  = onMachines(func(m *rollout.Machine) { m.Conditions = onlyTalosUnhealthy })
	toRemediate     = onMachines(markForRemediation)
	unreachable     = onMachines(func(m *rollout.Machine) { m.Etcd = etcd.View{Problem: "no answer"} })
	withoutHook     = onMachines(func(m *rollout.Machine) { m.Hook = false })
	withoutOwner    = onMachines(func(m *rollout.Machine) { m.Ours, m.Orphan = false, true })

	outdated = onMachines(func(m *rollout.Machine) {
		m.Differences = []rollout.Difference{{Field: "version", Message: "Version v1.35.4, v1.36.1 required", InPlace: true}}
	})
	schedulerUnhealthy = onMachines(func(m *rollout.Machine) {
		m.Conditions = slices.Clone(m.Conditions)
		m.Conditions[2].Status = metav1.ConditionFalse
	})

	// dead Machines are unreachable, but not marked for remediation.
	dead = onMachines(func(m *rollout.Machine) {
		markForRemediation(m)
		m.Conditions = m.Conditions[:5]
	})
)

func wantReplicas(n int32) edit {
	return func(s *rollout.Snapshot) { s.ControlPlane.Spec.Replicas = &n }
}

// remediating records that a Machine's remediation has started.
func remediating(machine string) edit {
	return func(s *rollout.Snapshot) { s.ControlPlane.Remediation = &rollout.RemediationRecord{Machine: machine} }
}

func markDeleting(s *rollout.Snapshot, i int, stage string) {
	s.Machines[i].Deletion = &rollout.Deletion{Since: s.Now, Stage: stage, AtHook: stage == stages[atHook]}
}

func deletedUpTo(i int, stage string) edit {
	return func(s *rollout.Snapshot) { markDeleting(s, i, stage) }
}

// atItsHook deletes a Machine up to its pre-terminate hook.
func atItsHook(i int) edit { return deletedUpTo(i, stages[atHook]) }

func withoutEtcdState(i int) edit {
	return func(s *rollout.Snapshot) { clearEtcdState(s, i) }
}

func uninitialized(s *rollout.Snapshot) {
	s.ControlPlane.Initialized, s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = false, rollout.BootstrapMark{}, rollout.BootstrapMark{}
	for i := range s.Machines {
		s.Machines[i].NodeName = ""
	}
}

// bootstrapRecorded records in both places that etcd is to be bootstrapped on cp01.
func bootstrapRecorded(s *rollout.Snapshot) {
	s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = markFor("cp01"), markFor("cp01")
}

// outdatedByRolloutAfter sets the rollout strategy, and marks the second Machine as outdated because it was created before
// spec.rollout.after.
func outdatedByRolloutAfter(strategy controlplanev1.RolloutStrategyType) edit {
	return func(s *rollout.Snapshot) {
		s.ControlPlane.Spec.Rollout.Strategy.Type = strategy
		s.Machines[1].Differences = []rollout.Difference{{Field: "rollout.after", Message: "Created before spec.rollout.after"}}
	}
}

// failing sets a Machine's age, and each of its health conditions to unhealthy with the given reason.
func failing(i int, age time.Duration, reason string) edit {
	return func(s *rollout.Snapshot) {
		m := &s.Machines[i]
		m.Created, m.Conditions = s.Now.Add(-age), conditionsOf(metav1.ConditionFalse, "It is not")

		for j := range m.Conditions {
			m.Conditions[j].Reason = reason
		}
	}
}
