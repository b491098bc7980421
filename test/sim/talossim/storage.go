// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/google/uuid"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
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
}

// gib is the number of bytes in a GiB.
const gib = 1 << 30

// defaultDisk is used if the options list no disks.
var defaultDisk = Disk{Name: "vda", Size: 20 * gib, Transport: "virtio"}

// Sizes of Talos' system partitions. Source: Talos, pkg/machinery/constants and internal/pkg/partition.
const (
	efiSize   = 2200 << 20
	metaSize  = 1 << 20
	stateSize = 100 << 20
	// minimumSize is a volume's default minimum size.
	minimumSize = 2 * gib
)

// partition is a partition of a disk.
type partition struct {
	// volume is the volume's ID, which is also the partition's label: EPHEMERAL, u-longhorn.
	volume     string
	disk       string
	index      int
	size       uint64
	filesystem block.FilesystemType
	uuid       string
	// keys are those in the LUKS header. The map is replaced, never modified.
	keys   keySlots
	opened opening
}

func (p partition) encrypted() bool { return len(p.keys) > 0 }

func (p partition) device() string {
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
}

func (n *Node) disks() []Disk {
	if len(n.options.Disks) == 0 {
		return []Disk{defaultDisk}
	}
	return n.options.Disks
}

// provision finds or creates the configured volumes. An existing volume stays in place until it is wiped, regardless of later configs.
func (n *Node) provision(c *nodeConfig) []volume {
	n.mu.Lock()
	defer n.mu.Unlock()
	system := n.disks()[0].Name
	for _, fixed := range []partition{
		{volume: constants.EFIPartitionLabel, size: efiSize, filesystem: block.FilesystemTypeVFAT},
		{volume: constants.MetaPartitionLabel, size: metaSize},
		{volume: constants.StatePartitionLabel, size: stateSize, filesystem: block.FilesystemTypeXFS, keys: c.systemKeys(constants.StatePartitionLabel)},
	} {
		if n.disk.partition(fixed.volume) == nil {
			fixed.disk = system
			n.disk.add(fixed)
			_ = n.unlock(fixed.volume, fixed.keys) // it was formatted with these keys
		}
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
			asked.kind, asked.filesystem, asked.system = block.VolumeTypePartition, block.FilesystemTypeXFS, true
			asked.provisioning, asked.keys = etcd.Provisioning(), slotsOf(etcd.Encryption())
		}
		all = append(all, n.place(asked))
	}
	for _, user := range c.UserVolumeConfigs() {
		all = append(all, n.place(request{
			id: constants.UserVolumePrefix + user.Name(), target: constants.UserVolumeMountPoint + "/" + user.Name(),
			filesystem: user.Filesystem().Type(), provisioning: user.Provisioning(), keys: slotsOf(user.Encryption()),
			kind: user.Type().ValueOr(block.VolumeTypePartition),
		}))
	}
	for _, raw := range c.RawVolumeConfigs() {
		all = append(all, n.place(request{
			id: constants.RawVolumePrefix + raw.Name(), provisioning: raw.Provisioning(), keys: slotsOf(raw.Encryption()),
		}))
	}
	for _, swap := range c.SwapVolumeConfigs() {
		all = append(all, n.place(request{
			id: constants.SwapVolumePrefix + swap.Name(), filesystem: block.FilesystemTypeSwap, provisioning: swap.Provisioning(), keys: slotsOf(swap.Encryption()),
		}))
	}
	return all
}

// request is a volume's configured settings.
type request struct {
	id, target   string
	kind         block.VolumeType
	filesystem   block.FilesystemType
	provisioning config.VolumeProvisioningConfig
	keys         keySlots
	// system marks a Talos system volume, which defaults to the system disk.
	system bool
}

// place finds a volume, or creates it on the first matching disk with enough space. The caller holds the lock.
func (n *Node) place(r request) volume {
	v := volume{id: r.id, target: r.target, kind: r.kind}
	if r.kind == block.VolumeTypeDirectory {
		return v
	}
	if n.disk.partition(r.id) != nil {
		if v.failed = n.unlock(r.id, r.keys); v.failed == nil {
			v.on = n.disk.partition(r.id)
		}
		return v
	}
	least := r.provisioning.MinSize().ValueOr(minimumSize)
	matched := false
	for i, disk := range n.disks() {
		ok, err := disk.selected(r, i == 0)
		if err != nil {
			v.failed = fmt.Errorf("disk selector: %w", err)
			return v
		}
		if !ok {
			continue
		}
		matched = true
		size := n.disk.free(disk)
		if r.kind == block.VolumeTypeDisk && size != disk.Size {
			continue
		}
		if most, limited := maximum(r.provisioning, disk.Size, size); limited {
			size = min(size, most)
		}
		if size < least {
			continue
		}
		n.disk.add(partition{volume: r.id, disk: disk.Name, size: size, filesystem: r.filesystem, keys: r.keys})
		return n.place(r)
	}
	v.failed = errors.New("no disks matched selector for volume")
	if matched {
		v.failed = errors.New("no disk that matches has enough space for the volume")
	}
	return v
}

func maximum(p config.VolumeProvisioningConfig, whole, free uint64) (uint64, bool) {
	if percent, relative := p.RelativeMaxSize().Get(); relative {
		if p.MaxSizeNegative() {
			return free - min(free, whole*percent/100), true
		}
		return whole * percent / 100, true
	}
	most, limited := p.MaxSize().Get()
	if limited && p.MaxSizeNegative() {
		return free - min(free, most), true
	}
	return most, limited
}

// selected reports whether a volume may be placed on the disk.
func (d Disk) selected(r request, system bool) (bool, error) {
	selector, found := r.provisioning.DiskSelector().Get()
	if !found || selector.IsZero() {
		return r.system && system, nil
	}
	return d.matches(selector, system)
}

func (d Disk) matches(selector cel.Expression, system bool) (bool, error) {
	return selector.EvalBool(celenv.DiskLocator(), map[string]any{
		"disk": &blockapi.DiskSpec{
			DevPath: "/dev/" + d.Name, Size: d.Size, Transport: d.Transport, Model: d.Model, Serial: d.Serial, BusPath: d.BusPath, Rotational: d.Rotational,
		},
		"system_disk": system,
	})
}

func (d *disk) partition(volume string) *partition {
	i := slices.IndexFunc(d.partitions, func(p partition) bool { return p.volume == volume })
	if i < 0 {
		return nil
	}
	found := d.partitions[i]
	return &found
}

// add appends a partition after the existing ones.
func (d *disk) add(p partition) {
	p.index = 1
	for _, other := range d.partitions {
		if other.disk == p.disk {
			p.index = max(p.index, other.index+1)
		}
	}
	p.uuid = uuid.NewString()
	d.partitions = append(d.partitions, p)
}

// free returns a disk's unpartitioned space.
func (d *disk) free(of Disk) uint64 {
	left := of.Size
	for _, p := range d.partitions {
		if p.disk == of.Name {
			left -= min(left, p.size)
		}
	}
	return left
}

// drop removes partitions.
func (d *disk) drop(condition func(partition) bool) {
	d.partitions = slices.DeleteFunc(d.partitions, condition)
}
