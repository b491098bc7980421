// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestChangeCanBeTakenBackOnlyOnceAndNeverIfItIsFinal(t *testing.T) {
	check.EqualIn(t, "a change", true, nodeops.Trial{Rollout: "r"}.Reversible())
	check.EqualIn(t, "no change", false, nodeops.Trial{}.Reversible())
	check.EqualIn(t, "final, as a repair is", false, nodeops.Trial{Rollout: "r", NeverUndone: true}.Reversible())
	check.EqualIn(t, "taken back", false, nodeops.Trial{Rollout: "r", TakenBack: true}.Reversible())
}

func TestChangeThatCannotHarmWorkloadsIsWatchedOnlyIfTheUserSetsThePeriod(t *testing.T) {
	timing := nodeops.Timing{Watch: time.Minute}
	contained := &nodeops.Trial{LowRisk: true} // a watched change can still be taken back
	check.EqualIn(t, "a contained change", 0, timing.WatchPeriod(contained))
	check.EqualIn(t, "any other change", time.Minute, timing.WatchPeriod(&nodeops.Trial{}))

	timing.WatchAll = true // the user has set the period
	check.Equal(t, time.Minute, timing.WatchPeriod(contained))
}

// An investigation tests whether a change has caused a symptom. It undoes the change, and then applies it again (phase
// Repeated). For each phase, raised is the expected result of Started, untested that of AwaitsComparison, and repeats
// that of Repeats. An investigation without a key concerns the node, and never repeats work.
func TestInvestigationAwaitsItsComparisonUntilTheChangeIsUndoneAndThenRepeatsOnlyItsOwnWork(t *testing.T) {
	for phase, want := range map[nodeops.InvestigationPhase]struct{ raised, untested, repeats bool }{
		"":                              {},
		nodeops.InvestigationUndoing:    {raised: true, untested: true},
		nodeops.InvestigationTakingBack: {raised: true, untested: true},
		nodeops.InvestigationUndone:     {raised: true},
		nodeops.InvestigationRepeated:   {raised: true, repeats: true},
	} {
		t.Run(fmt.Sprint(phase), func(t *testing.T) {
			work := &nodeops.Work{Key: "own"}
			aboutWork := nodeops.Investigation{Phase: phase, Key: work.Key}
			aboutNode := nodeops.Investigation{Phase: phase}

			check.EqualIn(t, string(phase), want.repeats, aboutWork.Repeats(work))
			check.EqualIn(t, string(phase), false, aboutNode.Repeats(work))

			for _, d := range []nodeops.Investigation{aboutWork, aboutNode} {
				check.EqualIn(t, string(phase), want.raised, d.Started())
				check.EqualIn(t, string(phase), want.untested, d.AwaitsComparison())
			}
		})
	}
}

// A provider may reclaim an interruptible node at any time, so its loss is not blamed on a change (MayBeReclaimed). The
// exception is a second loss, when the change is applied again (phase Repeated) after the node itself had failed. Each
// value is the expected result for that phase after a node failure.
func TestLostNodeIsExcusedAsReclaimedOnlyIfItIsInterruptibleAndWasNotLostWithTheChangeBefore(t *testing.T) {
	for phase, afterNodeFailure := range map[nodeops.InvestigationPhase]bool{
		"": true, nodeops.InvestigationUndoing: true, nodeops.InvestigationTakingBack: true, nodeops.InvestigationUndone: true, nodeops.InvestigationRepeated: false,
	} {
		t.Run(fmt.Sprint(phase), func(t *testing.T) {
			nodeFailed := nodeops.Investigation{Phase: phase}
			workloadFailed := nodeops.Investigation{Phase: phase, Key: "key"}

			check.EqualIn(t, "the node in "+string(phase), afterNodeFailure, nodeops.Trial{Investigation: nodeFailed, Interruptible: true}.MayBeReclaimed())
			check.EqualIn(t, "a workload in "+string(phase), true, nodeops.Trial{Investigation: workloadFailed, Interruptible: true}.MayBeReclaimed())
			check.EqualIn(t, "an ordinary node", false, nodeops.Trial{Investigation: nodeFailed}.MayBeReclaimed() || nodeops.Trial{Investigation: workloadFailed}.MayBeReclaimed())
		})
	}
}

func TestSuspectWorkloadIsRecognizedByNameWhateverItsAvailability(t *testing.T) {
	d := nodeops.Investigation{Suspects: []nodeops.Workload{{Name: "web", Available: 2}}}
	check.Equal(t, true, d.IsSuspect(nodeops.Workload{Name: "web"}))
	check.Equal(t, false, d.IsSuspect(nodeops.Workload{Name: "db"}))
}

// An application's outage may be a coincidence, so Ichor tests whether an undo ends it. That test is skipped
// (conclusive) for a DaemonSet in kube-system, a workload from the config, and a bare Pod that has ended. Stalled means
// that no pod is starting.
func TestOutageIsConclusiveOnlyForAPartOfTheNodeOrItsConfigOrForAnEndedPod(t *testing.T) {
	for name, test := range map[string]struct {
		workload            nodeops.Workload
		stalled, conclusive bool
	}{
		"a node agent":      {workload: nodeops.Workload{Kind: nodeops.KindDaemonSet, Namespace: "kube-system"}, conclusive: true},
		"another DaemonSet": {workload: nodeops.Workload{Kind: nodeops.KindDaemonSet}, stalled: true, conclusive: false},
		"an add-on":         {workload: nodeops.Workload{Kind: nodeops.KindDeployment, Namespace: "kube-system"}, stalled: true, conclusive: false},
		"a manifest":        {workload: nodeops.Workload{Kind: nodeops.KindDeployment, InManifests: true}, conclusive: true},
		"a static pod":      {workload: nodeops.Workload{Kind: nodeops.KindStaticPod}, conclusive: true},
		"an ended Pod":      {workload: nodeops.Workload{Kind: nodeops.KindPod}, stalled: true, conclusive: true},
		"an unready Pod":    {workload: nodeops.Workload{Kind: nodeops.KindPod}, conclusive: false},
		"an operator's Pod": {workload: nodeops.Workload{Kind: nodeops.KindPod, Operator: "pg"}, stalled: true, conclusive: false},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.conclusive, nodeops.Outage{Workload: test.workload, Stalled: test.stalled, MayBeFromOperation: true}.NeedsNoInvestigation())
			check.EqualIn(t, name+", which the operation cannot explain", false, nodeops.Outage{Workload: test.workload, Stalled: test.stalled}.NeedsNoInvestigation())
		})
	}
}

// Worst returns the first outage in which no pod is starting (Stalled), or else the first of all. Each case passes the
// first count outages of the list.
func TestFirstStalledOutageIsTheWorst(t *testing.T) {
	outages := nodeops.Outages{{Cause: "a"}, {Cause: "b"}, {Cause: "c", Stalled: true}, {Cause: "d", Stalled: true}}

	for count, worstOfTheFirst := range map[int]string{0: "", 1: "a", 2: "a", 3: "c", 4: "c"} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			worst, found := outages[:count].Worst()
			check.Equal(t, worstOfTheFirst, worst.Cause)
			check.Equal(t, count > 0, found)
		})
	}
}

// Busy is true at the steps in which an operation checks the node's health itself, such as Try and Recover. It is false
// at the later steps, and for a stuck or idle Machine.
func TestMachineIsBusyWhileItsOperationEvaluatesItsHealth(t *testing.T) {
	for step, want := range map[nodeops.Step]bool{
		nodeops.StepTry: true, nodeops.StepRecover: true, nodeops.StepSync: false, nodeops.StepRestore: false, nodeops.StepAfterHook: false,
		nodeops.StepRetest: false, nodeops.StepCompare: false, nodeops.StepHeal: false, nodeops.StepCanaryAfter: false, nodeops.StepWorkloads: false,
	} {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			m := nodeops.Machine{State: nodeops.State{Record: nodeops.Record{ID: "id", Step: step}}}
			check.EqualIn(t, string(step), want, m.Busy())

			m.State.Record.Stuck = true
			check.EqualIn(t, string(step)+", stuck", false, m.Busy())
		})
	}

	check.EqualIn(t, "idle", false, new(nodeops.Machine).Busy())
}
