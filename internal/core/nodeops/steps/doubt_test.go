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
	web = nodeops.Workload{Kind: nodeops.KindDeployment, Namespace: "shop", Name: "web", Available: 2}
	db  = nodeops.Workload{Kind: nodeops.KindStatefulSet, Namespace: "shop", Name: "db", Available: 1}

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

func starting(w nodeops.Workload) nodeops.Outage { return nodeops.Outage{Workload: w, Blamed: true} }

func stalled(w nodeops.Workload) nodeops.Outage {
	return nodeops.Outage{Workload: w, Cause: "it is stalled", Blamed: true, Stalled: true}
}

// rollOut grants the work until no further attempt is due.
func rollOut(g Gomega, work nodeops.Work, world func(*busyNode)) *busyNode {
	n := &busyNode{canaryNode: newCanaryNode(work)}
	n.Settings.Canary = nodeops.CanarySettings{}
	n.before = func(*canaryNode) {
		n.Workloads, n.Outages, n.Health, n.Unreachable = nil, nil, nil, ""
		if n.Reads().Has(steps.ReadsWorkloads) {
			n.Workloads = []nodeops.Workload{web, db, cni}
		}

		world(n)
	}

	for n.attempt == 0 || n.attempt < 5 && n.State.History.Trial.Doubt.Phase == nodeops.DoubtUndone {
		n.attempt++
		n.Granted = nodeops.OperationID(work, n.State.History)
		n.run(g)
	}

	return n
}

func TestChangeIsBlamedOnlyIfTheSymptomFollowsIt(t *testing.T) {
	const always = true

	lostIf := func(n *busyNode, lost bool) {
		if lost && n.State.Record.Step == nodeops.StepTry {
			n.Unreachable = "the node is unreachable"
		}
	}
	interrupted := func(step nodeops.Step, by func(*busyNode)) func(*busyNode) {
		return func(n *busyNode) {
			n.failIf(always, starting(web))

			if n.State.Record.Step == step {
				by(n)
			}
		}
	}
	withdraw := func(n *busyNode) { n.Assessment.Goals[nodeops.KindConfig] = "other" }
	abort := func(n *busyNode) { n.State.Abort = true }

	for name, test := range map[string]struct {
		given       func(*busyNode)
		attempts    int
		outcome     string
		changeStays bool
		warning     string
	}{
		"a pod is back in time": {given: func(n *busyNode) { n.failIf(n.inFirstSeconds(30), starting(web)) }, attempts: 1, outcome: "Succeeded", changeStays: true},
		"pods take turns": {given: func(n *busyNode) {
			n.failIf(n.inFirstSeconds(30), starting(web))
			n.failIf(!n.inFirstSeconds(30), starting(db))
		}, attempts: 1, outcome: "Succeeded", changeStays: true},
		"a pod is slow in both attempts": {given: func(n *busyNode) { n.failIf(n.inFirstSeconds(200), starting(web)) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"a pod is stalled once":          {given: func(n *busyNode) { n.failIf(n.attempt == 1 && n.inFirstSeconds(30), stalled(web)) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"a pod follows the change":       {given: func(n *busyNode) { n.failIf(n.changed(), starting(web)) }, attempts: 2, outcome: "Failed"},
		"an edit is no excuse":           {given: func(n *busyNode) { n.failIf(n.changed(), nodeops.Outage{Workload: web}) }, attempts: 2, outcome: "Failed"},
		"the symptom returns later": {
			given: func(n *busyNode) { n.failIf(n.changed() && (n.attempt == 1 || !n.inFirstSeconds(25)), stalled(web)) }, attempts: 2, outcome: "Failed",
		},
		"another node has passed meanwhile": {given: func(n *busyNode) {
			if n.attempt == 2 {
				n.Proven, n.Workloads = true, nil
			}

			n.failIf(n.changed(), stalled(web))
		}, attempts: 2, outcome: "Failed"},
		"a suspect cannot be read without the change": {given: func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))
			n.failIf(!n.changed(), nodeops.UnreadOutage(web))
		}, attempts: 2, outcome: "Failed"},
		"a pod fails without the change too": {
			given: func(n *busyNode) { n.failIf(n.attempt == 1, stalled(web)) }, attempts: 2, outcome: "Abandoned", changeStays: true,
			warning: "Deployment shop/web is not available: it is stalled",
		},
		"another pod fails in the second attempt": {given: func(n *busyNode) {
			n.failIf(n.attempt == 1 && n.changed(), stalled(web))
			n.failIf(n.attempt == 2, stalled(db))
		}, attempts: 2, outcome: "Abandoned", changeStays: true, warning: "StatefulSet shop/db is not available: it is stalled"},
		"a node agent fails too": {given: func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))
			n.failIf(n.changed(), starting(cni))
		}, attempts: 1, outcome: "Failed"},
		"a probe fails too": {given: func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))

			if n.changed() && !n.inFirstSeconds(10) {
				n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "no response"}}
			}
		}, attempts: 1, outcome: "Failed"},

		"a node is lost":                      {given: func(n *busyNode) { lostIf(n, always) }, attempts: 1, outcome: "Failed"},
		"an interruptible node is lost once":  {given: func(n *busyNode) { n.Interruptible = true; lostIf(n, n.attempt == 1) }, attempts: 2, outcome: "Succeeded", changeStays: true},
		"an interruptible node is lost twice": {given: func(n *busyNode) { n.Interruptible = true; lostIf(n, always) }, attempts: 2, outcome: "Failed"},
		"its node agent fails":                {given: func(n *busyNode) { n.Interruptible = true; n.failIf(n.changed(), stalled(cni)) }, attempts: 1, outcome: "Failed"},

		"the patch is deleted in try mode":     {given: interrupted(nodeops.StepTry, withdraw), attempts: 1, outcome: "Abandoned"},
		"the patch is deleted during the test": {given: interrupted(nodeops.StepCompare, withdraw), attempts: 1, outcome: "Abandoned"},
		"the user insists during the test":     {given: interrupted(nodeops.StepCompare, func(n *busyNode) { n.Verdict.Insisted = true }), attempts: 1, outcome: "Abandoned"},
		"the user aborts before the test":      {given: interrupted(nodeops.StepRecover, abort), attempts: 1, outcome: "Failed"},
		"the user aborts the test":             {given: interrupted(nodeops.StepCompare, abort), attempts: 1, outcome: "Failed"},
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

func TestLostInterruptibleNodeReleasesItsLease(t *testing.T) {
	for name, test := range map[string]struct {
		interruptible bool
		phase         nodeops.DoubtPhase
		unreachable   string
		after         time.Duration
		want          nodeops.Step
	}{
		"reclaimed":             {interruptible: true, phase: nodeops.DoubtUndoing, unreachable: "gone", after: 61 * time.Second, want: nodeops.StepEnd},
		"Talos may yet undo it": {interruptible: true, phase: nodeops.DoubtUndoing, unreachable: "gone", after: time.Minute, want: nodeops.StepUndo},
		"it has returned":       {interruptible: true, phase: nodeops.DoubtUndoing, after: time.Hour, want: nodeops.StepRecover},
		"the change has failed": {interruptible: true, phase: nodeops.DoubtRepeated, unreachable: "gone", after: time.Hour, want: nodeops.StepUndo},
		"an ordinary node":      {phase: nodeops.DoubtUndoing, unreachable: "gone", after: time.Hour, want: nodeops.StepUndo},
	} {
		o := upgradeAt(nodeops.StepUndo)
		o.State.Record.Work, o.Unreachable, o.Now = sysctlChange, test.unreachable, now.Add(test.after)
		o.State.History.Trial = nodeops.Trial{Interruptible: test.interruptible, Doubt: nodeops.Doubt{Phase: test.phase}}

		check.EqualIn(t, name, test.want, steps.Next(*o).State.Record.Step)
	}
}

func TestSuspectedChangeIsTakenBackForAComparisonAndFailsWithoutOne(t *testing.T) {
	type result struct {
		Step              nodeops.Step
		Phase             nodeops.DoubtPhase
		Failed, TakenBack bool
	}

	inDoubt := func(o *steps.Operation) {
		o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: upgrade.Goal, Doubt: nodeops.Doubt{Phase: nodeops.DoubtTakingBack}}
	}

	ordered := func(o *steps.Operation) { o.State.History.Trial.Doubt, o.Orders.Doubt = nodeops.Doubt{}, "not ready" }
	takenBack := func(o *steps.Operation) { o.Assessment.TakenBack = true }
	inPart := func(o *steps.Operation) { o.Assessment.Irreversible = "a volume" }
	final := func(o *steps.Operation) { o.State.History.Trial.Final = true }
	otherGoal := func(o *steps.Operation) { o.State.History.Trial.Goal = "other" }

	for name, test := range map[string]struct {
		step  nodeops.Step
		given event
		want  result
	}{
		"the watch orders it":        {step: idle, given: ordered, want: result{Phase: nodeops.DoubtTakingBack}},
		"the change is final":        {step: idle, given: all(ordered, final), want: result{}},
		"it waits for its take-back": {step: idle, want: result{Phase: nodeops.DoubtTakingBack}},
		"it is back":                 {step: nodeops.StepHeal, given: takenBack, want: result{Step: nodeops.StepCompare, Phase: nodeops.DoubtTakingBack}},
		"another stage follows":      {step: nodeops.StepHeal, want: result{Phase: nodeops.DoubtTakingBack}},
		"a part stays":               {step: nodeops.StepHeal, given: all(takenBack, inPart), want: result{Phase: nodeops.DoubtTakingBack}},
		"other work ends":            {step: nodeops.StepHeal, given: all(takenBack, otherGoal), want: result{Phase: nodeops.DoubtTakingBack}},
		"it was not tested":          {step: idle, given: takenBack, want: result{Phase: nodeops.DoubtTakingBack, Failed: true, TakenBack: true}},
		"another node has failed":    {step: idle, given: all(takenBack, rolloutFailed), want: result{Phase: nodeops.DoubtTakingBack, TakenBack: true}},
		"the test ends":              {step: nodeops.StepCompare, given: takenBack, want: result{Phase: nodeops.DoubtUndone, TakenBack: true}},
		"the test is moot":           {step: nodeops.StepCompare, given: all(takenBack, rolloutFailed), want: result{Phase: nodeops.DoubtTakingBack}},
	} {
		s := steps.Next(*upgradeAt(test.step, withoutLease, inDoubt, test.given)).State

		check.EqualIn(t, name, test.want, result{Step: s.Record.Step, Phase: s.History.Trial.Doubt.Phase, Failed: s.Failed(), TakenBack: s.History.Trial.TakenBack})
	}
}

func TestDoubtLastsOnlyForTheSecondAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		goal                    string
		phase                   nodeops.DoubtPhase
		takenBack, staysInDoubt bool
	}{
		"the second attempt":  {goal: "goal", phase: nodeops.DoubtUndone, takenBack: true, staysInDoubt: true},
		"its next stage":      {goal: "goal", phase: nodeops.DoubtRepeated, staysInDoubt: true},
		"a retry by the user": {goal: "goal", phase: nodeops.DoubtRepeated, takenBack: true, staysInDoubt: false},
		"an aborted test":     {goal: "goal", phase: nodeops.DoubtUndoing, staysInDoubt: false},
		"another change":      {goal: "other", phase: nodeops.DoubtUndone, staysInDoubt: false},
	} {
		n := newCanaryNode(kubeletChange)
		n.State.History.Trial = nodeops.Trial{Goal: test.goal, Time: now, TakenBack: test.takenBack, Contained: true, Doubt: nodeops.Doubt{Phase: test.phase}}

		trial := steps.Next(n.Operation).State.Record.Trial
		check.EqualIn(t, name, test.staysInDoubt, trial.Doubt.Phase == nodeops.DoubtRepeated)
		check.EqualIn(t, name, false, trial.Contained)
	}
}
