// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// checkingSteps can fail an operation for what a lost quorum does to the node, its storage or its workloads.
var checkingSteps = []nodeops.Step{nodeops.StepTry, nodeops.StepVerify, nodeops.StepHeal, nodeops.StepCanaryAfter, nodeops.StepWorkloads}

// checksNeedQuorum reports whether the step would blame its work for the loss of etcd's quorum. Work that may bring the
// quorum back continues: a revert, and the repair of a stuck control-plane node.
func checksNeedQuorum(o *Operation) bool {
	record := &o.State.Record
	awaitsRepair := record.Stuck && o.Disruption.ControlPlane

	return o.Verdict.QuorumLost && slices.Contains(checkingSteps, record.Step) && !record.Work.GoesBack() && !awaitsRepair
}

// waitForQuorum suspends the checks, and keeps their deadline away.
func waitForQuorum(o *Operation) Decision {
	postponeDeadline(o)

	if o.VerifiesEtcdUpgrade() { // Talos' own fallback does not wait, and must still be kept from etcd's new data.
		return verifyStep(o)
	}

	forgetChecks(&o.State.Record)

	return o.wait("etcd has lost its quorum, so the change is checked once the Kubernetes API is back")
}

// postponeDeadline restarts the step's deadline. It does so once per Timing.Tolerance, because each time costs a write.
func postponeDeadline(o *Operation) {
	record := &o.State.Record

	switch {
	case record.Step == nodeops.StepTry: // the deadline is Talos' own
	case o.VerifiesEtcdUpgrade(): // fallbackEndangersEtcd needs the start of the step
		if o.Now.Sub(record.Progress.Time) >= o.Timing.Tolerance {
			record.Progress.Time = nodeops.Stamp(o.Now)
		}
	case o.elapsed() >= o.Timing.Tolerance:
		record.Since = nodeops.Stamp(o.Now)
		record.Progress = nodeops.Progress{}
	}
}
