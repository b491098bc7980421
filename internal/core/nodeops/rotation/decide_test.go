// SPDX-License-Identifier: Apache-2.0

package rotation_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// A CA rotation that cannot advance must report why: as blocked if the user has to act, and otherwise as in progress.
// Each case starts with a requested rotation of the Talos CA, and nodes that only have the old CA. a2 is a worker in
// pool a, and b1 one in pool b.
func TestCARotationNamesWhatHoldsIt(t *testing.T) {
	const blocked, waiting = controlplanev1.CARotationBlockedReason, controlplanev1.CARotationInProgressReason

	planOnly := nodeops.Blocked(controlplanev1.PlanOnlyReason, "set it to Automatic")
	unreachable := nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "the node is unreachable")}
	inPhase := func(phase phases.Phase) func(*fixture) {
		return func(r *fixture) {
			r.State = secrets.Rotation{Request: "1", Progress: phases.Progress{Phase: phase}, New: "new", Replaced: []string{"old"}}
		}
	}

	for name, test := range map[string]struct {
		change          func(*fixture)
		reason, message string
	}{
		"immutable bundle":    {change: func(r *fixture) { r.BundleObstacle = "it is immutable" }, reason: blocked, message: "it is immutable"},
		"MachinePool":         {change: func(r *fixture) { r.Uncovered = []string{"MachinePool p"} }, reason: blocked, message: "MachinePool p"},
		"OnDelete":            {change: func(r *fixture) { r.OnDelete = true }, reason: blocked, message: "OnDelete"},
		"Replace":             {change: func(r *fixture) { r.Get("a2").Settings.Replace = true }, reason: blocked, message: "pool a has strategy Replace"},
		"Report":              {change: func(r *fixture) { r.Get("a2").Settings.ReportConfig = true }, reason: blocked, message: "set it to Apply"},
		"PlanOnly":            {change: func(r *fixture) { r.Get("a2").Settings.Prohibition = planOnly }, reason: blocked, message: "it must change the config of Machine a2, but set it to Automatic"},
		"unreachable node":    {change: func(r *fixture) { r.Get("b1").Assessment = unreachable }, reason: waiting, message: "Machine b1: the node is unreachable"},
		"deletion":            {change: func(r *fixture) { r.Get("b1").Deleting = true }, reason: waiting, message: "Machine b1: it is being deleted"},
		"failed change":       {change: func(r *fixture) { r.Get("b1").State.Failure.Kind = nodeops.KindConfig }, reason: waiting, message: "has failed"},
		"running operation":   {change: func(r *fixture) { r.Get("b1").Leased = true }, reason: waiting, message: "operations on b1"},
		"Node of no Machine":  {change: func(r *fixture) { r.Unmanaged = []string{"nas"} }, reason: waiting, message: "unreachable: nas"},
		"unreadable Nodes":    {change: func(r *fixture) { r.Disconnected = true }, reason: waiting, message: "API server"},
		"watched change":      {change: func(r *fixture) { r.Verdict.Watching = true }, reason: waiting, message: "the watch"},
		"old talosconfig":     {change: func(r *fixture) { r.TalosconfigDue = true }, reason: waiting, message: "talosconfig"},
		"new CA not accepted": {change: inPhase(phases.Accept), reason: waiting, message: "does not accept the new CA"},
		"old certificate":     {change: inPhase(phases.Issue), reason: waiting, message: "no certificate from the new CA"},
		"old CA accepted":     {change: inPhase(phases.Drop), reason: waiting, message: "still accepts the old CA"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRotation(rotation.Trust{Issuer: "old", Accepted: []string{"old"}})
			test.change(r)

			if got := r.decide(); got.Advance || got.Reason != test.reason || !strings.Contains(got.Message, test.message) {
				t.Errorf("%s: got %+v, want %s with %q", name, got, test.reason, test.message)
			}
		})
	}
}

// Each key is the text that the plan must show for the state of a rotation. Switched is when all API servers began to
// use the new CA, after which Ichor restarts the system pods.
func TestPlanNamesThePhaseOfARunningCARotation(t *testing.T) {
	const issue = "The rotation of the Kubernetes CA is in phase 2 of 3 (issue from the new CA)"

	for want, state := range map[string]secrets.Rotation{
		"":    {},
		issue: {Subject: secrets.KubernetesCA, Progress: phases.Progress{Phase: phases.Issue}},
		issue + ", and restarts the pods in kube-system": {Subject: secrets.KubernetesCA, Progress: phases.Progress{Phase: phases.Issue}, Switched: nodeopstest.Now},
	} {
		t.Run(want, func(t *testing.T) {
			f := nodeopstest.NewFleet()
			r := &rotation.Rotation{State: state, Subjects: []secrets.Subject{secrets.KubernetesCA}, Pods: func() rotation.Pods { return rotation.Pods{} }}

			plan := rotation.AddToPlan(schedule.Plan{}, &f.Input, rotation.Decide(&f.Input, r))
			check.Equal(t, want, plan.CARotation)
		})
	}
}

func TestCAMismatchIsReportedOnlyIfEveryControlPlaneNodeHasIt(t *testing.T) {
	for prefix, reported := range map[string]bool{"cp": true, "cp1": false, "a": false} { // cp1 and cp2, only cp1, and the workers of pool a
		t.Run(prefix, func(t *testing.T) {
			f := nodeopstest.NewFleet()
			f.Each(prefix, func(m *nodeops.Machine) { m.OtherCA = true })

			plan := rotation.AddToPlan(schedule.Plan{}, &f.Input, rotation.Decision{})
			check.EqualIn(t, "Machines "+prefix+"*", reported, plan.Reason == controlplanev1.TalosCAMismatchReason)
		})
	}
}
