// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// trialOf returns the trial that the work starts or continues, or nil for work that is never taken back. A later stage
// of a change inherits the rollout and the last good config from the stage before it.
func trialOf(o *Operation, work nodeops.Work) *nodeops.Trial {
	if work.Kind != nodeops.KindConfig || work.TakesBack() || work.Purpose == nodeops.PurposeRotateCA || work.Purpose == nodeops.PurposeInstallerImage {
		return nil
	}

	trial := nodeops.Trial{
		Rollout: cmp.Or(o.Verdict.RolloutOf(work.Change), o.Granted), Change: work.Change, Goal: work.Goal, Summary: work.Summary,
		Previous: nodeops.Hash(o.Node.Active), Inputs: o.RunningInputs, Failing: o.Verdict.Baseline(o.Orders), Reverts: work.Reverts(),
		Final: work.Urgent() || o.Verdict.IsFinal(&work), Contained: work.Contained, Interruptible: o.Interruptible, Earlier: trialsStillWatched(o, &work),
		RepairsDrift: o.Assessment.Drifted, IntroducedImages: work.Introduces.Any(),
	}

	last := o.State.History.Trial
	laterStage := last.Includes(&work) && !last.TakenBack && o.Now.Sub(last.Time) < rolloutwatch.RolloutGap

	// A final stage has replaced a harmful config, which a later stage must not inherit as the one to go back to.
	if laterStage && (!last.Final || trial.Final) {
		trial.Rollout = last.Rollout
		trial.Previous = last.Previous
		trial.Inputs = last.Inputs
		trial.Repaired = last.Repaired
		trial.Manifests = last.Manifests
		trial.Earlier = last.Earlier
		trial.Contained = trial.Contained && last.Contained
		trial.IntroducedImages = trial.IntroducedImages || last.IntroducedImages
	}

	if continuesInvestigation(&last, &work, laterStage) {
		trial.Rollout = last.Rollout
		trial.Manifests = last.Manifests
		trial.Investigation = last.Investigation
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

// trialsStillWatched returns the node's earlier changes that can still be taken back after it gets the work: none if
// the work may be a user's repair.
func trialsStillWatched(o *Operation, work *nodeops.Work) []nodeops.Trial {
	last := o.State.History.Trial
	revertsHarm := work.Reverts() && !work.Contained
	clusterIsFailing := o.Orders.Failing || o.Verdict.Suspect != ""
	mayRepair := work.Urgent() || revertsHarm || clusterIsFailing

	// If this work did harm, earlier changes would be taken back with it. For a change of manifests, that could delete
	// objects that the cluster needs, such as a CNI.
	risksManifests := work.Kind == nodeops.KindConfig && !work.Contained && !last.LastManifests().Since.IsZero()

	if mayRepair || risksManifests {
		return nil
	}

	last.TakenBack = last.TakenBack || last.Previous == nodeops.Hash(o.Node.Active)

	return o.Verdict.StillWatched(last)
}

// withCarriedTrial keeps an idle Machine's last change watched after the user edits the config again. An edit would
// supersede the trial's goal and end the watch, so the trial adopts the new goal until the edit reaches the node.
func withCarriedTrial(o *Operation, s nodeops.State) nodeops.State {
	trial := &s.History.Trial
	undisputed := trial.TakenBack || (!trial.Investigation.AwaitsComparison() && !o.Verdict.FailedRollouts[trial.Rollout])

	if undisputed && o.Assessment.Supersedes(nodeops.KindConfig, trial.Goal) && len(trialsStillWatched(o, &o.Assessment.Work)) > 0 {
		trial.Goal = o.Assessment.Goals[nodeops.KindConfig]
		trial.Carried = true
		trial.Manifests.RevertedObjects = nodeops.RevertedObjects{}
	}

	return s
}
