// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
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

func (s Status) identified() bool { return s.Phase == PhaseReady && s.UUID != "" && len(s.Copies) == 0 }

func (s Status) identity() Identity { return Identity{ID: s.ID, UUID: s.UUID, Disk: s.DiskName} }

// With returns k plus the volumes that are ready for the first time. It skips swap, which has no data to lose.
func (k Known) With(statuses Statuses) Known {
	for _, status := range statuses {
		if status.identified() && !k.Has(status.ID) && !strings.HasPrefix(status.ID, constants.SwapVolumePrefix) {
			k = append(slices.Clip(k), status.identity())
		}
	}

	return k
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

// Loss describes the known volumes that a node does not have as it had them.
type Loss struct {
	// Problem includes the remedy. It is empty if nothing is lost.
	Problem string

	// Certain is false if waiting can help, because Talos retries a volume whose disk is late.
	Certain bool
}

// Loss compares the known volumes with those of a Machine's node.
func (k Known) Loss(statuses Statuses, machine string) Loss {
	var (
		problems []string
		loss     Loss
	)

	accept := prose.Command("accept-disks", machine)

	for _, status := range statuses {
		known := lists.First(k, func(each Identity) bool { return each.ID == status.ID })

		switch {
		case len(status.Copies) > 0:
			loss.Certain = true

			problems = append(problems, fmt.Sprintf("volume %s is in use on %s, and also exists on %s; the next boot may take either. "+
				"Save what you need, erase the partition or remove the disk that you do not want, and reboot the node",
				status.ID, status.DiskName, prose.Names(status.Copies)))
		case known.ID == "":
		case status.identified() && status.UUID != known.UUID:
			loss.Certain = true

			problems = append(problems, fmt.Sprintf("volume %s was on %s, and has been replaced by another on %s. "+
				"Bring the first disk back, or give its data up with %s", status.ID, known.Disk, status.DiskName, accept))
		case status.Failed():
			problems = append(problems, fmt.Sprintf("volume %s was on %s, and has failed: %s. "+
				"Bring that disk back, or put in a blank one and run %s", status.ID, known.Disk, status.Error, accept))
		}
	}

	loss.Problem = prose.JoinNonEmpty(". Also, ", problems...)

	return loss
}

// Select returns the statuses of the known volumes that Talos reports.
func (k Known) Select(statuses Statuses) Statuses {
	return xslices.Filter(statuses, func(status Status) bool { return k.Has(status.ID) })
}
