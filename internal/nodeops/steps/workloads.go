// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

var (
	workloadsDeadline = Deadline{"`drain.workloadsTimeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.WorkloadsTimeout }}

	// An application can fail for its own reasons, and its PodDisruptionBudget still protects it from the next drain.
	workloadsReported = Consequence{"The operation ends, and the plan names the workloads", func(o *Operation, _ string) nodeops.State {
		return o.State.WithWarning("workloads did not become available again after the drain", namesOf(o.State.Record.Workloads)).End()
	}}
)

func namesOf(workloads []nodeops.Workload) string {
	names := make([]string, len(workloads))
	for i, workload := range workloads {
		names[i] = workload.String()
	}

	return prose.Names(names)
}

// awaitWorkloads ends the operation, by way of StepWorkloads if its drain has moved any.
func (o *Operation) awaitWorkloads(s nodeops.State) nodeops.State {
	s.Record.Canary = nodeops.CanaryRecord{}

	if len(s.Record.Workloads) == 0 {
		return s.End()
	}

	return s.At(nodeops.StepWorkloads, o.Now)
}

func (o *Operation) workloads() Decision {
	s := o.State
	if len(o.Workloads) == 0 || o.mustYieldToRevert() || o.Settings.WorkloadsTimeout == 0 {
		return store(s.End())
	}

	s.Record.Workloads = o.Workloads

	return store(s.WithMessage("waiting up to %s for workloads to become available again: %s", o.Settings.WorkloadsTimeout, namesOf(o.Workloads)))
}
