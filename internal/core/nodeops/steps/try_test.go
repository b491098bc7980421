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

// A config in try mode, which lasts 5 minutes, is undone if it causes a crash, leaves the node unhealthy, or has failed
// on another node. A crash is excused while the pod still has the old config, and for the first minute of a revert. A
// change that the user insists on is confirmed halfway. Each case makes one decision at step "from" after the given
// events, and expects the step "to".
func TestTriedConfigIsUndoneOnlyForItsOwnHarm(t *testing.T) {
	outdated := reports(health.Check{Name: "kube-apiserver pod", Problem: "it has its previous config", Severity: health.Outdated})
	revert := purpose(nodeops.PurposeRevert)

	transitions{
		"a crash":                          {from: "Try", given: all(changeInTryMode, apiServerCrashes), to: "Undo", failed: true, message: "it keeps exiting"},
		"a crash with the old config":      {from: "Try", given: all(changeInTryMode, apiServerCrashes, outdated), to: "Try"},
		"a crash just after a revert":      {from: "Try", given: all(changeInTryMode, apiServerCrashes, revert), to: "Try"},
		"a crash long after a revert":      {from: "Try", given: all(changeInTryMode, apiServerCrashes, revert, twoMinutesLater), to: "Undo", failed: true},
		"insisting leaves time to restart": {from: "Try", given: all(changeInTryMode, apiServerCrashes, insisted, twoMinutesLater), to: "Try"},
		"insisting confirms after that":    {from: "Try", given: all(changeInTryMode, apiServerCrashes, insisted, after(3*time.Minute)), to: "Try", calls: steps.Confirm{}},
		"unhealthy past the timeout":       {from: "Try", given: all(changeInTryMode, nodeNotReady, pastDeadline), to: "Undo", failed: true, message: "its Node is not ready"},
		"it has failed on another node":    {from: "Try", given: all(changeInTryMode, takeBackOrdered, rolloutFailed), to: "Undo"},
		"orders for an earlier rollout":    {from: "Try", given: all(changeInTryMode, takeBackOrdered), to: "Try"},
	}.check(t, changeAt)
}

// A probe that has failed for the tolerance period undoes a change in try mode. Ichor keeps waiting if the probe may
// only be failing because the Node or the API server is not ready yet.
func TestProbeThatKeepsFailingUndoesAChangeUnlessAnotherProblemExplainsIt(t *testing.T) {
	keepsFailing := func(probe string) event {
		return func(o *steps.Operation) {
			o.Health = append(o.Health, health.Check{Name: probe, Probe: true, Problem: "no response"})
			o.State.Record.ProbeFailingSince = now.Add(-o.Timing.Tolerance)
		}
	}
	resolverFails := keepsFailing(health.ProbeResolver)
	writesFail := keepsFailing(health.ProbeWrites)
	acceptsWrites := reports(health.Check{Name: health.ProbeWrites, Probe: true})
	notServing := func(o *steps.Operation) { o.Disruption.APIServers[0].NotReady = "it is starting" }

	transitions{
		"the only problem":                  {from: "Try", given: all(changeInTryMode, resolverFails), to: "Undo", failed: true, message: "no response"},
		"the Node is not ready":             {from: "Try", given: all(changeInTryMode, onControlPlane, nodeNotReady, acceptsWrites, resolverFails), to: "Try"},
		"a ready API server rejects writes": {from: "Try", given: all(changeInTryMode, onControlPlane, nodeNotReady, writesFail), to: "Undo", failed: true},
		"a starting one rejects writes":     {from: "Try", given: all(changeInTryMode, onControlPlane, notServing, writesFail), to: "Try"},
	}.check(t, changeAt)
}

// A call may be lost, and Talos undoes an unconfirmed config by itself, so each decision must follow the config that
// the node reports. That is the old one, unless a case has the change in try mode or persisted. A call may take 20 s to
// arrive. Each case makes one decision at step "from" after the given events, and expects the step "to".
func TestLiveChangeFollowsTheConfigThatTheNodeReports(t *testing.T) {
	bootedFromDisk := func(o *steps.Operation) { o.Node.Persistent = nil }

	transitions{
		"canceled before the call":       {from: "Apply", given: withoutLease, to: idle},
		"canceled, but already applied":  {from: "Apply", given: all(withoutLease, changePersisted), to: "Verify"},
		"the call may be in flight":      {from: "Try", to: "Try"},
		"the call was lost":              {from: "Try", given: after(30 * time.Second), to: idle, postponed: true, message: "did not reach the node"},
		"Talos has undone a change":      {from: "Try", given: all(onControlPlane, pastDeadline), to: "Undo", failed: true, message: "did not confirm"},
		"Talos has undone a revert":      {from: "Try", given: all(onControlPlane, pastDeadline, purpose(nodeops.PurposeRevert)), to: "Undo"},
		"the previous config is known":   {from: "Undo", given: changeInTryMode, to: "Undo", calls: steps.Undo{}},
		"the previous config is unknown": {from: "Undo", given: all(changeInTryMode, bootedFromDisk), to: "Undo", message: "waiting for Talos"},
		"a confirmation has arrived":     {from: "Undo", given: changePersisted, to: "Recover"},
	}.check(t, changeAt)
}

func TestSecondHandoverOfAVirtualIPAlsoMovesEtcdLeadership(t *testing.T) {
	o := changeAt(nodeops.StepMoveVIP, onControlPlane, holdsVIP)

	for _, want := range []steps.Action{steps.MoveVIP{}, steps.MoveVIP{WithLeadership: true}, nil} { // the address stays, so the third decision gives up
		d := steps.Next(*o)
		check.Equal(t, want, d.Action)

		o.State = d.State
	}

	check.Contains(t, o.State.Failure.Message, "no other control-plane node took over the virtual IP")
}

// When the API server restarts together with the kubelet, it may crash because its predecessor still holds the port.
// That crash must neither undo the change nor be reported as the cause of a later failure. Any other crash undoes the
// change at once.
func TestUpgradeOfSeveralKubernetesComponentsExcusesAPortInUseAndBlamesTheOneThatFails(t *testing.T) {
	inUse := health.Check{Name: health.CheckAPIServer, Problem: "bind: address already in use", Severity: health.Crashing}
	o := changeAt(nodeops.StepTry, onControlPlane, changeInTryMode, reports(inUse))
	o.State.Record.Work.Component = health.CheckAPIServer
	o.State.Record.Work.OtherComponents = []string{"kube-scheduler", health.CheckKubelet} // all three restart

	o.State = steps.Next(*o).State
	check.EqualIn(t, "the previous API server may hold the port", nodeops.StepTry, o.State.Record.Step)

	o.Health = health.Checks{{Name: health.CheckAPIServer, Problem: "unknown flag", Severity: health.Crashing}}
	check.EqualIn(t, "any other crash is undone at once", nodeops.StepUndo, steps.Next(*o).State.Record.Step)

	o.Health = health.Checks{{Name: "kube-scheduler", Problem: "it is not ready"}}
	o.Now = now.Add(o.Timing.RestartTimeout - 10*time.Second) // past the deadline
	check.EqualIn(t, "the excused crash is not blamed later", "kube-scheduler", steps.Next(*o).State.Failure.Check)
}
