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

func TestNodeMustStayHealthyForLongerIfStaticPodsRestart(t *testing.T) {
	staticPod := func(o *steps.Operation) { o.State.Record.Workloads = []nodeops.Workload{{Kind: nodeops.KindStaticPod}} }

	transitions{
		"a worker":                   {"Try", []event{inTryMode}, "Try", "healthy for 10s"},
		"a worker with a static pod": {"Try", []event{inTryMode, staticPod}, "Try", "healthy for 30s"},
		"a control-plane node":       {"Try", []event{inTryMode, onControlPlane}, "Try", "healthy for 30s"},
		"an urgent revert on it":     {"Try", []event{inTryMode, onControlPlane, purpose(nodeops.PurposeUrgentRevert)}, "Try", "healthy for 10s"},
	}.check(t, changeAt)
}

func TestVerificationEndsEarlyForSevereHarmOrACorrection(t *testing.T) {
	notReady := all(persisted, unhealthy, after(6*time.Minute)) // between the restart timeout and the ready timeout
	noEndpoint := func(o *steps.Operation) { o.Verdict.EndpointFails = true }

	transitions{
		"a slow node":                       {"Verify", []event{notReady}, "Verify", ""},
		"a crash":                           {"Verify", []event{notReady, crashing}, "Verify stuck failed", "it keeps exiting"},
		"a crash, but the user insists":     {"Verify", []event{notReady, crashing, insisted}, "Verify", ""},
		"no endpoint, on the control plane": {"Verify", []event{notReady, noEndpoint, onControlPlane}, "Verify stuck failed", ""},
		"no endpoint, on a worker":          {"Verify", []event{notReady, noEndpoint}, "Verify", ""},
		"the change is corrected":           {"Verify", []event{notReady, corrected}, "failed", "did not become ready"},
	}.check(t, changeAt)
}

func TestOperationSyncsManifestsOnlyIfTheAPIIsReachable(t *testing.T) {
	manifest := func(o *steps.Operation) { o.State.Record.Work.ExtraManifests = []string{"99-cni"} }
	neverReachable := func(o *steps.Operation) {
		o.State.Record.Before.Failing = []string{"Node"}
		o.Health = health.Checks{{Name: "Node", Problem: "timeout", Severity: health.Unreadable}}
	}

	transitions{
		"reachable":   {"Try", []event{persisted, manifest, reports(health.Check{Name: "Node"})}, "SyncManifests", ""},
		"unreachable": {"Try", []event{persisted, manifest, neverReachable}, "", ""},
	}.check(t, changeAt)
}

func TestKubeletIsRestartedAFewTimesIfAStaticPodStaysEndedAfterAnUndo(t *testing.T) {
	for _, result := range []steps.Result{{}, {Error: "timeout"}} {
		o := changeAt(nodeops.StepRecover, onControlPlane, reports(health.Check{Name: health.CheckAPIServer, Problem: "it was rejected", Ended: true}))

		var restarts []time.Duration

		for ; o.Now.Before(now.Add(5 * time.Minute)); o.Now = o.Now.Add(10 * time.Second) {
			if d := steps.Next(*o); d.Action == (steps.RestartKubelet{}) {
				o.State, restarts = steps.After(*o, d, result), append(restarts, o.Now.Sub(now))
			}
		}

		check.Equal(t, []time.Duration{30 * time.Second, time.Minute, 90 * time.Second}, restarts)
	}
}
