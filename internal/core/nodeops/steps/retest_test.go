// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestFailedCheckIsRepeatedWhileItsResultMatters(t *testing.T) {
	failed := failedCheck(health.CheckTalos)

	transitions{
		"nothing has failed":           {from: "Recover", given: healthyAfter(0), to: idle},
		"a failure without a check":    {from: "Recover", given: all(failedCheck(""), healthyAfter(0)), to: idle, failed: true},
		"a failed check":               {from: "Recover", given: all(failed, healthyAfter(0)), to: "Retest", failed: true},
		"an application is still down": {from: "Retest", given: all(failed, suffers(nodeops.Outage{Workload: web})), to: "Retest", failed: true, message: "shop/web"},
		"the user retries":             {from: "Retest", given: unhealthy, to: idle},
		"the user corrects the change": {from: "Retest", given: all(failed, unhealthy, corrected), to: idle, failed: true},
		"the user insists":             {from: "Retest", given: all(failed, unhealthy, insisted), to: idle, failed: true},
	}.check(t, changeAt)
}

func TestFailureNamesAWorkloadOnlyIfThatIsItsCause(t *testing.T) {
	o := changeAt(nodeops.StepTry, inTryMode, suffers(stalled(cni)), anHourLater)
	check.Equal(t, cni, steps.Next(*o).State.Failure.Workload)

	crashing(o)
	check.Equal(t, nodeops.Workload{}, steps.Next(*o).State.Failure.Workload)
}

func TestRetestIncludesTheFailedWorkloadOnce(t *testing.T) {
	for failed, want := range map[nodeops.Workload][]nodeops.Workload{{}: {web}, web: {web}, db: {web, db}} {
		o := changeAt(nodeops.StepRecover, failedCheck(health.CheckWorkloads), healthyAfter(0))
		o.State.Record.Workloads, o.State.Failure.Workload = []nodeops.Workload{web}, failed

		check.EqualIn(t, failed.Name, want, steps.Next(*o).State.Record.Workloads)
	}
}

func TestRetestReportsACanaryThatDoesNotStart(t *testing.T) {
	o := changeAt(nodeops.StepRetest, failedCheck(nodeops.CanaryDNS), anHourLater)
	o.Settings.Canary = defaultCanary
	o.State.Record.Canary = nodeops.CanaryRecord{Started: now, Result: []nodeops.CanaryCheck{{Name: nodeops.CanaryStart, Problem: "no sandbox"}}}

	check.Equal(t, nodeops.Retest{Problem: "no sandbox"}, steps.Next(*o).State.Failure.Retest)
}
