// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"github.com/cosi-project/runtime/pkg/resource"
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
	var all []resource.Resource
	for _, disk := range n.disks() {
		r := block.NewDisk(block.NamespaceName, disk.Name)
		spec := r.TypedSpec()
		spec.DevPath = "/dev/" + disk.Name
		spec.SetSize(disk.Size)
		spec.IOSize, spec.SectorSize = sectorSize, sectorSize
		spec.Model, spec.Serial, spec.Transport, spec.Rotational = disk.Model, disk.Serial, disk.Transport, disk.Rotational
		spec.BusPath = disk.BusPath
		if disk.Serial != "" {
			spec.Symlinks = []string{"/dev/disk/by-id/" + disk.Transport + "-" + disk.Serial}
		}
		all = append(all, r, discoveredDisk(disk), kernelDevice(disk.Name, ""))
		if disk.MBR {
			all = append(all, kernelDevice(disk.Name+"1", disk.Name))
		}
	}
	n.mu.Lock()
	installed, partitions := n.disk.installed, append([]partition(nil), n.disk.partitions...)
	n.mu.Unlock()
	if installed {
		system := block.NewSystemDisk(block.NamespaceName, block.SystemDiskID)
		system.TypedSpec().DiskID, system.TypedSpec().DevPath = n.disks()[0].Name, "/dev/"+n.disks()[0].Name
		all = append(all, system)
	}
	for _, p := range partitions {
		all = append(all, p.discovered(), kernelDevice(p.device(), p.disk))
	}
	for _, v := range volumes {
		all = append(all, v.status())
		if v.target != "" && v.failed == nil && v.id != n.Faults().NotMounted {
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

func discoveredDisk(disk Disk) resource.Resource {
	r := block.NewDiscoveredVolume(block.NamespaceName, disk.Name)
	spec := r.TypedSpec()
	spec.DevPath, spec.Type = "/dev/"+disk.Name, "disk"
	spec.SetSize(disk.Size)
	spec.Name, spec.SectorSize, spec.IOSize = "gpt", sectorSize, sectorSize
	if disk.MBR {
		spec.Name = ""
	}
	if disk.ISO {
		spec.Name, spec.Label = "iso9660", "TALOS"
	}
	return r
}

func (p partition) discovered() resource.Resource {
	r := block.NewDiscoveredVolume(block.NamespaceName, p.device())
	spec := r.TypedSpec()
	spec.DevPath, spec.Type = "/dev/"+p.device(), "partition"
	spec.SetSize(p.size)
	spec.Parent, spec.ParentDevPath = p.disk, "/dev/"+p.disk
	spec.PartitionLabel, spec.PartitionIndex, spec.PartitionUUID = p.volume, uint(p.index), p.uuid
	spec.SectorSize, spec.IOSize = sectorSize, sectorSize
	switch {
	case p.encrypted():
		spec.Name = "luks"
	case p.filesystem != block.FilesystemTypeNone:
		spec.Name = p.filesystem.String()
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
		return r
	}
	if v.on == nil {
		return r
	}
	spec.Location, spec.MountLocation, spec.ParentLocation = "/dev/"+v.on.device(), v.on.mountDevice(), "/dev/"+v.on.disk
	spec.PartitionIndex, spec.PartitionUUID, spec.UUID = v.on.index, v.on.uuid, v.on.uuid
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
