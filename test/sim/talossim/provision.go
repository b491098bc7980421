// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// This file finds, creates and grows volumes. Its errors are Talos' own. Source: Talos,
// controllers/block/volume_manager.go and controllers/block/internal/volumes.

var errNoMatch = errors.New("no disks matched selector for volume")

// request is a volume's configured settings.
type request struct {
	id, target   string
	kind         block.VolumeType
	filesystem   block.FilesystemType
	provisioning config.VolumeProvisioningConfig
	keys         keySlots
	// system marks a Talos system volume, which defaults to the system disk.
	system bool
	// blocked is true if an earlier volume has failed.
	blocked bool
}

// dataVolumes returns the user, raw and swap volumes: those that do not grow first, and among equals the smaller ones.
func (c *nodeConfig) dataVolumes() []request {
	var all []request
	for _, user := range c.UserVolumeConfigs() {
		all = append(all, request{
			id: constants.UserVolumePrefix + user.Name(), target: constants.UserVolumeMountPoint + "/" + user.Name(),
			filesystem: user.Filesystem().Type(), provisioning: user.Provisioning(), keys: slotsOf(user.Encryption()),
			kind: user.Type().ValueOr(block.VolumeTypePartition),
		})
	}
	for _, raw := range c.RawVolumeConfigs() {
		all = append(all, request{id: constants.RawVolumePrefix + raw.Name(), provisioning: raw.Provisioning(), keys: slotsOf(raw.Encryption())})
	}
	for _, swap := range c.SwapVolumeConfigs() {
		all = append(all, request{
			id: constants.SwapVolumePrefix + swap.Name(), filesystem: block.FilesystemTypeSwap, provisioning: swap.Provisioning(), keys: slotsOf(swap.Encryption()),
		})
	}
	slices.SortFunc(all, func(a, b request) int {
		if a.grows() != b.grows() {
			return map[bool]int{false: -1, true: 1}[a.grows()]
		}
		return cmp.Or(cmp.Compare(a.limit(), b.limit()), cmp.Compare(a.id, b.id))
	})
	return all
}

func (r request) grows() bool {
	return r.kind == block.VolumeTypeDisk || r.provisioning.Grow().ValueOrZero()
}

func (r request) limit() uint64 {
	return cmp.Or(r.provisioning.MaxSize().ValueOrZero(), math.MaxUint64)
}

// place finds a volume, or creates it. The caller holds the lock.
func (n *Node) place(r request) volume {
	v := volume{id: r.id, target: r.target, kind: r.kind}
	switch found := n.disk.partition(r.id); {
	case r.kind == block.VolumeTypeDirectory:
		return v
	case found != nil && found.located == n.boots:
	case r.kind == block.VolumeTypeDisk:
		v.foundOn, v.failed = n.locateDisk(r)
	case found != nil:
		n.grow(r)
	case r.blocked:
		v.waiting = true
	default:
		v.failed = n.createPartition(r)
	}
	if v.failed != nil || v.waiting {
		return v
	}
	n.disk.edit(r.id).located = n.boots
	if v.failed = n.unlock(r.id, r.keys); v.failed == nil {
		v.on = n.disk.partition(r.id)
	}
	return v
}

func (d *disk) edit(volume string) *partition {
	return &d.partitions[slices.IndexFunc(d.partitions, func(p partition) bool { return p.volume == volume })]
}

// grow extends a partition into the space behind it. Only an absolute maxSize limits that.
func (n *Node) grow(r request) {
	p := n.disk.edit(r.id)
	for _, disk := range n.disks() {
		if disk.Name == p.disk && r.grows() {
			p.size = max(p.size, min(p.size+n.disk.freeAt(disk, p.offset+p.size), r.limit()))
		}
	}
}

// createPartition takes the first selected disk that has enough space, and a GPT or nothing that Talos recognizes.
func (n *Node) createPartition(r request) error {
	least := r.provisioning.MinSize().ValueOr(minimumDataSize)
	if r.system {
		least = r.provisioning.MinSize().ValueOr(minimumSize)
	}
	tooSmall, formatted := 0, 0
	for _, disk := range n.disksByName() {
		selected, err := disk.selected(r, map[string]any{"system_disk": disk == n.disks()[0]})
		format := n.disk.format(disk)
		switch offset, free := n.disk.free(disk); {
		case err != nil:
			return err
		case !selected:
		case format != "" && format != "gpt":
			formatted++
		case free < least:
			tooSmall++
		default:
			n.disk.add(partition{volume: r.id, disk: disk.Name, offset: offset, size: r.sizeIn(free), filesystem: r.filesystem, keys: r.keys, created: n.boots})
			return nil
		}
	}
	if tooSmall+formatted == 0 {
		return errNoMatch
	}
	return fmt.Errorf("no disks matched for volume (%d matched selector): %d have not enough space, %d have wrong format, 0 have other issues",
		tooSmall+formatted, tooSmall, formatted)
}

// sizeIn takes a percentage of the free space, not of the disk.
func (r request) sizeIn(free uint64) uint64 {
	most := r.provisioning.MaxSize().ValueOr(free)
	if percent, relative := r.provisioning.RelativeMaxSize().Get(); relative {
		most = free * percent / 100
	}
	if r.provisioning.MaxSizeNegative() {
		return free - min(free, most)
	}
	return min(free, most)
}

func (n *Node) disksByName() []Disk {
	return slices.SortedFunc(slices.Values(n.disks()), func(a, b Disk) int { return cmp.Compare(a.Name, b.Name) })
}

// attempt is a volume during one boot.
type attempt struct {
	volume string
	boot   int
}

// countsMatches reports whether Talos rejects a whole-disk selector with several matches. Before 1.12.5, it takes the first.
func (n *Node) countsMatches() bool {
	first, _ := version.ParseTalos("v1.12.5") // It is valid.
	return n.boot == nil || n.boot.image.version.Compare(first) >= 0
}

// locateDisk takes the only selected disk, and formats it unless Talos recognizes something on it. The selector gets no
// system_disk. After a failure on that disk, Talos evaluates the selector again only at the next boot, or for a volume
// that was removed in between.
func (n *Node) locateDisk(r request) (foundOn string, _ error) {
	var (
		paths []string
		only  Disk
	)
	held := n.failedOn[attempt{r.id, n.boots}]
	for _, disk := range n.disksByName() {
		selected, err := disk.selected(r, map[string]any{})
		if held != "" {
			selected = disk.Name == held
			err = nil
		}
		if err != nil {
			return "", err
		}
		if selected && (len(paths) == 0 || n.countsMatches()) {
			paths = append(paths, "/dev/"+disk.Name)
			only = disk
		}
	}
	wanted := partition{volume: r.id, disk: only.Name, size: only.Size, filesystem: r.filesystem, keys: r.keys}
	existing := slices.IndexFunc(n.disk.partitions, func(p partition) bool { return p.disk == only.Name })
	switch format := n.disk.format(only); {
	case len(paths) == 0:
		return "", errNoMatch
	case len(paths) > 1:
		return "", fmt.Errorf("multiple disks matched locator for disk volume; matched disks: %v", paths)
	case format != "" && format != wanted.format() && wanted.encrypted():
		return only.Name, fmt.Errorf("block dev type mismatch: %s != luks", format)
	case format != "" && format != wanted.format():
		return only.Name, fmt.Errorf("filesystem type mismatch: %s != %s", format, wanted.format())
	case existing >= 0:
		n.disk.partitions[existing].volume = r.id
	default:
		n.disk.write(wanted)
	}
	return "", nil
}

// selected evaluates a volume's selector, with the disk added to the variables.
func (d Disk) selected(r request, variables map[string]any) (bool, error) {
	selector := r.provisioning.DiskSelector().ValueOrZero()
	if selector.IsZero() {
		return r.system && variables["system_disk"] == true, nil
	}
	variables["disk"] = &blockapi.DiskSpec{
		DevPath: "/dev/" + d.Name, Size: d.Size, Transport: d.Transport, Model: d.Model, Serial: d.Serial, BusPath: d.BusPath, Rotational: d.Rotational,
		Symlinks: d.links(),
	}
	matches, err := selector.EvalBool(celenv.DiskLocator(), variables)
	if err != nil {
		return false, fmt.Errorf("error evaluating disk locator: %w", err)
	}
	return matches, nil
}

func (d Disk) links() []string {
	if d.Serial == "" {
		return nil
	}
	return []string{"/dev/disk/by-id/" + d.Transport + "-" + d.Serial}
}
