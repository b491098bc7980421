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
		"outdated Machines":       {healthyReplicas(3), waiting, wait(controlplanev1.OutsideWindowReason)},
		"without surge":           {healthyReplicas(3), with(waiting, maxSurgeZero), wait(controlplanev1.OutsideWindowReason)},
		"spec.rollout.after":      {healthyReplicas(3), with(closed, cp02PredatesRolloutAfter(controlplanev1.InPlaceRollout)), wait(controlplanev1.OutsideWindowReason)},
		"a problem is not hidden": {healthyReplicas(3), with(waiting, talosUnhealthy(cp02)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"a replacement that has begun finishes": {
			healthyReplicas(4), with(closed, wantReplicas(3), outdated(cp01)), decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"scaling does not begin the upgrade":         {healthyReplicas(3), with(waiting, wantReplicas(5)), scalesUp(old)},
		"scaling follows an upgrade that began":      {healthyReplicas(3), with(waiting, runs("v1.36.1")(cp03), wantReplicas(5)), scalesUp("")},
		"scaling follows a version that is reverted": {healthyReplicas(3), with(waiting, runs("v1.36.2")(cp03), wantReplicas(5)), scalesUp("")},
		"with OnDelete, the user begins the upgrade": {
			healthyReplicas(3), with(waiting, onDelete, wantReplicas(5)), scalesUp(""),
		},
		"remediation does not begin the upgrade": {
			healthyReplicas(2), with(closed, outdated(cp01, cp02), runs(old)(cp01, cp02), wantReplicas(3), remediationStartedFor(alreadyDeleted)),
			decision{controlplane.CreateMachine{Version: old, Remediation: &controlplane.RemediationRecord{Machine: alreadyDeleted}}, controlplanev1.PlanRemediatingReason},
		},
	})
}
