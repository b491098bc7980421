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
	if work.Kind != nodeops.KindConfig || work.TakesBack() || work.Rotates() || work.Purpose == nodeops.PurposeInstallerImage {
		return nil
	}

	trial := nodeops.Trial{
		Rollout: cmp.Or(o.Verdict.RolloutOf(work.Change), o.GrantedID), Change: work.Change, Goal: work.Goal, Summary: work.Summary,
		LastGoodConfig: nodeops.Hash(o.Node.Active), Inputs: o.RunningInputs, PriorSymptoms: o.Verdict.ExistingSymptoms(o.Orders), Reverts: work.Reverts(),
		NeverUndone: work.Urgent() || o.Verdict.NeverUndoes(&work), LowRisk: work.LowRisk, Interruptible: o.Interruptible, Earlier: trialsStillWatched(o, &work),
		RepairsDrift: o.Assessment.Drifted, IntroducedImages: work.IntroducedImages.Any(),
	}

	last := o.State.History.Trial
	laterStage := last.Includes(&work) && !last.TakenBack && o.Now.Sub(last.Time) < rolloutwatch.RolloutGap

	// If the stage before removed a harmful config, an ordinary stage must not inherit that as the config to go back to.
	if laterStage && (!last.NeverUndone || trial.NeverUndone) {
		trial.Rollout = last.Rollout
		trial.LastGoodConfig = last.LastGoodConfig
		trial.Inputs = last.Inputs
		trial.Repaired = last.Repaired
		trial.Manifests = last.Manifests
		trial.Earlier = last.Earlier
		trial.LowRisk = trial.LowRisk && last.LowRisk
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

// continuesInvestigation reports whether work is any stage of the second attempt at a change under investigation.
func continuesInvestigation(last *nodeops.Trial, work *nodeops.Work, laterStage bool) bool {
	if last.Investigation.Phase == nodeops.InvestigationUndone {
		return last.Includes(work)
	}

	return last.Investigation.Phase == nodeops.InvestigationRepeated && laterStage
}

// trialsStillWatched returns the node's earlier changes that can still be taken back after it gets the work. There are
// none if the work may be the user's repair, because a take-back would then restore the broken config.
func trialsStillWatched(o *Operation, work *nodeops.Work) []nodeops.Trial {
	last := o.State.History.Trial
	revertsHarm := work.Reverts() && !work.LowRisk
	clusterIsFailing := o.Orders.NodeHasSymptom || o.Verdict.Suspect != ""
	mayRepair := work.Urgent() || revertsHarm || clusterIsFailing

	// If this work did harm, earlier changes would be taken back with it. For a change of manifests, that could delete
	// objects that the cluster needs, such as a CNI.
	risksManifests := work.Kind == nodeops.KindConfig && !work.LowRisk && !last.LastManifests().Since.IsZero()

	if mayRepair || risksManifests {
		return nil
	}

	last.TakenBack = last.TakenBack || last.LastGoodConfig == nodeops.Hash(o.Node.Active) // an undo counts too

	return o.Verdict.StillWatched(last)
}

// withLaterGoal keeps an idle Machine's last change watched after the user edits the config again. The edit changes
// the goal, which would end the watch, so the trial adopts the new goal until the edit reaches the node.
func withLaterGoal(o *Operation, s nodeops.State) nodeops.State {
	trial := &s.History.Trial
	noTakeBackPending := trial.TakenBack || (!trial.Investigation.AwaitsComparison() && !o.Verdict.FailedRollouts[trial.Rollout])

	if noTakeBackPending && o.Assessment.Supersedes(nodeops.KindConfig, trial.Goal) && len(trialsStillWatched(o, &o.Assessment.Work)) > 0 {
		trial.Goal = o.Assessment.Goals[nodeops.KindConfig]
		trial.HasLaterGoal = true
		trial.Manifests.RevertedObjects = nodeops.RevertedObjects{}
	}

	return s
}
