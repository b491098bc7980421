// SPDX-License-Identifier: Apache-2.0

package carotation_test

import (
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// A CA rotation that cannot advance must report why: as blocked if the user has to act, and otherwise as in progress.
// Each case starts with a requested rotation of the Talos CA, and nodes that only have the old CA. a2 is a worker in
// pool a, and b1 one in pool b.
func TestCARotationNamesWhatHoldsIt(t *testing.T) {
	const blocked, waiting = controlplanev1.CARotationBlockedReason, controlplanev1.CARotationInProgressReason
	const finished secrets.CAPhase = ""

	planOnly := nodeops.Blocked(controlplanev1.PlanOnlyReason, "set it to Automatic")
	unreachable := nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "the node is unreachable")}
	inPhase := func(phase secrets.CAPhase) func(*rotation) {
		return func(r *rotation) {
			r.State = secrets.CARotation{Request: "1", Phase: phase, New: "new", Replaced: []string{"old"}}
		}
	}

	for name, test := range map[string]struct {
		change          func(*rotation)
		reason, message string // empty if no rotation is due
	}{
		"no request":          {change: func(r *rotation) { r.Request = "" }},
		"served request":      {change: inPhase(finished)},
		"immutable bundle":    {change: func(r *rotation) { r.BundleObstacle = "it is immutable" }, reason: blocked, message: "it is immutable"},
		"MachinePool":         {change: func(r *rotation) { r.Uncovered = []string{"MachinePool p"} }, reason: blocked, message: "MachinePool p"},
		"OnDelete":            {change: func(r *rotation) { r.OnDelete = true }, reason: blocked, message: "OnDelete"},
		"Replace":             {change: func(r *rotation) { r.Get("a2").Settings.Replace = true }, reason: blocked, message: "pool a has strategy Replace"},
		"Report":              {change: func(r *rotation) { r.Get("a2").Settings.ReportConfig = true }, reason: blocked, message: "set it to Apply"},
		"PlanOnly":            {change: func(r *rotation) { r.Get("a2").Settings.Prohibition = planOnly }, reason: blocked, message: "it must change the config of Machine a2, but set it to Automatic"},
		"unreachable node":    {change: func(r *rotation) { r.Get("b1").Assessment = unreachable }, reason: waiting, message: "Machine b1: the node is unreachable"},
		"deletion":            {change: func(r *rotation) { r.Get("b1").Deleting = true }, reason: waiting, message: "Machine b1: it is being deleted"},
		"failed change":       {change: func(r *rotation) { r.Get("b1").State.Failure.Kind = nodeops.KindConfig }, reason: waiting, message: "has failed"},
		"running operation":   {change: func(r *rotation) { r.Get("b1").Leased = true }, reason: waiting, message: "operations on b1"},
		"Node of no Machine":  {change: func(r *rotation) { r.Unmanaged = []string{"nas"} }, reason: waiting, message: "unreachable: nas"},
		"unreadable Nodes":    {change: func(r *rotation) { r.Disconnected = true }, reason: waiting, message: "API server"},
		"watched change":      {change: func(r *rotation) { r.Verdict.Watching = true }, reason: waiting, message: "the watch"},
		"old talosconfig":     {change: func(r *rotation) { r.TalosconfigDue = true }, reason: waiting, message: "talosconfig"},
		"new CA not accepted": {change: inPhase(secrets.CAAccept), reason: waiting, message: "does not accept the new CA"},
		"old certificate":     {change: inPhase(secrets.CAIssue), reason: waiting, message: "no certificate from the new CA"},
		"old CA accepted":     {change: inPhase(secrets.CADrop), reason: waiting, message: "still accepts the old CA"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRotation(carotation.Trust{Issuer: "old", Accepted: []string{"old"}})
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

	for want, state := range map[string]secrets.CARotation{
		"":    {},
		issue: {CA: secrets.KubernetesCA, Phase: secrets.CAIssue},
		issue + ", and restarts the pods in kube-system": {CA: secrets.KubernetesCA, Phase: secrets.CAIssue, Switched: nodeopstest.Now},
	} {
		t.Run(want, func(t *testing.T) {
			f := nodeopstest.NewFleet()
			rotation := &carotation.Rotation{State: state, CA: secrets.KubernetesCA, Request: "1", Pods: func() carotation.Pods { return carotation.Pods{} }}

			plan := carotation.AddToPlan(schedule.Plan{}, &f.Input, carotation.Decide(&f.Input, rotation))
			check.Equal(t, want, plan.CARotation)
		})
	}
}

func TestCAMismatchIsReportedOnlyIfEveryControlPlaneNodeHasIt(t *testing.T) {
	for prefix, reported := range map[string]bool{"cp": true, "cp1": false, "a": false} { // cp1 and cp2, only cp1, and the workers of pool a
		t.Run(prefix, func(t *testing.T) {
			f := nodeopstest.NewFleet()
			f.Each(prefix, func(m *nodeops.Machine) { m.OtherCA = true })

			plan := carotation.AddToPlan(schedule.Plan{}, &f.Input, carotation.Decision{})
			check.EqualIn(t, "Machines "+prefix+"*", reported, plan.Reason == controlplanev1.TalosCAMismatchReason)
		})
	}
}
