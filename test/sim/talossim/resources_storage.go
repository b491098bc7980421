// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
)

const sectorSize = 512

// storageResources returns the disks and partitions of a machine, and the volumes of one that has a configuration.
func (b *boot) storageResources() []resource.Resource {
	n := b.node
	var volumes []volume
	if c := b.config(); c != nil {
		volumes = n.provision(c)
	}
	n.mu.Lock()
	stored := disk{installed: n.disk.installed, partitions: slices.Clone(n.disk.partitions), overwritten: slices.Clone(n.disk.overwritten)}
	boots := n.boots
	n.mu.Unlock()
	var all []resource.Resource
	for _, disk := range n.disks() {
		r := block.NewDisk(block.NamespaceName, disk.Name)
		spec := r.TypedSpec()
		spec.DevPath = "/dev/" + disk.Name
		spec.SetSize(disk.Size)
		spec.IOSize, spec.SectorSize = sectorSize, sectorSize
		spec.Model, spec.Serial, spec.Transport, spec.Rotational = disk.Model, disk.Serial, disk.Transport, disk.Rotational
		spec.BusPath, spec.Symlinks = disk.BusPath, disk.links()
		all = append(all, r, discoveredDisk(disk, &stored), kernelDevice(disk.Name, ""))
		if stored.hasMBR(disk) {
			all = append(all, kernelDevice(disk.Name+"1", disk.Name))
		}
	}
	if stored.installed {
		system := block.NewSystemDisk(block.NamespaceName, block.SystemDiskID)
		system.TypedSpec().DiskID, system.TypedSpec().DevPath = n.disks()[0].Name, "/dev/"+n.disks()[0].Name
		all = append(all, system)
	}
	for _, p := range stored.partitions {
		if p.index > 0 {
			all = append(all, p.discovered(boots), kernelDevice(p.device(), p.disk))
		}
	}
	for _, v := range volumes {
		all = append(all, v.status())
		if v.target != "" && v.failed == nil && !v.waiting && v.id != n.Faults().NotMounted {
			all = append(all, v.mounted())
		}
	}
	return all
}

// kernelDevice returns a disk, or a partition of parent. Source: Talos, internal/app/machined/pkg/controllers/block/devices.go.
func kernelDevice(name, parent string) resource.Resource {
	r := block.NewDevice(block.NamespaceName, name)
	r.TypedSpec().Type, r.TypedSpec().Parent = block.DeviceTypeDisk, parent
	if parent != "" {
		r.TypedSpec().Type = block.DeviceTypePartition
	}
	return r
}

func discoveredDisk(of Disk, stored *disk) resource.Resource {
	format := stored.format(of)
	r := block.NewDiscoveredVolume(block.NamespaceName, of.Name)
	spec := r.TypedSpec()
	spec.DevPath, spec.Type = "/dev/"+of.Name, "disk"
	spec.SetSize(of.Size)
	spec.Name, spec.SectorSize, spec.IOSize = format, sectorSize, sectorSize
	for _, p := range stored.partitions {
		if p.disk == of.Name && p.index == 0 {
			spec.UUID = p.uuid
		}
	}

	if format == "iso9660" {
		spec.Label = "TALOS"
	}
	return r
}

// discovered lacks the offset in the boot that formats the partition, as on a real node whose last probe of it was without its table.
func (p partition) discovered(boot int) resource.Resource {
	r := block.NewDiscoveredVolume(block.NamespaceName, p.device())
	spec := r.TypedSpec()
	spec.DevPath, spec.Type = "/dev/"+p.device(), "partition"
	spec.SetSize(p.size)
	spec.Parent, spec.ParentDevPath = p.disk, "/dev/"+p.disk
	spec.PartitionLabel, spec.PartitionIndex, spec.PartitionUUID = p.volume, uint(p.index), p.uuid
	spec.SectorSize, spec.IOSize = sectorSize, sectorSize
	spec.Name, spec.Offset = p.format(), p.offset
	if p.created == boot {
		spec.Offset = 0
	}
	if p.volume == constants.MetaPartitionLabel {
		spec.Name = "talosmeta"
	}
	return r
}

// encryption returns the provider of an encrypted volume.
func (p partition) encryption() block.EncryptionProviderType {
	if p.encrypted() {
		return block.EncryptionProviderLUKS2
	}
	return block.EncryptionProviderNone
}

// mountDevice returns the mounted device, which for an encrypted volume is the decrypted mapping.
func (p partition) mountDevice() string {
	if p.encrypted() {
		return "/dev/mapper/luks2-" + p.volume
	}
	return "/dev/" + p.device()
}

func (v volume) status() resource.Resource {
	r := block.NewVolumeStatus(block.NamespaceName, v.id)
	spec := r.TypedSpec()
	spec.Type, spec.Phase = v.kind, block.VolumePhaseReady
	spec.MountSpec.TargetPath = v.target
	if v.failed != nil {
		spec.Phase, spec.PreFailPhase, spec.ErrorMessage = block.VolumePhaseFailed, block.VolumePhaseWaiting, v.failed.Error()
	}
	if v.foundOn != "" {
		spec.Location, spec.PreFailPhase = "/dev/"+v.foundOn, block.VolumePhasePrepared
	}
	if v.waiting {
		spec.Phase = block.VolumePhaseWaiting
	}
	if v.on == nil {
		return r
	}
	spec.Location, spec.MountLocation = "/dev/"+v.on.device(), v.on.mountDevice()
	if v.on.index > 0 {
		spec.ParentLocation, spec.PartitionUUID = "/dev/"+v.on.disk, v.on.uuid
	}
	spec.PartitionIndex, spec.UUID = v.on.index, v.on.uuid
	spec.SetSize(v.on.size)
	spec.Filesystem, spec.EncryptionProvider = v.on.filesystem, v.on.encryption()
	if v.on.encrypted() {
		spec.EncryptionSlot, spec.EncryptionFailedSyncs = &v.on.opened.slot, v.on.opened.failedSyncs
	}
	return r
}

func (v volume) mounted() resource.Resource {
	r := block.NewMountStatus(block.NamespaceName, v.id)
	spec := r.TypedSpec()
	spec.Spec.VolumeID, spec.Target = v.id, v.target
	if v.on != nil {
		spec.Source, spec.Filesystem, spec.EncryptionProvider = v.on.mountDevice(), v.on.filesystem, v.on.encryption()
	}
	return r
}
