// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"slices"
	"strconv"

	"github.com/google/uuid"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
)

// Disk is a machine's disk. The first is the system disk.
type Disk struct {
	// Name is the device name without /dev/, such as vda or nvme0n1.
	Name string
	// Size is in bytes.
	Size uint64

	// Attributes for disk selectors. All may be empty.
	Transport  string
	Model      string
	Serial     string
	BusPath    string
	Rotational bool

	// ISO is true for a disk that holds Talos' ISO image, such as a USB stick.
	ISO bool

	// MBR is true for a disk with one partition in an MBR, which the kernel reads and Talos does not.
	MBR bool

	// Filesystem is one that another system has made on the whole disk, such as xfs.
	Filesystem string
}

// gib is the number of bytes in a GiB.
const gib = 1 << 30

// defaultDisk is used if the options list no disks.
var defaultDisk = Disk{Name: "vda", Size: 20 * gib, Transport: "virtio"}

// Sizes of Talos' system partitions. Source: Talos, pkg/machinery/constants and internal/pkg/partition.
const (
	efiSize   = 2101 << 20
	metaSize  = 1 << 20
	stateSize = 100 << 20
	// The default minimum sizes of system and data volumes.
	minimumSize     = 2 * gib
	minimumDataSize = 100 << 20
)

// partition is a partition of a disk or, with index 0, a whole-disk volume.
type partition struct {
	// volume is the volume's ID, which is also the partition's label: EPHEMERAL, u-longhorn.
	volume       string
	disk         string
	index        int
	offset, size uint64
	filesystem   block.FilesystemType
	uuid         string
	// keys are those in the LUKS header. The map is replaced, never modified.
	keys   keySlots
	opened opening
	// located is the boot in which Talos last found it. Until the next one, its settings no longer matter.
	located int
	// created is the boot in which Talos made a volume's partition.
	created int
}

func (p partition) encrypted() bool { return len(p.keys) > 0 }

func (p partition) device() string {
	if p.index == 0 {
		return p.disk
	}
	if last := p.disk[len(p.disk)-1]; last >= '0' && last <= '9' {
		return p.disk + "p" + strconv.Itoa(p.index)
	}
	return p.disk + strconv.Itoa(p.index)
}

// volume is a configured volume and its provisioning result.
type volume struct {
	id string
	// target is its mount point, or empty if it is not mounted.
	target string
	kind   block.VolumeType
	on     *partition
	// failed is the error with which provisioning failed.
	failed error
	// foundOn is the disk on which a whole-disk volume has failed.
	foundOn string
	// waiting is true if the failure of an earlier volume keeps Talos from creating it.
	waiting bool
}

func (n *Node) disks() []Disk {
	if len(n.options.Disks) == 0 {
		return []Disk{defaultDisk}
	}
	if pulled := n.pulled.Load(); pulled != nil {
		return slices.DeleteFunc(slices.Clone(n.options.Disks), func(d Disk) bool { return d.Name == pulled.name })
	}
	return n.options.Disks
}

// provision finds or creates the configured volumes. An existing volume stays in place until it is wiped, regardless of
// later configs.
func (n *Node) provision(c *nodeConfig) []volume {
	n.mu.Lock()
	defer n.mu.Unlock()
	system := n.disks()[0].Name
	for _, fixed := range []partition{
		{volume: constants.EFIPartitionLabel, size: efiSize, filesystem: block.FilesystemTypeVFAT},
		{volume: constants.MetaPartitionLabel, size: metaSize},
		{volume: constants.StatePartitionLabel, size: stateSize, filesystem: block.FilesystemTypeXFS, keys: c.systemKeys(constants.StatePartitionLabel)},
	} {
		switch found := n.disk.partition(fixed.volume); {
		case found == nil:
			fixed.disk = system
			fixed.offset, _ = n.disk.free(n.disks()[0])
			n.disk.add(fixed)
		case found.format() == "" && fixed.format() != "":
			empty := n.disk.edit(fixed.volume)
			empty.filesystem = fixed.filesystem
			empty.keys = fixed.keys
		default:
			continue
		}
		_ = n.unlock(fixed.volume, fixed.keys) // it was formatted with these keys
	}
	all := []volume{
		{id: constants.MetaPartitionLabel, on: n.disk.partition(constants.MetaPartitionLabel)},
		{id: constants.StatePartitionLabel, on: n.disk.partition(constants.StatePartitionLabel), target: constants.StateMountPoint},
	}
	ephemeral, _ := c.Volumes().ByName(constants.EphemeralPartitionLabel)
	all = append(all, n.place(request{
		id: constants.EphemeralPartitionLabel, target: constants.EphemeralMountPoint, filesystem: block.FilesystemTypeXFS,
		provisioning: ephemeral.Provisioning(), keys: c.systemKeys(constants.EphemeralPartitionLabel), system: true,
	}))
	if c.controlPlane() {
		// etcd's data is a directory on EPHEMERAL, unless the config requests a dedicated partition (since Talos 1.14).
		etcd, _ := c.Volumes().ByName(constants.EtcdDataVolumeID)
		asked := request{id: constants.EtcdDataVolumeID, target: constants.EtcdDataPath, kind: block.VolumeTypeDirectory}
		if c.dedicatedEtcd() {
			asked.kind = block.VolumeTypePartition
			asked.filesystem = block.FilesystemTypeXFS
			asked.system = true
			asked.provisioning = etcd.Provisioning()
			asked.keys = slotsOf(etcd.Encryption())
		}
		all = append(all, n.place(asked))
	}
	blocked := false
	failedOn := map[attempt]string{}
	for _, r := range c.dataVolumes() {
		r.blocked = blocked
		v := n.place(r)
		all = append(all, v)
		blocked = blocked || v.failed != nil
		failedOn[attempt{v.id, n.boots}] = v.foundOn
	}
	n.failedOn = failedOn
	return all
}

func (d *disk) partition(volume string) *partition {
	i := slices.IndexFunc(d.partitions, func(p partition) bool { return p.volume == volume })
	if i < 0 {
		return nil
	}
	found := d.partitions[i]
	return &found
}

// add writes a partition, over whatever the disk held in a form that Talos does not recognize.
func (d *disk) add(p partition) {
	p.index = 1
	for _, other := range d.partitions {
		if other.disk == p.disk {
			p.index = max(p.index, other.index+1)
		}
	}
	d.write(p)
}

func (d *disk) write(p partition) {
	p.uuid = uuid.NewString()
	d.partitions = append(d.partitions, p)
	d.loseContent(p.disk)
}

// loseContent ends what the options say that a disk holds.
func (d *disk) loseContent(name string) {
	if !slices.Contains(d.overwritten, name) {
		d.overwritten = append(d.overwritten, name)
	}
}

// hasMBR reports whether a disk still has the MBR of its options.
func (d *disk) hasMBR(of Disk) bool { return of.MBR && !slices.Contains(d.overwritten, of.Name) }

// format returns what Talos recognizes on a disk as a whole.
func (d *disk) format(of Disk) string {
	i := slices.IndexFunc(d.partitions, func(p partition) bool { return p.disk == of.Name })
	switch {
	case i >= 0 && d.partitions[i].index == 0:
		return d.partitions[i].format()
	case i >= 0:
		return "gpt"
	case slices.Contains(d.overwritten, of.Name):
		return ""
	case of.ISO:
		return "iso9660"
	default:
		return of.Filesystem
	}
}

func (p partition) format() string {
	switch {
	case p.encrypted():
		return "luks"
	case p.filesystem != block.FilesystemTypeNone:
		return p.filesystem.String()
	default:
		return ""
	}
}

// free returns a disk's largest unpartitioned space.
func (d *disk) free(of Disk) (offset, size uint64) {
	size = d.freeAt(of, 0)
	for _, p := range d.partitions {
		if end := p.offset + p.size; p.disk == of.Name && d.freeAt(of, end) > size {
			offset = end
			size = d.freeAt(of, end)
		}
	}
	return offset, size
}

// freeAt returns the unpartitioned space that begins at an offset.
func (d *disk) freeAt(of Disk, offset uint64) uint64 {
	end := of.Size
	for _, p := range d.partitions {
		if p.disk == of.Name && p.offset >= offset {
			end = min(end, p.offset)
		}
	}
	return end - min(end, offset)
}

// drop removes partitions.
func (d *disk) drop(condition func(partition) bool) {
	d.partitions = slices.DeleteFunc(d.partitions, condition)
}
