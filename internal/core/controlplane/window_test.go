// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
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
