// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
)

// Disk is a disk as Talos sees it.
type Disk struct {
	// Path and Links are its device paths.
	Path  string
	Links []string

	// ID identifies it in a consent. Description does so for a reader, and begins with the path.
	ID, Description string

	Size             uint64
	System, ReadOnly bool

	// Format is the partition table or file system that Talos recognizes, or empty.
	Format     string
	Partitions []Partition

	// UnknownTable is true if the kernel sees partitions in a table that Talos does not read, such as an MBR. Talos takes
	// it for blank.
	UnknownTable bool

	// Spec and Volume are the values of the variables disk and volume in a selector.
	Spec, Volume any
}

// Partition is a partition in a GPT.
type Partition struct {
	// Device is its name without /dev/.
	Device string

	// Label is the ID of the volume, if Talos has created the partition. Format is its file system, or empty.
	Label, Format string

	Offset, Size uint64

	// Spec and Volume are the values of the variables disk and volume in a selector. They are nil unless Talos has found it.
	Spec, Volume any

	// predicted is true if Talos has yet to create it.
	predicted bool
}

// FormatLUKS is the format of an encrypted volume.
const FormatLUKS = "luks"

const (
	formatGPT = "gpt"

	// tableSize is the space at each end of a disk that a GPT and the alignment of its partitions take.
	tableSize = 1 << 20
)

// Matches evaluates the selector of a partition.
func (d Disk) Matches(selector cel.Expression) bool {
	matches, err := selector.EvalBool(celenv.DiskLocator(), map[string]any{"disk": d.Spec, "system_disk": d.System})

	return matches && err == nil
}

// matchesWhole evaluates the selector of a whole-disk volume, for which Talos does not set system_disk.
func (d Disk) matchesWhole(selector cel.Expression) (bool, error) {
	return selector.EvalBool(celenv.DiskLocator(), map[string]any{"disk": d.Spec})
}

// matchesMember evaluates the selector of an array or a volume group.
func (d Disk) matchesMember(selector cel.Expression) bool {
	return d.matchesDevice(selector, d.Spec, d.Volume, "")
}

// matchesPartition evaluates that selector for one of the disk's partitions. Source: Talos, BuildMatchContexts.
func (d Disk) matchesPartition(p Partition, selector cel.Expression) bool {
	id := ""
	if IsData(p.Label) {
		id = p.Label
	}

	return d.matchesDevice(selector, p.Spec, p.Volume, id)
}

func (d Disk) matchesDevice(selector cel.Expression, disk, volume any, id string) bool {
	if selector.IsZero() || d.ReadOnly {
		return false
	}

	variables := map[string]any{"disk": disk, "system_disk": d.System, "volume": volume, "volume_id": id}
	matches, err := selector.EvalBool(celenv.MemberVolumeLocator(), variables)

	return matches && err == nil
}

// IsAttached reports whether a disk is served over the network, as by Longhorn, Mayastor or Ceph. It may look blank.
func IsAttached(path, transport, model string) bool {
	byDriver := slices.ContainsFunc([]string{"/dev/rbd", "/dev/nbd", "/dev/drbd", "/dev/ublk"}, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
	byNVMeOverTCP := strings.HasPrefix(model, "SPDK ") || strings.HasPrefix(model, "Mayastor ")

	return transport == "iscsi" || byDriver || byNVMeOverTCP
}

func (d Disk) attached() bool {
	spec, described := d.Spec.(interface {
		GetTransport() string
		GetModel() string
	})

	return described && IsAttached(d.Path, spec.GetTransport(), spec.GetModel())
}

func (d Disk) hasPath(path string) bool { return path == d.Path || slices.Contains(d.Links, path) }

// holdsData reports whether the disk has partitions or a format. An empty GPT does not count.
func (d Disk) holdsData() bool {
	return d.UnknownTable || len(d.Partitions) > 0 || (d.Format != "" && d.Format != formatGPT)
}

// spaceAt returns the size of the free space that begins at an offset.
func (d Disk) spaceAt(offset uint64) uint64 {
	end := d.Size - min(d.Size, tableSize)

	for _, p := range d.Partitions {
		if p.Offset+p.Size > offset {
			end = min(end, p.Offset)
		}
	}

	return end - min(end, offset)
}

func (d Disk) largestSpace() Partition {
	largest := Partition{Offset: tableSize, Size: d.spaceAt(tableSize)}

	for _, p := range d.Partitions {
		if size := d.spaceAt(p.Offset + p.Size); size > largest.Size {
			largest = Partition{Offset: p.Offset + p.Size, Size: size}
		}
	}

	return largest
}
