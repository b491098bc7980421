// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var (
	systemDisk = talossim.Disk{Name: "vda", Size: 20e9, Serial: "system"}
	blankDisk  = talossim.Disk{Name: "vdd", Size: 100e9, Serial: "blank"}
	mbrDisk    = talossim.Disk{Name: "vdc", Size: 100e9, Serial: "mbr", MBR: true}
	xfsDisk    = talossim.Disk{Name: "vdb", Size: 100e9, Serial: "xfs", Filesystem: "xfs"}
)

func partition(name, selector, sizes string) string {
	return fmt.Sprintf("apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: %s\nprovisioning: {diskSelector: {match: '%s'}, %s}\n", name, selector, sizes)
}

func wholeDisk(selector string) string { return onDisk("a", selector) }

// Before a config is applied, Ichor predicts where its new volumes go (predicted). After a reboot the simulated node
// must report the matching result (reported: volume, phase, disk and GB). The two are written independently from Talos'
// source. Besides the system disk there are 100 GB disks: vdb with XFS, vdc with an MBR, and the blank vdd. partition
// takes a volume's name, disk selector and size.
func TestVolumesGetThePredictedDisks(t *testing.T) {
	const others = "!system_disk"

	all := []talossim.Disk{xfsDisk, mbrDisk, blankDisk}

	for name, test := range map[string]struct {
		image   string // of Talos 1.12, or empty for the newest
		disks   []talossim.Disk
		before  []string // the volumes that the node boots with
		volumes []string

		predicted, reported string
	}{
		"a file system is skipped": {
			disks: []talossim.Disk{xfsDisk, blankDisk}, volumes: []string{partition("a", others, "maxSize: 50%")},
			predicted: "u-a gets 50.0 GB of the blank disk /dev/vdd", reported: "u-a ready /dev/vdd 50",
		},
		"an MBR is overwritten": {
			disks: all, volumes: []string{partition("a", others, "maxSize: 10GB")},
			predicted: "u-a OVERWRITES the data on /dev/vdc", reported: "u-a ready /dev/vdc 10",
		},
		"a GPT gets another partition, as a share of its free space": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB")}, volumes: []string{partition("a", others, "maxSize: 20GB"), partition("b", others, "maxSize: 50%")},
			predicted: "u-b gets 40.0 GB beside the data on /dev/vdd", reported: "u-a ready /dev/vdd 20; u-b ready /dev/vdd 40",
		},
		"partitions without an offset follow each other": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB"), partition("b", others, "maxSize: 30GB")},
			volumes:   []string{partition("a", others, "maxSize: 20GB"), partition("b", others, "maxSize: 30GB"), partition("c", others, "maxSize: 50%")},
			predicted: "u-c gets 25.0 GB beside the data on /dev/vdd", reported: "u-a ready /dev/vdd 20; u-b ready /dev/vdd 30; u-c ready /dev/vdd 25",
		},
		"the smaller volume goes first": {
			disks: []talossim.Disk{blankDisk}, volumes: []string{partition("a", others, "minSize: 1GB"), partition("b", others, "maxSize: 30GB")},
			predicted: "u-b gets 30.0 GB of the blank disk /dev/vdd; u-a gets 70.0 GB beside u-b on /dev/vdd", reported: "u-a ready /dev/vdd 70; u-b ready /dev/vdd 30",
		},
		"no match holds up the next volume": {
			disks: []talossim.Disk{blankDisk}, volumes: []string{partition("a", `disk.serial == "x"`, "maxSize: 1GB"), partition("b", others, "maxSize: 2GB")},
			predicted: "u-a gets no disk, because none matches its selector; u-b gets 2.0 GB of the blank disk /dev/vdd",
			reported:  "volume u-a is in phase failed: no disks matched selector for volume; volume u-b is in phase waiting",
		},
		"no space": {
			disks: []talossim.Disk{xfsDisk, blankDisk}, volumes: []string{partition("a", others, "minSize: 1TB")},
			predicted: "u-a gets no disk, because /dev/vdb holds xfs; /dev/vdd has only 100.0 GB free",
			reported:  "volume u-a is in phase failed: no disks matched for volume (2 matched selector): 1 have not enough space, 1 have wrong format, 0 have other issues",
		},
		"a whole disk": {
			disks: all, volumes: []string{wholeDisk(`disk.serial == "blank"`)}, predicted: "u-a gets 100.0 GB of the blank disk /dev/vdd", reported: "u-a ready /dev/vdd 100",
		},
		"a whole disk keeps its file system": {
			disks: all, volumes: []string{wholeDisk(`disk.serial == "xfs"`)}, predicted: "u-a reuses, with the data on it, /dev/vdb", reported: "u-a ready /dev/vdb 100",
		},
		"a whole disk has no system_disk": {
			disks: all, volumes: []string{wholeDisk(others)},
			predicted: "u-a gets no disk, because Talos cannot evaluate its selector for a whole disk: no such attribute(s): system_disk",
			reported:  "volume u-a is in phase failed: error evaluating disk locator: no such attribute(s): system_disk",
		},
		"a whole disk needs one match": {
			disks: []talossim.Disk{xfsDisk, blankDisk}, volumes: []string{wholeDisk("disk.size > 50u * GB")},
			predicted: "u-a gets no disk, because a whole-disk volume needs exactly one match, and its selector matches /dev/vdb, /dev/vdd; Talos before 1.12.5 takes /dev/vdb",
			reported:  "volume u-a is in phase failed: multiple disks matched locator for disk volume; matched disks: [/dev/vdb /dev/vdd]",
		},
		"an early 1.12 takes the first match": {
			image: "ghcr.io/siderolabs/installer:v1.12.4", disks: []talossim.Disk{mbrDisk, blankDisk}, volumes: []string{wholeDisk("disk.size > 50u * GB")},
			predicted: "u-a gets no disk, because a whole-disk volume needs exactly one match, and its selector matches /dev/vdc, /dev/vdd; " +
				"Talos before 1.12.5 takes, and OVERWRITES the data on, /dev/vdc",
			reported: "u-a ready /dev/vdc 100",
		},
		"a whole disk with partitions": {
			volumes: []string{wholeDisk(`disk.serial == "system"`)}, predicted: "u-a gets no disk, because /dev/vda holds gpt, not xfs",
			reported: "volume u-a is in phase failed: filesystem type mismatch: gpt != xfs",
		},
		"a larger maxSize alone does nothing": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB")}, volumes: []string{partition("a", others, "maxSize: 60GB")},
			reported: "u-a ready /dev/vdd 20",
		},
		"growth stops at a size": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB")}, volumes: []string{partition("a", others, "maxSize: 60GB, grow: true")},
			predicted: "u-a grows from 20.0 GB to 60.0 GB on /dev/vdd", reported: "u-a ready /dev/vdd 60",
		},
		"growth ignores a percentage": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB")}, volumes: []string{partition("a", others, "maxSize: 95%, grow: true")},
			predicted: "u-a grows from 20.0 GB to 100.0 GB on /dev/vdd", reported: "u-a ready /dev/vdd 100",
		},
		"growth needs adjacent space": {
			disks: []talossim.Disk{blankDisk}, before: []string{partition("a", others, "maxSize: 20GB"), partition("b", others, "maxSize: 30GB")},
			volumes:   []string{partition("a", others, "maxSize: 60GB, grow: true"), partition("b", others, "maxSize: 30GB")},
			predicted: "u-a cannot grow, because no free space follows it on /dev/vdd", reported: "u-a ready /dev/vdd 20; u-b ready /dev/vdd 30",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, talos.Options{})
			if test.image != "" {
				w.use("v1.12")
			}

			n := w.boot(talossim.NodeOptions{Name: "cp1", Image: test.image, Disks: append([]talossim.Disk{systemDisk}, test.disks...)}, w.config(machine.TypeControlPlane, test.before...))
			desired := w.config(machine.TypeControlPlane, test.volumes...)

			placements, err := w.open(machineOf(n)).Placements(w.ctx, "cp1", desired)
			w.Expect(err).NotTo(HaveOccurred())
			w.Expect(joined(placements, volumes.Placement.Brief)).To(Equal(test.predicted))

			w.Expect(w.open(machineOf(n)).Apply(w.ctx, "cp1", desired)).To(Succeed())
			w.Expect(n.Crash(w.ctx)).To(Succeed())

			node, err := w.open(machineOf(n)).Probe(w.ctx, "cp1")
			w.Expect(err).NotTo(HaveOccurred())
			w.Expect(joined(node.Volumes, describeVolume)).To(Equal(test.reported))
		})
	}
}

func describeVolume(s volumes.Status) string {
	if s.Problem() != "" {
		return s.Problem()
	}

	return fmt.Sprintf("%s %s %s %.0f", s.ID, s.Phase, s.Disk, float64(s.Size)/1e9)
}

func joined[T any](items []T, describe func(T) string) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, describe(item))
	}

	return strings.Join(texts, "; ")
}

// Before a host gets its first config, the user is told which disks it writes to and whether data is overwritten. The
// host has a system disk (vda), a disk with data (vdc) and a blank disk (vdd). Each config maps to a pattern for that
// description.
func TestDisksThatAFirstConfigWritesToAreNamed(t *testing.T) {
	const (
		system = "machine: {install: {disk: /dev/vda}}\n---\n"
		member = "apiVersion: v1alpha1\nname: data\nkind: %s\nprovisioning: {volumeSelector: {match: '%s'}}\n"
		capped = "apiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nprovisioning: {maxSize: 10GB}\n---\n"
	)

	w := newWorld(t, talos.Options{})
	n := w.boot(talossim.NodeOptions{Name: "host", Blank: true, Metal: true, Disks: []talossim.Disk{systemDisk, mbrDisk, blankDisk}}, nil)
	host := talos.InspectMaintenance(w.ctx, n.Address())

	for config, want := range map[string]string{
		system + partition("a", "!system_disk", "maxSize: 1GB"):                               "^u-a OVERWRITES the data on /dev/vdc, 100 GB, model unknown, serial mbr, which is unsafe, .* on /dev/vdd",
		system + partition("a", "system_disk", "maxSize: 1GB"):                                "^u-a gets no disk, because /dev/vda has only 0.0 GB free$",
		system + capped + partition("a", "system_disk", "maxSize: 1GB"):                       "^u-a gets 1.0 GB beside the data on /dev/vda",
		system + fmt.Sprintf(member, "RAIDArrayConfig", "!system_disk"):                       "^array data selects, and MAY OVERWRITE, the data on /dev/vdc.*\narray data selects the blank disk /dev/vdd",
		system + fmt.Sprintf(member, "LVMVolumeGroupConfig", `volume.dev_path == "/dev/vdd"`): "^volume group data selects the blank disk /dev/vdd",
		"machine: {install: {disk: /dev/vda}, disks: [{device: /dev/vdd}]}":                   "^machine.disks selects the blank disk /dev/vdd",
	} {
		w.Expect(selectedDisks([]byte(config), host)).To(And(
			HaveField("System", HavePrefix("/dev/vda, 20 GB")), HaveField("Installed", false), HaveField("Volumes", MatchRegexp(want))), config)
	}
}

// A reset that stops after the STATE partition leaves data on the disks. In maintenance mode that data must be visible,
// and wiping it must succeed only if the disks are not busy and the host has not rebooted since it was inspected.
func TestWhatAFailedResetLeavesCanBeSeenAndWiped(t *testing.T) {
	w := newWorld(t, talos.Options{})
	config := w.config(machine.TypeControlPlane, partition("a", "!system_disk", "maxSize: 1GB"))
	n := w.boot(talossim.NodeOptions{Name: "cp1", Disks: []talossim.Disk{systemDisk, blankDisk}}, config)

	n.SetUserData(nil)
	n.SetFaults(talossim.Faults{ResetStopsAfterState: true, DisksBusy: true})
	w.Expect(w.open(machineOf(n)).Reset(w.ctx, "cp1", n.BootID(), []string{"/dev/vdd"}, time.Now())).To(Succeed())

	inspect := func(ctx context.Context) hosts.Node { return talos.InspectMaintenance(ctx, n.Address()) }
	w.Eventually(inspect, waitTimeout, "5ms").WithContext(w.ctx).Should(HaveField("Mode", hosts.Maintenance))

	host := inspect(w.ctx)
	w.Expect(host.DiskDetails["/dev/vda"].Table).To(ContainElement(And(HaveField("Device", "vda4"), HaveField("Label", "EPHEMERAL"))))
	w.Expect(selectedDisks(config, host)).To(And(HaveField("Installed", true), HaveField("Volumes", HavePrefix("u-a reuses its partition, with the data in it"))))

	array := string(config) + "\n---\n{apiVersion: v1alpha1, kind: RAIDArrayConfig, name: data, provisioning: {volumeSelector: {match: 'volume.partition_label == \"u-a\"'}}}"
	w.Expect(selectedDisks([]byte(array), host).Volumes).To(ContainSubstring("array data selects, and MAY OVERWRITE, the data in partition vdd1 of /dev/vdd"))

	devices := []string{"vda4", "vdd"}
	w.Expect(talos.WipeInMaintenance(w.ctx, n.Address(), host.Boot, devices)).To(MatchError(ContainSubstring(`"vda4" is mounted or in use`)))

	n.SetFaults(talossim.Faults{})
	w.Expect(talos.WipeInMaintenance(w.ctx, n.Address(), "another boot", devices)).NotTo(Succeed())
	w.Expect(talos.WipeInMaintenance(w.ctx, n.Address(), host.Boot, devices)).To(Succeed())

	host = inspect(w.ctx)
	w.Expect(host.DiskDetails["/dev/vda"].Table).NotTo(ContainElement(HaveField("Label", "EPHEMERAL")))
	w.Expect(selectedDisks(config, host).Volumes).To(HavePrefix("u-a gets 1.0 GB of the blank disk"))
}

func selectedDisks(config []byte, host hosts.Node) hosts.Disks {
	disks, _ := talos.SelectedDisks(config, host)

	return disks
}
