// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// facts returns what decides a config change's effect on the node, including the volumes that Ichor may erase.
func (a *assessor) facts() configchange.Node {
	facts := a.Node.Facts()
	facts.Disks = a.Disks
	facts.Rotating = configchange.FieldsOf(a.rotating()...)
	facts.GivenUp = a.Node.Volumes.GivenUp(consents.Read(a.Annotations))

	return facts
}

// volumesOf returns the identities of the node's existing volumes that the changes edit.
func (a *assessor) volumesOf(changes configchange.Changes) volumes.Known {
	return volumes.Known(nil).With(a.Node.Volumes.Select(changes.Volumes()))
}

// warnOfUnsafeVolumes warns of volume settings that put the data on the node's partitions at risk, once it is in sync.
func (a *assessor) warnOfUnsafeVolumes() {
	if a.Layout == nil || !a.InSync || !slices.ContainsFunc(a.Node.Volumes, func(status volumes.Status) bool { return status.Partition }) {
		return
	}

	for _, risk := range volumes.Risks(a.Node.Active, a.Layout()) {
		a.Warnings = append(a.Warnings, "Machine "+a.Input.Machine.Name+": "+risk)
	}
}

// placements returns where a config would create volumes, once those that the change erases are gone. It returns nil if
// the change concerns no disk, or the disks are unknown.
func (a *assessor) placements(config []byte) []volumes.Placement {
	if a.Disks == nil || !a.changes.TouchDisks() {
		return nil
	}

	kept, disks := a.volumesOf(a.changes.Erasing()).Without(a.Node.Volumes, a.Disks())

	return volumes.ForChange(a.Node.Active, config, kept, func() []volumes.Disk { return disks })
}

// placeVolumes names the affected disks in a config change's summary, or blocks the change until the user consents.
func (a *assessor) placeVolumes() {
	if a.Work.Kind != nodeops.KindConfig {
		return
	}

	placements := a.placements(a.Config)

	if reason, message := volumes.ConsentFor(placements).Missing(a.Input.Machine.Name, consents.Read(a.Annotations)); reason != "" {
		a.Work = nodeops.Work{}
		a.Problem = nodeops.Blocked(reason, "no config change is applied, because %s", message)

		return
	}

	if len(a.Work.Erases) > 0 {
		a.Work.Summary += " that ERASES " + a.Work.Erases.Names()
	}

	if len(placements) > 0 {
		a.Work.Summary += " (" + volumes.Briefly(placements) + ")"
	}
}

// volumeRemarks describe what all remaining stages do to the disks.
func (a *assessor) volumeRemarks() []string {
	var remarks []string

	if erased := a.volumesOf(a.changes.Erasing()); len(erased) > 0 {
		remarks = append(remarks, "ERASES "+erased.Names())
	}

	for _, placement := range a.placements(a.desired) {
		remark := placement.String()
		if placement.NeedsConsent() {
			remark += "; the change waits for your consent"
		}

		remarks = append(remarks, remark)
	}

	return remarks
}

// lostVolumes reports that the node has lost a volume that it had before.
func (a *assessor) lostVolumes() nodeops.Blocker {
	loss := a.KnownVolumes.Loss(a.Node.Volumes, a.Input.Machine.Name)
	if loss.Problem == "" {
		return nodeops.Blocker{}
	}

	return nodeops.Blocked(controlplanev1.VolumeLostReason, "%s", loss.Problem)
}

// workDespiteLoss is nextWork for a node that has lost a volume, and would fail the checks after a reboot. It reboots
// only for what may bring the volume back: a request, a change of volumes, or a revert. An installed upgrade waits too.
func (a *assessor) workDespiteLoss(config, reboot nodeops.Work) nodeops.Work {
	mayRepair := len(config.Volumes) > 0 || config.GoesBack()
	if config.Reboots() && !mayRepair {
		config = nodeops.Work{}
	}

	work := a.nextWork(config, nodeops.Work{}, reboot)

	rebootWanted := reboot.Pending() || config.Reboots()
	if work.Reboots() && !rebootWanted {
		return nodeops.Work{}
	}

	return work
}

// endangeredVolumes reports that the next boot may not find a volume where it is now, after any volumes that are lost
// already. It also clears a.Work if that reboots into such a boot, unless it takes a change back.
func (a *assessor) endangeredVolumes() nodeops.Blocker {
	config := a.Node.Active
	if a.Work.Kind == nodeops.KindConfig && a.Work.Reboots() {
		config = a.Config
	}

	kept, _ := a.Work.Erases.Without(a.Node.Volumes, nil)

	problem := a.KnownVolumes.NextBoot(kept, config, a.Disks, a.Input.Machine.Name)
	if problem == "" {
		return nodeops.Blocker{}
	}

	if a.Work.Reboots() && !a.Work.GoesBack() {
		a.Work = nodeops.Work{}
	}

	lost := a.KnownVolumes.Loss(a.KnownVolumes.NotInUse(a.Node.Volumes), a.Input.Machine.Name)

	return nodeops.Blocked(controlplanev1.VolumeLostReason, "%s. Reboots wait until then", prose.JoinNonEmpty(". Also, ", lost.Problem, problem))
}

// unreadyVolumes reports a volume that is not ready as a problem, unless pending work may still correct it.
func (a *assessor) unreadyVolumes() nodeops.Blocker {
	switch problem := a.Node.Volumes.Problem(); {
	case problem == "" || a.Work.Pending():
		return nodeops.Blocker{}
	case a.Node.Volumes.Failed():
		return nodeops.Blocked(controlplanev1.VolumeFailedReason, "%s. Correct or remove the volume, or check the node's disks", problem)
	default:
		return nodeops.Blocked(controlplanev1.VolumePendingReason, "%s; if this lasts, see the node's kernel log", problem)
	}
}
