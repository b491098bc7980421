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

func TestTriedConfigIsUndoneOnlyForItsOwnHarm(t *testing.T) {
	outdated := reports(health.Check{Name: "kube-apiserver pod", Problem: "it has its previous config", Severity: health.Outdated})
	revert := purpose(nodeops.PurposeRevert)
	ordered := func(o *steps.Operation) { o.Orders.TakeBack = true }
	rolloutFailed := func(o *steps.Operation) { o.Verdict.FailedRollouts = map[string]bool{"rollout": true} }

	transitions{
		"a crash":                          {"Try", []event{inTryMode, crashing}, "Undo failed", "it keeps exiting"},
		"a crash with the old config":      {"Try", []event{inTryMode, crashing, outdated}, "Try", ""},
		"a crash just after a revert":      {"Try", []event{inTryMode, crashing, revert}, "Try", ""},
		"a crash long after a revert":      {"Try", []event{inTryMode, crashing, revert, soon}, "Undo failed", ""},
		"insisting leaves time to restart": {"Try", []event{inTryMode, crashing, insisted, soon}, "Try", ""},
		"insisting confirms after that":    {"Try", []event{inTryMode, crashing, insisted, after(3 * time.Minute)}, "Try Confirm()", ""},
		"unhealthy past the timeout":       {"Try", []event{inTryMode, unhealthy, late}, "Undo failed", "its Node is not ready"},
		"it has failed on another node":    {"Try", []event{inTryMode, ordered, rolloutFailed}, "Undo", ""},
		"orders for an earlier rollout":    {"Try", []event{inTryMode, ordered}, "Try", ""},
	}.check(t, changeAt)
}

func TestFailingProbeCountsUnlessAnotherProblemExplainsIt(t *testing.T) {
	keepsFailing := func(probe string) event {
		return func(o *steps.Operation) {
			o.Health = append(o.Health, health.Check{Name: probe, Probe: true, Problem: "no response"})
			o.State.Record.ProbeFailed = now.Add(-o.Timing.Tolerance)
		}
	}
	resolver, writes := keepsFailing(health.ProbeResolver), keepsFailing(health.ProbeWrites)
	acceptsWrites := reports(health.Check{Name: health.ProbeWrites, Probe: true})
	notServing := func(o *steps.Operation) { o.Disruption.APIServers[0].NotReady = "it is starting" }

	transitions{
		"the only problem":                  {"Try", []event{inTryMode, resolver}, "Undo failed", "no response"},
		"the Node is not ready":             {"Try", []event{inTryMode, onControlPlane, unhealthy, acceptsWrites, resolver}, "Try", ""},
		"a ready API server rejects writes": {"Try", []event{inTryMode, onControlPlane, unhealthy, writes}, "Undo failed", ""},
		"a starting one rejects writes":     {"Try", []event{inTryMode, onControlPlane, notServing, writes}, "Try", ""},
	}.check(t, changeAt)
}

func TestLiveChangeFollowsTheConfigThatTheNodeReports(t *testing.T) {
	bootedFromDisk := func(o *steps.Operation) { o.Node.Persistent = nil }

	transitions{
		"canceled before the call":       {"Apply", []event{withoutLease}, "", ""},
		"canceled, but already applied":  {"Apply", []event{withoutLease, persisted}, "Verify", ""},
		"the call may be in flight":      {"Try", nil, "Try", ""},
		"the call was lost":              {"Try", []event{after(30 * time.Second)}, "postponed", "did not reach the node"},
		"Talos has undone a change":      {"Try", []event{onControlPlane, late}, "Undo failed", "did not confirm"},
		"Talos has undone a revert":      {"Try", []event{onControlPlane, late, purpose(nodeops.PurposeRevert)}, "Undo", ""},
		"the previous config is known":   {"Undo", []event{inTryMode}, "Undo Undo()", ""},
		"the previous config is unknown": {"Undo", []event{inTryMode, bootedFromDisk}, "Undo", "waiting for Talos"},
		"a confirmation has arrived":     {"Undo", []event{persisted}, "Recover", ""},
	}.check(t, changeAt)
}

func TestSecondHandoverOfAVirtualIPAlsoMovesEtcdLeadership(t *testing.T) {
	o := changeAt(nodeops.StepMoveVIP, onControlPlane)
	o.HoldsVIP = true

	for _, want := range []steps.Action{steps.MoveVIP{}, steps.MoveVIP{WithLeadership: true}, nil} {
		d := steps.Next(*o)
		check.Equal(t, want, d.Action)

		o.State = d.State
	}

	check.Contains(t, o.State.Failure.Message, "no other node takes the virtual IP")
}
