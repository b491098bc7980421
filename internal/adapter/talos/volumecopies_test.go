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

// A volume became ready on /dev/sda. Each case lists what Talos finds now, when the disk S2 has that path.
func TestDiskIsMissingIfAnotherHasTakenItsPath(t *testing.T) {
	type found = []*block.DiscoveredVolumeSpec

	blank := &block.DiscoveredVolumeSpec{DevPath: "/dev/sda"}
	table := &block.DiscoveredVolumeSpec{DevPath: "/dev/sda", Name: "gpt", UUID: "table"}
	filesystem := func(path, uuid string) *block.DiscoveredVolumeSpec {
		return &block.DiscoveredVolumeSpec{DevPath: path, Name: "xfs", UUID: uuid}
	}
	partition := func(disk, uuid string) *block.DiscoveredVolumeSpec {
		return &block.DiscoveredVolumeSpec{DevPath: disk + "1", ParentDevPath: disk, PartitionLabel: "u-data", PartitionUUID: uuid}
	}

	for name, test := range map[string]struct {
		partition, formattedInThisBoot bool
		found                          found
		present                        bool
		copies                         []string
	}{
		"partition, present":           {partition: true, found: found{table, partition("/dev/sda", "id")}, present: true},
		"partition, blank disk":        {partition: true, found: found{blank}},
		"partition, same label":        {partition: true, found: found{table, partition("/dev/sda", "other")}, copies: []string{"disk S2"}},
		"partition, back elsewhere":    {partition: true, found: found{blank, partition("/dev/sdb", "id")}, copies: []string{"disk S1"}},
		"whole disk, present":          {found: found{filesystem("/dev/sda", "id")}, present: true},
		"whole disk, blank disk":       {found: found{blank}},
		"whole disk, other data":       {found: found{filesystem("/dev/sda", "other")}},
		"whole disk, back elsewhere":   {found: found{blank, filesystem("/dev/sdb", "id")}, copies: []string{"disk S1"}},
		"new whole disk, present":      {formattedInThisBoot: true, found: found{filesystem("/dev/sda", "id")}, present: true},
		"new whole disk, blank disk":   {formattedInThisBoot: true, found: found{blank}},
		"new whole disk, with a table": {formattedInThisBoot: true, found: found{table}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			devices := blockDevices{discovered: test.found, disks: map[string]*block.DiskSpec{
				"/dev/sda": {DevPath: "/dev/sda", Serial: "S2"}, "/dev/sdb": {DevPath: "/dev/sdb", Serial: "S1"},
			}}

			if !test.formattedInThisBoot {
				devices.filesystems = map[string]string{"u-data": "id"}
			}

			status := volumes.Status{ID: "u-data", Phase: volumes.PhaseReady, Disk: "/dev/sda", Partition: test.partition}
			if test.partition {
				status.UUID = "id"
			}

			devices.identify(&status)
			g.Expect(status.DiskMissing).To(Equal(!test.present))
			g.Expect(status.DiskName == "disk S2").To(Equal(test.present))
			g.Expect(status.Copies).To(ConsistOf(test.copies))
		})
	}
}
