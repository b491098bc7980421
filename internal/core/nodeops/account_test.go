// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var configWork = nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "config", Signature: "signature", Summary: "apply config changes", ConfigHash: nodeops.Hash([]byte("new"))}

// ledger stores the states of one Machine as the executor does.
type ledger struct {
	nodeops.State
	nodeops.Circumstances
}

func newLedger() *ledger {
	return &ledger{Circumstances: nodeops.Circumstances{
		Now: nodeopstest.Now, Node: &nodeops.Node{BootID: "first"}, Assessment: &nodeops.Assessment{},
		DesiredInputs: func() []bootstrapv1.RenderedInput {
			return []bootstrapv1.RenderedInput{
				{Kind: "Cluster", Name: "lab"},
				{Kind: "TalosClusterConfig", Name: "lab", Generation: new(int64(1))},
				{Kind: "TalosConfigPatch", Name: "sysctls", Generation: new(int64(2))},
			}
		},
	}}
}

func (l *ledger) store(next nodeops.State) { l.State = next.Accounted(&l.State, &l.Circumstances) }

func (l *ledger) start(work nodeops.Work, step nodeops.Step) {
	next := l.State
	next.Record = nodeops.Record{ID: nodeops.OperationID(work, l.History), Work: work, Started: l.Now, Before: nodeops.Before{BootID: "first"}}
	l.store(next.At(step, l.Now))
}

func (l *ledger) wait(duration time.Duration, message string) {
	l.store(l.WithMessage("%s", message))
	l.Now = l.Now.Add(duration)
}

func (l *ledger) enter(step nodeops.Step) { l.store(l.At(step, l.Now)) }

func (l *ledger) succeed() controlplanev1.HistoryEntry {
	next := l.State
	next.Record.Verified = true

	return l.end(next)
}

func (l *ledger) end(next nodeops.State) controlplanev1.HistoryEntry {
	l.store(next.End())

	return l.History.Entries[len(l.History.Entries)-1]
}

func TestEntryOfAnUpgradeHasItsCauseTimesAndBlockers(t *testing.T) {
	g := NewWithT(t)
	l := newLedger()
	l.Delay = nodeops.Delay{Blocker: nodeops.Blocked(controlplanev1.GateClosedReason, "gate backup is closed"), Key: nodeopstest.Upgrade.Key}

	l.start(nodeopstest.Upgrade, nodeops.StepDrain)
	l.wait(40*time.Second, "pod a is terminating")
	l.wait(5*time.Minute, "a budget keeps pod b")
	l.wait(10*time.Second, "pod b is terminating")
	l.enter(nodeops.StepReboot)
	l.wait(time.Minute, "")
	l.enter(nodeops.StepVerify)
	l.wait(20*time.Minute, "waiting for the node to become ready")
	l.Record.Healthy.Since = l.Now
	l.wait(time.Minute, "checking that the node stays healthy")

	entry := l.succeed()
	g.Expect(entry.Kind).To(Equal("Upgrade"))
	g.Expect(entry.Description).To(Equal(nodeopstest.Upgrade.Summary))
	g.Expect(entry.Cause).To(Equal("TalosClusterConfig lab: Talos v1.14.1"))
	g.Expect(entry.StartTime.Time).To(BeTemporally("==", nodeopstest.Now))
	g.Expect(entry.EndTime.Time).To(BeTemporally("==", l.Now))
	g.Expect(entry.DownSeconds).To(BeEquivalentTo(21 * 60))
	g.Expect(entry.BlockedBy).To(Equal("GateClosed: gate backup is closed; then step Drain: a budget keeps pod b"))
	g.Expect(entry.Result).To(Equal("Succeeded"))
}

func TestBriefWaitAndIgnoredRebootCountAsNeitherBlockerNorDowntime(t *testing.T) {
	g := NewWithT(t)
	l := newLedger()

	l.start(nodeopstest.Upgrade, nodeops.StepDrain)
	l.wait(10*time.Second, "pod a is terminating")
	l.enter(nodeops.StepReboot)
	l.wait(time.Minute, "")
	l.enter(nodeops.StepRecheck)

	g.Expect(l.end(l.State)).To(And(HaveField("BlockedBy", ""), HaveField("DownSeconds", BeZero())))
}

func TestAccountingChangesNothingWhileTheStepAndItsMessageStay(t *testing.T) {
	l := newLedger()
	l.start(nodeopstest.Upgrade, nodeops.StepDrain)
	l.wait(time.Hour, "a budget keeps pod b")

	before := l.State
	l.store(before)
	NewWithT(t).Expect(l.State).To(Equal(before))
}

func TestEachEndHasItsResultAndCause(t *testing.T) {
	for name, test := range map[string]struct {
		end             func(*ledger) nodeops.State
		result, message string
	}{
		"failed": {func(l *ledger) nodeops.State { return l.WithFailure("the kubelet crashes") }, "Failed", "the kubelet crashes"},
		"postponed": {func(l *ledger) nodeops.State {
			next := l.State
			next.History.Postponed = &nodeops.Postponed{Message: "the drain timed out"}

			return next
		}, "Postponed", "the drain timed out"},
		"aborted": {func(l *ledger) nodeops.State {
			l.Record.Aborted = true
			l.Requests.Abort.By = "on-call"

			return l.WithFailure("aborted at step Try")
		}, "Aborted", "aborted at step Try. The abort was requested by on-call"},
		"applied without a proof of health": {func(l *ledger) nodeops.State {
			l.Node.Active = []byte("new")

			return l.State
		}, "Unverified", "the work is done, but the node has not passed all checks"},
		"deleted": {func(l *ledger) nodeops.State {
			l.Deleting = true

			return l.State
		}, "Abandoned", "the Machine is being deleted"},
		"superseded": {func(l *ledger) nodeops.State {
			l.Assessment.Goals = map[nodeops.Kind]nodeops.Goal{nodeops.KindConfig: "another"}

			return l.State
		}, "Abandoned", "the work is no longer wanted"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger()
			l.start(configWork, nodeops.StepTry)

			NewWithT(t).Expect(l.end(test.end(l))).To(And(HaveField("Result", test.result), HaveField("Message", test.message)))
		})
	}
}

func TestOperationThatBecomesATakeBackNamesBothWorks(t *testing.T) {
	l := newLedger()
	l.start(configWork, nodeops.StepVerify)

	next := l.WithFailure("the kubelet crashes")
	next.Record.Work = nodeops.Work{Kind: nodeops.KindConfig, Key: "back", Purpose: nodeops.PurposeUrgentTakeBack, Summary: "take them back"}
	l.store(next.At(nodeops.StepRevert, l.Now))

	NewWithT(t).Expect(l.end(l.State)).To(And(
		HaveField("Description", "apply config changes, then take them back"), HaveField("Result", "Reverted"), HaveField("Message", "the kubelet crashes")))
}

func TestCauseOfAConfigChangeNamesTheChangedInputs(t *testing.T) {
	const (
		unchanged = `{"kind": "Cluster", "name": "lab"}, {"kind": "TalosClusterConfig", "name": "lab", "generation": 1}`
		patch     = `{"kind": "TalosConfigPatch", "name": "%s", "generation": %d}`
	)

	running := func(name string, generation int) func(*ledger, *nodeops.Work) {
		return func(l *ledger, _ *nodeops.Work) {
			l.RunningInputs = "[" + unchanged + ", " + fmt.Sprintf(patch, name, generation) + "]"
		}
	}

	for want, given := range map[string]func(*ledger, *nodeops.Work){
		"TalosConfigPatch sysctls":                                 running("sysctls", 1),
		"TalosConfigPatch old (removed), TalosConfigPatch sysctls": running("old", 1),
		"the Cluster, a label, a value, a Secret or a ConfigMap":   running("sysctls", 2),
		"":                                 func(l *ledger, _ *nodeops.Work) { l.RunningInputs = "[]" },
		"a CA rotation":                    func(_ *ledger, work *nodeops.Work) { work.Purpose = nodeops.PurposeRotateCA },
		"the take-back of a failed change": func(_ *ledger, work *nodeops.Work) { work.Purpose = nodeops.PurposeTakeBack },
		"drift: the node ran a config that Ichor had not applied": func(l *ledger, _ *nodeops.Work) { l.Assessment.Drifted = true },
		"TalosControlPlane lab": func(l *ledger, work *nodeops.Work) {
			running("sysctls", 2)(l, work)
			l.ControlPlane = "lab"
		},
	} {
		t.Run(want, func(t *testing.T) {
			l := newLedger()
			work := configWork
			given(l, &work)
			l.start(work, nodeops.StepTry)

			NewWithT(t).Expect(l.succeed().Cause).To(Equal(want))
		})
	}
}

func TestOperationOfAnEarlierReleaseCountsFromItsStoredStep(t *testing.T) {
	g := NewWithT(t)
	l := newLedger()
	l.Record = nodeops.Record{ID: "upgrade-1", Work: nodeopstest.Upgrade, Step: nodeops.StepReboot, Since: l.Now}
	l.wait(time.Minute, "")
	l.enter(nodeops.StepVerify)

	entry := l.succeed()
	g.Expect(entry.StartTime.Time).To(BeTemporally("==", nodeopstest.Now))
	g.Expect(entry).To(And(HaveField("DownSeconds", BeEquivalentTo(60)), HaveField("Cause", ContainSubstring("TalosClusterConfig lab"))))
}

func TestOnlyAnOperationThatHasEndedGetsAnEntry(t *testing.T) {
	for name, test := range map[string]struct {
		run     func(*ledger)
		entries int
	}{
		"its first call is withdrawn": {run: func(l *ledger) {
			l.start(configWork, nodeops.StepTry)
			l.store(nodeops.State{})
		}},
		"its grant is declined": {run: func(l *ledger) { l.store(nodeops.State{History: nodeops.History{LastOperation: "config-1"}}) }},
		"a deferred cleanup ends": {run: func(l *ledger) {
			l.History.LastOperation = "config-1"
			l.store(nodeops.State{History: l.History, Record: nodeops.Record{ID: "config-1", CleanupOnly: true, Step: nodeops.StepRestore}})
			l.store(l.End())
		}},
		"it fails before its record is stored": {entries: 1, run: func(l *ledger) {
			l.Assessment.Work = configWork
			l.store(nodeops.State{Record: nodeops.Record{ID: "config-1", Work: configWork}}.WithFailure("no Node can run a workload").End())
		}},
		"many end": {entries: 3, run: func(l *ledger) {
			for range 10 {
				l.start(configWork, nodeops.StepTry)
				l.succeed()
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger()
			test.run(l)

			NewWithT(t).Expect(l.History.Entries).To(HaveLen(test.entries))
		})
	}
}

func TestDelayIsTheLastObstacleOfTheSameWork(t *testing.T) {
	var (
		none    nodeops.Blocker
		gate    = nodeops.Blocked(controlplanev1.GateClosedReason, "closed")
		invalid = nodeops.Blocked(controlplanev1.ConfigInvalidReason, "invalid")
	)

	type pass struct {
		work             nodeops.Work
		blocker, problem nodeops.Blocker
	}

	for name, test := range map[string]struct {
		passes []pass
		want   string
	}{
		"a gate, then the queue":  {[]pass{{configWork, gate, none}, {configWork, nodeops.Queued("queued"), none}}, "GateClosed: closed"},
		"only the queue":          {[]pass{{configWork, nodeops.Queued("queued"), none}}, ""},
		"other work was blocked":  {[]pass{{nodeopstest.Upgrade, gate, none}, {configWork, none, none}}, ""},
		"the work was withdrawn":  {[]pass{{configWork, gate, none}, {}, {configWork, none, none}}, ""},
		"a problem was corrected": {[]pass{{problem: invalid}, {configWork, none, none}}, "ConfigInvalid: invalid"},
		"a problem remains":       {[]pass{{problem: invalid}, {configWork, none, invalid}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var delay nodeops.Delay

			for i := range test.passes {
				each := &test.passes[i]
				delay = delay.After(&nodeops.Machine{Assessment: nodeops.Assessment{Work: each.work, Problem: each.problem}}, each.blocker)
			}

			NewWithT(t).Expect(delay.Of(&configWork)).To(Equal(test.want))
		})
	}
}
