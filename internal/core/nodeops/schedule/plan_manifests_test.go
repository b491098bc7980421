// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

func TestPlanReportsAPendingSyncAndThePartsOfAFailure(t *testing.T) {
	const pending = "its manifests are still to be applied: no response"

	g, input := NewWithT(t), &schedule.Input{Cluster: nodeops.Cluster{Revision: "1f", Machines: []nodeops.Machine{{Name: "cp1"}}}}
	m := &input.Machines[0]
	plan := func() schedule.Plan { return schedule.NewPlan([]schedule.Admission{{Machine: m}}).WithHealth(input) }

	m.State.History.Sync = nodeops.ManifestSync{Since: now, Problem: "no response"}
	g.Expect(plan()).To(And(HaveField("Reason", controlplanev1.OperationPostponedReason), HaveField("Message", "Machine cp1: "+pending)))

	m.State.Failure = nodeops.Failure{Message: "the cause", Retest: nodeops.Retest{Passed: true}}
	input.Verdict.FailedRollouts = map[string]bool{"rollout": true}

	g.Expect(plan()).To(And(HaveField("Aftermath", "The previous config is back, but "+pending), HaveField("InsistID", "1f")))
	g.Expect(plan().Nodes).To(ConsistOf(And(HaveField("Failure", "the cause"), HaveField("Recovery", ""))))

	m.Leased, m.State.Record.Step = true, nodeops.StepRecover

	g.Expect(plan().Nodes).To(ConsistOf(HaveField("Recovery", "Waiting for the node to recover: no response")))
}
