// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"

	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// A volume is in use on /dev/sda. Each case lists the node's disks, and each of them shows the volume's UUID.
func TestSecondDiskWithAVolumesUUIDIsACopyUnlessItIsTheSameDevice(t *testing.T) {
	own := block.DiskSpec{DevPath: "/dev/sda", Serial: "S1", WWID: "naa.1"}
	clone := block.DiskSpec{DevPath: "/dev/sdb", Serial: "S2", WWID: "naa.2"}

	for name, test := range map[string]struct {
		disks   []block.DiskSpec
		copies  []string
		missing bool
	}{
		"alone":                 {disks: []block.DiskSpec{own}},
		"a clone":               {disks: []block.DiskSpec{own, clone}, copies: []string{"disk S2"}},
		"without any ID":        {disks: []block.DiskSpec{{DevPath: "/dev/sda"}, {DevPath: "/dev/sdb"}}, copies: []string{"/dev/sdb"}},
		"another namespace":     {disks: []block.DiskSpec{own, {DevPath: "/dev/sdb", Serial: "S1", WWID: "naa.2"}}, copies: []string{"disk S1"}},
		"a second path":         {disks: []block.DiskSpec{own, {DevPath: "/dev/sdb", Serial: "S1", WWID: "naa.1"}}},
		"a multipath device":    {disks: []block.DiskSpec{own, {DevPath: "/dev/dm-0", SecondaryDisks: []string{"sda"}}}},
		"a clone on two paths":  {disks: []block.DiskSpec{own, clone, {DevPath: "/dev/sdc", Serial: "S2", WWID: "naa.2"}}, copies: []string{"disk S2"}},
		"an attached volume":    {disks: []block.DiskSpec{own, {DevPath: "/dev/sdb", Transport: "iscsi"}}},
		"a loop device":         {disks: []block.DiskSpec{own, {DevPath: "/dev/loop3"}}},
		"on an attached volume": {disks: []block.DiskSpec{own, {DevPath: "/dev/sdb", Transport: "iscsi"}, {DevPath: "/dev/dm-1", SecondaryDisks: []string{"sdb"}}}},
		"no disk":               {missing: true},
		"under another name":    {disks: []block.DiskSpec{{DevPath: "/dev/sdc", Serial: "S1"}}, copies: []string{"disk S1"}, missing: true},
	} {
		for kind, partition := range map[string]bool{"partition": true, "whole disk": false} {
			t.Run(name+", "+kind, func(t *testing.T) {
				g := NewWithT(t)
				devices := blockDevices{disks: map[string]*block.DiskSpec{}, filesystems: map[string]string{"u-data": "id"}}

				for _, disk := range test.disks {
					found := &block.DiscoveredVolumeSpec{DevPath: disk.DevPath, Name: "xfs", UUID: "id"}
					if partition {
						found = &block.DiscoveredVolumeSpec{DevPath: disk.DevPath + "1", ParentDevPath: disk.DevPath, PartitionLabel: "u-data", PartitionUUID: "id"}
					}

					devices.disks[disk.DevPath] = &disk
					devices.discovered = append(devices.discovered, found)
				}

				status := volumes.Status{ID: "u-data", Phase: volumes.PhaseReady, Disk: "/dev/sda", Partition: partition}
				if partition {
					status.UUID = "id"
				}

				devices.identify(&status)
				g.Expect(status.Copies).To(ConsistOf(test.copies))
				g.Expect(status.DiskMissing).To(Equal(test.missing))
			})
		}
	}
}
