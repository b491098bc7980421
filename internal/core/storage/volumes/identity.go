// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

// Identity tells a volume from another of the same name. Talos knows only the name: if a volume's disk is missing at a
// boot, it creates an empty one wherever the selector allows. The JSON form is stored in an annotation.
type Identity struct {
	ID string `json:"id"`

	// UUID is that of the partition, or of the file system on a whole disk.
	UUID string `json:"uuid"`

	// Disk describes the disk for a reader.
	Disk string `json:"disk"`
}

// Known are the volumes that a node has had ready. Its methods return a new slice.
type Known []Identity

func (s Status) identified() bool {
	return s.Phase == PhaseReady && s.UUID != "" && len(s.Copies) == 0 && !s.DiskMissing
}

func (s Status) identity() Identity { return Identity{ID: s.ID, UUID: s.UUID, Disk: s.DiskName} }

// With returns k plus the volumes that are ready for the first time, and renames the disk of a volume that has moved to
// another. It skips swap, which has no data to lose.
func (k Known) With(statuses Statuses) Known {
	k = slices.Clone(k)

	for _, status := range statuses {
		switch i := slices.IndexFunc(k, func(known Identity) bool { return known.ID == status.ID }); {
		case !status.identified(), strings.HasPrefix(status.ID, constants.SwapVolumePrefix):
		case i < 0:
			k = append(k, status.identity())
		case k[i].UUID == status.UUID:
			k[i].Disk = status.DiskName
		}
	}

	return k
}

func (k Known) of(id string) Identity {
	return lists.First(k, func(each Identity) bool { return each.ID == id })
}

// Within drops the volumes that have left the config. The statuses must be those of a node that has finished its boot.
func (k Known) Within(statuses Statuses) Known {
	return xslices.Filter(k, func(known Identity) bool { return statuses.Of(known.ID).Phase != "" })
}

// Accepting returns k with each replaced volume's new identity. A volume that is missing or exists twice is unchanged.
func (k Known) Accepting(statuses Statuses) Known {
	accepted := slices.Clone(k)

	for i, known := range k {
		if status := statuses.Of(known.ID); status.identified() {
			accepted[i] = status.identity()
		}
	}

	return accepted
}

// Select returns the statuses of the known volumes that Talos reports.
func (k Known) Select(statuses Statuses) Statuses {
	return xslices.Filter(statuses, func(status Status) bool { return k.Has(status.ID) })
}
