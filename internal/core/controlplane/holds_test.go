// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// A closed maintenance window delays the start of a replacement, but not scaling or remediation. Those must not start
// the Kubernetes upgrade either: scalesUp(old) expects a new Machine at the running version, and scalesUp("") one at
// the spec's version.
func TestClosedWindowHoldsOnlyTheReplacementOfOutdatedMachines(t *testing.T) {
	t.Parallel()

	const old = "v1.35.4"

	closed := func(s *controlplane.Snapshot) {
		s.ControlPlane.ClosedWindow = "maintenance window saturday opens at 2026-12-05T04:00:00Z"
	}
	runs := func(version string) func(...int) edit {
		return onMachines(func(m *controlplane.Machine) { m.Version = version })
	}
	onDelete := func(s *controlplane.Snapshot) {
		s.ControlPlane.Spec.Rollout.Strategy.Type = controlplanev1.OnDeleteRollout
	}
	waiting := with(closed, outdated(cp01, cp02, cp03), runs(old)(cp01, cp02, cp03))
	scalesUp := func(version string) decision {
		return decision{controlplane.CreateMachine{Version: version}, controlplanev1.PlanScalingUpReason}
	}

	checkDecisions(t, map[string]planCase{
		"outdated Machines":       {start: healthyReplicas(3), change: waiting, want: wait(controlplanev1.OutsideWindowReason)},
		"without surge":           {start: healthyReplicas(3), change: with(waiting, maxSurgeZero), want: wait(controlplanev1.OutsideWindowReason)},
		"spec.rollout.after":      {start: healthyReplicas(3), change: with(closed, cp02PredatesRolloutAfter(controlplanev1.InPlaceRollout)), want: wait(controlplanev1.OutsideWindowReason)},
		"a problem is not hidden": {start: healthyReplicas(3), change: with(waiting, talosUnhealthy(cp02)), want: wait(controlplanev1.PlanMachineUnhealthyReason)},
		"a replacement that has begun finishes": {
			start: healthyReplicas(4), change: with(closed, wantReplicas(3), outdated(cp01)), want: decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"scaling does not begin the upgrade":         {start: healthyReplicas(3), change: with(waiting, wantReplicas(5)), want: scalesUp(old)},
		"scaling follows an upgrade that began":      {start: healthyReplicas(3), change: with(waiting, runs("v1.36.1")(cp03), wantReplicas(5)), want: scalesUp("")},
		"scaling follows a version that is reverted": {start: healthyReplicas(3), change: with(waiting, runs("v1.36.2")(cp03), wantReplicas(5)), want: scalesUp("")},
		"with OnDelete, the user begins the upgrade": {
			start: healthyReplicas(3), change: with(waiting, onDelete, wantReplicas(5)), want: scalesUp(""),
		},
		"remediation does not begin the upgrade": {
			start: healthyReplicas(2), change: with(closed, outdated(cp01, cp02), runs(old)(cp01, cp02), wantReplicas(3), remediationStartedFor(alreadyDeleted)),
			want: decision{controlplane.CreateMachine{Version: old, Remediation: &controlplane.RemediationRecord{Machine: alreadyDeleted}}, controlplanev1.PlanRemediatingReason},
		},
	})
}

// A snapshot that fails, and an API that clients still use, hold a rollout as a window does.
func TestWhatHoldsARolloutHoldsNoRepair(t *testing.T) {
	t.Parallel()

	const old = "v1.35.4"

	upgrading := func(machines ...int) edit {
		return with(outdated(machines...), onMachines(func(m *controlplane.Machine) { m.Version = old })(machines...))
	}
	snapshotFails := func(s *controlplane.Snapshot) { s.ControlPlane.SnapshotDue = "Failed to take an etcd snapshot" }
	snapshotExpired := func(s *controlplane.Snapshot) { s.ControlPlane.SnapshotExpired = true }
	apiInUse := func(s *controlplane.Snapshot) { s.ControlPlane.RemovedAPIs = "Kubernetes removes gadgets" }
	lacksOne := with(upgrading(cp01, cp02), wantReplicas(3))
	dies := with(upgrading(cp01, cp02, cp03), deadAndMarkedForRemediation(cp02), remediationStartedFor("cp02"))
	refills := decision{controlplane.CreateMachine{Version: old}, controlplanev1.PlanScalingUpReason}
	remediates := decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRemediatingReason}

	checkDecisions(t, map[string]planCase{
		"the snapshot holds the rollout":      {start: healthyReplicas(3), change: with(upgrading(cp01), snapshotFails), want: wait(controlplanev1.PlanSnapshotBeforeRolloutReason)},
		"the API holds the rollout":           {start: healthyReplicas(3), change: with(upgrading(cp01), apiInUse), want: wait(controlplanev1.PlanWaitingForTemplateReason)},
		"the snapshot holds no remediation":   {start: healthyReplicas(3), change: with(dies, snapshotFails), want: remediates},
		"the API holds no remediation":        {start: healthyReplicas(3), change: with(dies, apiInUse), want: remediates},
		"no snapshot: refill, do not upgrade": {start: healthyReplicas(2), change: with(lacksOne, snapshotFails), want: refills},
		"API in use: refill, do not upgrade":  {start: healthyReplicas(2), change: with(lacksOne, apiInUse), want: refills},
		"a rollout without surge finishes the replacement that it began": {
			start: healthyReplicas(2), change: with(lacksOne, maxSurgeZero, snapshotFails, snapshotExpired),
			want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
	})
}

// A held Machine is deleted, has lost its etcd member, and waits for the user's consent to lose its data.
func TestMachinesHeldForTheirDataCountAgainstNoRepair(t *testing.T) {
	t.Parallel()

	held := func(names ...string) edit {
		return func(s *controlplane.Snapshot) {
			for _, name := range names {
				s.Machines = append(s.Machines, controlplane.Machine{
					Name: name, Ours: true, Hook: true, AddressRecorded: true, HadAddress: true, NodeName: name, RecordedMembers: []etcd.MemberID{999},
					Deletion: &controlplane.Deletion{}, StorageBlocker: "1 volume blocks node " + name,
				})
			}
		}
	}
	refills := decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason}

	checkDecisions(t, map[string]planCase{
		"the first is replaced":         {start: healthyReplicas(2), change: with(wantReplicas(3), held("x")), want: refills},
		"the second is replaced":        {start: healthyReplicas(2), change: with(wantReplicas(3), held("x", "y")), want: refills},
		"maxSurge does not apply":       {start: healthyReplicas(2), change: with(wantReplicas(3), held("x"), maxSurgeZero), want: refills},
		"each gets only one":            {start: healthyReplicas(3), change: held("x", "y"), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"a planned rollout still waits": {start: healthyReplicas(3), change: with(outdated(cp01), held("x")), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"a Machine with a healthy member is remediated": {
			start: healthyReplicas(3), change: with(deadAndMarkedForRemediation(cp02), etcdMemberHealthy(cp02), remediationStartedFor("cp02"), held("x")),
			want: decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRemediatingReason},
		},
	})
}

func TestTalosReleaseThatWaitsForAStageHoldsOnlyANewTemplate(t *testing.T) {
	t.Parallel()

	talosWaits := func(s *controlplane.Snapshot) {
		s.ControlPlane.HeldImages.Reason = controlplanev1.WaitingForStageReason
	}
	differsIn := func(field string) edit {
		return onMachines(func(m *controlplane.Machine) { m.Differences = []controlplane.Difference{{Field: field}} })(cp01, cp02, cp03)
	}

	checkDecisions(t, map[string]planCase{
		"a new template": {
			start: healthyReplicas(3), change: with(talosWaits, differsIn("machineTemplate.spec.infrastructureRef")), want: wait(controlplanev1.WaitingForStageReason),
		},
		"another change": {
			start: healthyReplicas(3), change: with(talosWaits, differsIn("rollout.after")), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
	})
}
