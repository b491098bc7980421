// SPDX-License-Identifier: Apache-2.0

package rolloutwatch

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A later change does not shorten the watch of an earlier one. If the later one fails its own checks, it alone is taken back. A symptom that
// the watch finds may stem from either, so both are.

// maxEarlier is how many configs a Machine keeps besides its last good one.
const maxEarlier = 3

// indexRecent notes the rollouts within their watch period, whether or not they are still desired.
func (w *watcher) indexRecent(trial *nodeops.Trial) {
	if trial.Reversible() && w.Now.Sub(trial.Time) < w.Timing.WatchPeriod(trial) {
		w.recent[trial.Rollout] = true
	}

	for i := range trial.Earlier {
		w.indexRecent(&trial.Earlier[i])
	}
}

// StillWatched returns those of a trial and its earlier ones that stay watched under a later change, oldest first. A repair ends the list of those
// before it, because no take-back may lead to the config that it repaired.
func (v Verdict) StillWatched(trial nodeops.Trial) []nodeops.Trial {
	var watched []nodeops.Trial

	for _, each := range append(slices.Clip(trial.Earlier), trial) {
		repair := each.Final || each.RepairsDrift || len(each.Failing) > 0 || each.Reverts && !each.Contained
		each.Earlier = nil

		switch {
		case repair:
			watched = nil
		case each.Reversible() && v.recent[each.Rollout] && !v.FailedRollouts[each.Rollout]:
			watched = append(watched, each)
		}
	}

	return watched[max(0, len(watched)-maxEarlier):]
}

// watchedEarlier returns the oldest of a trial's earlier ones that is still watched, or nil.
func (v Verdict) watchedEarlier(trial *nodeops.Trial) *nodeops.Trial {
	if _, failed := v.FailedEarlier(trial); failed {
		return nil
	}

	if i := slices.IndexFunc(trial.Earlier, func(earlier nodeops.Trial) bool { return v.recent[earlier.Rollout] }); i >= 0 {
		return &trial.Earlier[i]
	}

	return nil
}

// failWithEarlier is failRollout for a symptom that any watched change of the Machine may have caused.
func (w *watcher) failWithEarlier(m *nodeops.Machine, cause string) {
	first := w.BlamedMachine == ""
	w.failRollout(m, cause)

	if earlier := w.watchedEarlier(&m.State.History.Trial); earlier != nil && first {
		w.Failure.Earlier = earlier.Rollout
		w.Failure.Message += "; an earlier change was still watched, and is taken back too: " + earlier.Summary
	}
}

// FailedEarlier finds an earlier trial of a node whose rollout has failed. It returns that as the node's trial, so that one take-back undoes both changes.
func (v Verdict) FailedEarlier(trial *nodeops.Trial) (_ nodeops.Trial, found bool) {
	i := slices.IndexFunc(trial.Earlier, func(earlier nodeops.Trial) bool { return v.FailedRollouts[earlier.Rollout] })
	if i < 0 {
		return nodeops.Trial{}, false
	}

	failed := trial.Earlier[i]
	failed.Goal = trial.Goal
	failed.Manifests.Spared, failed.Manifests.RevertedObjects = trial.Manifests.Spared, trial.Manifests.RevertedObjects

	if failed.Manifests.Since.IsZero() {
		failed.Manifests = trial.Manifests
	}

	return failed, true
}
