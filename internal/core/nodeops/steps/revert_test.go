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
