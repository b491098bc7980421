// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// rotating returns what is being replaced.
func (a *assessor) rotating() (subjects []secrets.Subject) {
	if state := &a.Input.Rotation; state.Running() {
		subjects = state.Subjects()
	}

	if a.Input.Cluster != nil && apiendpoint.Of(a.Input.Cluster).Running() {
		subjects = append(subjects, secrets.Endpoint)
	}

	return subjects
}

// nextStage returns the changes to apply next, and the resulting config. During a rotation, all other changes go first,
// and the rotation follows in its own stage. So it delays no fix, and is not taken back with another change.
func (a *assessor) nextStage(desired configchange.Config) (configchange.Changes, []byte, error) {
	fields := configchange.FieldsOf(a.rotating()...)
	others := a.changes.Without(fields)

	if len(fields) == 0 || others.Effect() == configchange.None {
		return configchange.NextStage(a.active, desired, a.changes)
	}

	return configchange.NextStage(a.active, desired.WithFieldsOf(a.active, fields), others)
}

// onlyRotates reports whether a rotation is running, and the stage changes nothing else.
func (a *assessor) onlyRotates(stage configchange.Changes) bool {
	subjects := a.rotating()

	return len(subjects) > 0 && len(stage.Without(configchange.FieldsOf(subjects...))) == 0
}

// rotationWork returns the work that gives the node the current phase of a rotation. It is never a revert, although
// the last phase restores the earlier list of what is accepted.
func (a *assessor) rotationWork(stage configchange.Changes, config []byte) nodeops.Work {
	changed := xslices.Filter(a.rotating(), func(s secrets.Subject) bool { return len(stage.Without(configchange.FieldsOf(s))) < len(stage) })
	work := a.configWork(stage, config)
	work.Purpose = nodeops.PurposeRotateCA

	switch {
	case slices.Equal(changed, []secrets.Subject{secrets.TalosCA}):
		work.Summary = "update the Talos CAs"
		work.Impact = nodeops.ImpactLight // a new Talos CA interrupts nothing
	case slices.Contains(changed, secrets.KubernetesCA):
		work.Summary = "update the Kubernetes CAs"
		work.Impact = nodeops.ImpactRestart // the kubelet and the static pods restart
	default:
		work.Summary = "update the " + strings.Join(xslices.Map(changed, secrets.Subject.String), ", ")
		work.Purpose = nodeops.PurposeRotate
		work.SparesAPIServer = false
	}

	if slices.Contains(changed, secrets.JoinToken) {
		work.JoinToken = nodeops.Digest(a.Input.Rotation.New)
	}

	return work
}

// withCurrentSecrets copies what has been rotated from the node into an earlier config, so that a take-back keeps it.
func (a *assessor) withCurrentSecrets(kept configchange.Config) configchange.Config {
	rotated := xslices.Filter(secrets.All(), func(s secrets.Subject) bool { return a.Input.Rotation.RequestFor(s) != "" })

	return kept.WithFieldsOf(a.active, configchange.FieldsOf(append(rotated, a.rotating()...)...))
}
