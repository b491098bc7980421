// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"maps"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/rolloutwatch"
)

// trialOf returns the trial that config work starts or continues. Taking a change back belongs to the trial of that change.
func (o *Operation) trialOf(work nodeops.Work) *nodeops.Trial {
	if work.Kind != nodeops.KindConfig || work.TakesBack() || work.Purpose == nodeops.PurposeRotateCA || work.Purpose == nodeops.PurposeInstallerImage {
		return nil
	}

	trial := nodeops.Trial{
		Rollout: cmp.Or(o.Verdict.RolloutOf(work.Change), o.Granted), Change: work.Change, Goal: work.Goal, Summary: work.Summary,
		Previous: nodeops.Hash(o.Node.Active), Inputs: o.RunningInputs, Failing: o.Verdict.Baseline(o.Orders), Reverts: work.Reverts(),
		Final: work.Urgent() || o.Verdict.IsFinal(&work),
	}

	last := o.State.History.Trial
	laterStage := last.Goal == work.Goal && !last.TakenBack && o.Now.Sub(last.Time) < rolloutwatch.RolloutGap

	// After a final stage, the config before it is the harmful one, and no later stage may go back to it.
	if laterStage && (!last.Final || trial.Final) {
		trial.Rollout = last.Rollout
		trial.Previous = last.Previous
		trial.Inputs = last.Inputs
		trial.Repaired = last.Repaired
	}

	return &trial
}

// TakesBack reports whether the node's change is to be taken back. The orders can be older than the state.
func (o *Operation) TakesBack() bool {
	trial := &o.State.History.Trial

	return trial.Reversible() && o.Verdict.FailedRollouts[trial.Rollout] && o.Orders.TakeBack
}

// Keeps reports whether the active config becomes the last good one, which must be stored before the decision's action.
func (o *Operation) Keeps(d Decision) bool {
	trial := d.State.Record.Trial
	appliesConfig := is[Try](d.Action) || is[Reboot](d.Action)

	return appliesConfig && trial != nil && !trial.Final && trial.Previous == nodeops.Hash(o.Node.Active)
}

// undoable reports whether harm that the running work does can be taken back.
func (o *Operation) undoable() bool {
	return o.State.Record.Trial != nil && !o.State.Record.Final() && !o.Verdict.Insisted
}

// harmed stops the rollout of the running work, and has it taken back on all nodes.
func (o *Operation) harmed(s nodeops.State, cause string) nodeops.State {
	s = s.WithFailure(nodeops.HarmFormat, s.Record.Work.Summary, cause)
	if o.undoable() {
		s.Failure.Rollout = s.Record.Trial.Rollout
	}

	return s
}

// takenBack closes the node's trial. The change no longer counts as proven by the node.
func (o *Operation) takenBack(s nodeops.State) nodeops.State {
	s.History.Trial.TakenBack = true
	s.History.Trial.Stays = o.Assessment.Irreversible
	s.History.Verified = maps.Clone(s.History.Verified)
	delete(s.History.Verified, nodeops.KindConfig)

	return s
}
