// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// nextStage is configchange.NextStage. During a CA rotation, the Talos CAs change last and alone, so that taking another change back never
// involves them, and so that they hold up no repair.
func (a *assessor) nextStage(desired configchange.Config) (configchange.Changes, []byte, error) {
	others := a.changes.WithoutTalosCAs()
	if !a.Input.CARotation.Running() || others.Effect() == configchange.None {
		return configchange.NextStage(a.active, desired, a.changes)
	}

	return configchange.NextStage(a.active, desired.WithTalosCAsOf(a.active), others)
}

// rotatesCA reports whether a stage is a phase of a CA rotation.
func (a *assessor) rotatesCA(stage configchange.Changes) bool {
	return a.Input.CARotation.Running() && len(stage.WithoutTalosCAs()) == 0
}

// rotationWork is light, because apid and trustd load new certificates without a restart. It is never a revert, although the last phase
// empties the accepted CAs again.
func (a *assessor) rotationWork(stage configchange.Changes, config []byte) nodeops.Work {
	work := a.configWork(stage, config)
	work.Summary = "update the Talos CAs"
	work.Impact, work.Purpose = nodeops.ImpactLight, nodeops.PurposeRotateCA

	return work
}

// withCurrentCAs keeps a config from before a phase of a CA rotation from bringing its Talos CAs back.
func (a *assessor) withCurrentCAs(kept configchange.Config) configchange.Config {
	if !a.Input.CARotation.Started() {
		return kept
	}

	return kept.WithTalosCAsOf(a.active)
}
