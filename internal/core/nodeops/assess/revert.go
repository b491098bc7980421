// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func (a *assessor) earlierConfigs() [][]byte {
	if a.EarlierConfigs == nil {
		return nil
	}

	return a.EarlierConfigs()
}

// reverts reports whether the stage only restores values from a config that the node ran earlier. Later stages are not
// considered, so that a patch that waits for a reboot does not hold up the deletion of a harmful patch.
func (a *assessor) reverts(stage configchange.Changes, desired configchange.Config) bool {
	return slices.ContainsFunc(a.earlierConfigs(), func(kept []byte) bool {
		previous, err := configchange.Parse(kept)

		return err == nil && stage.Restore(desired, previous)
	})
}

// takeBack replaces the work with the next stage toward the node's last good config, whatever the desired config is. It
// sets TakenBack once nothing more can be reverted, and Irreversible to the parts that must stay.
func (a *assessor) takeBack() {
	trial := &a.History.Trial

	previous, found := a.lastGood()
	if !found {
		a.TakenBack = true
		a.Irreversible = "the whole change, because the Secret with its last good config is missing"

		return
	}

	target, staying := configchange.Revert(a.active, a.withCurrentSecrets(previous), a.running, a.facts())
	a.Irreversible = prose.Names(staying.Paths())

	changes := configchange.Diff(a.active, target, a.running, a.facts())

	a.TakenBack = changes.Effect() == configchange.None
	if a.TakenBack {
		return
	}

	stage, config, err := configchange.NextStage(a.active, target, changes)
	if err != nil {
		a.Work = nodeops.Work{}
		a.Problem = nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "cannot take the change back: %v", err)

		return
	}

	a.Config = config
	a.InSync = false
	a.Work = a.configWork(stage, config)
	a.Work.Goal = trial.Goal
	a.Work.Purpose = nodeops.PurposeTakeBack
	a.Work.Signature = nodeops.Signature(nodeops.Digest("take back", string(a.Work.Signature)))
	a.Work.Summary = "take back the config changes at " + prose.Names(stage.Paths())

	if a.Work.Reboots() {
		a.Work.Summary += " with a reboot"
	}
}

// lastGood returns the config that the node ran before its last change. The result is false if that config is not
// stored, or cannot be parsed.
func (a *assessor) lastGood() (configchange.Config, bool) {
	for _, kept := range append([][]byte{a.Node.Active}, a.earlierConfigs()...) {
		if nodeops.Hash(kept) == a.History.Trial.LastGoodConfig {
			config, err := configchange.Parse(kept)

			return config, err == nil
		}
	}

	return configchange.Config{}, false
}
