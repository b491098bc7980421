// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

func TestEtcdRestoreSuspendsTheRollout(t *testing.T) {
	t.Parallel()

	const waiting = controlplanev1.PlanWaitingForRestoreReason

	restoring := func(s *controlplane.Snapshot) { s.ControlPlane.Restoring, s.ControlPlane.HeldForRestore = true, true }

	checkDecisions(t, map[string]planCase{
		"a healthy control plane":       {settled(3), restoring, wait(waiting)},
		"a missing replica":             {settled(3), with(wantReplicas(5), restoring), wait(waiting)},
		"a removed hook":                {settled(3), with(withoutHook(cp01), restoring), wait(waiting)},
		"a deleted Machine":             {settled(3), with(atItsHook(cp01), restoring), wait(waiting)},
		"an earlier loss of etcd":       {settled(3), with(noMachines, uninitialized, restoring), wait(waiting)},
		"no template for a new Machine": {settled(3), with(noTemplate, restoring), wait(controlplanev1.PlanWaitingForTemplateReason)},
		"no secrets for a new Machine":  {settled(3), with(noSecrets, restoring), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"a paused control plane":        {settled(3), with(func(s *controlplane.Snapshot) { s.ControlPlane.Paused = true }, restoring), wait(controlplanev1.PlanPausedReason)},
		"the control plane is deleted":  {settled(3), with(controlPlaneDeleting, restoring), decision{controlplane.ReleaseHooks{Machines: []string{"cp01", "cp02", "cp03"}}, controlplanev1.PlanDeletingReason}},
	})
}

func TestPlanSuggestsRestoreBeforeEmptyEtcdWhenAllMachinesAreLost(t *testing.T) {
	t.Parallel()

	s := settled(3)
	s.Machines = nil
	d := controlplane.Plan(s)

	_, after, _ := strings.Cut(d.Message, "clusterctl ichor etcd restore --cluster demo FILE")
	if d.Reason != controlplanev1.PlanControlPlaneLostReason || !strings.Contains(after, "empty etcd") {
		t.Errorf("got %s: %s", d.Reason, d.Message)
	}
}
