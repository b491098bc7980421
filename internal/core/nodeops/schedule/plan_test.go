// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestPlanListsControlPlanesWithImpossibleChanges(t *testing.T) {
	f := newFleet()
	f.needs("", nodeops.Work{})
	f.get("cp2").Assessment.Problem = nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "the install disk")
	f.get("a1").Assessment.Problem = f.get("cp2").Assessment.Problem
	f.get("b1").Assessment.Current = before

	plan := schedule.NewPlan(schedule.Admit(f.Input))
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
		check.EqualIn(t, name, test.want, schedule.NewPlan([]schedule.Admission{{Machine: &test.machine}}).Nodes[0].Current)
	}
}

func TestPlanWarnsOfABadReleaseAheadAndOfALostWorker(t *testing.T) {
	g, j := NewWithT(t), nodeopstest.NewJourney(nodeopstest.Versions("v1.12.11", "v1.35.4"), nodeopstest.Versions("v1.14.1", "v1.37.0"))
	worker := nodeops.Machine{Name: "w", Assessment: nodeops.Assessment{Current: nodeops.System{Version: "v1.12.11"}, UsesISCSI: true}}
	warnings := func() []string { return schedule.Plan{}.WithPath(j.Path(), []nodeops.Machine{worker}).Warnings }

	g.Expect(warnings()).To(BeEmpty(), "a built-in hop is known to be bad")

	j.Spec.NodeOperations.UpgradePath.TalosVersions = []string{"v1.13.8"}
	g.Expect(warnings()).To(ConsistOf(MatchRegexp(`^Talos v1.13.8 .*no longer attach.*extensions/issues/1182`)))

	worker.Assessment.UsesISCSI, worker.Unavailable = false, true
	g.Expect(warnings()).To(ConsistOf(MatchRegexp(`To replace w now, set the Kubernetes version .* to v1.35.4,`)))

	j.Spec.Version = "v1.35.4"
	g.Expect(warnings()).To(BeEmpty())

	j.Spec.NodeOperations.UpgradePath.Mode = ""
	worker.Assessment.UsesISCSI, worker.Assessment.Target.Version = true, "v1.13.8"
	g.Expect(warnings()).To(ConsistOf(HavePrefix("Talos v1.13.8")))
}
