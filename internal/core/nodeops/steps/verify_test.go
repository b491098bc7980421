// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestNodeWithStaticPodsMustStayHealthyForLongerExceptInAnUrgentRevert(t *testing.T) {
	staticPod := func(o *steps.Operation) { o.State.Record.Workloads = []nodeops.Workload{{Kind: nodeops.KindStaticPod}} }

	transitions{
		"a worker":                   {from: "Try", given: changeInTryMode, to: "Try", message: "healthy for 10s"},
		"a worker with a static pod": {from: "Try", given: all(changeInTryMode, staticPod), to: "Try", message: "healthy for 30s"},
		"a control-plane node":       {from: "Try", given: all(changeInTryMode, onControlPlane), to: "Try", message: "healthy for 30s"},
		"an urgent revert on it":     {from: "Try", given: all(changeInTryMode, onControlPlane, purpose(nodeops.PurposeUrgentRevert)), to: "Try", message: "healthy for 10s"},
	}.check(t, changeAt)
}

// A node that is not ready after a change normally gets 20 minutes. The change already fails after 5 if a component
// crashes, or if the endpoint is down after a control-plane change. The operation also ends as soon as the user
// corrects the change.
func TestVerificationEndsEarlyForSevereHarmOrACorrection(t *testing.T) {
	notReady := all(changePersisted, nodeNotReady, after(6*time.Minute)) // between the restart timeout (5m) and the ready timeout (20m)
	noEndpoint := func(o *steps.Operation) { o.Verdict.EndpointFails = true }

	transitions{
		"a slow node":                       {from: "Verify", given: notReady, to: "Verify"},
		"a crash":                           {from: "Verify", given: all(notReady, apiServerCrashes), to: "Verify", stuck: true, failed: true, message: "it keeps exiting"},
		"a crash, but the user insists":     {from: "Verify", given: all(notReady, apiServerCrashes, insisted), to: "Verify"},
		"no endpoint, on the control plane": {from: "Verify", given: all(notReady, noEndpoint, onControlPlane), to: "Verify", stuck: true, failed: true},
		"no endpoint, on a worker":          {from: "Verify", given: all(notReady, noEndpoint), to: "Verify"},
		"the change is corrected":           {from: "Verify", given: all(notReady, configCorrected), to: idle, failed: true, message: "did not become ready"},
	}.check(t, changeAt)
}

func TestManifestSyncIsSkippedIfTheAPIHasBeenUnreachableSinceBeforeTheChange(t *testing.T) {
	manifest := func(o *steps.Operation) { o.State.Record.Work.ExtraManifests = []string{"99-cni"} }
	neverReachable := func(o *steps.Operation) {
		o.State.Record.Before.FailingChecks = []string{"Node"}
		o.Health = health.Checks{{Name: "Node", Problem: "timeout", Severity: health.Unreadable}}
	}

	transitions{
		"reachable":   {from: "Try", given: all(changePersisted, manifest, reports(health.Check{Name: "Node"})), to: "SyncManifests"},
		"unreachable": {from: "Try", given: all(changePersisted, manifest, neverReachable), to: idle},
	}.check(t, changeAt)
}

func TestKubeletIsRestartedAFewTimesIfAStaticPodStaysEndedAfterAnUndo(t *testing.T) {
	for _, result := range []steps.Result{{}, {Error: "timeout"}} { // whether the restart succeeds or fails
		o := changeAt(nodeops.StepRecover, onControlPlane, reports(health.Check{Name: health.CheckAPIServer, Problem: "it was rejected", PodRejected: true}))

		var restarts []time.Duration

		for ; o.Now.Before(now.Add(5 * time.Minute)); o.Now = o.Now.Add(10 * time.Second) {
			if d := steps.Next(*o); d.Action == (steps.RestartKubelet{}) {
				o.State = steps.After(*o, d, result)
				restarts = append(restarts, o.Now.Sub(now))
			}
		}

		check.EqualIn(t, "three restarts, one per stability period", []time.Duration{30 * time.Second, time.Minute, 90 * time.Second}, restarts)
	}
}
