// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"maps"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// Urgent work goes back to a config that the node has run before, or repairs an outage. It needs only the node's Talos
// API, and is never taken back.

// revertStep applies urgent work: with a reboot if it needs one, in try mode if it changes the network, and otherwise directly.
func revertStep(o *Operation) Decision {
	work := &o.State.Record.Work

	switch unsafe := o.whyUnsafe(); {
	case o.keepsNewConfig():
		return storeOnly(o.State.At(nodeops.StepRecover, o.Now))
	case unsafe != "":
		return o.wait("%s", unsafe)
	}

	s := withBaseline(o)

	switch {
	case work.Reboots():
		s.Record.Before.BootID = o.Node.BootID

		return Decision{s.At(nodeops.StepReboot, o.Now), Reboot{}}
	case work.Impact == nodeops.ImpactNetwork && !work.TakesBack():
		return startTry(o, s) // the old network settings may no longer work, and only try mode recovers a node that they cut off
	default:
		return Decision{s.WithMessage("restoring the previous config"), Revert{}}
	}
}

// goBack replaces the running work with the revert or take-back that the node needs. A drained node stays drained, and
// does that as urgent work within this operation. Otherwise the operation ends, and the scheduler starts a new one.
func goBack(o *Operation, s nodeops.State) nodeops.State {
	s.Record.Verified = false
	s.Record.PassedNodeChecks = false
	s.Record.Canary = nodeops.CanaryRecord{}

	if !s.Record.Cordons() || o.Settings.Prohibition.Blocks() {
		return o.abandon(s)
	}

	work := o.Assessment.Work
	work.SetUrgent(true)
	work.Probes = nil

	s.Record.Work = work
	s.Record.Trial = trialOf(o, work)
	s.Record.Cordoned = true
	s.Record.Harm = nodeops.Harm{}
	s.Record.IgnoredReboots = 0

	return s.At(nodeops.StepRevert, o.Now)
}

// mustGoBack reports whether the running work must give way to a pending take-back or urgent revert. The listed steps
// wait for the node or the Kubernetes API, which may never recover while the node has the harmful config.
func mustGoBack(o *Operation) bool {
	record := &o.State.Record
	next := &o.Assessment.Work
	urgentRevert := next.Reverts() && o.Orders.Urgent
	due := (next.TakesBack() || urgentRevert) && !record.CleanupOnly

	switch record.Step {
	case nodeops.StepRecover:
		return due && !record.Work.Urgent()
	case nodeops.StepVerify:
		return due && next.Key != record.Work.Key
	case nodeops.StepRestore, nodeops.StepAfterHook:
		// The cleanup may follow this very revert. Do not repeat that at once.
		justTried := record.Work.Urgent() && next.Key == record.Work.Key && o.elapsed() < o.Timing.RetryDelay
		urgentlyDue := due && o.Orders.Urgent

		return urgentlyDue && !justTried && !o.Settings.Prohibition.Blocks()
	default:
		return false
	}
}

// mustYieldToRevert reports whether a step that only waits should end, so that a take-back or needed revert can start.
func (o *Operation) mustYieldToRevert() bool {
	next := &o.Assessment.Work
	mustRevert := next.Reverts() && (o.Orders.Urgent || o.State.Record.Stuck)

	return next.TakesBack() || mustRevert
}

// withRepairNoted sets Trial.Repaired if the work is a revert, and the node had a symptom before it. Call it only once
// the node passes its checks, which shows that the revert has repaired the node.
func withRepairNoted(o *Operation, s nodeops.State) nodeops.State {
	own := rolloutwatch.SymptomsOf(o.Disruption.Machine)

	if trial := &s.History.Trial; s.Record.Work.Reverts() {
		trial.Repaired = trial.Repaired || slices.ContainsFunc(trial.PriorSymptoms, func(name string) bool { return slices.Contains(own, name) })
	}

	return s
}

// TakesBack reports whether the node's last change is to be taken back. The scheduler's orders may predate that change,
// so the verdict on the change itself must agree.
func (o *Operation) TakesBack() bool {
	return o.Verdict.TakesBack(&o.State.History.Trial) && o.Orders.TakeBack
}

// MustKeepActiveConfig reports whether the executor must save the active config as the last good config before it
// performs the decision's action.
func (o *Operation) MustKeepActiveConfig(d Decision) bool {
	trial := d.State.Record.Trial
	appliesConfig := actionIs[Try](d.Action) || actionIs[Reboot](d.Action)

	return appliesConfig && trial != nil && !trial.NeverUndone && trial.LastGoodConfig == nodeops.Hash(o.Node.Active)
}

// canTakeBack reports whether the running work is a config change that may be taken back, and is not insisted on.
func (o *Operation) canTakeBack() bool {
	return o.State.Record.Trial != nil && !o.State.Record.NeverUndone() && !o.Verdict.Insisted
}

// blameChange stops the rollout of the running work. If the change can be taken back, it marks the rollout as failed,
// so that all nodes go back.
func blameChange(o *Operation, s nodeops.State, harm nodeops.Harm) nodeops.State {
	s = withFailedCheck(o, s, harm)
	if o.canTakeBack() {
		s.Failure.Rollout = s.Record.Trial.Rollout
	}

	return s
}

// withFailedCheck stops the rollout of the running work, and records the first failed check for StepRetest to repeat.
func withFailedCheck(o *Operation, s nodeops.State, harm nodeops.Harm) nodeops.State {
	s = s.WithFailure(nodeops.HarmFormat, s.Record.Work.Summary, harm.Problem)
	if s.Failure.Check != "" {
		return s
	}

	s.Failure.Check = cmp.Or(harm.Check, health.CheckTalos)

	if outage, found := o.relevantOutages().Worst(); found && harm.Check == health.CheckWorkloads {
		s.Failure.Workload = outage.Workload
	}

	return s
}

// withTrialTakenBack marks the node's last change as taken back. It also clears the records that the node was healthy
// with that change, because they would let other nodes get it with fewer checks.
func withTrialTakenBack(o *Operation, s nodeops.State) nodeops.State {
	s.History.Trial.TakenBack = true
	s.History.Trial.Irreversible = o.Assessment.Irreversible
	s.History.MustPullAfresh = s.History.MustPullAfresh || s.History.Trial.IntroducedImages // The change may have failed on another node.
	s.History.Canary = ""
	s.History.Warning = ""
	s.History.Verified = maps.Clone(s.History.Verified)
	delete(s.History.Verified, nodeops.KindConfig)

	return s
}
