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
		"nothing has failed":           {"Recover", []event{healthyAfter(0)}, "", ""},
		"a failure without a check":    {"Recover", []event{failedCheck(""), healthyAfter(0)}, "failed", ""},
		"a failed check":               {"Recover", []event{failed, healthyAfter(0)}, "Retest failed", ""},
		"an application is still down": {"Retest", []event{failed, suffers(nodeops.Outage{Workload: web})}, "Retest failed", "shop/web"},
		"the user retries":             {"Retest", []event{unhealthy}, "", ""},
		"the user corrects the change": {"Retest", []event{failed, unhealthy, corrected}, "failed", ""},
		"the user insists":             {"Retest", []event{failed, unhealthy, insisted}, "failed", ""},
	}.check(t, changeAt)
}

func TestFailureNamesAWorkloadOnlyIfThatIsItsCause(t *testing.T) {
	o := changeAt(nodeops.StepTry, inTryMode, suffers(stalled(cni)), late)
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
	o := changeAt(nodeops.StepRetest, failedCheck(nodeops.CanaryDNS), late)
	o.Settings.Canary = defaultCanary
	o.State.Record.Canary = nodeops.CanaryRecord{Started: now, Result: []nodeops.CanaryCheck{{Name: nodeops.CanaryStart, Problem: "no sandbox"}}}

	check.Equal(t, nodeops.Retest{Problem: "no sandbox"}, steps.Next(*o).State.Failure.Retest)
}
