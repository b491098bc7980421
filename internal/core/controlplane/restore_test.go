// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// During an etcd restore, the plan waits instead of creating, protecting or removing Machines. Only a pause, a deletion
// of the control plane, or a missing input of the restore gives another decision.
func TestEtcdRestoreSuspendsTheRollout(t *testing.T) {
	t.Parallel()

	waitsForRestore := wait(controlplanev1.PlanHeldForRestoreReason)
	restoring := func(s *controlplane.Snapshot) {
		s.ControlPlane.Restoring = true
		s.ControlPlane.HeldForRestore = true
	}

	checkDecisions(t, map[string]planCase{
		"a healthy control plane": {start: healthyReplicas(3), change: restoring, want: waitsForRestore},
		"a missing replica":       {start: healthyReplicas(3), change: with(wantReplicas(5), restoring), want: waitsForRestore},
		"a removed hook":          {start: healthyReplicas(3), change: with(withoutEtcdHook(cp01), restoring), want: waitsForRestore},
		"a deleted Machine":       {start: healthyReplicas(3), change: with(deletingAtEtcdHook(cp01), restoring), want: waitsForRestore},
		"an earlier loss of etcd": {start: healthyReplicas(3), change: with(noMachines, uninitializedWithoutRecord, restoring), want: waitsForRestore},
		"a missing template is reported: the restore needs it": {start: healthyReplicas(3), change: with(noTemplate, restoring), want: wait(controlplanev1.PlanWaitingForTemplateReason)},
		"missing secrets are reported: the restore needs them": {start: healthyReplicas(3), change: with(noSecrets, restoring), want: wait(controlplanev1.PlanWaitingForSecretsReason)},
		"a pause takes precedence":                             {healthyReplicas(3), with(func(s *controlplane.Snapshot) { s.ControlPlane.Paused = true }, restoring), wait(controlplanev1.PlanPausedReason)},
		"deletion takes precedence":                            {healthyReplicas(3), with(controlPlaneDeleting, restoring), decision{controlplane.ReleaseHooks{Machines: []string{"cp01", "cp02", "cp03"}}, controlplanev1.PlanDeletingReason}},
	})
}

// If all Machines are lost, the message offers restoring a snapshot first, and only after that starting with an empty
// etcd, which loses the cluster's data.
func TestPlanSuggestsRestoreBeforeEmptyEtcdWhenAllMachinesAreLost(t *testing.T) {
	t.Parallel()

	s := edited(healthyReplicas(3), noMachines)
	d := controlplane.Plan(s)

	_, afterRestoreAdvice, _ := strings.Cut(d.Message, "clusterctl ichor etcd restore --cluster "+s.Cluster.Name+" FILE")
	if d.Reason != controlplanev1.PlanControlPlaneLostReason || !strings.Contains(afterRestoreAdvice, "empty etcd") {
		t.Errorf("got %s: %s", d.Reason, d.Message)
	}
}
