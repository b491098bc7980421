// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// An application or an interruptible node can fail at any time, so a change is blamed only if the symptom follows it: the symptom ends
// when the change is undone on that node, and returns with a second attempt.

// secondAttempt reports whether the running work was undone once because applications failed.
func (o *Operation) secondAttempt() bool {
	record := &o.State.Record

	return record.Trial != nil && record.Trial.Doubt.Repeats(&record.Work)
}

// symptoms returns the outages that count against the operation. Try mode is cheap to undo, so any outage is worth that test. In the second
// attempt, an application counts only if it has followed the change so far.
func (o *Operation) symptoms() nodeops.Outages {
	record := &o.State.Record

	return slices.DeleteFunc(slices.Clone(o.Outages), func(outage nodeops.Outage) bool {
		switch {
		case outage.Conclusive():
			return false
		case o.secondAttempt() && !record.Trial.Doubt.IsSuspect(outage.Workload):
			return true
		case record.Step == nodeops.StepTry && o.canTakeBack():
			return outage.Unread
		default:
			return !outage.Blamed
		}
	})
}

// doubtAbout returns the zero value if the harm needs no further evidence.
func (o *Operation) doubtAbout(harm nodeops.Harm) nodeops.Doubt {
	record := &o.State.Record
	doubt := nodeops.Doubt{Phase: nodeops.DoubtTakingBack, Problem: harm.Problem}
	onlyApplications := harm.Check == health.CheckWorkloads && !slices.ContainsFunc(o.Outages, nodeops.Outage.Conclusive)

	if record.Step == nodeops.StepTry {
		doubt.Phase = nodeops.DoubtUndoing
		onlyApplications = onlyApplications && len(o.required().Except([]string{health.CheckWorkloads}).Failing()) == 0
	}

	switch nodeLost := o.Unreachable != "" || o.Node.GoingDown; {
	case !o.canTakeBack():
		return nodeops.Doubt{}
	case nodeLost && record.Trial.MayBeReclaimed():
		return doubt
	case onlyApplications && !o.secondAttempt():
		doubt.Key, doubt.Suspects = record.Work.Key, o.symptoms().Workloads()

		return doubt
	default:
		return nodeops.Doubt{}
	}
}

// suspect has the change undone on this node if the harm needs evidence, and otherwise on all nodes.
func (o *Operation) suspect(s nodeops.State, harm nodeops.Harm) nodeops.State {
	if doubt := o.doubtAbout(harm); doubt.Raised() {
		s.History.Trial.Doubt = doubt

		return s
	}

	return o.harmed(s, harm)
}

// mustTestDoubt reports whether the operation has left the node without a change that is in doubt.
func (o *Operation) mustTestDoubt(s nodeops.State) bool {
	trial := &s.History.Trial
	undone := trial.Doubt.Phase == nodeops.DoubtUndoing && s.Record.Step == nodeops.StepRecover
	takenBack := trial.Doubt.Phase == nodeops.DoubtTakingBack && o.Assessment.TakenBack && o.Assessment.Irreversible == ""

	return (undone || takenBack) && trial.Goal == s.Record.Work.Goal && !o.State.Abort
}

// startCompare keeps only the suspects among the workloads. Each leaves that list once it has recovered.
func (o *Operation) startCompare(s nodeops.State) nodeops.State {
	s.Record.Canary = nodeops.CanaryRecord{}
	s.Record.Workloads = s.History.Trial.Doubt.Suspects

	return s.At(nodeops.StepCompare, o.Now)
}

func (o *Operation) compare() Decision {
	s := o.State
	s.Record.Workloads = o.Outages.Workloads()

	switch decided := o.Verdict.Insisted || o.Verdict.FailedRollouts[s.History.Trial.Rollout]; {
	case decided, o.superseded():
		return store(s.End())
	case len(o.Outages) > 0:
		return store(s.WithMessage("the change is reverted on this node, to see whether these workloads recover without it: %s", namesOf(o.Outages)))
	default:
		return store(o.compared(""))
	}
}

// compared ends the operation, after which the scheduler grants the second attempt. A workload that cannot be read stays a suspect.
func (o *Operation) compared(string) nodeops.State {
	s := o.State
	doubt := &s.History.Trial.Doubt
	doubt.Phase = nodeops.DoubtUndone
	doubt.Unexplained = o.Outages.Known().Names()
	doubt.Suspects = slices.DeleteFunc(slices.Clone(doubt.Suspects), func(w nodeops.Workload) bool { return slices.Contains(doubt.Unexplained, w.String()) })

	if len(doubt.Unexplained) > 0 {
		s = blameSpared(s, doubt.Problem)
	}

	if o.Assessment.TakenBack {
		s = o.takenBack(s)
	}

	return s.Awaiting(o.Outages.Known()).End()
}

// withSuspects adds the suspects to the workloads of a second attempt. Their recent failure may have kept them out.
func (o *Operation) withSuspects(s nodeops.State) nodeops.State {
	if !o.secondAttempt() {
		return s
	}

	doubt := &s.Record.Trial.Doubt
	s.Record.Workloads = append(slices.DeleteFunc(slices.Clone(s.Record.Workloads), doubt.IsSuspect), doubt.Suspects...)

	return s
}

// withCurrentDoubt raises the doubt that the rollout watch has ordered for an idle Machine. It stops the rollout if a change in doubt could
// not be taken back for the test.
func (o *Operation) withCurrentDoubt(s nodeops.State) nodeops.State {
	trial := &s.History.Trial
	untestable := trial.Doubt.Phase == nodeops.DoubtTakingBack && o.Assessment.TakenBack

	switch {
	case o.Verdict.FailedRollouts[trial.Rollout]:
	case untestable:
		s.Failure = cmp.Or(s.Failure, trial.Failure(trial.Doubt.Problem))
	case o.Orders.Doubt != "" && trial.Reversible() && !trial.Doubt.Untested():
		trial.Doubt = nodeops.Doubt{Phase: nodeops.DoubtTakingBack, Problem: o.Orders.Doubt}
	}

	return s
}
