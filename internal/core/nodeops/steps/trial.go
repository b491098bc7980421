// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// trialOf returns the trial that some work starts or continues, or nil if the work has none. A later stage inherits from the stage before it.
func trialOf(o *Operation, work nodeops.Work) *nodeops.Trial {
	if work.Kind != nodeops.KindConfig || work.TakesBack() || work.Purpose == nodeops.PurposeRotateCA || work.Purpose == nodeops.PurposeInstallerImage {
		return nil
	}

	trial := nodeops.Trial{
		Rollout: cmp.Or(o.Verdict.RolloutOf(work.Change), o.Granted), Change: work.Change, Goal: work.Goal, Summary: work.Summary,
		Previous: nodeops.Hash(o.Node.Active), Inputs: o.RunningInputs, Failing: o.Verdict.Baseline(o.Orders), Reverts: work.Reverts(),
		Final: work.Urgent() || o.Verdict.IsFinal(&work), Contained: work.Contained, Interruptible: o.Interruptible, Earlier: trialsStillWatched(o, &work),
		RepairsDrift: o.Assessment.Drifted,
	}

	last := o.State.History.Trial
	laterStage := last.Includes(&work) && !last.TakenBack && o.Now.Sub(last.Time) < rolloutwatch.RolloutGap

	// After a final stage, the config before it is the harmful one, and no later stage may go back to it.
	if laterStage && (!last.Final || trial.Final) {
		trial.Rollout = last.Rollout
		trial.Previous = last.Previous
		trial.Inputs = last.Inputs
		trial.Repaired = last.Repaired
		trial.Manifests = last.Manifests
		trial.Earlier = last.Earlier
		trial.Contained = trial.Contained && last.Contained
	}

	if continuesInvestigation(&last, &work, laterStage) {
		trial.Rollout, trial.Manifests, trial.Investigation = last.Rollout, last.Manifests, last.Investigation
		trial.Investigation.Phase = nodeops.InvestigationRepeated
	}

	trial.Manifests = manifestTrialOf(o, work, trial.Rollout, trial.Manifests)

	return &trial
}

// continuesInvestigation reports whether work is the first or a later stage of the second attempt at a trial.
func continuesInvestigation(last *nodeops.Trial, work *nodeops.Work, laterStage bool) bool {
	if last.Investigation.Phase == nodeops.InvestigationUndone {
		return last.Includes(work)
	}

	return last.Investigation.Phase == nodeops.InvestigationRepeated && laterStage
}

// trialsStillWatched returns the node's trials that stay watched when it gets some later work. Work that may be the user's repair ends their watch.
func trialsStillWatched(o *Operation, work *nodeops.Work) []nodeops.Trial {
	last := o.State.History.Trial
	mayRepair := work.Urgent() || work.Reverts() && !work.Contained || o.Orders.Failing || o.Verdict.Suspect != ""

	// The harm of a later change must not cost the cluster objects that it has come to need, such as a new CNI.
	risksManifests := work.Kind == nodeops.KindConfig && !work.Contained && !last.LastManifests().Since.IsZero()

	if mayRepair || risksManifests {
		return nil
	}

	last.TakenBack = last.TakenBack || last.Previous == nodeops.Hash(o.Node.Active)

	return o.Verdict.StillWatched(last)
}

// withCarriedTrial moves an idle Machine's trial to the goal of a later edit, so that it stays watched until that edit reaches the node.
func withCarriedTrial(o *Operation, s nodeops.State) nodeops.State {
	trial := &s.History.Trial
	undisputed := trial.TakenBack || !trial.Investigation.AwaitsComparison() && !o.Verdict.FailedRollouts[trial.Rollout]

	if undisputed && o.Assessment.Supersedes(nodeops.KindConfig, trial.Goal) && len(trialsStillWatched(o, &o.Assessment.Work)) > 0 {
		trial.Goal, trial.Carried = o.Assessment.Goals[nodeops.KindConfig], true
		trial.Manifests.RevertedObjects = nodeops.RevertedObjects{}
	}

	return s
}
