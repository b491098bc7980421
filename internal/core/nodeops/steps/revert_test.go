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

// The manager stops during a control-plane change in try mode, and is down until Talos undoes the change. If it runs in
// this cluster, the change may have stopped it, so the change fails, although other nodes keep it. An external manager
// cannot have been affected, so it retries.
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

// A config change normally starts a trial, the record from which Ichor can take it back. A phase of a CA rotation must
// never be taken back, so it starts without one, and leaves the node's earlier trial in place.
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

// Urgent work normally applies its config directly (the Revert call). Only the user's revert of network settings goes
// through Talos' try mode, because it could cut the node off. Ichor's own take-back restores the last good config, and
// does not. Each case makes one decision at step "from" after the given events, and expects the step "to".
func TestUrgentWorkUsesTryModeOnlyToRevertNetworkSettings(t *testing.T) {
	revert := purpose(nodeops.PurposeUrgentRevert)
	network := impact(nodeops.ImpactNetwork)

	transitions{
		"a revert of the network":    {from: "Revert", given: all(revert, network), to: "Try", calls: steps.Try{}},
		"another revert":             {from: "Revert", given: revert, to: "Revert", calls: steps.Revert{}},
		"a take-back of the network": {from: "Revert", given: all(purpose(nodeops.PurposeUrgentTakeBack), network), to: "Revert", calls: steps.Revert{}},
	}.check(t, changeAt)
}

// A take-back by Ichor or an urgent revert by the user must not wait for the operation that broke the node. That
// operation ends (idle), or goes straight to step Revert if its node is drained. needsNext sets the work that is
// waiting. Each case makes one decision at step "from" after the given events, and expects the step "to".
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
