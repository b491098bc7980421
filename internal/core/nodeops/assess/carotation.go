// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

var caFields = map[secrets.CA]configchange.CAFields{secrets.TalosCA: configchange.TalosCAs, secrets.KubernetesCA: configchange.KubernetesCAs}

// nextStage returns the changes to apply next, and the resulting config. During a CA rotation, all other changes go
// first, and the CAs follow in their own stage. So the CAs delay no fix, and are not taken back with another change.
func (a *assessor) nextStage(desired configchange.Config) (configchange.Changes, []byte, error) {
	fields := caFields[a.Input.CARotation.CA]

	others := a.changes.WithoutCAs(fields)
	if !a.Input.CARotation.Running() || others.Effect() == configchange.None {
		return configchange.NextStage(a.active, desired, a.changes)
	}

	return configchange.NextStage(a.active, desired.WithCAsOf(a.active, fields), others)
}

// rotatesCA reports whether a CA rotation is running, and the stage changes nothing but that CA.
func (a *assessor) rotatesCA(stage configchange.Changes) bool {
	return a.Input.CARotation.Running() && len(stage.WithoutCAs(caFields[a.Input.CARotation.CA])) == 0
}

// rotationWork returns the work that gives the node the CAs of a rotation's current phase.
func (a *assessor) rotationWork(stage configchange.Changes, config []byte) nodeops.Work {
	ca := a.Input.CARotation.CA

	work := a.configWork(stage, config)
	work.Summary = "update the " + ca.String() + "s"
	work.Impact = nodeops.ImpactLight      // a new Talos CA interrupts nothing
	work.Purpose = nodeops.PurposeRotateCA // never a revert, although the last phase restores the earlier list of accepted CAs

	if ca == secrets.KubernetesCA {
		work.Impact = nodeops.ImpactRestart // the kubelet and the static pods restart
	}

	return work
}

// withCurrentCAs copies the node's rotated CAs into an earlier config, so that a take-back does not undo a rotation.
func (a *assessor) withCurrentCAs(kept configchange.Config) configchange.Config {
	for _, ca := range secrets.RotatableCAs() {
		if a.Input.CARotation.RequestFor(ca) != "" {
			kept = kept.WithCAsOf(a.active, caFields[ca])
		}
	}

	return kept
}
