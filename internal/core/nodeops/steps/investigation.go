// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// An application or an interruptible node can fail at any time, so a change is blamed only if the symptom follows it:
// the symptom ends when the change is undone on that node, and returns with a second attempt.

// isSecondAttempt reports whether the running work is the second attempt of an investigation into failed applications.
func (o *Operation) isSecondAttempt() bool {
	record := &o.State.Record

	return record.Trial != nil && record.Trial.Investigation.Repeats(&record.Work)
}

// relevantOutages returns the workload outages that count against the operation.
func (o *Operation) relevantOutages() nodeops.Outages {
	record := &o.State.Record

	return slices.DeleteFunc(slices.Clone(o.Outages), func(outage nodeops.Outage) (irrelevant bool) {
		switch {
		case outage.NeedsNoInvestigation():
			return false // such as a system DaemonSet, which always counts
		case o.isSecondAttempt() && !record.Trial.Investigation.IsSuspect(outage.Workload):
			return true // a second attempt tests only what failed in the first, and recovered without the change
		case record.Step == nodeops.StepTry && o.canTakeBack():
			return outage.Unreadable // an undo is cheap in try mode, so every known outage counts
		default:
			return !outage.MayBeFromOperation
		}
	})
}

// investigationOf returns the investigation to run before the change is blamed for the harm, or the zero value if it is
// blamed at once. Only harm that often has another cause is investigated.
func investigationOf(o *Operation, harm nodeops.Harm) nodeops.Investigation {
	record := &o.State.Record
	investigation := nodeops.Investigation{Phase: nodeops.InvestigationTakingBack, Problem: harm.Problem}
	onlyApplications := harm.Check == health.CheckWorkloads && !slices.ContainsFunc(o.Outages, nodeops.Outage.NeedsNoInvestigation)

	if record.Step == nodeops.StepTry {
		investigation.Phase = nodeops.InvestigationUndoing
		onlyApplications = onlyApplications && len(o.requiredChecks().Except([]string{health.CheckWorkloads}).Failing()) == 0
	}

	switch nodeLost := o.Unreachable != "" || o.Node.GoingDown; {
	case !o.canTakeBack():
		return nodeops.Investigation{}
	case nodeLost && record.Trial.MayBeReclaimed(): // the provider may have reclaimed a spot instance
		return investigation
	case onlyApplications && !o.isSecondAttempt(): // applications on a healthy node also fail by themselves
		investigation.Key = record.Work.Key
		investigation.Suspects = o.relevantOutages().Workloads()

		return investigation
	default:
		return nodeops.Investigation{}
	}
}

// investigateOrBlame handles harm that a node shows with a config change. If it may have another cause, this node alone
// reverts and repeats the change as a test (Investigation). Otherwise, the change is blamed, which stops the rollout.
func investigateOrBlame(o *Operation, s nodeops.State, harm nodeops.Harm) nodeops.State {
	if investigation := investigationOf(o, harm); investigation.Started() {
		s.History.Trial.Investigation = investigation

		return s
	}

	return blameChange(o, s, harm)
}

// mustCompare reports whether the operation has just removed a change under investigation from the node, so that
// StepCompare must see whether the problem ends.
func mustCompare(o *Operation, s nodeops.State) bool {
	trial := &s.History.Trial
	undone := trial.Investigation.Phase == nodeops.InvestigationUndoing && s.Record.Step == nodeops.StepRecover
	takenBack := trial.Investigation.Phase == nodeops.InvestigationTakingBack && o.Assessment.TakenBack && o.Assessment.Irreversible == ""

	return (undone || takenBack) && trial.Goal == s.Record.Work.Goal && !o.State.Abort
}

// startCompare enters StepCompare, to see whether the workloads that failed with the change now recover without it.
func startCompare(o *Operation, s nodeops.State) nodeops.State {
	s.Record.Canary = nodeops.CanaryRecord{}
	s.Record.Workloads = s.History.Trial.Investigation.Suspects

	return s.At(nodeops.StepCompare, o.Now)
}

// compareStep waits for the failed workloads to recover without the change.
func compareStep(o *Operation) Decision {
	s := o.State
	s.Record.Workloads = o.Outages.Workloads()

	switch decided := o.Verdict.Insisted || o.Verdict.FailedRollouts[s.History.Trial.Rollout]; {
	case decided, o.superseded():
		return storeOnly(s.End())
	case len(o.Outages) > 0:
		return storeOnly(s.WithMessage("the change is reverted on this node, to see whether these workloads recover without it: %s", prose.Names(o.Outages.Names())))
	default:
		return storeOnly(endComparison(o, ""))
	}
}

// endComparison ends the operation that undid a change as a test, so that the second attempt can start. Workloads that
// still fail without the change move to Unexplained. The others stay in Suspects, which the second attempt checks.
func endComparison(o *Operation, _ string) nodeops.State {
	s := o.State
	investigation := &s.History.Trial.Investigation
	investigation.Phase = nodeops.InvestigationUndone
	investigation.Unexplained = o.Outages.Readable().Names()
	unexplained := func(w nodeops.Workload) bool { return slices.Contains(investigation.Unexplained, w.String()) }
	investigation.Suspects = slices.DeleteFunc(slices.Clone(investigation.Suspects), unexplained)

	if len(investigation.Unexplained) > 0 {
		s = failIfAddedObjectsRemain(s, investigation.Problem)
	}

	if o.Assessment.TakenBack {
		s = withTrialTakenBack(o, s)
	}

	return s.Awaiting(o.Outages.Readable()).End()
}

// withSuspects adds the workloads that failed in an investigation's first attempt to those that the second attempt
// checks. Record.Workloads lists only what was available before the change, so it may lack them.
func withSuspects(o *Operation, s nodeops.State) nodeops.State {
	if !o.isSecondAttempt() {
		return s
	}

	investigation := &s.Record.Trial.Investigation
	s.Record.Workloads = append(slices.DeleteFunc(slices.Clone(s.Record.Workloads), investigation.IsSuspect), investigation.Suspects...)

	return s
}

// withCurrentInvestigation starts the investigation that the rollout watch has ordered for an idle Machine. If it needs
// a take-back but the node has nothing to take back, the change cannot be tested, and the rollout stops.
func withCurrentInvestigation(o *Operation, s nodeops.State) nodeops.State {
	trial := &s.History.Trial
	untestable := trial.Investigation.Phase == nodeops.InvestigationTakingBack && o.Assessment.TakenBack

	switch {
	case o.Verdict.FailedRollouts[trial.Rollout]: // the change is taken back anyway
	case untestable:
		s.Failure = cmp.Or(s.Failure, trial.Failure(trial.Investigation.Problem))
	case o.Orders.ToInvestigate != "" && trial.Reversible() && !trial.Investigation.AwaitsComparison():
		trial.Investigation = nodeops.Investigation{Phase: nodeops.InvestigationTakingBack, Problem: o.Orders.ToInvestigate}
	}

	return s
}
