// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

func TestHealthThatLaterStagesSee(t *testing.T) {
	type change func(*schedule.Plan, *nodeops.Machine)

	at := time.Now()

	for name, tc := range map[string]struct {
		change change
		want   stages.Health
	}{
		"up to date":       {func(*schedule.Plan, *nodeops.Machine) {}, stages.Settled},
		"pending work":     {func(p *schedule.Plan, _ *nodeops.Machine) { p.Reason = controlplanev1.OutsideWindowReason }, stages.Changing},
		"a take-back":      {func(p *schedule.Plan, _ *nodeops.Machine) { p.TakingBack = true }, stages.Troubled},
		"a dead endpoint":  {func(p *schedule.Plan, _ *nodeops.Machine) { p.EndpointDown = "refused" }, stages.Troubled},
		"a failure":        {func(_ *schedule.Plan, m *nodeops.Machine) { m.State.Failure.Kind = nodeops.KindConfig }, stages.Troubled},
		"a node is down":   {func(_ *schedule.Plan, m *nodeops.Machine) { m.Unhealthy = "down" }, stages.Troubled},
		"a planned reboot": {func(_ *schedule.Plan, m *nodeops.Machine) { m.Unhealthy, m.Leased = "down", true }, stages.Settled},
		"a new node":       {func(_ *schedule.Plan, m *nodeops.Machine) { m.Unhealthy, m.Joining = "down", true }, stages.Settled},
	} {
		plan := schedule.Plan{Summary: schedule.Summary{Reason: controlplanev1.PlanUpToDateReason}}
		input := &schedule.Input{Cluster: nodeops.Cluster{Now: at, Machines: make([]nodeops.Machine, 1)}}
		tc.change(&plan, &input.Machines[0])
		NewWithT(t).Expect(plan.Health(input)).To(Equal(tc.want), name)
	}
}

func TestWaitForAStageHidesNoOtherWork(t *testing.T) {
	g := NewWithT(t)
	at := time.Now()
	decision := stages.Decision{Hold: nodeops.Blocked(controlplanev1.WaitingForStageReason, "Waiting"), Waiting: "Talos v1.14.9", Until: at.Add(200 * time.Minute)}
	with := func(reason string) schedule.Plan {
		return schedule.Plan{Summary: schedule.Summary{Reason: reason, Message: "Other"}, Nodes: make([]schedule.Row, 1)}.WithStage(stages.Stage{Number: 2}, decision)
	}

	g.Expect(with(controlplanev1.OperationFailedReason).Summary).To(And(HaveField("Reason", "OperationFailed"), HaveField("Message", "Other. Waiting")))

	idle := with(controlplanev1.PlanUpToDateReason)
	g.Expect([]string{idle.Reason, idle.Nodes[0].Reason}).To(HaveEach(controlplanev1.WaitingForStageReason))

	stored := schedule.SummaryOf(&controlplanev1.TalosControlPlane{Status: controlplanev1.TalosControlPlaneStatus{NodeOperations: idle.Status()}})
	g.Expect(stored.Stage.Describe(at.Add(-time.Second))).To(Equal("Stage 2: holding Talos v1.14.9 for another 3h20m"))
}
