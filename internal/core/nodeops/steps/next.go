// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// Decision is the next step of an operation.
type Decision struct {
	// State is to be stored on the Machine. See Action for when.
	State nodeops.State

	// Action is nil if there is nothing else to do.
	Action Action
}

func storeOnly(state nodeops.State) Decision { return Decision{State: state} }

// RulesOf returns the rules of a step, or the zero value for an unknown one.
func RulesOf(step nodeops.Step) Rules {
	if i := slices.IndexFunc(All, func(rules Rules) bool { return rules.Step == step }); i >= 0 {
		return All[i]
	}

	return Rules{}
}

// Next decides the next step for one Machine. A sync of manifests or a change of the pause of rebuilds that is due goes first.
//
//nolint:gocritic // It changes its own copy of o.
func Next(o Operation) Decision {
	previous := o.State.Record

	o.State.History.ReplacedImage = currentReplaced(&o)

	o.State = withPendingSync(&o)
	if syncDue(&o) {
		return attemptSync(&o, o.State)
	}

	if d, due := updateRebuildPause(&o); due {
		return d
	}

	d := decide(&o)
	d.State = completeIfEnded(&o, &previous, d.State)

	return d
}

// completeIfEnded updates the history in s if s ends the operation whose record is previous.
func completeIfEnded(o *Operation, previous *nodeops.Record, s nodeops.State) nodeops.State {
	s.History.MustPullAfresh = s.History.MustPullAfresh || s.Failure.PulledImages()

	if previous.ID == "" || s.Running() {
		return s
	}

	work := previous.Work
	s = s.WatchedFrom(o.Now, work)

	if s.History.Warning != "" {
		s.History.WarnedAt = nodeops.Stamp(o.Now)
	}

	if nodeops.Hash(o.Node.Active) == work.ConfigHash {
		s.History.JoinToken = cmp.Or(work.JoinToken, s.History.JoinToken)
	}

	// ConfigChangedAt lets a later revert pass closed gates, because this change may have closed them. A revert without
	// a reboot does not set it, so that it cannot get a reboot past the gates.
	reachedNode := previous.Trial != nil && s.History.AppliedConfig == work.ConfigHash
	if reachedNode && (!work.Reverts() || work.Reboots()) {
		s.History.ConfigChangedAt = nodeops.Stamp(o.Now)
	}

	// A change may be applied in several stages. If only a later stage was undone, the node runs the config of the
	// stage before it. Ichor applied that config too, so it must not count as drift.
	if before := previous.Before.ConfigHash; reachedNode && before != previous.Trial.LastGoodConfig && before == nodeops.Hash(o.Node.Active) {
		s.History.AppliedConfig = before
	}

	// If a take-back or similar work has not changed the node's config, delay its next attempt, or it would loop.
	ineffective := nodeops.Hash(o.Node.Active) != work.ConfigHash && s.History.Postponed == nil
	if previous.NeverUndone() && ineffective {
		s = s.WithRetry(work)
		s.History.Postponed = postponement(work, o.Now.Add(s.History.Retries.Delay(o.Timing.CallGrace)), "the node did not return to its previous config")
	}

	return s
}

// decide handles what can interrupt any step, and otherwise runs the current one.
func decide(o *Operation) Decision {
	rules := RulesOf(o.State.Record.Step)

	if o.RecordsEtcd() {
		o.State.Record.Before.EtcdServer = o.Etcd.Server
	}

	switch {
	case len(o.State.GivenUp) > 0 && o.Node.BootID != "":
		return storeOnly(acceptDisks(o))
	case hasMovedVolume(o):
		return storeOnly(withMovedVolumes(o))
	case !o.State.Running():
		return decideWhileIdle(o)
	case o.State.Abort:
		return storeOnly(abort(o))
	case o.Deleting && rules.Step != nodeops.StepRestore && rules.Step != nodeops.StepAfterHook:
		return storeOnly(abandonDeleted(o)) // Longhorn cannot evict replicas from a drained node
	case rules.run == nil:
		return storeOnly(o.State.Stuck("this release of Ichor does not know the step; restore the release that started the operation"))
	case rules.Cancelable && isCanceled(o):
		return storeOnly(o.abandon(o.State))
	case managerIsOffline(o):
		return waitForNetwork(o)
	case mustGoBack(o):
		return storeOnly(goBack(o, o.State))
	case mustDeferCleanup(o):
		return storeOnly(deferCleanup(o))
	default:
		return runStep(o, rules)
	}
}

func runStep(o *Operation, rules Rules) Decision {
	if checksNeedQuorum(o) {
		return waitForQuorum(o)
	}

	return restoreDefaultFirst(o, rebootIfRequested(o, enforceDeadline(o, rules.run(o))))
}

// managerIsOffline reports whether the manager's own network explains why the node is unreachable.
func managerIsOffline(o *Operation) bool {
	return o.Unreachable != "" && (o.NoRoute || o.Verdict.Offline)
}

// waitForNetwork waits without a deadline.
func waitForNetwork(o *Operation) Decision {
	forgetChecks(&o.State.Record)

	return o.wait("Ichor cannot reach any node; check the network of the computer that it runs on")
}

// forgetChecks starts the checks again. It forgets any harm short of a crash, which an outage may explain.
func forgetChecks(record *nodeops.Record) {
	if record.Harm.Severity < health.Restarting {
		record.Harm = nodeops.Harm{}
	}

	record.Healthy = nodeops.Healthy{}
	record.ProbeFailingSince = time.Time{}
}

// enforceDeadline returns d, unless d keeps waiting in the step past its deadline. It then applies the step's Overdue
// consequence, which may end the operation, mark it as stuck, or start a rollback.
func enforceDeadline(o *Operation, d Decision) Decision {
	before, after := &o.State.Record, &d.State.Record
	if after.Step != before.Step || !after.Since.Equal(before.Since) { // d leaves or restarts the step
		return d
	}

	rules := RulesOf(after.Step)
	waitingSince := cmp.Or(after.Progress.Time, after.Since)

	if o.Now.Sub(waitingSince) <= rules.Deadline.of(o) || onlyNeedsToStayHealthy(o, d) {
		after.Stuck = false

		return d
	}

	o.State = d.State

	overdue := rules.Overdue.apply(o, after.Message)

	switch overdue.Record.Step {
	case after.Step: // it is stuck, and keeps trying the action
		return Decision{overdue, d.Action}
	case nodeops.StepRollback:
		return Decision{overdue, Rollback{}}
	default:
		return storeOnly(overdue)
	}
}

// onlyNeedsToStayHealthy reports whether a node became healthy before the deadline. It may then finish its healthy
// period, except in try mode.
func onlyNeedsToStayHealthy(o *Operation, d Decision) bool {
	record := &d.State.Record
	if record.Step == nodeops.StepTry || record.Healthy.Since.IsZero() || record.Healthy.Starting {
		return false
	}

	return record.Healthy.Since.Sub(cmp.Or(record.Progress.Time, record.Since)) <= RulesOf(record.Step).Deadline.of(o)
}

// isCanceled reports whether the running work is no longer wanted or allowed.
func isCanceled(o *Operation) bool {
	record := &o.State.Record

	switch {
	case record.Work.Kind == nodeops.KindMaintenance && !o.maintenanceWanted():
		return true
	case record.Step == nodeops.StepRecheck && o.rebooted(), !record.Work.Reboots() && o.keepsNewConfig():
		return false // the work has already taken effect, for example through a reboot by the user
	case o.GrantedID != record.ID, o.Settings.Prohibition.Blocks():
		return true // its lease entry is gone, or the settings forbid it
	case record.Work.Urgent(): // urgent work is the response to a failure, so the next case must not cancel it
	case o.Orders.Urgent, record.Trial != nil && o.Verdict.FailedRollouts[record.Trial.Rollout]:
		return true // a revert must go first
	}

	return o.whyUnknown() == "" && o.Assessment.Work.Key != record.Work.Key // the node now needs other work
}
