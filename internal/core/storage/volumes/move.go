// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A volume moves by being erased in a reboot, after which Talos creates it from its new settings. The user gives its
// data up by its UUID, so that the consent covers no other volume of that name.

// GivenUp returns the volumes that a Machine's record allows to be erased.
func (s Statuses) GivenUp(record consents.Record) Known {
	named := record.Subjects(consents.EraseVolumes)

	return Known{}.With(xslices.Filter(s, func(status Status) bool { return slices.Contains(named, status.UUID) }))
}

// HowToMove returns the sentence that offers to erase the volumes, or "" if there are none.
func (k Known) HowToMove(machine string) string {
	if len(k) == 0 {
		return ""
	}

	uuids := xslices.Map(k, func(volume Identity) string { return volume.UUID })
	question := consents.Question{Kind: consents.EraseVolumes, Machine: machine, Subjects: uuids}

	return "To give up the data in " + k.Names() + " " + question.List() + ", and have Talos create it again, run " + question.Command()
}

// Names lists the volumes with their disks.
func (k Known) Names() string {
	return prose.InOrder(xslices.Map(k, func(volume Identity) string { return volume.ID + " on " + volume.Disk }))
}

// Has reports whether k includes the volume with the ID.
func (k Known) Has(id string) bool {
	return slices.ContainsFunc(k, func(volume Identity) bool { return volume.ID == id })
}

// Remaining returns the statuses of k's partitions that still exist. Whole disks are omitted, because none is erased.
func (k Known) Remaining(statuses Statuses) Statuses {
	return xslices.Filter(statuses, func(status Status) bool {
		return status.Partition && slices.ContainsFunc(k, func(volume Identity) bool { return volume.UUID == status.UUID })
	})
}

// Without returns the statuses and the disks as they are once the volumes are erased.
func (k Known) Without(statuses Statuses, disks []Disk) (Statuses, []Disk) {
	disks = slices.Clone(disks)
	for i := range disks {
		disks[i].Partitions = xslices.Filter(disks[i].Partitions, func(p Partition) bool { return !k.Has(p.Label) })
	}

	return xslices.Filter(statuses, func(status Status) bool { return !k.Has(status.ID) }), disks
}
