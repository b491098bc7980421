// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// NextBoot returns why a boot with the config may not find a volume on the disk where it is in use, with the remedy, or
// "". A volume that is lost already does not count. disks is called only for a whole-disk volume, and may be nil.
//
// Talos takes the first partition with a volume's label, and device names can change with each boot. It finds a
// whole-disk volume by its selector. Source: Talos, controllers/block/internal/volumes/locate.go.
func (k Known) NextBoot(statuses Statuses, config []byte, disks func() []Disk, machine string) string {
	var problems []string

	for _, status := range statuses {
		switch known := k.of(status.ID); {
		case !known.inUse(status):
		case len(status.Copies) > 0:
			problems = append(problems, known.duplicated(status, machine))
		case !status.Partition && status.Disk != "" && disks != nil:
			problems = append(problems, wholeDiskAtBoot(status, config, disks()))
		}
	}

	return prose.JoinNonEmpty(". Also, ", problems...)
}

// NotInUse returns the volumes that NextBoot leaves out, because the node does not use them as it did.
func (k Known) NotInUse(statuses Statuses) Statuses {
	return xslices.Filter(statuses, func(status Status) bool { return !k.of(status.ID).inUse(status) })
}

func wholeDiskAtBoot(status Status, config []byte, disks []Disk) string {
	c, err := configloader.NewFromBytes(config)
	if err != nil {
		return "" // The assessment reports an unreadable config.
	}

	requests := requestsOf(c)
	i := slices.IndexFunc(requests, func(r request) bool { return r.id == status.ID && r.wholeDisk() })
	listed := slices.ContainsFunc(disks, func(d Disk) bool { return d.Path == status.Disk && !d.attached() })

	if i < 0 || !listed { // It is being removed, or is on a device that is set up after the boot.
		return ""
	}

	matches := MatchesAtBoot(requests[i].DiskSelector().ValueOrZero(), disks)
	others := xslices.Filter(matches, func(d Disk) bool { return d.Path != status.Disk })
	onOwnDisk := fmt.Sprintf("volume %s is in use on %s, but the next boot would not find it there, because its diskSelector", status.ID, status.DiskName)

	switch {
	case len(others) == len(matches):
		return onOwnDisk + " no longer matches that disk. Correct the selector"
	case len(others) > 0:
		return fmt.Sprintf("%s also matches %s. Narrow the selector to its own disk, by disk.serial or disk.bus_path, or remove the other",
			onOwnDisk, prose.InOrder(xslices.Map(others, func(d Disk) string { return d.Description })))
	default:
		return ""
	}
}

// MatchesAtBoot returns the disks that the selector of a whole-disk volume matches before any workload attaches one.
func MatchesAtBoot(selector cel.Expression, disks []Disk) []Disk {
	return xslices.Filter(disks, func(d Disk) bool {
		matches, err := d.matchesWhole(selector)

		return matches && err == nil && !d.attached()
	})
}
