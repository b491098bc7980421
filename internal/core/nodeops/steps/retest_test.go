// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// After a failed change is undone, step Retest repeats the failed check, to show whether the change was the cause. The
// retest ends early if the user retries, corrects or insists on the change.
func TestFailedCheckIsRepeatedAfterTheUndoWhileItsResultMatters(t *testing.T) {
	failed := failedCheck(health.CheckTalos)

	transitions{
		"nothing has failed":              {from: "Recover", given: stayedHealthy, to: idle},
		"a failure without a check":       {from: "Recover", given: all(failedCheck(""), stayedHealthy), to: idle, failed: true},
		"a failed check":                  {from: "Recover", given: all(failed, stayedHealthy), to: "Retest", failed: true},
		"an application is still down":    {from: "Retest", given: all(failed, suffers(downElsewhere(webApp))), to: "Retest", failed: true, message: "shop/web"},
		"a retry has cleared the failure": {from: "Retest", given: nodeNotReady, to: idle},
		"the user corrects the change":    {from: "Retest", given: all(failed, nodeNotReady, configCorrected), to: idle, failed: true},
		"the user insists":                {from: "Retest", given: all(failed, nodeNotReady, insisted), to: idle, failed: true},
	}.check(t, changeAt)
}

// A change in try mode fails at its deadline because the CNI's pod cannot start on the node. The failure records that
// workload, unless there is a more severe problem, such as a crashing API server.
func TestFailureNamesAWorkloadOnlyIfThatIsItsCause(t *testing.T) {
	namedWorkload := func(problems ...event) nodeops.Workload {
		return steps.Next(*changeAt(nodeops.StepTry, changeInTryMode, all(problems...), pastDeadline)).State.Failure.Workload
	}

	check.EqualIn(t, "only the workload fails", cniDaemonSet, namedWorkload(suffers(cannotStartOnNode(cniDaemonSet))))
	check.EqualIn(t, "none if the API server crashes too", nodeops.Workload{}, namedWorkload(suffers(cannotStartOnNode(cniDaemonSet)), apiServerCrashes))
}

// The operation has recorded webApp as a workload to check. The retest must also check the workload that failed the
// change (the key), without listing any twice.
func TestRetestIncludesTheFailedWorkloadOnce(t *testing.T) {
	var none nodeops.Workload

	for failed, want := range map[nodeops.Workload][]nodeops.Workload{none: {webApp}, webApp: {webApp}, dbApp: {webApp, dbApp}} {
		t.Run(fmt.Sprint(failed), func(t *testing.T) {
			o := changeAt(nodeops.StepRecover, failedCheck(health.CheckWorkloads), stayedHealthy)
			o.State.Record.Workloads = []nodeops.Workload{webApp}
			o.State.Failure.Workload = failed

			check.EqualIn(t, failed.Name, want, steps.Next(*o).State.Record.Workloads)
		})
	}
}

// A change failed the canary pod's DNS check and was undone, and step Retest repeats the canary. If its pod now cannot
// even start, the retest must record that problem instead of passing.
func TestRetestReportsACanaryThatDoesNotStart(t *testing.T) {
	o := changeAt(nodeops.StepRetest, failedCheck(nodeops.CanaryDNS), pastDeadline)
	o.Settings.Canary = defaultCanary
	o.State.Record.Canary = nodeops.CanaryRecord{Started: now, Result: []nodeops.CanaryCheck{{Name: nodeops.CanaryStart, Problem: "no sandbox"}}}

	check.Equal(t, nodeops.Retest{Problem: "no sandbox"}, steps.Next(*o).State.Failure.Retest)
}
