// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/rolloutwatch"
)

// Urgent work goes back to a config that the node has run before. It needs only the node's Talos API, and is never undone.

func (o *Operation) revert() Decision {
	work := &o.State.Record.Work

	switch unsafe := o.unsafe(); {
	case o.applied():
		return store(o.State.At(nodeops.StepRecover, o.Now))
	case unsafe != "":
		return o.wait("%s", unsafe)
	}

	s := o.withBaseline()

	switch {
	case work.Reboots():
		s.Record.Before.BootID = o.Node.BootID

		return Decision{s.At(nodeops.StepReboot, o.Now), Reboot{}}
	case work.Impact == nodeops.ImpactNetwork && !work.TakesBack():
		return o.startTry(s) // the network may have changed since the node ran these settings, and no way back leads through a lost node
	default:
		return Decision{s.WithMessage("putting the previous config back"), Revert{}}
	}
}

// goBack leaves the running work for the work that goes back. A drained node stays drained. For any other, the scheduler decides.
func (o *Operation) goBack(s nodeops.State) nodeops.State {
	s.Record.Verified = false
	s.Record.Passed = false
	s.Record.Canary = nodeops.CanaryRecord{}

	if !s.Record.Cordons() || o.Settings.Hold.Blocks() {
		return o.abandon(s)
	}

	work := o.Assessment.Work
	work.SetUrgent(true)
	work.Probes = nil

	s.Record.Work = work
	s.Record.Trial = o.trialOf(work)
	s.Record.Cordoned = true
	s.Record.Harm = nodeops.Harm{}
	s.Record.LostCalls = 0

	return s.At(nodeops.StepRevert, o.Now)
}

// mustGoBack reports whether the running step waits for something that the work that goes back has to repair, or has made pointless.
func (o *Operation) mustGoBack() bool {
	record := &o.State.Record
	next := &o.Assessment.Work
	due := next.TakesBack() || next.Reverts() && o.Orders.Urgent

	switch record.Step {
	case nodeops.StepRecover:
		return due && !record.Work.Urgent()
	case nodeops.StepVerify:
		return due && next.Key != record.Work.Key
	case nodeops.StepRestore, nodeops.StepAfterHook:
		justTried := record.Work.Urgent() && next.Key == record.Work.Key && o.elapsed() < o.Timing.Backoff
		urgentlyDue := due && o.Orders.Urgent

		return urgentlyDue && !justTried && !o.Settings.Hold.Blocks()
	default:
		return false
	}
}

// awaitedElsewhere reports whether a step that follows the uncordon should end, because the node has to go back.
func (o *Operation) awaitedElsewhere() bool {
	next := &o.Assessment.Work
	mustReturn := next.Reverts() && (o.Orders.Urgent || o.State.Record.Stuck)

	return next.TakesBack() || mustReturn
}

// repaired records whether the return to a kept config has ended a failure of this node.
func (o *Operation) repaired(s nodeops.State) nodeops.State {
	own := rolloutwatch.SymptomsOf(o.Disruption.Machine)

	if trial := &s.History.Trial; s.Record.Work.Reverts() {
		trial.Repaired = trial.Repaired || slices.ContainsFunc(trial.Failing, func(name string) bool { return slices.Contains(own, name) })
	}

	return s
}
