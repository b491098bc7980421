// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"slices"
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func (a *assessor) facts() configchange.Node {
	facts := a.Node.Facts()
	facts.Disks = a.Disks

	return facts
}

// placements returns what a config does to the node's disks, if those are known.
func (a *assessor) placements(config []byte) []volumes.Placement {
	if a.Disks == nil || !a.changes.TouchDisks() {
		return nil
	}

	return volumes.ForChange(a.Node.Active, config, a.Node.Volumes, a.Disks)
}

// placeVolumes adds the affected disks to the work's summary. It blocks the work if that would overwrite a disk that the user has not approved.
func (a *assessor) placeVolumes() {
	if a.Work.Kind != nodeops.KindConfig {
		return
	}

	var outcomes, losses, disks []string

	for _, placement := range a.placements(a.Config) {
		outcomes = append(outcomes, placement.Brief())

		if placement.Overwrites {
			losses, disks = append(losses, placement.String()), append(disks, placement.Disk.ID)
		}
	}

	accepted := strings.Split(a.Annotations[controlplanev1.OverwriteDisksAnnotation], ",")

	if slices.ContainsFunc(disks, func(disk string) bool { return !containsDisk(accepted, disk) }) {
		a.Work = nodeops.Work{}
		a.Problem = nodeops.Blocked(controlplanev1.DiskHoldsDataReason,
			"no config change is applied, because %s. Select another disk, or to accept the loss of the data, annotate the Machine with %s=%q",
			prose.InOrder(losses), controlplanev1.OverwriteDisksAnnotation, strings.Join(disks, ","))
	} else if len(outcomes) > 0 {
		a.Work.Summary += " (" + prose.InOrder(outcomes) + ")"
	}
}

func containsDisk(accepted []string, disk string) bool {
	return slices.ContainsFunc(accepted, func(each string) bool { return strings.TrimSpace(each) == disk })
}

// volumeRemarks describe what all remaining stages do to the disks.
func (a *assessor) volumeRemarks() []string {
	var remarks []string

	for _, placement := range a.placements(a.desired) {
		remark := placement.String()
		if placement.Overwrites {
			remark += "; the change waits for your consent"
		}

		remarks = append(remarks, remark)
	}

	return remarks
}

// unreadyVolumes keeps a node from counting as up to date while it lacks a volume of its config. Pending work may correct that.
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
