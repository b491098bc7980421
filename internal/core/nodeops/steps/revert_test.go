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

func TestPullInstallAndRebootCallsAreInterruptedAtTheStepDeadline(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepPull, nodeops.StepInstall, nodeops.StepReboot} {
		o := upgradeAt(step)
		o.Installing, o.Node.GoingDown = true, step == nodeops.StepReboot
		twoMinutesLater(o)
		check.EqualIn(t, string(step)+" before its deadline", false, o.Interrupts(steps.Next(*o)))

		pastDeadline(o)
		check.EqualIn(t, string(step)+" after its deadline", true, o.Interrupts(steps.Next(*o)))
	}
}

func TestChangeThatTalosUndidWhileTheManagerWasDownStopsNoRollout(t *testing.T) {
	managerStops := func(l *liveChange) {
		restartsThen(serves)(l)
		l.managerDown = l.hasChange() && l.sinceTry() >= 25*time.Second // during the restart, until Talos has undone the change
	}

	failure := runLiveChange(t, nil, managerStops).State.Failure
	check.Contains(t, failure.Message, "did not confirm")
	check.EqualIn(t, "no rollout is named for a take-back", "", failure.Rollout)

	external := runLiveChange(t, func(o *steps.Operation) { o.ExternalManager = true }, managerStops).State
	check.EqualIn(t, "an external manager records a failure", false, external.Failed())
	check.EqualIn(t, "its retries", 1, external.History.Retries.Count)
}

func TestImagePullProbeIsSkippedOnceAnotherNodeHasPassedWithTheChange(t *testing.T) {
	for proven, want := range map[bool][]string{false: {health.ProbeResolver, health.ProbeImagePull}, true: {health.ProbeResolver}} {
		work := nodeops.Work{Kind: nodeops.KindConfig, Key: "k", Impact: nodeops.ImpactNetwork, Probes: []string{health.ProbeResolver, health.ProbeImagePull}}
		o := steps.Operation{Assessment: nodeops.Assessment{Work: work}, Granted: nodeops.OperationID(work, nodeops.History{}), Proven: proven}

		check.Equal(t, want, steps.Next(o).State.Record.Work.Probes)
	}
}

func TestCAPhaseStartsNoTrial(t *testing.T) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", ConfigHash: "hash", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA}
	earlier := nodeops.Trial{Rollout: "earlier", Goal: "earlier"}

	got := steps.Next(steps.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), State: nodeops.State{History: nodeops.History{Trial: earlier}},
		Granted: nodeops.OperationID(work, nodeops.History{}), Assessment: nodeops.Assessment{Work: work},
	}).State

	check.Equal(t, nodeops.StepTry, got.Record.Step)
	check.EqualIn(t, "its own trial", nil, got.Record.Trial)
	check.EqualIn(t, "the node's last rollout", earlier.Rollout, got.History.Trial.Rollout)
}

func TestUrgentWorkUsesTryModeOnlyToRevertNetworkSettings(t *testing.T) {
	revert, network := purpose(nodeops.PurposeUrgentRevert), impact(nodeops.ImpactNetwork)

	transitions{
		"a revert of the network":    {from: "Revert", given: all(revert, network), to: "Try", calls: steps.Try{}},
		"another revert":             {from: "Revert", given: revert, to: "Revert", calls: steps.Revert{}},
		"a take-back of the network": {from: "Revert", given: all(purpose(nodeops.PurposeUrgentTakeBack), network), to: "Revert", calls: steps.Revert{}},
	}.check(t, changeAt)
}

// An operation yields by ending, or by going to step Revert if its node is drained. A revert makes it yield only if that is urgent.
func TestOperationYieldsToWorkThatGoesBack(t *testing.T) {
	takeBackIsNext, revertIsNext := needsNext(nodeops.PurposeTakeBack), needsNext(nodeops.PurposeRevert)
	broken, drained := all(keepsChange, nodeNotReady), impact(nodeops.ImpactReboot)
	runsTakeBack := purpose(nodeops.PurposeUrgentTakeBack)
	cordoned := func(o *steps.Operation) { o.State.Record.Cordoned = true }
	sameWorkIsNext := func(o *steps.Operation) { o.Assessment.Work.Purpose = nodeops.PurposeTakeBack }

	transitions{
		"a live change ends":               {from: "Verify", given: all(broken, takeBackIsNext), to: idle},
		"a drained node stays drained":     {from: "Verify", given: all(broken, drained, takeBackIsNext), to: "Revert"},
		"an ordinary revert waits":         {from: "Verify", given: all(broken, drained, revertIsNext), to: "Verify"},
		"an urgent revert does not wait":   {from: "Verify", given: all(broken, drained, revertIsNext, urgently), to: "Revert"},
		"urgent work gets time to recover": {from: "Recover", given: all(broken, runsTakeBack, takeBackIsNext), to: "Recover"},
		"the uncordon precedes other work": {from: "Restore", given: all(drained, takeBackIsNext), to: "Restore", calls: steps.Restore{}},
		"an urgent stage goes before that": {from: "Restore", given: all(runsTakeBack, cordoned, takeBackIsNext, urgently), to: "Revert"},
		"the same stage is not repeated":   {from: "Restore", given: all(runsTakeBack, cordoned, sameWorkIsNext, urgently), to: "Restore", calls: steps.Restore{}},
		"it is repeated after the backoff": {from: "Restore", given: all(runsTakeBack, cordoned, sameWorkIsNext, urgently, pastDeadline), to: "Revert"},
		"workloads delay no urgent revert": {from: "AwaitWorkloads", given: all(suffers(starting(webApp)), revertIsNext, urgently), to: idle},
	}.check(t, changeAt)
}

func TestUrgentRevertCountsAsARepairIfTheNodeWasFailing(t *testing.T) {
	for name, test := range map[string]struct {
		events   []event
		symptom  string // from before the revert; the node is healthy now
		repaired bool
	}{
		"the node was failing":            {events: []event{keepsChange}, symptom: "node", repaired: true},
		"another member was failing":      {events: []event{keepsChange}, symptom: "etcd member of cp2", repaired: false},
		"it recovered without the revert": {symptom: "node", repaired: false},
	} {
		o := changeAt(nodeops.StepRecover, all(test.events...), purpose(nodeops.PurposeUrgentRevert), stayedHealthy)
		o.State.History.Trial.Failing = []string{test.symptom}

		check.EqualIn(t, name, test.repaired, steps.Next(*o).State.History.Trial.Repaired)
	}
}

func TestLastGoodConfigIsKeptBeforeTheFirstStageIsApplied(t *testing.T) {
	for action, keepsConfig := range map[steps.Action]bool{steps.Try{}: true, steps.Reboot{}: true, steps.Drain{}: false} {
		o := changeAt(nodeops.StepApply)
		d := steps.Decision{State: o.State, Action: action}
		check.EqualIn(t, nameOf(action), keepsConfig, o.Keeps(d))

		keepsChange(o) // the node no longer runs its last good config
		check.EqualIn(t, nameOf(action)+" in a later stage", false, o.Keeps(d))
	}
}
