// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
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
		o.Installing = true
		o.Node.GoingDown = step == nodeops.StepReboot
		twoMinutesLater(o)
		check.EqualIn(t, string(step)+" before its deadline", false, o.Interrupts(steps.Next(*o)))

		pastDeadline(o)
		check.EqualIn(t, string(step)+" after its deadline", true, o.Interrupts(steps.Next(*o)))
	}
}

// The manager is down until Talos undoes the change. The change may have stopped a self-hosted manager, but not an external one.
func TestUnconfirmedControlPlaneChangeFailsWithoutATakeBackUnlessTheManagerIsExternal(t *testing.T) {
	managerStops := func(l *liveChange) {
		afterAPIServerRestart(allIsHealthy)(l)
		l.managerDown = l.hasChange() && l.sinceTry() >= 25*time.Second // within the 30 s restart, and until Talos has undone the change
	}

	selfHosted := runControlPlaneChange(t, func(o *steps.Operation) { o.ExternalManager = false }, managerStops).State
	check.EqualIn(t, "self-hosted: failed, which stops the rollout", true, selfHosted.Failed())
	check.Contains(t, selfHosted.Failure.Message, "did not confirm")
	check.EqualIn(t, "self-hosted: the rollout to take back on other nodes", "", selfHosted.Failure.Rollout)

	external := runControlPlaneChange(t, func(o *steps.Operation) { o.ExternalManager = true }, managerStops).State
	check.EqualIn(t, "external: failed", false, external.Failed())
	check.EqualIn(t, "external: retries", 1, external.History.Retries.Count)
}

func TestImagePullProbeIsSkippedOnceAnotherNodeHasPassedWithTheChange(t *testing.T) {
	for proven, want := range map[bool][]string{false: {health.ProbeResolver, health.ProbeImagePull}, true: {health.ProbeResolver}} {
		t.Run(fmt.Sprint(proven), func(t *testing.T) {
			work := nodeops.Work{Kind: nodeops.KindConfig, Key: "k", Impact: nodeops.ImpactNetwork, Probes: []string{health.ProbeResolver, health.ProbeImagePull}}
			o := steps.Operation{Poll: steps.Poll{Assessment: nodeops.Assessment{Work: work}}, GrantedID: nodeops.OperationID(work, nodeops.History{}), Proven: proven}

			check.Equal(t, want, steps.Next(o).State.Record.Work.Probes)
		})
	}
}

func TestCARotationIsNotRecordedAsAChangeThatCanBeTakenBack(t *testing.T) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", ConfigHash: "hash", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA}
	earlier := nodeops.Trial{Rollout: "earlier", Goal: "earlier"}

	got := steps.Next(steps.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), State: nodeops.State{History: nodeops.History{Trial: earlier}},
		GrantedID: nodeops.OperationID(work, nodeops.History{}), Poll: steps.Poll{Assessment: nodeops.Assessment{Work: work}},
	}).State

	check.Equal(t, nodeops.StepTry, got.Record.Step)
	check.EqualIn(t, "its own trial", nil, got.Record.Trial)
	check.EqualIn(t, "the node's last rollout", earlier.Rollout, got.History.Trial.Rollout)
}

// In a revert, the user goes back to an earlier config. In a take-back, Ichor does so after a failed rollout.
func TestUrgentWorkUsesTryModeOnlyToRevertNetworkSettings(t *testing.T) {
	revert := purpose(nodeops.PurposeUrgentRevert)
	network := impact(nodeops.ImpactNetwork)

	transitions{
		"a revert of the network":    {from: "Revert", given: all(revert, network), to: "Try", calls: steps.Try{}},
		"another revert":             {from: "Revert", given: revert, to: "Revert", calls: steps.Revert{}},
		"a take-back of the network": {from: "Revert", given: all(purpose(nodeops.PurposeUrgentTakeBack), network), to: "Revert", calls: steps.Revert{}},
	}.check(t, changeAt)
}

// An operation yields by ending, or by going to step Revert if its node is drained. Ichor orders a take-back, and the
// user a revert.
func TestOperationYieldsToATakeBackOrAnUrgentRevert(t *testing.T) {
	takeBackIsNext := needsNext(nodeops.PurposeTakeBack)
	revertIsNext := needsNext(nodeops.PurposeRevert)
	broken := all(changePersisted, nodeNotReady)
	drained := impact(nodeops.ImpactReboot)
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
		"workloads delay no urgent revert": {from: "AwaitWorkloads", given: all(suffers(startingOnNode(webApp)), revertIsNext, urgently), to: idle},
	}.check(t, changeAt)
}

// An urgent revert is recorded as having repaired the node only if this node was failing before, and is healthy with
// the reverted config. changePersisted means that the revert reached the node.
func TestUrgentRevertCountsAsARepairIfTheNodeWasFailing(t *testing.T) {
	for name, test := range map[string]struct {
		events   []event
		symptom  string // from before the revert; the node is healthy now
		repaired bool
	}{
		"the node was failing":            {events: []event{changePersisted}, symptom: "node", repaired: true},
		"another member was failing":      {events: []event{changePersisted}, symptom: "etcd member of cp2", repaired: false},
		"it recovered without the revert": {symptom: "node", repaired: false},
	} {
		t.Run(name, func(t *testing.T) {
			o := changeAt(nodeops.StepRecover, all(test.events...), purpose(nodeops.PurposeUrgentRevert), stayedHealthy)
			o.State.History.Trial.PriorSymptoms = []string{test.symptom}

			check.EqualIn(t, name, test.repaired, steps.Next(*o).State.History.Trial.Repaired)
		})
	}
}

// A take-back needs the config from before the change. It is saved before a call that applies the change (true), but
// not in a later stage, when the node already runs a part of the change.
func TestActiveConfigIsSavedAsLastGoodOnlyBeforeTheFirstStageOfAChangeIsApplied(t *testing.T) {
	for action, keepsConfig := range map[steps.Action]bool{steps.Try{}: true, steps.Reboot{}: true, steps.Drain{}: false} {
		t.Run(fmt.Sprint(action), func(t *testing.T) {
			o := changeAt(nodeops.StepApply)
			d := steps.Decision{State: o.State, Action: action}
			check.EqualIn(t, nameOf(action), keepsConfig, o.MustKeepActiveConfig(d))

			changePersisted(o) // the node no longer runs its last good config
			check.EqualIn(t, nameOf(action)+" in a later stage", false, o.MustKeepActiveConfig(d))
		})
	}
}
