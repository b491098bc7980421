// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestTrialIsReversibleUntilItIsFinalOrTakenBack(t *testing.T) {
	check.EqualIn(t, "a change", true, nodeops.Trial{Rollout: "r"}.Reversible())
	check.EqualIn(t, "no change", false, nodeops.Trial{}.Reversible())
	check.EqualIn(t, "final", false, nodeops.Trial{Rollout: "r", Final: true}.Reversible())
	check.EqualIn(t, "taken back", false, nodeops.Trial{Rollout: "r", TakenBack: true}.Reversible())
}

func TestContainedChangeIsWatchedOnlyOnRequest(t *testing.T) {
	timing, label := nodeops.Timing{Watch: time.Minute}, &nodeops.Trial{Contained: true}
	check.Equal(t, 0, timing.WatchPeriod(label))
	check.Equal(t, time.Minute, timing.WatchPeriod(&nodeops.Trial{}))

	timing.WatchAll = true
	check.Equal(t, time.Minute, timing.WatchPeriod(label))
}

func TestPhasesOfADoubt(t *testing.T) {
	for _, test := range []struct {
		phase                                nodeops.DoubtPhase
		key                                  string
		raised, untested, repeats, reclaimed bool
	}{
		{"", "", false, false, false, true},
		{nodeops.DoubtUndoing, "key", true, true, false, true},
		{nodeops.DoubtTakingBack, "", true, true, false, true},
		{nodeops.DoubtUndone, "key", true, false, false, true},
		{nodeops.DoubtRepeated, "key", true, false, true, true},
		{nodeops.DoubtRepeated, "", true, false, false, false},
	} {
		d := nodeops.Doubt{Phase: test.phase, Key: test.key}

		check.EqualIn(t, string(test.phase), []bool{test.raised, test.untested, test.repeats, test.reclaimed, false}, []bool{
			d.Raised(), d.Untested(), d.Repeats(&nodeops.Work{Key: "key"}),
			nodeops.Trial{Doubt: d, Interruptible: true}.MayBeReclaimed(), nodeops.Trial{Doubt: d}.MayBeReclaimed(),
		})
	}

	d := nodeops.Doubt{Suspects: []nodeops.Workload{{Name: "web", Available: 2}}}
	check.Equal(t, true, d.IsSuspect(nodeops.Workload{Name: "web"}))
	check.Equal(t, false, d.IsSuspect(nodeops.Workload{Name: "db"}))
}

func TestOutageOfAnApplicationIsNotConclusive(t *testing.T) {
	for name, test := range map[string]struct {
		workload      nodeops.Workload
		stalled, want bool
	}{
		"a node agent":      {nodeops.Workload{Kind: nodeops.KindDaemonSet, Namespace: "kube-system"}, false, true},
		"another DaemonSet": {nodeops.Workload{Kind: nodeops.KindDaemonSet}, true, false},
		"an add-on":         {nodeops.Workload{Kind: nodeops.KindDeployment, Namespace: "kube-system"}, true, false},
		"a manifest":        {nodeops.Workload{Kind: nodeops.KindDeployment, InManifests: true}, false, true},
		"a static pod":      {nodeops.Workload{Kind: nodeops.KindStaticPod}, false, true},
		"an ended Pod":      {nodeops.Workload{Kind: nodeops.KindPod}, true, true},
		"an unready Pod":    {nodeops.Workload{Kind: nodeops.KindPod}, false, false},
		"an operator's Pod": {nodeops.Workload{Kind: nodeops.KindPod, Operator: "pg"}, true, false},
	} {
		check.EqualIn(t, name, test.want, nodeops.Outage{Workload: test.workload, Stalled: test.stalled, Blamed: true}.Conclusive())
		check.EqualIn(t, name, false, nodeops.Outage{Workload: test.workload, Stalled: test.stalled}.Conclusive())
	}
}

func TestFirstStalledOutageIsTheWorst(t *testing.T) {
	outages := nodeops.Outages{{Cause: "a"}, {Cause: "b"}, {Cause: "c", Stalled: true}, {Cause: "d", Stalled: true}}

	for count, want := range []string{"", "a", "a", "c", "c"} {
		worst, found := outages[:count].Worst()
		check.Equal(t, want, worst.Cause)
		check.Equal(t, count > 0, found)
	}
}

func TestMachineIsBusyWhileItsOperationJudgesItsHealth(t *testing.T) {
	for step, want := range map[nodeops.Step]bool{
		nodeops.StepTry: true, nodeops.StepRecover: true, nodeops.StepSync: false, nodeops.StepRestore: false, nodeops.StepAfterHook: false,
		nodeops.StepRetest: false, nodeops.StepCompare: false, nodeops.StepHeal: false, nodeops.StepCanaryAfter: false, nodeops.StepWorkloads: false,
	} {
		m := nodeops.Machine{State: nodeops.State{Record: nodeops.Record{ID: "id", Step: step}}}
		check.EqualIn(t, string(step), want, m.Busy())

		m.State.Record.Stuck = true
		check.EqualIn(t, string(step), false, m.Busy())
	}

	check.EqualIn(t, "idle", false, new(nodeops.Machine).Busy())
}
