// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/constants"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Disk is a Longhorn disk that a TalosStorage prepares. Its Name is that of the Longhorn disk and the volume's document.
type Disk struct {
	bootstrapv1.StorageDisk

	// VolumeID is the Talos ID of its volume.
	VolumeID string

	// Path and Type are those that Longhorn gets.
	Path, Type string

	// field is the path of its settings in the TalosStorage.
	field string
}

// Disks returns the disks that a TalosStorage prepares on each node, beginning with that of spec.volume.
func Disks(spec *bootstrapv1.TalosStorageSpec) []Disk {
	if spec.Volume.Type == bootstrapv1.StorageVolumeExisting {
		return nil
	}

	first := bootstrapv1.StorageDisk{Name: longhornName, Volume: spec.Volume, DiskTags: spec.DiskTags, StorageReserved: spec.StorageReserved}
	disks := []Disk{diskOf(spec.Preset, first, "spec")}

	for i, additional := range spec.AdditionalDisks {
		additional.Name = longhornName + "-" + additional.Name
		disks = append(disks, diskOf(spec.Preset, additional, fmt.Sprintf("spec.additionalDisks[%d]", i)))
	}

	return disks
}

func diskOf(preset bootstrapv1.StoragePreset, settings bootstrapv1.StorageDisk, field string) Disk {
	if preset == bootstrapv1.StoragePresetLonghornV2 {
		id := constants.RawVolumePrefix + settings.Name

		return Disk{StorageDisk: settings, VolumeID: id, Path: "/dev/disk/by-partlabel/" + id, Type: LonghornBlockDisk, field: field}
	}

	return Disk{
		StorageDisk: settings, VolumeID: constants.UserVolumePrefix + settings.Name,
		Path: constants.UserVolumeMountPoint + "/" + settings.Name, Type: diskTypeFilesystem, field: field,
	}
}

// DiskPath returns where a preset puts the disk of spec.volume.
func DiskPath(spec *bootstrapv1.TalosStorageSpec) string {
	return diskOf(spec.Preset, bootstrapv1.StorageDisk{Name: longhornName}, "").Path
}

// NeedsDisk reports whether a TalosStorage has a volume that depends on the node's disks.
func NeedsDisk(spec *bootstrapv1.TalosStorageSpec) bool {
	return slices.ContainsFunc(Disks(spec), Disk.dedicated)
}

func (d Disk) dedicated() bool {
	return d.Volume.Type == bootstrapv1.StorageVolumePartition || d.Volume.Type == bootstrapv1.StorageVolumeDisk
}

// MayBeAnnotated reports whether Longhorn accepts the disk in a Node's annotation. It does not accept a block disk with
// reserved space: it takes /dev for the file system of every block device, and drops the whole annotation if a
// reservation exceeds its size, or two paths share a file system. Source: longhorn-manager, CreateDisksFromAnnotation.
func (d Disk) MayBeAnnotated() bool { return d.Type != LonghornBlockDisk || d.Reserved() == 0 }

// Reserved returns storageReserved in bytes.
func (d Disk) Reserved() int64 {
	if d.StorageReserved == nil {
		return 0
	}

	return d.StorageReserved.Value()
}
