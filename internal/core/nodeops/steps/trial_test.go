// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// stillWatched gives the node an earlier change whose watch period has just begun. The user has edited the config since.
func stillWatched(o *steps.Operation) {
	o.State.History.Trial = nodeops.Trial{Rollout: "earlier", Goal: "earlier", LastGoodConfig: "the config before", Time: now}
	o.Verdict = rolloutwatch.Watch(nodeops.Cluster{Now: now, Timing: o.Timing, Machines: []nodeops.Machine{{State: o.State}}}, nil)
}

// A new change starts while an earlier one can still be taken back. The earlier one stays watched, in Trial.Earlier,
// unless the new one may be a fix, or the earlier one had manifests or is no longer on the node. A contained change,
// which cannot harm workloads, keeps the watch even if it is a revert or follows manifests.
func TestEarlierChangeStaysWatchedUnlessTheNextOneMayRepairTheNode(t *testing.T) {
	contained := func(o *steps.Operation) { o.Assessment.Work.LowRisk = true }
	hadManifests := func(o *steps.Operation) { o.State.History.Trial.Manifests.Since = now }

	for name, test := range map[string]struct {
		given   event
		watched bool
	}{
		"an ordinary change":          {watched: true},
		"a revert":                    {given: grantedFor(nodeops.PurposeRevert)},
		"a contained revert":          {given: all(contained, grantedFor(nodeops.PurposeRevert)), watched: true},
		"the node is failing":         {given: func(o *steps.Operation) { o.Orders.NodeHasSymptom = true }},
		"the cluster has a symptom":   {given: func(o *steps.Operation) { o.Verdict.Suspect = "etcd" }},
		"it had manifests":            {given: hadManifests},
		"and this one is contained":   {given: all(hadManifests, contained), watched: true},
		"it is no longer on the node": {given: func(o *steps.Operation) { o.State.History.Trial.LastGoodConfig = nodeops.Hash(o.Node.Active) }},
	} {
		t.Run(name, func(t *testing.T) {
			trial := steps.Next(*changeAt(idle, stillWatched, test.given)).State.Record.Trial
			NewWithT(t).Expect(len(trial.Earlier) > 0).To(Equal(test.watched), name)
		})
	}
}

// The user edits the desired config while the node's last change is still watched. The record of that change is carried
// over to the new goal, so that the watch continues. Nothing is carried over without an edit, while the change is about
// to be reverted for an investigation, or after the watch has ended.
func TestWatchedChangeAdoptsTheGoalOfAnEditUnlessItIsInDispute(t *testing.T) {
	for name, test := range map[string]struct {
		given   event
		carried bool
	}{
		"an edit": {carried: true},
		"no edit": {given: func(o *steps.Operation) { o.Assessment.Goals[nodeops.KindConfig] = "earlier" }},
		"under investigation": {given: func(o *steps.Operation) {
			o.State.History.Trial.Investigation.Phase = nodeops.InvestigationTakingBack
		}},
		"its watch has ended": {given: func(o *steps.Operation) { o.Verdict = rolloutwatch.Verdict{} }},
	} {
		t.Run(name, func(t *testing.T) {
			trial := steps.Next(*changeAt(idle, withoutLease, stillWatched, test.given)).State.History.Trial
			NewWithT(t).Expect(trial.HasLaterGoal).To(Equal(test.carried), name)
		})
	}
}

// The change adds the volume u-new, and waits until that is ready. Other volumes are ignored, except that a failed one
// is named while u-new waits, since it may be the cause. Only a failed volume counts as conclusive harm (Harm.Probe).
func TestChangeWaitsForItsOwnVolumesAndNamesThoseThatHoldThemUp(t *testing.T) {
	adds := func(statuses ...volumes.Status) event {
		return func(o *steps.Operation) {
			o.State.Record.Work.Volumes = []string{"u-new"}
			o.Node.Volumes = statuses
		}
	}
	ready := volumes.Status{ID: "u-new", Phase: volumes.PhaseReady}
	waiting := volumes.Status{ID: "u-new", Phase: "waiting"}
	failed := volumes.Status{ID: "u-old", Phase: volumes.PhaseFailed}
	unrelated := volumes.Status{ID: "u-slow", Phase: "waiting"}

	next := func(statuses ...volumes.Status) nodeops.Record {
		return steps.Next(*changeAt(nodeops.StepTry, changeInTryMode, adds(statuses...))).State.Record
	}

	g := NewWithT(t)
	g.Expect(next(ready, failed).Message).To(HavePrefix("checking that the node stays healthy"))
	g.Expect(next(waiting, unrelated).Message).To(Equal("volume u-new is in phase waiting"))
	g.Expect(next(waiting).Harm.Probe).To(BeFalse(), "only a failed volume is conclusive")
	g.Expect(next(waiting, failed)).To(And(HaveField("Message", ContainSubstring("u-old is in phase failed")), HaveField("Harm.Probe", true)))
}

// After its operation, a Machine keeps checking the workloads that it still awaits. A workload that is new (true) is
// checked only after it has had time to start, here two minutes.
func TestIdleMachineChecksAnAwaitedWorkloadOnceItHasHadTimeToStart(t *testing.T) {
	awaits := func(isNew bool) event {
		return func(o *steps.Operation) {
			o.State.History.Awaited = []nodeops.Awaited{{Workload: nodeops.Workload{New: isNew, Seen: now.Unix()}}}
		}
	}
	operationEnded := func(o *steps.Operation) { o.State.History.LastOperation = o.GrantedID }

	g := NewWithT(t)
	g.Expect(upgradeAt(idle, operationEnded, awaits(false)).AwaitedWorkloads()).To(HaveLen(1))
	g.Expect(upgradeAt(idle, operationEnded, awaits(true)).AwaitedWorkloads()).To(BeEmpty())
	g.Expect(upgradeAt(idle, operationEnded, awaits(true), twoMinutesLater).AwaitedWorkloads()).To(HaveLen(1))
}
