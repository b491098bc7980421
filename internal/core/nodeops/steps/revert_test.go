// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"slices"
	"strings"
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
		soon(o)

		if o.Interrupts(steps.Next(*o)) {
			t.Errorf("%s is interrupted before its deadline", step)
		}

		late(o)

		if !o.Interrupts(steps.Next(*o)) {
			t.Errorf("%s continues after its deadline", step)
		}
	}
}

func TestChangeUnconfirmedDuringManagerDowntimeDoesNotStopTheRollout(t *testing.T) {
	l := newLiveChange()
	l.run(t, func(l *liveChange) bool { return restartsThen(serves)(l) && l.trying() < 25*time.Second })

	if got := l.State.Failure; !strings.Contains(got.Message, "did not confirm") || got.Rollout != "" {
		t.Errorf("got %+v", got)
	}
}

func TestExternalManagerRetriesAChangeUndoneWhileItWasDown(t *testing.T) {
	l := newLiveChange()
	l.ExternalManager = true
	l.run(t, func(l *liveChange) bool { return restartsThen(serves)(l) && l.trying() < 25*time.Second })

	if l.State.Failed() || l.State.History.Retries.Count != 1 {
		t.Errorf("got %+v", l.State)
	}
}

func TestImagePullProbeIsSkippedOnceAnotherNodeHasPassedWithTheChange(t *testing.T) {
	for _, proven := range []bool{false, true} {
		work := nodeops.Work{Kind: nodeops.KindConfig, Key: "k", Impact: nodeops.ImpactNetwork, Probes: []string{health.ProbeResolver, health.ProbeImagePull}}
		o := steps.Operation{Assessment: nodeops.Assessment{Work: work}, Granted: nodeops.OperationID(work, nodeops.History{}), Proven: proven}

		probes := steps.Next(o).State.Record.Work.Probes
		if slices.Contains(probes, health.ProbeImagePull) == proven || !slices.Contains(probes, health.ProbeResolver) {
			t.Errorf("proven %t: got probes %v", proven, probes)
		}
	}
}

func TestCAPhaseStartsNoTrial(t *testing.T) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", ConfigHash: "hash", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA}
	earlier := nodeops.Trial{Rollout: "earlier", Goal: "earlier"}

	got := steps.Next(steps.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), State: nodeops.State{History: nodeops.History{Trial: earlier}},
		Granted: nodeops.OperationID(work, nodeops.History{}), Assessment: nodeops.Assessment{Work: work},
	}).State

	if got.Record.Step != nodeops.StepTry || got.Record.Trial != nil || got.History.Trial.Rollout != "earlier" {
		t.Errorf("step %q, trial %+v", got.Record.Step, got.History.Trial)
	}
}

func TestUrgentWorkUsesTryModeOnlyToRevertNetworkSettings(t *testing.T) {
	revert, network := purpose(nodeops.PurposeUrgentRevert), impact(nodeops.ImpactNetwork)

	transitions{
		"a revert of the network":    {"Revert", []event{revert, network}, "Try Try()", ""},
		"another revert":             {"Revert", []event{revert}, "Revert Revert()", ""},
		"a take-back of the network": {"Revert", []event{purpose(nodeops.PurposeUrgentTakeBack), network}, "Revert Revert()", ""},
	}.check(t, changeAt)
}

func TestOperationYieldsToWorkThatGoesBack(t *testing.T) {
	takeBack, revert := needsNext(nodeops.PurposeTakeBack), needsNext(nodeops.PurposeRevert)
	broken, drained := all(persisted, unhealthy), impact(nodeops.ImpactReboot)
	goingBack := purpose(nodeops.PurposeUrgentTakeBack)
	cordoned := func(o *steps.Operation) { o.State.Record.Cordoned = true }
	sameWork := func(o *steps.Operation) { o.Assessment.Work.Purpose = nodeops.PurposeTakeBack }

	transitions{
		"a live change ends":                {"Verify", []event{broken, takeBack}, "", ""},
		"a drained node stays drained":      {"Verify", []event{broken, drained, takeBack}, "Revert", ""},
		"an ordinary revert waits":          {"Verify", []event{broken, drained, revert}, "Verify", ""},
		"an urgent revert does not":         {"Verify", []event{broken, drained, revert, urgently}, "Revert", ""},
		"urgent work gets time to recover":  {"Recover", []event{broken, goingBack, takeBack}, "Recover", ""},
		"the uncordon precedes other work":  {"Restore", []event{drained, takeBack}, "Restore Restore()", ""},
		"the next urgent stage precedes it": {"Restore", []event{goingBack, cordoned, takeBack, urgently}, "Revert", ""},
		"the same stage is not repeated":    {"Restore", []event{goingBack, cordoned, sameWork, urgently}, "Restore Restore()", ""},
		"it is after the retry delay":       {"Restore", []event{goingBack, cordoned, sameWork, urgently, late}, "Revert", ""},
		"workloads delay no urgent revert":  {"AwaitWorkloads", []event{suffers(starting(web)), revert, urgently}, "", ""},
	}.check(t, changeAt)
}

func TestUrgentRevertCountsAsARepairIfTheNodeWasFailing(t *testing.T) {
	for name, test := range map[string]struct {
		events  []event
		symptom string
		want    bool
	}{
		"the node was failing":            {[]event{persisted}, "node", true},
		"another member was failing":      {[]event{persisted}, "etcd member of cp2", false},
		"it recovered without the revert": {nil, "node", false},
	} {
		o := changeAt(nodeops.StepRecover, all(test.events...), purpose(nodeops.PurposeUrgentRevert), healthyAfter(0))
		o.State.History.Trial.Failing = []string{test.symptom}

		check.EqualIn(t, name, test.want, steps.Next(*o).State.History.Trial.Repaired)
	}
}

func TestLastGoodConfigIsKeptBeforeTheFirstStageIsApplied(t *testing.T) {
	for action, want := range map[steps.Action]bool{steps.Try{}: true, steps.Reboot{}: true, steps.Drain{}: false} {
		o := changeAt(nodeops.StepApply)
		d := steps.Decision{State: o.State, Action: action}
		check.EqualIn(t, nameOf(action), want, o.Keeps(d))

		persisted(o)
		check.EqualIn(t, nameOf(action)+" in a later stage", false, o.Keeps(d))
	}
}
