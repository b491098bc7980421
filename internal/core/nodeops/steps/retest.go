// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A change counts as undone only once the check that it failed passes again.

var (
	retestDeadline = Deadline{"The restart timeout. If the canary pod runs again, the longer of that and the deadline of `CanaryAfter`", func(o *Operation) time.Duration {
		if o.State.Record.Canary.Wanted() {
			return max(o.Timing.RestartTimeout, canaryDeadline.of(o))
		}

		return o.Timing.RestartTimeout
	}}

	stillBroken = Consequence{"The operation ends, and the plan reports what still fails", func(o *Operation, cause string) nodeops.State {
		return endRetest(o.State, cmp.Or(remainingProblem(o), o.State.Record.Canary.Cause, cause))
	}}
)

// mustRetest reports whether a change that failed a check on this node is gone, so that the check is to be repeated.
func mustRetest(o *Operation, s nodeops.State) bool {
	failedHere := s.Failure.Check != "" && s.Failure.Goal == s.Record.Work.Goal

	return failedHere && wentBack(o, &s) && !o.State.Abort && !o.superseded()
}

// wentBack reports whether the node is back on its last good config, as far as that is possible. If the work has no
// Trial, that config is unknown, so any config but the new one counts.
func wentBack(o *Operation, s *nodeops.State) bool {
	if withoutTrial := s.Record.Trial == nil && !s.Record.Work.TakesBack(); withoutTrial {
		return o.Node.Active != nil && !o.runsNewConfig()
	}

	return o.Assessment.TakenBack || nodeops.Hash(o.Node.Active) == cmp.Or(s.Record.Trial, &s.History.Trial).LastGoodConfig
}

// startRetest enters StepRetest, which repeats the probe, canary check or workload check that the change failed.
func startRetest(o *Operation, s nodeops.State) nodeops.State {
	s.Failure.Retest = nodeops.Retest{}
	s.Record.Work.Probes = nil
	s.Record.Canary = nodeops.CanaryRecord{}
	s.Record.Workloads = recreatable(s.Record.Workloads)

	switch failure := &s.Failure; {
	case health.IsProbe(failure.Check):
		s.Record.Work.Probes = []string{failure.Check}
	case nodeops.IsCanaryCheck(failure.Check):
		s.Record.Canary.Started = nodeops.Stamp(o.Now)
	case failure.Workload.Kind != "" && !slices.Contains(s.Record.Workloads, failure.Workload):
		s.Record.Workloads = append(s.Record.Workloads, failure.Workload)
	}

	return s.At(nodeops.StepRetest, o.Now)
}

// retestStep repeats the check that a change failed, now that the change is undone, so that the plan can say whether
// the node has recovered. It waits while anything still fails, and ends without a result if that no longer matters.
func retestStep(o *Operation) Decision {
	s := o.State
	noLongerNeeded := !s.Failed() || o.superseded() || o.Verdict.Insisted
	canaryDisabled := s.Record.Canary.Wanted() && o.Settings.Canary.Image == ""

	switch problem := remainingProblem(o); {
	case noLongerNeeded, canaryDisabled, o.mustYieldToRevert():
		return storeOnly(s.End())
	case problem != "":
		s.Record.Workloads = o.Outages.Workloads() // drop those that have recovered: all are seldom available at the same time

		return storeOnly(s.WithMessage("%s", problem))
	case o.Health.Skipped() != "": // the probe could not run
		return storeOnly(endRetest(s, "the check could not be repeated: "+o.Health.Skipped()))
	case s.Record.Canary.Wanted():
		return repeatCanary(o, evaluateRetest)
	default:
		return storeOnly(endRetest(s, ""))
	}
}

// remainingProblem returns what still fails after an undo, or "". Any outage counts, because the change may have left it behind.
func remainingProblem(o *Operation) string {
	if problem := o.worstProblem().Problem; problem != "" || len(o.Outages) == 0 {
		return problem
	}

	return o.Outages[0].String()
}

// evaluateRetest ends the retest if the canary pod passes the check that had failed, and otherwise runs the pod again
// until the restart timeout.
func evaluateRetest(o *Operation, s nodeops.State, result []nodeops.CanaryCheck) nodeops.State {
	if slices.Contains(result, nodeops.CanaryCheck{Name: s.Failure.Check}) {
		return endRetest(s, "")
	}

	canary := &s.Record.Canary
	canary.Cause = "the canary pod could not repeat its check"

	// A pod that does not start runs no check, so a failed start also explains why the check did not pass.
	explains := func(check nodeops.CanaryCheck) bool {
		return check.Problem != "" && (check.Name == s.Failure.Check || check.Name == nodeops.CanaryStart)
	}

	if i := slices.IndexFunc(result, explains); i >= 0 {
		canary.Cause = result[i].Problem
	}

	if o.Now.Sub(canary.Started) > o.Timing.RestartTimeout {
		return endRetest(s, canary.Cause)
	}

	return s.At(nodeops.StepRetest, o.Now)
}

// endRetest records the result of the retest and ends the operation. An empty problem means that the check has passed.
func endRetest(s nodeops.State, problem string) nodeops.State {
	s.Failure.Retest = nodeops.Retest{Passed: problem == "", Problem: prose.Shorten(problem)}

	return s.End()
}
