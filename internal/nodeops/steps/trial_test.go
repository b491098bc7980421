// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

func TestCAPhaseStartsNoTrial(t *testing.T) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", ConfigHash: "hash", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA}
	earlier := nodeops.Trial{Rollout: "earlier", Goal: "earlier"}

	got := steps.Next(steps.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), State: nodeops.State{History: nodeops.History{Trial: earlier}},
		Granted: nodeops.OperationID(work, nodeops.History{}), Assessment: nodeops.Assessment{Work: work},
	}).State

	if got.Record.Step != nodeops.StepTry || got.Record.Trial != nil || got.History.Trial.Rollout != "earlier" {
		t.Errorf("step %q, trial %+v", got.Record.Step, got.History.Trial)
	}
}
