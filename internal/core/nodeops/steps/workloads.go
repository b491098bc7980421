// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	workloadsDeadline = Deadline{"`drain.workloadsTimeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.WorkloadsTimeout }}

	workloadsLost = Consequence{
		"If the operation may have caused the outage, the rollout stops. A config change is [investigated](kinds/talosconfigpatch.md#when-only-an-application-fails) first. " +
			"For any other outage, the plan only names the workloads",
		giveUpOnWorkloads,
	}
)

// checksWorkloads reports whether a live change can harm the node's workloads, and be taken back if it does.
func checksWorkloads(o *Operation) bool { return o.canTakeBack() && !o.State.Record.Work.LowRisk }

// workloadsCheck is the health check of a node's workloads. It fails for an outage that needs no investigation, as of a
// static pod. An application's outage counts only in try mode, and only if none of its pods is starting.
func workloadsCheck(o *Operation) health.Check {
	return checkOfOutages(slices.DeleteFunc(o.relevantOutages(), func(outage nodeops.Outage) bool {
		// In a busy cluster, applications could keep a node from ever passing, so StepWorkloads waits for them later.
		stalledInTry := outage.Stalled && o.State.Record.Step == nodeops.StepTry

		return !stalledInTry && !outage.NeedsNoInvestigation()
	}))
}

// confirmWithWorkloads confirms the change on a node that has stayed healthy, once each workload has been available with it.
func confirmWithWorkloads(o *Operation, s nodeops.State) Decision {
	symptoms := o.relevantOutages()

	switch {
	case len(symptoms) == 0:
		return Decision{s, Confirm{}}
	case o.superseded():
		return storeOnly(s.At(nodeops.StepUndo, o.Now))
	}

	s.Record.Workloads = o.Outages.Workloads() // keep waiting only for these
	s.Record.Harm = nodeops.HarmOf(checkOfOutages(symptoms))

	return storeOnly(s.WithMessage("%s", s.Record.Harm.Problem))
}

// checkOfOutages returns a check that fails with the worst outage. If no pod is starting, the check gets only the short
// tolerance of a probe.
func checkOfOutages(outages nodeops.Outages) health.Check {
	check := health.Check{Name: health.CheckWorkloads}
	if outage, found := outages.Worst(); found {
		check.Problem = outage.String()
		check.Probe = outage.Stalled
	}

	return check
}

// recreatable returns the workloads that can come back after an eviction: all but the Pods that no known operator creates again.
func recreatable(workloads []nodeops.Workload) []nodeops.Workload {
	return slices.DeleteFunc(slices.Clone(workloads), func(w nodeops.Workload) bool { return w.Kind == nodeops.KindPod && w.Operator == "" })
}

// withWorkloads records what must be available after the change.
func withWorkloads(o *Operation, s nodeops.State, workloads []nodeops.Workload) nodeops.State {
	s.Record.Workloads = workloads
	s.Record.Before.WorkloadsUnknown = o.WorkloadsUnknown
	s = withSuspects(o, s)

	if o.WorkloadsUnknown {
		return s.WithWarning("the node's workloads are not checked", "failed to read them before the change")
	}

	return s
}

// awaitWorkloads ends the operation, by way of StepWorkloads if any workload may be unavailable.
func awaitWorkloads(o *Operation, s nodeops.State) nodeops.State {
	s.Record.Canary = nodeops.CanaryRecord{}

	if len(s.Record.Workloads) == 0 || o.Settings.WorkloadsTimeout == 0 {
		return s.End()
	}

	return s.At(nodeops.StepWorkloads, o.Now)
}

// workloadsStep waits for the affected workloads. It gives up early if the node's next work may be what repairs them.
func workloadsStep(o *Operation) Decision {
	s := o.State
	editMayRepair := o.superseded() && len(o.relevantOutages()) > 0

	switch {
	case len(o.Outages) == 0, o.Settings.WorkloadsTimeout == 0:
		return storeOnly(s.End())
	case o.mustYieldToRevert(), editMayRepair:
		s.Record.Verified = false

		return storeOnly(s.End())
	}

	s.Record.Workloads = o.Outages.Workloads()

	return storeOnly(s.WithMessage("waiting up to %s for workloads to become available again: %s", o.Settings.WorkloadsTimeout, prose.Names(o.Outages.Names())))
}

// giveUpOnWorkloads ends the wait for workloads. It stops the rollout if the operation explains an outage. Otherwise
// the plan only names them, and their PodDisruptionBudgets protect them from the next drain.
func giveUpOnWorkloads(o *Operation, _ string) nodeops.State {
	s := o.State
	neverStopped := s.Record.NeverUndone() || (s.Record.Work.Kind == nodeops.KindConfig && o.Verdict.Insisted)

	if check := checkOfOutages(o.relevantOutages()); check.Problem != "" && !neverStopped {
		return failInService(o, s, nodeops.HarmOf(check))
	}

	if slices.ContainsFunc(o.Outages, func(outage nodeops.Outage) bool { return outage.Unreadable }) {
		s.Record.Verified = false // a workload could not be checked, so the change does not count as proven
	}

	// No third attempt tests whether the change caused these. It stays unverified, so the next node gets all checks.
	if investigation := &s.History.Trial.Investigation; o.isSecondAttempt() {
		investigation.Unexplained = sets.List(sets.New(investigation.Unexplained...).Insert(o.Outages.Readable().Names()...))
		s.Record.Verified = false
	}

	return s.Awaiting(o.Outages).End()
}

// AwaitedWorkloads returns the workloads that earlier operations left unavailable, for an idle Machine to check now. It
// skips new workloads that may still be starting, and all if an operation is about to start or the check would fail.
func (o *Operation) AwaitedWorkloads() []nodeops.Workload {
	granted := o.GrantedID != "" && o.GrantedID != o.State.History.LastOperation
	if granted || o.Verdict.EndpointFails || o.Unreachable != "" {
		return nil
	}

	var due []nodeops.Workload

	for _, awaited := range o.State.History.Awaited {
		if starting := awaited.New && o.Now.Sub(time.Unix(awaited.Seen, 0)) < o.Timing.TryTimeout; !starting {
			due = append(due, awaited.Workload)
		}
	}

	return due
}

// withCurrentWarnings drops an idle Machine's warning once it has expired, and its awaited workloads once they are available.
func withCurrentWarnings(o *Operation, s nodeops.State) nodeops.State {
	if s.History.WarningExpired(o.Now) {
		s.History.Warning = ""
		s.History.WarnedAt = time.Time{}
	}

	var remaining []nodeops.Awaited

	read := o.AwaitedWorkloads()

	for _, awaited := range s.History.Awaited {
		i := slices.IndexFunc(o.Outages, func(outage nodeops.Outage) bool { return outage.Workload == awaited.Workload })
		if i >= 0 && !o.Outages[i].Unreadable {
			awaited.Cause = cmp.Or(awaited.Cause, o.Outages[i].Cause)
		}

		if i >= 0 || !slices.Contains(read, awaited.Workload) { // it is still unavailable, or was not checked
			remaining = append(remaining, awaited)
		}
	}

	s.History.Awaited = remaining

	return s
}
