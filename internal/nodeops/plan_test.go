// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"slices"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestPlanListsControlPlanesWithImpossibleChanges(t *testing.T) {
	f := newFleet()
	f.needs("", nodeops.Work{})
	f.get("cp2").Assessment.Problem = nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "the install disk")
	f.get("a1").Assessment.Problem = f.get("cp2").Assessment.Problem
	f.get("b1").Assessment.Current = before

	plan := nodeops.NewPlan(nodeops.Admit(f.Cluster))
	if !slices.Equal(plan.Unapplied, []string{"cp2"}) || plan.UpToDate != 4 || plan.TalosVersion != before.Version {
		t.Errorf("got %+v", plan.Summary)
	}
}

func TestPlanShowsTheLastKnownTalosVersionWhileANodeIsDown(t *testing.T) {
	running := nodeops.State{Record: nodeops.Record{ID: "id", Work: upgrade, Before: nodeops.Before{System: before}}}

	for name, test := range map[string]struct {
		machine nodeops.Machine
		want    nodeops.System
	}{
		"down":                 {nodeops.Machine{State: running}, before},
		"back":                 {nodeops.Machine{State: running, Assessment: nodeops.Assessment{Current: target}}, target},
		"without an operation": {nodeops.Machine{Assessment: nodeops.Assessment{Current: target}}, target},
	} {
		if got := nodeops.NewPlan([]nodeops.Admission{{Machine: &test.machine}}).Nodes[0].Current; got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
