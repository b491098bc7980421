// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// StartsChange reports whether the next decision may start a config change that is checked. It needs Interruptible and Stranded.
func (o *Operation) StartsChange() bool {
	granted := o.Granted == nodeops.OperationID(o.Assessment.Work, o.State.History)

	return granted && !o.State.Running() && trialOf(o, o.Assessment.Work) != nil
}

// checkPlacement ends an operation at its start if a workload would lose its last node. If the user insists, it only warns.
func checkPlacement(o *Operation) nodeops.State {
	const problem = "with the new labels and taints, no Node can run these workloads"

	s := o.State.WithWarning("the new labels and taints are not checked", o.PlacementUnknown)

	if len(o.Stranded) == 0 || !o.canTakeBack() {
		return s.WithWarning(problem, prose.Names(o.Stranded))
	}

	s.History.Trial = *s.Record.Trial

	return blameChange(o, s, nodeops.Harm{Problem: problem + ": " + prose.Names(o.Stranded), Check: health.CheckWorkloads}).End()
}
