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
)

func TestCARotationNamesWhatHoldsIt(t *testing.T) {
	const blocked, waiting = controlplanev1.CARotationBlockedReason, controlplanev1.CARotationInProgressReason

	inPhase := func(phase secrets.CAPhase) func(*fleet, *carotation.Rotation) {
		return func(_ *fleet, r *carotation.Rotation) {
			r.State = secrets.CARotation{Request: "1", Phase: phase, New: "new", Replaced: []string{"old"}}
		}
	}

	for name, test := range map[string]struct {
		change          func(*fleet, *carotation.Rotation)
		reason, message string
	}{
		"no request":     {func(_ *fleet, r *carotation.Rotation) { r.Request = "" }, "", ""},
		"served request": {inPhase(""), "", ""},
		"foreign bundle": {func(_ *fleet, r *carotation.Rotation) { r.BundleObstacle = "it is immutable" }, blocked, "it is immutable"},
		"MachinePool":    {func(_ *fleet, r *carotation.Rotation) { r.Uncovered = []string{"MachinePool p"} }, blocked, "MachinePool p"},
		"OnDelete":       {func(_ *fleet, r *carotation.Rotation) { r.OnDelete = true }, blocked, "OnDelete"},
		"Replace":        {func(f *fleet, _ *carotation.Rotation) { f.get("a2").Settings.Replace = true }, blocked, "pool a has strategy Replace"},
		"Report":         {func(f *fleet, _ *carotation.Rotation) { f.get("a2").Settings.ReportConfig = true }, blocked, "set it to Apply"},
		"PlanOnly": {func(f *fleet, _ *carotation.Rotation) {
			f.get("a2").Settings.Hold = nodeops.Blocked(controlplanev1.PlanOnlyReason, "set it to Automatic")
		}, blocked, "Machine a2 is not changed in place: set it to Automatic"},
		"unreachable node": {func(f *fleet, _ *carotation.Rotation) {
			f.get("b1").Assessment = nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "the node is unreachable")}
		}, waiting, "Machine b1: the node is unreachable"},
		"deletion":            {func(f *fleet, _ *carotation.Rotation) { f.get("b1").Deleting = true }, waiting, "Machine b1: it is being deleted"},
		"failed change":       {func(f *fleet, _ *carotation.Rotation) { f.get("b1").State.Failure.Kind = nodeops.KindConfig }, waiting, "has failed"},
		"running operation":   {func(f *fleet, _ *carotation.Rotation) { f.get("b1").Leased = true }, waiting, "operations on b1"},
		"Node of no Machine":  {func(_ *fleet, r *carotation.Rotation) { r.Unmanaged = []string{"nas"} }, waiting, "unreachable: nas"},
		"unreadable Nodes":    {func(f *fleet, _ *carotation.Rotation) { f.Disconnected = true }, waiting, "API server"},
		"watched change":      {func(f *fleet, _ *carotation.Rotation) { f.Verdict.Watching = true }, waiting, "the watch"},
		"talosconfig":         {func(_ *fleet, r *carotation.Rotation) { r.TalosconfigDue = true }, waiting, "talosconfig"},
		"new CA not accepted": {inPhase(secrets.CAAccept), waiting, "does not accept the new CA"},
		"old certificate":     {inPhase(secrets.CAIssue), waiting, "no certificate from the new CA"},
		"old CA accepted":     {inPhase(secrets.CADrop), waiting, "still accepts the old CA"},
	} {
		f, trust := newFleet(), map[string]carotation.Trust{}
		f.each("", func(m *nodeops.Machine) {
			m.Assessment = nodeops.Assessment{InSync: true}
			trust[m.Name] = carotation.Trust{Issuer: "old", Accepted: []string{"old"}}
		})

		rotation := &carotation.Rotation{Request: "1", Trust: func() map[string]carotation.Trust { return trust }}
		test.change(f, rotation)

		if got := carotation.Decide(&f.Input, rotation); got.Advance || got.Reason != test.reason || !strings.Contains(got.Message, test.message) {
			t.Errorf("%s: got %+v, want %s with %q", name, got, test.reason, test.message)
		}
	}
}

func TestPlanHasThePhaseWhileNodesAreChanged(t *testing.T) {
	const issue = "The rotation of the Kubernetes CA is in phase 2 of 3 (issue from the new CA)"

	for want, state := range map[string]secrets.CARotation{
		"":    {},
		issue: {CA: secrets.KubernetesCA, Phase: secrets.CAIssue},
		issue + ", and restarts the pods in kube-system": {CA: secrets.KubernetesCA, Phase: secrets.CAIssue, Switched: now},
	} {
		f := newFleet()
		rotation := &carotation.Rotation{State: state, CA: secrets.KubernetesCA, Request: "1", Pods: func() carotation.Pods { return carotation.Pods{} }}

		plan := carotation.AddToPlan(schedule.Plan{}, &f.Input, carotation.Decide(&f.Input, rotation))
		check.Equal(t, want, plan.CARotation)
	}
}

func TestCAMismatchIsReportedOnlyIfEveryControlPlaneNodeHasIt(t *testing.T) {
	for prefix, want := range map[string]bool{"cp": true, "cp1": false, "a": false} {
		f := newFleet()
		f.each(prefix, func(m *nodeops.Machine) { m.OtherCA = true })

		plan := carotation.AddToPlan(schedule.Plan{}, &f.Input, carotation.Decision{})
		check.EqualIn(t, "Machines "+prefix+"*", want, plan.Reason == controlplanev1.TalosCAMismatchReason)
	}
}

// fleet is a test cluster with the Machines cp1, cp2, a1, a2, b1 and b2. The workers are in the pools a and b.
type fleet struct{ schedule.Input }

func newFleet() *fleet {
	f := &fleet{}
	f.Now = now

	for _, name := range []string{"cp1", "cp2", "a1", "a2", "b1", "b2"} {
		f.Machines = append(f.Machines, nodeops.Machine{Name: name, NodeName: name, ControlPlane: name[0] == 'c', Settings: nodeops.Settings{Pool: name[:1]}})
	}

	return f
}

func (f *fleet) each(prefix string, change func(*nodeops.Machine)) {
	for i := range f.Machines {
		if strings.HasPrefix(f.Machines[i].Name, prefix) {
			change(&f.Machines[i])
		}
	}
}

func (f *fleet) get(name string) (found *nodeops.Machine) {
	f.each(name, func(m *nodeops.Machine) { found = m })

	return found
}
