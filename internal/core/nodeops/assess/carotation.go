// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

var caFields = map[secrets.CA]configchange.CAFields{secrets.TalosCA: configchange.TalosCAs, secrets.KubernetesCA: configchange.KubernetesCAs}

// nextStage returns the changes to apply next, and the resulting config. During a CA rotation, the CAs change in a last
// stage of their own, so that they delay no repair, and taking another change back never involves them.
func (a *assessor) nextStage(desired configchange.Config) (configchange.Changes, []byte, error) {
	fields := caFields[a.Input.CARotation.CA]

	others := a.changes.WithoutCAs(fields)
	if !a.Input.CARotation.Running() || others.Effect() == configchange.None {
		return configchange.NextStage(a.active, desired, a.changes)
	}

	return configchange.NextStage(a.active, desired.WithCAsOf(a.active, fields), others)
}

// rotatesCA reports whether a stage is a phase of a CA rotation.
func (a *assessor) rotatesCA(stage configchange.Changes) bool {
	return a.Input.CARotation.Running() && len(stage.WithoutCAs(caFields[a.Input.CARotation.CA])) == 0
}

// rotationWork returns the work for a phase of a CA rotation. The Talos CA interrupts nothing, and the Kubernetes CA
// restarts the kubelet and the static pods. The work never counts as a revert, although the last phase restores the
// empty list of accepted CAs.
func (a *assessor) rotationWork(stage configchange.Changes, config []byte) nodeops.Work {
	ca := a.Input.CARotation.CA

	work := a.configWork(stage, config)
	work.Summary = "update the " + ca.String() + "s"
	work.Impact = nodeops.ImpactLight
	work.Purpose = nodeops.PurposeRotateCA

	if ca == secrets.KubernetesCA {
		work.Impact = nodeops.ImpactRestart
	}

	return work
}

// withCurrentCAs copies the node's CAs into an earlier config, so that going back does not undo a CA rotation.
func (a *assessor) withCurrentCAs(kept configchange.Config) configchange.Config {
	for _, ca := range secrets.RotatableCAs() {
		if a.Input.CARotation.RequestFor(ca) != "" {
			kept = kept.WithCAsOf(a.active, caFields[ca])
		}
	}

	return kept
}
