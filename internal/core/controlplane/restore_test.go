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

	for name, test := range map[string]struct {
		change         edit
		action, reason string
	}{
		"a healthy control plane":       {unchanged, "Wait", waiting},
		"a missing replica":             {wantReplicas(5), "Wait", waiting},
		"a removed hook":                {withoutHook(0), "Wait", waiting},
		"a deleted Machine":             {func(s *controlplane.Snapshot) { s.Machines[0].Deletion = &controlplane.Deletion{AtHook: true} }, "Wait", waiting},
		"an earlier loss of etcd":       {with(noMachines, uninitialized), "Wait", waiting},
		"no template for a new Machine": {func(s *controlplane.Snapshot) { s.ControlPlane.TemplateProblem = "missing" }, "Wait", controlplanev1.PlanWaitingForTemplateReason},
		"no secrets for a new Machine":  {func(s *controlplane.Snapshot) { s.ControlPlane.SecretsProblem = "missing" }, "Wait", controlplanev1.PlanWaitingForSecretsReason},
		"a paused control plane":        {func(s *controlplane.Snapshot) { s.ControlPlane.Paused = true }, "Wait", controlplanev1.PlanPausedReason},
		"the control plane is deleted":  {controlPlaneDeleting, "ReleaseHooks", controlplanev1.PlanDeletingReason},
	} {
		s := settled(3)
		test.change(&s)
		s.ControlPlane.Restoring, s.ControlPlane.HeldForRestore = true, true

		if d := controlplane.Plan(s); controlplane.Name(d.Action) != test.action || d.Reason != test.reason {
			t.Errorf("%s: got %s %s, want %s %s: %s", name, controlplane.Name(d.Action), d.Reason, test.action, test.reason, d.Message)
		}
	}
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
