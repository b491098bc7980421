// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"maps"
	"time"
)

// Change identifies a config change across nodes.
type Change struct {
	// Revision identifies the inputs of the whole cluster, and Paths the locations that change on the node.
	Revision string `json:"revision"`
	Paths    string `json:"paths"`
}

// Trial is a config change on one node, as part of a rollout. All stages toward one goal share it.
type Trial struct {
	// Rollout is equal on all nodes that are taken back together.
	Rollout string `json:"rollout"`
	Change  Change `json:"change"`

	Goal    string `json:"goal"`
	Summary string `json:"summary"`

	// Previous is the SHA-256 of the last good config, which the node ran before the first stage.
	Previous string `json:"previous"`

	// Inputs is the Machine's running-inputs annotation from before the first stage.
	Inputs string `json:"inputs,omitempty"`

	// Time is that of the last step of an operation for the change.
	Time time.Time `json:"time"`

	// Failing names the symptoms that the cluster had before the change.
	Failing []string `json:"failing,omitempty"`

	// Returns is true if the change puts back values of a kept config. Repaired is true if that made an unhealthy node healthy.
	Returns  bool `json:"returns,omitempty"`
	Repaired bool `json:"repaired,omitempty"`

	// Final is true if the change is never undone, because the config before it is the harmful one.
	Final bool `json:"final,omitempty"`

	// Undone is true once the change has been taken back. Stays names the parts that could not be.
	Undone bool   `json:"undone,omitempty"`
	Stays  string `json:"stays,omitempty"`
}

// reversible reports whether the node has a change that can be taken back.
func (t Trial) reversible() bool { return t.Rollout != "" && !t.Final && !t.Undone }

// Orders are what Watch has decided for one Machine.
type Orders struct {
	// TakeBack is true if the node has a change whose rollout has failed.
	TakeBack bool

	// Urgent is true if the Machine's work goes back, and the node or the cluster is too unhealthy for the ordinary steps.
	Urgent bool

	// Failing is true if the Machine has a symptom.
	Failing bool
}

// trialOf returns the trial that config work starts or continues. Taking a change back belongs to the trial of that change.
func (o *Operation) trialOf(work Work) *Trial {
	if work.Kind != KindConfig || work.TakesBack || work.RotatesCA || work.InstallerOnly {
		return nil
	}

	trial := Trial{
		Rollout: cmp.Or(o.Verdict.rolloutOf(work.Change), o.Granted), Change: work.Change, Goal: work.Goal, Summary: work.Summary,
		Previous: Hash(o.Node.Active), Inputs: o.RunningInputs, Failing: o.Verdict.baseline(o.Orders), Returns: work.Returns,
		Final: work.Urgent || work.Returns && o.Verdict.Repairing,
	}

	last := o.State.History.Trial
	laterStage := last.Goal == work.Goal && !last.Undone && o.Now.Sub(last.Time) < rolloutGap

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

	return trial.reversible() && o.Verdict.failed[trial.Rollout] && o.Orders.TakeBack
}

// final reports whether the work must not be undone.
func (r *Record) final() bool { return r.Work.TakesBack || r.Trial != nil && r.Trial.Final }

// Keeps reports whether the active config becomes the last good one, which must be stored before the decision's action.
func (o *Operation) Keeps(d Decision) bool {
	switch trial := d.State.Record.Trial; d.Action.(type) {
	case Try, Reboot:
		return trial != nil && !trial.Final && trial.Previous == Hash(o.Node.Active)
	case Pull, EvictReplicas, Drain, MoveVIP, Confirm, Undo, Revert, SyncManifests, Restore, Install, Rollback, StartHook, StopHook, StartCanary, StopCanary:
	}

	return false
}

// undoable reports whether harm that the running work does can be taken back.
func (o *Operation) undoable() bool {
	return o.State.Record.Trial != nil && !o.State.Record.final() && !o.Verdict.Insisted
}

// harmed stops the rollout of the running work, and has it taken back on all nodes.
func (o *Operation) harmed(s State, cause string) State {
	s = s.failed(harmFormat, s.Record.Work.Summary, cause)
	if o.undoable() {
		s.Failure.Rollout = s.Record.Trial.Rollout
	}

	return s
}

const harmFormat = "failed to %s, and undid the change: %s"

// takenBack closes the node's trial. The change no longer counts as proven by the node.
func (s State) takenBack(stays string) State {
	s.History.Trial.Undone = true
	s.History.Trial.Stays = stays
	s.History.Verified = maps.Clone(s.History.Verified)
	delete(s.History.Verified, KindConfig)

	return s
}
