// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func TestWorkloadWarningEndsOnRecoveryAndOtherWarningsAfterADay(t *testing.T) {
	g := NewWithT(t)
	o := changeAt(idle, withoutLease)
	o.State = o.State.Awaiting(nodeops.Outages{cannotStartOnNode(webApp)})
	o.State.History.Warning = "no canary"
	o.State.History.WarnedAt = now

	warnings := func() string {
		o.State = steps.Next(*o).State

		return o.State.History.Warnings()
	}

	o.Outages = nodeops.Outages{nodeops.UnreadOutage(webApp)}
	g.Expect(warnings()).To(Equal("no canary; Deployment shop/web is not available: it is stalled"), "the workload cannot be read")

	o.Outages = nil
	g.Expect(warnings()).To(Equal("no canary"), "the workload has recovered")

	o.Now = now.Add(25 * time.Hour)
	g.Expect(warnings()).To(BeEmpty(), "the node has run with the change for a day")
}

// A change normally starts with a run of the canary pod. A revert that is probably a fix must not wait for that, and
// starts at step Apply.
func TestRevertOfARecentChangeOrOnAnUnhealthyNodeSkipsTheCanary(t *testing.T) {
	for name, test := range map[string]struct {
		changedAgo time.Duration
		unhealthy  bool
		firstStep  nodeops.Step
	}{
		"a change of the last hour":     {changedAgo: 10 * time.Minute, firstStep: nodeops.StepApply},
		"an unhealthy node":             {changedAgo: 48 * time.Hour, unhealthy: true, firstStep: nodeops.StepApply},
		"an old change, a healthy node": {changedAgo: 48 * time.Hour, firstStep: nodeops.StepCanaryBefore},
	} {
		t.Run(name, func(t *testing.T) {
			o := &newCanaryNode(kubeletChange).Operation
			o.State.History.Trial = nodeops.Trial{Time: now.Add(-test.changedAgo), LastGoodConfig: kubeletChange.ConfigHash}
			o.Orders.NodeHasSymptom = test.unhealthy
			grantedFor(nodeops.PurposeRevert)(o)

			NewWithT(t).Expect(steps.Next(*o).State.Record.Step).To(Equal(test.firstStep), name)
		})
	}
}
