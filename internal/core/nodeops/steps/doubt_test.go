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

// early reports whether the node has been trying the change for less than some seconds.
func (n *busyNode) early(seconds int) bool {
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
	const (
		proved   = "Succeeded"
		unproved = "Abandoned"
		failed   = "Failed"
	)

	lostIf := func(n *busyNode, lost bool) {
		if lost && n.State.Record.Step == nodeops.StepTry {
			n.Unreachable = "the node is unreachable"
		}
	}
	interrupted := func(step nodeops.Step, by func(*busyNode)) func(*busyNode) {
		return func(n *busyNode) {
			n.failIf(true, starting(web))

			if n.State.Record.Step == step {
				by(n)
			}
		}
	}
	withdraw := func(n *busyNode) { n.Assessment.Goals[nodeops.KindConfig] = "other" }
	abort := func(n *busyNode) { n.State.Abort = true }

	for name, test := range map[string]struct {
		world    func(*busyNode)
		attempts int
		outcome  string
		stays    bool
		warning  string
	}{
		"a pod is back in time": {func(n *busyNode) { n.failIf(n.early(30), starting(web)) }, 1, proved, true, ""},
		"pods take turns": {func(n *busyNode) {
			n.failIf(n.early(30), starting(web))
			n.failIf(!n.early(30), starting(db))
		}, 1, proved, true, ""},
		"a pod is slow in both attempts": {func(n *busyNode) { n.failIf(n.early(200), starting(web)) }, 2, proved, true, ""},
		"a pod is stalled once":          {func(n *busyNode) { n.failIf(n.attempt == 1 && n.early(30), stalled(web)) }, 2, proved, true, ""},
		"a pod follows the change":       {func(n *busyNode) { n.failIf(n.changed(), starting(web)) }, 2, failed, false, ""},
		"an edit is no excuse":           {func(n *busyNode) { n.failIf(n.changed(), nodeops.Outage{Workload: web}) }, 2, failed, false, ""},
		"the symptom returns later": {
			func(n *busyNode) { n.failIf(n.changed() && (n.attempt == 1 || !n.early(25)), stalled(web)) }, 2, failed, false, "",
		},
		"another node has passed meanwhile": {func(n *busyNode) {
			if n.attempt == 2 {
				n.Proven, n.Workloads = true, nil
			}

			n.failIf(n.changed(), stalled(web))
		}, 2, failed, false, ""},
		"a suspect cannot be read without the change": {func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))
			n.failIf(!n.changed(), nodeops.UnreadOutage(web))
		}, 2, failed, false, ""},
		"a pod fails without the change too": {
			func(n *busyNode) { n.failIf(n.attempt == 1, stalled(web)) }, 2, unproved, true,
			"Deployment shop/web is not available: it is stalled",
		},
		"another pod fails in the second attempt": {func(n *busyNode) {
			n.failIf(n.attempt == 1 && n.changed(), stalled(web))
			n.failIf(n.attempt == 2, stalled(db))
		}, 2, unproved, true, "StatefulSet shop/db is not available: it is stalled"},
		"a node agent fails too": {func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))
			n.failIf(n.changed(), starting(cni))
		}, 1, failed, false, ""},
		"a probe fails too": {func(n *busyNode) {
			n.failIf(n.changed(), stalled(web))

			if n.changed() && !n.early(10) {
				n.Health = health.Checks{{Name: health.ProbePodTraffic, Probe: true, Problem: "no response"}}
			}
		}, 1, failed, false, ""},

		"a node is lost":                      {func(n *busyNode) { lostIf(n, true) }, 1, failed, false, ""},
		"an interruptible node is lost once":  {func(n *busyNode) { n.Interruptible = true; lostIf(n, n.attempt == 1) }, 2, proved, true, ""},
		"an interruptible node is lost twice": {func(n *busyNode) { n.Interruptible = true; lostIf(n, true) }, 2, failed, false, ""},
		"its node agent fails":                {func(n *busyNode) { n.Interruptible = true; n.failIf(n.changed(), stalled(cni)) }, 1, failed, false, ""},

		"the patch is deleted in try mode":     {interrupted(nodeops.StepTry, withdraw), 1, unproved, false, ""},
		"the patch is deleted during the test": {interrupted(nodeops.StepCompare, withdraw), 1, unproved, false, ""},
		"the user insists during the test":     {interrupted(nodeops.StepCompare, func(n *busyNode) { n.Verdict.Insisted = true }), 1, unproved, false, ""},
		"the user aborts before the test":      {interrupted(nodeops.StepRecover, abort), 1, failed, false, ""},
		"the user aborts the test":             {interrupted(nodeops.StepCompare, abort), 1, failed, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := rollOut(NewWithT(t), sysctlChange, test.world)

			check.Equal(t, []any{test.attempts, test.outcome, test.stays, test.warning},
				[]any{n.attempt, n.State.Outcome(sysctlChange), n.changed(), n.State.History.Warnings()})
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
		"reclaimed":             {true, nodeops.DoubtUndoing, "gone", 61 * time.Second, nodeops.StepEnd},
		"Talos may yet undo it": {true, nodeops.DoubtUndoing, "gone", time.Minute, nodeops.StepUndo},
		"it has returned":       {true, nodeops.DoubtUndoing, "", time.Hour, nodeops.StepRecover},
		"the change has failed": {true, nodeops.DoubtRepeated, "gone", time.Hour, nodeops.StepUndo},
		"an ordinary node":      {false, nodeops.DoubtUndoing, "gone", time.Hour, nodeops.StepUndo},
	} {
		o := upgradeAt(nodeops.StepUndo)
		o.State.Record.Work, o.Unreachable, o.Now = sysctlChange, test.unreachable, now.Add(test.after)
		o.State.History.Trial = nodeops.Trial{Interruptible: test.interruptible, Doubt: nodeops.Doubt{Phase: test.phase}}

		check.EqualIn(t, name, test.want, steps.Next(*o).State.Record.Step)
	}
}

func TestConfirmedChangeInDoubtIsTestedOrStopsTheRollout(t *testing.T) {
	type result struct {
		Step              nodeops.Step
		Phase             nodeops.DoubtPhase
		Failed, TakenBack bool
	}

	const back = nodeops.DoubtTakingBack

	ordered := func(o *steps.Operation) { o.State.History.Trial.Doubt, o.Orders.Doubt = nodeops.Doubt{}, "not ready" }
	isBack := func(o *steps.Operation) { o.Assessment.TakenBack = true }
	inPart := func(o *steps.Operation) { o.Assessment.Irreversible = "a volume" }
	final := func(o *steps.Operation) { o.State.History.Trial.Final = true }
	otherGoal := func(o *steps.Operation) { o.State.History.Trial.Goal = "other" }
	rolloutFailed := func(o *steps.Operation) { o.Verdict.FailedRollouts = map[string]bool{"rollout": true} }

	for name, test := range map[string]struct {
		step   nodeops.Step
		events []event
		want   result
	}{
		"the watch orders it":        {"", []event{ordered}, result{Phase: back}},
		"the change is final":        {"", []event{ordered, final}, result{}},
		"it waits for its take-back": {"", nil, result{Phase: back}},
		"it is back":                 {nodeops.StepHeal, []event{isBack}, result{Step: nodeops.StepCompare, Phase: back}},
		"another stage follows":      {nodeops.StepHeal, nil, result{Phase: back}},
		"a part stays":               {nodeops.StepHeal, []event{isBack, inPart}, result{Phase: back}},
		"other work ends":            {nodeops.StepHeal, []event{isBack, otherGoal}, result{Phase: back}},
		"it was not tested":          {"", []event{isBack}, result{Phase: back, Failed: true, TakenBack: true}},
		"another node has failed":    {"", []event{isBack, rolloutFailed}, result{Phase: back, TakenBack: true}},
		"the test ends":              {nodeops.StepCompare, []event{isBack}, result{Phase: nodeops.DoubtUndone, TakenBack: true}},
		"the test is moot":           {nodeops.StepCompare, []event{isBack, rolloutFailed}, result{Phase: back}},
	} {
		o := upgradeAt(test.step)
		o.Granted = ""
		o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: upgrade.Goal, Doubt: nodeops.Doubt{Phase: back}}

		for _, happen := range test.events {
			happen(o)
		}

		s := steps.Next(*o).State
		check.EqualIn(t, name, test.want, result{s.Record.Step, s.History.Trial.Doubt.Phase, s.Failed(), s.History.Trial.TakenBack})
	}
}

func TestDoubtLastsOnlyForTheSecondAttempt(t *testing.T) {
	for name, test := range map[string]struct {
		goal            string
		phase           nodeops.DoubtPhase
		takenBack, want bool
	}{
		"the second attempt":  {"goal", nodeops.DoubtUndone, true, true},
		"its next stage":      {"goal", nodeops.DoubtRepeated, false, true},
		"a retry by the user": {"goal", nodeops.DoubtRepeated, true, false},
		"an aborted test":     {"goal", nodeops.DoubtUndoing, false, false},
		"another change":      {"other", nodeops.DoubtUndone, false, false},
	} {
		n := newCanaryNode(kubeletChange)
		n.State.History.Trial = nodeops.Trial{Goal: test.goal, Time: now, TakenBack: test.takenBack, Contained: true, Doubt: nodeops.Doubt{Phase: test.phase}}

		trial := steps.Next(n.Operation).State.Record.Trial
		check.EqualIn(t, name, test.want, trial.Doubt.Phase == nodeops.DoubtRepeated)
		check.EqualIn(t, name, false, trial.Contained)
	}
}
