// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"cmp"
	"math"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/imager/quirks"
)

// MinDataSize is the minSize of a data volume that specifies none.
const MinDataSize = 100 << 20

// request is a volume that needs a disk or a partition.
type request struct {
	config.VolumeProvisioningConfig

	id string

	// format is what Talos expects on a whole disk. It is empty for a partition.
	format string
}

// requestsOf returns a config's volumes in the order in which Talos creates them. Source: Talos, CompareVolumeConfigs.
func requestsOf(c config.Config) []request {
	var requests []request

	for _, id := range append([]string{constants.EphemeralPartitionLabel, constants.ImageCachePartitionLabel}, config.PromotableSystemVolumeNames...) {
		volume, _ := c.Volumes().ByName(id)
		p := volume.Provisioning()

		dedicated := p.DiskSelector().IsPresent() || p.MinSize().IsPresent() || p.MaxSize().IsPresent()
		if dedicated || id == constants.EphemeralPartitionLabel {
			requests = append(requests, request{VolumeProvisioningConfig: p, id: id})
		}
	}

	for _, user := range c.UserVolumeConfigs() {
		r := request{VolumeProvisioningConfig: user.Provisioning(), id: constants.UserVolumePrefix + user.Name()}

		switch kind := user.Type().ValueOrZero().String(); {
		case kind == "directory":
			continue
		case kind == "disk" && user.Encryption() != nil:
			r.format = FormatLUKS
		case kind == "disk":
			r.format = user.Filesystem().Type().String()
		}

		requests = append(requests, r)
	}

	for _, raw := range c.RawVolumeConfigs() {
		requests = append(requests, request{VolumeProvisioningConfig: raw.Provisioning(), id: constants.RawVolumePrefix + raw.Name()})
	}

	for _, swap := range c.SwapVolumeConfigs() {
		requests = append(requests, request{VolumeProvisioningConfig: swap.Provisioning(), id: constants.SwapVolumePrefix + swap.Name()})
	}

	slices.SortFunc(requests, func(a, b request) int {
		return cmp.Or(falseFirst(IsData(a.id), IsData(b.id)), falseFirst(a.grows(), b.grows()), cmp.Compare(a.limit(), b.limit()), cmp.Compare(a.id, b.id))
	})

	return requests
}

func falseFirst(a, b bool) int {
	rank := map[bool]int{true: 1}

	return rank[a] - rank[b]
}

func (r request) wholeDisk() bool { return r.format != "" }

func (r request) grows() bool {
	return r.Grow().ValueOr(r.wholeDisk() || r.id == constants.EphemeralPartitionLabel)
}

// limit returns the absolute maxSize, or MaxUint64. Talos ignores a relative one when it orders or grows volumes.
func (r request) limit() uint64 { return cmp.Or(r.MaxSize().ValueOrZero(), math.MaxUint64) }

func (r request) minSize() uint64 {
	if r.id == constants.EphemeralPartitionLabel {
		return r.MinSize().ValueOr(quirks.New("").PartitionSizes().EphemeralMinSize())
	}

	return r.MinSize().ValueOr(MinDataSize)
}

// sizeIn returns how much of the free space a new partition takes.
func (r request) sizeIn(free uint64) uint64 {
	size := r.MaxSize().ValueOrZero()
	if percent, relative := r.RelativeMaxSize().Get(); relative {
		size = free * percent / 100
	}

	if r.MaxSizeNegative() {
		return free - min(free, size)
	}

	return min(free, cmp.Or(size, free))
}

// selects reports whether the partition may go on a disk. A system volume defaults to the system disk.
func (r request) selects(d Disk) bool {
	selector := r.DiskSelector().ValueOrZero()
	if selector.IsZero() {
		return d.System && !IsData(r.id)
	}

	return !d.ReadOnly && d.Matches(selector)
}
