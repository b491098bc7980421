// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"

	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// identifyVolumes compares the volumes with the block devices that the node has now. Talos never updates the status of
// a ready volume. Source: Talos, controllers/block/volume_manager.go. filesystems holds the UUID in each status, by ID.
func (s *session) identifyVolumes(ctx context.Context, statuses volumes.Statuses, filesystems map[string]string) error {
	if !slices.ContainsFunc(statuses, func(status volumes.Status) bool { return status.Disk != "" }) {
		return nil
	}

	disks, disksErr := readAll[*block.Disk](ctx, s)
	discovered, discoveredErr := readAll[*block.DiscoveredVolume](ctx, s)

	devices := blockDevices{
		disks:       xslices.ToMap(disks, func(disk *block.Disk) (string, *block.DiskSpec) { return disk.TypedSpec().DevPath, disk.TypedSpec() }),
		discovered:  xslices.Map(discovered, (*block.DiscoveredVolume).TypedSpec),
		filesystems: filesystems,
	}

	for i := range statuses {
		devices.identify(&statuses[i])
	}

	return cmp.Or(disksErr, discoveredErr)
}

// blockDevices are a node's disks by their paths, and what Talos has found on them.
type blockDevices struct {
	disks      map[string]*block.DiskSpec
	discovered []*block.DiscoveredVolumeSpec

	// filesystems are the UUIDs that the volumes had when they became ready. They outlast a disk.
	filesystems map[string]string
}

// identify sets a volume's DiskName, DiskMissing, PathReused and Copies. It also sets the UUID of a whole-disk volume,
// which Talos omits from the status during the boot that formats it.
// Source: Talos, controllers/block/internal/volumes/locate.go.
func (b blockDevices) identify(status *volumes.Status) {
	if status.Disk == "" {
		return
	}

	own := slices.IndexFunc(b.discovered, func(found *block.DiscoveredVolumeSpec) bool { return found.DevPath == status.Disk })

	status.DiskName = b.nameOf(status.Disk)
	status.PathReused = own >= 0 && b.lacksVolume(b.discovered[own], status)
	status.DiskMissing = status.PathReused || (own < 0 && b.disks[status.Disk] == nil)

	switch {
	case status.Partition:
	case own < 0, status.PathReused:
		status.UUID = cmp.Or(status.UUID, b.filesystems[status.ID])
	case b.discovered[own].Name != "gpt":
		status.UUID = cmp.Or(status.UUID, reportable(b.discovered[own].UUID))
	}

	if status.PathReused {
		status.DiskName = "the disk that had the path " + reportable(status.Disk)
	}

	status.Copies = xslices.Map(b.copiesOf(status), b.nameOf)
}

// lacksVolume reports whether the disk that has a ready volume's path now does not hold that volume.
func (b blockDevices) lacksVolume(disk *block.DiscoveredVolumeSpec, status *volumes.Status) bool {
	if status.Phase != volumes.PhaseReady {
		return false
	}

	if status.Partition {
		return status.UUID != "" && !slices.ContainsFunc(b.discovered, func(found *block.DiscoveredVolumeSpec) bool {
			mayBeVolume := found.PartitionUUID == status.UUID || found.PartitionUUID == "" // Talos may not have read the table

			return found.ParentDevPath == disk.DevPath && mayBeVolume
		})
	}

	if filesystem := b.filesystems[status.ID]; filesystem != "" {
		return reportable(disk.UUID) != filesystem
	}

	return disk.Name == "" || disk.Name == "gpt" // Talos has formatted the volume in this boot
}

// copiesOf returns one path of each other disk that has the volume.
func (b blockDevices) copiesOf(status *volumes.Status) []string {
	var counted []string

	for _, found := range b.discovered {
		path := cmp.Or(found.ParentDevPath, found.DevPath)
		samePartition := status.Partition && found.PartitionLabel == status.ID
		sameFilesystem := !status.Partition && found.ParentDevPath == "" && found.UUID == status.UUID

		if status.UUID == "" || !b.isLocal(path) || (!samePartition && !sameFilesystem) {
			continue
		}

		// Each path of a multipath device shows the same volume.
		isOwn := b.overlap(path, status.Disk) && (sameFilesystem || found.PartitionUUID == status.UUID)
		if !isOwn && !slices.ContainsFunc(counted, func(other string) bool { return b.overlap(path, other) }) {
			counted = append(counted, path)
		}
	}

	return counted
}

// isLocal is false for attached storage, and for the devices on top of it: it can be the disk of a virtual machine, whose
// partitions are not copies. The kubelet puts a loop device on each volume in block mode.
func (b blockDevices) isLocal(path string) bool {
	disk := b.disks[path]
	if disk == nil || strings.HasPrefix(path, "/dev/loop") || volumes.IsAttached(disk.DevPath, disk.Transport, disk.Model) {
		return false
	}

	return !slices.ContainsFunc(disk.SecondaryDisks, func(name string) bool {
		below := b.disks["/dev/"+name]

		return below != nil && volumes.IsAttached(below.DevPath, below.Transport, below.Model)
	})
}

func (b blockDevices) nameOf(path string) string {
	if b.isLocal(path) {
		if id := cmp.Or(b.disks[path].Serial, b.disks[path].WWID); id != "" {
			return "disk " + reportable(id)
		}
	}

	return reportable(path)
}

// overlap reports whether two paths lead to the same device.
func (b blockDevices) overlap(first, second string) bool {
	ids := b.hardwareOf(first)

	return slices.ContainsFunc(b.hardwareOf(second), func(id string) bool { return slices.Contains(ids, id) })
}

// hardwareOf identifies a disk, and those that it is built on, as a multipath device or an array is.
func (b blockDevices) hardwareOf(path string) []string {
	idOf := func(path string) string {
		disk := cmp.Or(b.disks[path], &block.DiskSpec{})

		return cmp.Or(disk.WWID, disk.Serial, path)
	}

	ids := []string{idOf(path)}

	if disk := b.disks[path]; disk != nil {
		ids = append(ids, xslices.Map(disk.SecondaryDisks, func(name string) string { return idOf("/dev/" + name) })...)
	}

	return ids
}
