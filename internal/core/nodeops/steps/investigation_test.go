// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var (
	webApp = nodeops.Workload{Kind: nodeops.KindDeployment, Namespace: "shop", Name: "web", Available: 2}
	dbApp  = nodeops.Workload{Kind: nodeops.KindStatefulSet, Namespace: "shop", Name: "db", Available: 1}

	sysctlChange = func() nodeops.Work { w := kubeletChange; w.Impact = nodeops.ImpactLight; return w }()
)

// busyNode is a worker with the applications web and db.
type busyNode struct {
	*canaryNode

	attempt int
}

func (n *busyNode) changed() bool { return string(n.Node.Active) == newConfig }

// inFirstSeconds reports whether the node has been trying the change for less than some seconds.
func (n *busyNode) inFirstSeconds(seconds int) bool {
	return n.State.Record.Step == nodeops.StepTry && n.Now.Sub(n.State.Record.Since) < time.Duration(seconds)*time.Second
}

func (n *busyNode) failIf(fails bool, outage nodeops.Outage) {
	if fails && n.Reads().Has(steps.ReadsOutages) && slices.Contains(n.State.Record.Workloads, outage.Workload) {
		n.Outages = append(n.Outages, outage)
	}
}

func startingOnNode(w nodeops.Workload) nodeops.Outage {
	return nodeops.Outage{Workload: w, MayBeFromOperation: true}
}

func downElsewhere(w nodeops.Workload) nodeops.Outage { return nodeops.Outage{Workload: w} }

func cannotStartOnNode(w nodeops.Workload) nodeops.Outage {
	return nodeops.Outage{Workload: w, Cause: "it is stalled", MayBeFromOperation: true, Stalled: true}
}

// rollOut grants the work until no further attempt is due.
func rollOut(g Gomega, work nodeops.Work, world func(*busyNode)) *busyNode {
	n := &busyNode{canaryNode: newCanaryNode(work)}
	n.Settings.Canary = nodeops.CanarySettings{}
	n.eachDecision = func(*canaryNode) {
		n.Workloads = nil
		n.Outages = nil
		n.Health = nil
		n.Unreachable = ""
		if n.Reads().Has(steps.ReadsWorkloads) {
			n.Workloads = []nodeops.Workload{webApp, dbApp, cniDaemonSet}
		}

		world(n)
	}

	for n.attempt == 0 || (n.attempt < 5 && n.State.History.Trial.Investigation.Phase == nodeops.InvestigationUndone) {
		n.attempt++
		n.GrantedID = nodeops.OperationID(work, n.State.History)
		n.run(g)
	}

	return n
}

// An application can fail, or an interruptible (spot) node be lost, by coincidence. Ichor therefore undoes the change
// for a comparison, and fails it only if the problem returns in a second attempt. Other harm fails it at once. The
// attempts last 1 and 5 minutes, and given runs throughout to simulate outages. "Abandoned" is neither success nor
// failure.
func TestChangeIsBlamedForAnApplicationOutageThatItMayHaveCausedTwice(t *testing.T) {
	const always = true

	unreachableInTryIf := func(n *busyNode, lost bool) {
		if lost && n.State.Record.Step == nodeops.StepTry {
			n.Unreachable = "the node is unreachable"
		}
	}
	whileAppIsDownAt := func(step nodeops.Step, by func(*busyNode)) func(*busyNode) {
		return func(n *busyNode) {
			n.failIf(always, startingOnNode(webApp))

			if n.State.Record.Step == step {
				by(n)
			}
		}
	}
	deletePatch := func(n *busyNode) { configCorrected(&n.Operation) }
	abort := func(n *busyNode) { n.State.Abort = true }

	for name, test := range map[string]struct {
		given       func(*busyNode)
		attempts    int
		outcome     string
		changeStays bool
		warning     string
	}{
		"a pod is back in time": {given: func(n *busyNode) { n.failIf(n.inFirstSeconds(30), startingOnNode(webApp)) }, attempts: 1, outcome: "Succeeded", changeStays: true},
		"pods take turns": {given: func(n *busyNode) {
			n.failIf(n.inFirstSeconds(30), startingOnNode(webApp))
			n.failIf(!n.inFirstSeconds(30), startingOnNode(dbApp))
		}, attempts: 1, outcome: "Succeeded", changeStays: true},
		"a pod is slow in both attempts":   {given: func(n *busyNode) { n.failIf(n.inFirstSeconds(200), startingOnNode(webApp)) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"a pod is stalled once":            {given: func(n *busyNode) { n.failIf(n.attempt == 1 && n.inFirstSeconds(30), cannotStartOnNode(webApp)) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"a pod follows the change":         {given: func(n *busyNode) { n.failIf(n.changed(), startingOnNode(webApp)) }, attempts: 2, outcome: "Failed"},
		"an unexplained outage follows it": {given: func(n *busyNode) { n.failIf(n.changed(), downElsewhere(webApp)) }, attempts: 2, outcome: "Failed"},
		"the symptom returns later": {
			given: func(n *busyNode) {
				n.failIf(n.changed() && (n.attempt == 1 || !n.inFirstSeconds(25)), cannotStartOnNode(webApp))
			}, attempts: 2, outcome: "Failed",
		},
		"another node has passed meanwhile": {given: func(n *busyNode) {
			if n.attempt == 2 {
				n.Proven = true
				n.Workloads = nil
			}

			n.failIf(n.changed(), cannotStartOnNode(webApp))
		}, attempts: 2, outcome: "Failed"},
		"an unreadable workload stays a suspect": {given: func(n *busyNode) {
			n.failIf(n.changed(), cannotStartOnNode(webApp))
			n.failIf(!n.changed(), nodeops.UnreadOutage(webApp))
		}, attempts: 2, outcome: "Failed"},
		"a pod fails without the change too": {
			given: func(n *busyNode) { n.failIf(n.attempt == 1, cannotStartOnNode(webApp)) }, attempts: 2, outcome: "Abandoned", changeStays: true,
			warning: "Deployment shop/web is not available: it is stalled",
		},
		"another pod fails in the second attempt": {given: func(n *busyNode) {
			n.failIf(n.attempt == 1 && n.changed(), cannotStartOnNode(webApp))
			n.failIf(n.attempt == 2, cannotStartOnNode(dbApp))
		}, attempts: 2, outcome: "Abandoned", changeStays: true, warning: "StatefulSet shop/db is not available: it is stalled"},
		"a node agent fails too": {given: func(n *busyNode) {
			n.failIf(n.changed(), cannotStartOnNode(webApp))
			n.failIf(n.changed(), startingOnNode(cniDaemonSet))
		}, attempts: 1, outcome: "Failed"},
		"a probe fails too": {given: func(n *busyNode) {
			n.failIf(n.changed(), cannotStartOnNode(webApp))

			if n.changed() && !n.inFirstSeconds(10) {
				n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "no response"}}
			}
		}, attempts: 1, outcome: "Failed"},

		"a node is lost":                      {given: func(n *busyNode) { unreachableInTryIf(n, always) }, attempts: 1, outcome: "Failed"},
		"an interruptible node is lost once":  {given: func(n *busyNode) { n.Interruptible = true; unreachableInTryIf(n, n.attempt == 1) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"an interruptible node is lost twice": {given: func(n *busyNode) { n.Interruptible = true; unreachableInTryIf(n, always) }, attempts: 2, outcome: "Failed"},
		"an interruptible node's agent fails": {given: func(n *busyNode) { n.Interruptible = true; n.failIf(n.changed(), cannotStartOnNode(cniDaemonSet)) }, attempts: 1, outcome: "Failed"},

		"the patch is deleted in try mode":       {given: whileAppIsDownAt(nodeops.StepTry, deletePatch), attempts: 1, outcome: "Abandoned"},
		"the patch is deleted in the comparison": {given: whileAppIsDownAt(nodeops.StepCompare, deletePatch), attempts: 1, outcome: "Abandoned"},
		"the user insists in the comparison":     {given: whileAppIsDownAt(nodeops.StepCompare, func(n *busyNode) { n.Verdict.Insisted = true }), attempts: 1, outcome: "Abandoned"},
		"the user aborts before the comparison":  {given: whileAppIsDownAt(nodeops.StepRecover, abort), attempts: 1, outcome: "Failed"},
		"the user aborts the comparison":         {given: whileAppIsDownAt(nodeops.StepCompare, abort), attempts: 1, outcome: "Failed"},
	} {
		t.Run(name, func(t *testing.T) {
			n := rollOut(NewWithT(t), sysctlChange, test.given)

			check.Equal(t, test.attempts, n.attempt)
			check.Equal(t, test.outcome, n.State.Outcome(sysctlChange))
			check.Equal(t, test.changeStays, n.changed())
			check.Equal(t, test.warning, n.State.History.Warnings())
		})
	}
}

// Ichor is undoing a change to test whether it made the node unreachable. Talos undoes it by itself after the try
// timeout, so an interruptible node that is still gone then was probably reclaimed by its provider, and the operation
// ends (idle). For an ordinary node, or after a second failure, it keeps waiting at step Undo.
func TestUndoOfAnInvestigatedChangeEndsOnceAnInterruptibleNodeIsUnreachableForTheTryTimeout(t *testing.T) {
	interruptible := func(o *steps.Operation) { o.State.History.Trial.Interruptible = true }
	investigation := func(phase nodeops.InvestigationPhase) event {
		return func(o *steps.Operation) {
			o.State.Record.Work = sysctlChange
			o.State.History.Trial.Investigation.Phase = phase
		}
	}
	investigated := investigation(nodeops.InvestigationUndoing)
	failedAgain := investigation(nodeops.InvestigationRepeated)
	gone := func(o *steps.Operation) { o.Unreachable = "gone" }
	tryTimeout := nodeops.DefaultTiming().TryTimeout

	for name, test := range map[string]struct {
		given event
		next  nodeops.Step
	}{
		"reclaimed":               {given: all(interruptible, investigated, gone, after(tryTimeout+time.Second)), next: idle},
		"Talos may yet undo it":   {given: all(interruptible, investigated, gone, after(tryTimeout)), next: nodeops.StepUndo},
		"it has returned":         {given: all(interruptible, investigated, pastDeadline), next: nodeops.StepRecover},
		"it failed a second time": {given: all(interruptible, failedAgain, gone, pastDeadline), next: nodeops.StepUndo},
		"an ordinary node":        {given: all(investigated, gone, pastDeadline), next: nodeops.StepUndo},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.next, steps.Next(*upgradeAt(nodeops.StepUndo, test.given)).State.Record.Step)
		})
	}
}

// An investigation tests whether a change has caused a symptom. The node gets its last good config back (phase
// TakingBack), and step Compare observes it without the change (then phase Undone). Each case starts in phase
// TakingBack. Heal is the last step of the take-back's operation.
func TestInvestigatedChangeIsTakenBackToCompareTheNodeWithoutItAndFailsIfThatIsImpossible(t *testing.T) {
	type result struct {
		Step                    nodeops.Step               // empty if the Machine is idle
		Phase                   nodeops.InvestigationPhase // empty without an investigation
		Failed, RecordsTakeBack bool
	}

	investigated := func(o *steps.Operation) {
		o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: upgrade.Goal, Investigation: nodeops.Investigation{Phase: nodeops.InvestigationTakingBack}}
	}

	onlyOrdered := func(o *steps.Operation) {
		o.State.History.Trial.Investigation = nodeops.Investigation{}
		o.Orders.ToInvestigate = "not ready"
	}
	nodeWentBack := func(o *steps.Operation) { o.Assessment.TakenBack = true }
	inPart := func(o *steps.Operation) { o.Assessment.Irreversible = "a volume" }  // so no comparison is possible
	final := func(o *steps.Operation) { o.State.History.Trial.NeverUndone = true } // a repair, which is never taken back
	otherGoal := func(o *steps.Operation) { o.State.History.Trial.Goal = "other" }

	for name, test := range map[string]struct {
		step  nodeops.Step
		given event
		want  result
	}{
		"the watch orders one":          {step: idle, given: onlyOrdered, want: result{Phase: nodeops.InvestigationTakingBack}},
		"a final change gets none":      {step: idle, given: all(onlyOrdered, final), want: result{}},
		"it waits for its take-back":    {step: idle, want: result{Phase: nodeops.InvestigationTakingBack}},
		"the take-back ends":            {step: nodeops.StepHeal, given: nodeWentBack, want: result{Step: nodeops.StepCompare, Phase: nodeops.InvestigationTakingBack}},
		"another stage follows":         {step: nodeops.StepHeal, want: result{Phase: nodeops.InvestigationTakingBack}},
		"a part cannot be taken back":   {step: nodeops.StepHeal, given: all(nodeWentBack, inPart), want: result{Phase: nodeops.InvestigationTakingBack}},
		"other work ends":               {step: nodeops.StepHeal, given: all(nodeWentBack, otherGoal), want: result{Phase: nodeops.InvestigationTakingBack}},
		"idle, and never compared":      {step: idle, given: nodeWentBack, want: result{Phase: nodeops.InvestigationTakingBack, Failed: true, RecordsTakeBack: true}},
		"another node has failed":       {step: idle, given: all(nodeWentBack, rolloutFailed), want: result{Phase: nodeops.InvestigationTakingBack, RecordsTakeBack: true}},
		"the comparison ends":           {step: nodeops.StepCompare, given: nodeWentBack, want: result{Phase: nodeops.InvestigationUndone, RecordsTakeBack: true}},
		"a failure ends the comparison": {step: nodeops.StepCompare, given: all(nodeWentBack, rolloutFailed), want: result{Phase: nodeops.InvestigationTakingBack}},
	} {
		t.Run(name, func(t *testing.T) {
			s := steps.Next(*upgradeAt(test.step, withoutLease, investigated, test.given)).State

			check.EqualIn(t, name, test.want, result{Step: s.Record.Step, Phase: s.History.Trial.Investigation.Phase, Failed: s.Failed(), RecordsTakeBack: s.History.Trial.TakenBack})
		})
	}
}

// To test whether a change caused a symptom, Ichor undoes it (phases Undoing and Undone) and applies it again
// (Repeated). Each case starts kubeletChange on a node with such a record. The investigation continues only if this is
// the second attempt at the same change, or a later stage of that attempt.
func TestInvestigationLastsOnlyForTheSecondAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		trialGoal            nodeops.Goal
		phase                nodeops.InvestigationPhase
		takenBack, continues bool
	}{
		"the second attempt":    {trialGoal: kubeletChange.Goal, phase: nodeops.InvestigationUndone, takenBack: true, continues: true},
		"its next stage":        {trialGoal: kubeletChange.Goal, phase: nodeops.InvestigationRepeated, continues: true},
		"a retry by the user":   {trialGoal: kubeletChange.Goal, phase: nodeops.InvestigationRepeated, takenBack: true, continues: false},
		"an aborted comparison": {trialGoal: kubeletChange.Goal, phase: nodeops.InvestigationUndoing, continues: false},
		"another change":        {trialGoal: "other", phase: nodeops.InvestigationUndone, continues: false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCanaryNode(kubeletChange)
			n.State.History.Trial = nodeops.Trial{Goal: test.trialGoal, Time: now, TakenBack: test.takenBack, LowRisk: true, Investigation: nodeops.Investigation{Phase: test.phase}}

			trial := steps.Next(n.Operation).State.Record.Trial
			check.EqualIn(t, name, test.continues, trial.Investigation.Phase == nodeops.InvestigationRepeated)
			check.EqualIn(t, name+": inherits LowRisk", false, trial.LowRisk)
		})
	}
}
