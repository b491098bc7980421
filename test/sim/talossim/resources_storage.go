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
		spec.IOSize = sectorSize
		spec.SectorSize = sectorSize
		spec.Model = disk.Model
		spec.Serial = disk.Serial
		spec.Transport = disk.Transport
		spec.Rotational = disk.Rotational
		spec.BusPath = disk.BusPath
		spec.Symlinks = disk.links()
		all = append(all, r, discoveredDisk(disk, &stored), kernelDevice(disk.Name, ""))
		if stored.hasMBR(disk) {
			all = append(all, kernelDevice(disk.Name+"1", disk.Name))
		}
	}
	if stored.installed {
		system := block.NewSystemDisk(block.NamespaceName, block.SystemDiskID)
		system.TypedSpec().DiskID = n.disks()[0].Name
		system.TypedSpec().DevPath = "/dev/" + n.disks()[0].Name
		all = append(all, system)
	}
	for _, p := range stored.partitions {
		if p.index > 0 && slices.ContainsFunc(n.disks(), func(d Disk) bool { return d.Name == p.disk }) {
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
	r.TypedSpec().Type = block.DeviceTypeDisk
	r.TypedSpec().Parent = parent
	if parent != "" {
		r.TypedSpec().Type = block.DeviceTypePartition
	}
	return r
}

func discoveredDisk(of Disk, stored *disk) resource.Resource {
	format := stored.format(of)
	r := block.NewDiscoveredVolume(block.NamespaceName, of.Name)
	spec := r.TypedSpec()
	spec.DevPath = "/dev/" + of.Name
	spec.Type = "disk"
	spec.SetSize(of.Size)
	spec.Name = format
	spec.SectorSize = sectorSize
	spec.IOSize = sectorSize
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

// discovered lacks the offset in the boot that formats the partition, as on a real node whose last probe of it was
// without its table.
func (p partition) discovered(boot int) resource.Resource {
	r := block.NewDiscoveredVolume(block.NamespaceName, p.device())
	spec := r.TypedSpec()
	spec.DevPath = "/dev/" + p.device()
	spec.Type = "partition"
	spec.SetSize(p.size)
	spec.Parent = p.disk
	spec.ParentDevPath = "/dev/" + p.disk
	spec.PartitionLabel = p.volume
	spec.PartitionIndex = uint(p.index)
	spec.PartitionUUID = p.uuid
	spec.SectorSize = sectorSize
	spec.IOSize = sectorSize
	spec.Name = p.format()
	spec.Offset = p.offset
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
	spec.Type = v.kind
	spec.Phase = block.VolumePhaseReady
	spec.MountSpec.TargetPath = v.target
	if v.failed != nil {
		spec.Phase = block.VolumePhaseFailed
		spec.PreFailPhase = block.VolumePhaseWaiting
		spec.ErrorMessage = v.failed.Error()
	}
	if v.foundOn != "" {
		spec.Location = "/dev/" + v.foundOn
		spec.PreFailPhase = block.VolumePhasePrepared
	}
	if v.waiting {
		spec.Phase = block.VolumePhaseWaiting
	}
	if v.on == nil {
		return r
	}
	spec.Location = "/dev/" + v.on.device()
	spec.MountLocation = v.on.mountDevice()
	if v.on.index > 0 {
		spec.ParentLocation = "/dev/" + v.on.disk
		spec.PartitionUUID = v.on.uuid
	}
	spec.PartitionIndex = v.on.index
	spec.UUID = v.on.uuid
	spec.SetSize(v.on.size)
	spec.Filesystem = v.on.filesystem
	spec.EncryptionProvider = v.on.encryption()
	if v.on.encrypted() {
		spec.EncryptionSlot = &v.on.opened.slot
		spec.EncryptionFailedSyncs = v.on.opened.failedSyncs
	}
	return r
}

func (v volume) mounted() resource.Resource {
	r := block.NewMountStatus(block.NamespaceName, v.id)
	spec := r.TypedSpec()
	spec.Spec.VolumeID = v.id
	spec.Target = v.target
	if v.on != nil {
		spec.Source = v.on.mountDevice()
		spec.Filesystem = v.on.filesystem
		spec.EncryptionProvider = v.on.encryption()
	}
	return r
}
