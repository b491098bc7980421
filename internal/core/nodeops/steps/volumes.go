// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// withKnownVolumes records the volumes of an idle node, so that a later loss is noticed. It forgets removed volumes
// only once the node is ready, when Talos has listed them all.
func withKnownVolumes(o *Operation, s nodeops.State) nodeops.State {
	if o.Node.BootID == "" { // the node is unreachable
		return s
	}

	s.Volumes = s.Volumes.With(o.Node.Volumes)

	if o.Node.NotReady == "" && !o.Node.GoingDown {
		s.Volumes = s.Volumes.Within(o.Node.Volumes)
	}

	return s
}

// acceptDisks accepts the replacements of the recorded volumes that the user has given up. It clears the consents, so
// that they cannot also excuse a later loss of a volume.
func acceptDisks(o *Operation) nodeops.State {
	s := o.State
	if s.Volumes.AcceptedBy(s.GivenUp, o.Node.Volumes, o.Disruption.Machine) {
		s.Volumes = s.Volumes.Accepting(o.Node.Volumes)
	}

	s.GivenUp = nil

	return s
}

// withMovedVolumes accepts the replacements of the volumes that the work erases.
func withMovedVolumes(o *Operation) nodeops.State {
	s := o.State
	s.Volumes = s.Volumes.Accepting(s.Record.Work.Erases.Select(o.Node.Volumes))

	return s
}

// hasMovedVolume reports whether a volume that the work erases has been recreated, and is not yet recorded as such.
func hasMovedVolume(o *Operation) bool {
	return len(o.State.Record.Work.Erases) > 0 && !slices.Equal(o.State.Volumes, withMovedVolumes(o).Volumes)
}

// GivesUpVolumes reports whether a decision replaces the record of a volume with another volume of the same name.
func (o *Operation) GivesUpVolumes(d Decision) bool {
	return slices.ContainsFunc(o.State.Volumes, func(known volumes.Identity) bool {
		return slices.ContainsFunc(d.State.Volumes, func(next volumes.Identity) bool { return next.ID == known.ID && next.UUID != known.UUID })
	})
}

// lostOtherVolume reports whether the reboot of a config change has lost a volume that the change does not edit.
func lostOtherVolume(o *Operation) bool {
	work := &o.State.Record.Work
	unedited := slices.DeleteFunc(slices.Clone(o.Node.Volumes), func(status volumes.Status) bool { return slices.Contains(work.Volumes, status.ID) })

	return work.Kind == nodeops.KindConfig && work.Reboots() && !work.Urgent() && o.State.Volumes.Loss(unedited, o.Disruption.Machine).Problem != ""
}

// volumesCheck fails until the node has the volumes that the work adds or edits, and after a reboot, those that it had
// before. It applies to every node, because each node has its own disks.
func volumesCheck(o *Operation) health.Check {
	work := &o.State.Record.Work
	if work.Urgent() {
		return health.Check{Name: health.CheckVolumes}
	}

	if work.Reboots() {
		if loss := o.State.Volumes.Loss(o.Node.Volumes, o.Disruption.Machine); loss.Problem != "" {
			return health.Check{Name: health.CheckVolumes, Problem: loss.Problem, GivenUp: loss.Certain}
		}

		if kept := work.Erases.Remaining(o.Node.Volumes); len(kept) > 0 && o.runsNewConfig() {
			return health.Check{Name: health.CheckVolumes, Problem: "Talos has failed to erase volume " + kept[0].ID, Probe: true}
		}

		if problem := o.State.Volumes.Select(o.Node.Volumes).Problem(); problem != "" {
			return health.Check{Name: health.CheckVolumes, Problem: problem}
		}
	}

	return editedVolumesCheck(o)
}

// editedVolumesCheck fails while a volume that the work adds or edits is not ready under the new config.
func editedVolumesCheck(o *Operation) health.Check {
	work := &o.State.Record.Work
	wanted := o.Node.Volumes.Select(work.Volumes)

	if len(work.Volumes) == 0 || !o.runsNewConfig() || wanted.Problem() == "" {
		return health.Check{Name: health.CheckVolumes}
	}

	for _, other := range o.Node.Volumes {
		if other.Failed() && !slices.Contains(work.Volumes, other.ID) {
			wanted = append(wanted, other) // any failed volume keeps Talos from creating the wanted ones, so report it too
		}
	}

	// Probe gives a failure only a short tolerance. A change that corrects a failed volume needs longer, because Talos
	// reports the earlier failure until it has formatted the volume, which can take minutes.
	newlyFailed := wanted.Failed() && !work.CorrectsVolume

	return health.Check{Name: health.CheckVolumes, Problem: wanted.Problem(), Probe: newlyFailed}
}
