// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// recordedDisks are those of the virtual machine.
var recordedDisks = []talossim.Disk{
	{Name: "nvme0n1", Size: 20e9, Transport: "nvme", Serial: "system"},
	{Name: "nvme1n1", Size: 2e9, Transport: "nvme", Serial: "used", MBR: true},
	{Name: "nvme2n1", Size: 8e9, Transport: "nvme", Serial: "fast"},
	{Name: "nvme3n1", Size: 6e9, Transport: "nvme", Serial: "roomy"},
}

func onDisk(name, selector string) string {
	return partition(name, selector, "") + "volumeType: disk\n"
}

func onFast(name, sizes string) string { return partition(name, `disk.serial == "fast"`, sizes) }

// What the virtual machine's disks held.
const (
	installed = "system: gpt, EFI vfat 2.2, META talosmeta 0.0"
	running   = installed + ", STATE xfs 0.1, EPHEMERAL xfs 17.7"
	untouched = "; used: MBR; "
	blank     = "fast: blank; roomy: blank"
	oneDisk   = "fast: gpt, u-longhorn xfs 2.0; roomy: blank"
	twoDisks  = "fast: gpt, u-longhorn xfs 4.0; roomy: xfs"
)

// What it reported about its volumes.
const (
	noMatch = " is in phase failed: no disks matched selector for volume"
	first   = "u-longhorn is mounted from /dev/nvme2n1, 2.0"
	second  = "u-longhorn-hdd is mounted from /dev/nvme3n1, 6.0"
	both    = "u-longhorn is mounted from /dev/nvme2n1, 4.0; " + second
)

var (
	small = onFast("longhorn", "maxSize: 2GB")
	grown = onFast("longhorn", "maxSize: 4GB, grow: true")
	hdd   = onDisk("longhorn-hdd", `disk.serial == "roomy"`)
)

// recordedSteps ran on Talos v1.14.0-rc.1 in QEMU. Each starts from the one before it. Sizes are rounded to 0.1 GB,
// because the simulator does not align partitions.
var recordedSteps = []struct {
	name      string
	documents []string
	reboot    bool

	volumes, disks string
}{
	{
		name: "no match", documents: []string{partition("longhorn", `disk.transport == "sas"`, "maxSize: 2GB")},
		volumes: "volume u-longhorn" + noMatch, disks: blank,
	},
	{name: "corrected", documents: []string{small}, volumes: first, disks: oneDisk},
	{
		name: "a second volume without a match", documents: []string{small, onDisk("longhorn-hdd", `disk.serial == "rooomy"`)},
		volumes: first + "; volume u-longhorn-hdd" + noMatch, disks: oneDisk,
	},
	{name: "undone", documents: []string{small}, volumes: first, disks: oneDisk},
	{name: "a second volume", documents: []string{small, hdd}, volumes: first + "; " + second, disks: "fast: gpt, u-longhorn xfs 2.0; roomy: xfs"},
	{name: "grown", documents: []string{grown, hdd}, reboot: true, volumes: both, disks: twoDisks},
	{
		name: "whole disks fail apart",
		documents: []string{
			grown, hdd, onDisk("a", `disk.serial == "rooomy"`), onDisk("b", "!system_disk"),
			onDisk("c", "disk.size > 5u * GB && disk.size < 10u * GB"), onDisk("d", `disk.serial == "system"`),
		},
		volumes: "volume u-a" + noMatch + "; volume u-b is in phase failed: error evaluating disk locator: no such attribute(s): system_disk; " +
			"volume u-c is in phase failed: multiple disks matched locator for disk volume; matched disks: [/dev/nvme2n1 /dev/nvme3n1]; " +
			"volume u-d is in phase failed: filesystem type mismatch: gpt != xfs; " + both,
		disks: twoDisks,
	},
	{
		name: "no space", documents: []string{grown, hdd, partition("e", "disk.size > 5u * GB", "minSize: 1TB")},
		volumes: "volume u-e is in phase failed: no disks matched for volume (3 matched selector): 2 have not enough space, 1 have wrong format, " +
			"0 have other issues; " + both,
		disks: twoDisks,
	},
	{
		name: "a partition waits for a smaller one", documents: []string{grown, hdd, partition("f", `disk.serial == "x"`, "maxSize: 1GB"), onFast("g", "maxSize: 2GB")},
		volumes: "volume u-f" + noMatch + "; volume u-g is in phase waiting; " + both, disks: twoDisks,
	},
	{
		name: "a share of the free space", documents: []string{grown, hdd, onFast("h", "maxSize: 50%")},
		volumes: "u-h is mounted from /dev/nvme2n1, 2.0; " + both, disks: "fast: gpt, u-longhorn xfs 4.0, u-h xfs 2.0; roomy: xfs",
	},
}

// The simulator must behave like real Talos. The test replays the config changes in recordedSteps, and compares the
// volumes and disks after each with those that were recorded.
func TestSimulatorGivesTheVolumesOfARealMachine(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	n := w.boot(talossim.NodeOptions{Name: "cp1", Disks: recordedDisks}, w.config(machine.TypeControlPlane))

	for _, step := range recordedSteps {
		w.Expect(w.open(machineOf(n)).Apply(w.ctx, "cp1", w.config(machine.TypeControlPlane, step.documents...))).To(Succeed(), step.name)

		if step.reboot {
			w.Expect(n.Crash(w.ctx)).To(Succeed())
		}

		node, err := w.open(machineOf(n)).Probe(w.ctx, "cp1")
		w.Expect(err).NotTo(HaveOccurred())
		check.EqualIn(t, step.name, step.volumes, joined(node.Volumes, describeRecordedVolume))

		var host hosts.Node

		w.Expect(w.open(machineOf(n)).ReadDisks(w.ctx, "cp1", &host)).To(Succeed())
		check.EqualIn(t, step.name, running+untouched+step.disks, describeDisks(host))
	}
}

// The simulator must leave the disks as a real machine did after a complete reset, and after one whose power was cut
// once STATE was wiped. afterReset describes the disks at that point, and the field then describes them once the
// remains are wiped. The constants are recorded descriptions: of the system disk (installed, running), of an unused
// disk (untouched), and of two data disks without and with volumes (blank, twoDisks).
func TestSimulatorLeavesTheDisksOfARealReset(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		fails            bool
		afterReset, then string
	}{
		"complete": {afterReset: installed + untouched + blank},
		"halfway": {
			fails: true, afterReset: installed + ", STATE  0.1, EPHEMERAL xfs 17.7" + untouched + twoDisks, then: installed + ", STATE  0.1" + untouched + blank,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newWorld(t, talos.Options{})
			config := w.config(machine.TypeControlPlane, grown, hdd)
			n := w.boot(talossim.NodeOptions{Name: "cp1", Disks: recordedDisks}, config)

			n.SetUserData(nil)
			n.SetFaults(talossim.Faults{ResetStopsAfterState: test.fails})
			w.Expect(w.open(machineOf(n)).Reset(w.ctx, "cp1", n.BootID(), []string{"/dev/nvme2n1", "/dev/nvme3n1"}, time.Now())).To(Succeed())

			inspect := func() hosts.Node { return talos.InspectMaintenance(w.ctx, n.Address()) }
			w.Eventually(inspect, waitTimeout, "5ms").Should(HaveField("Mode", hosts.Maintenance))
			check.Equal(t, test.afterReset, describeDisks(inspect()))

			if test.fails {
				w.Expect(talos.WipeInMaintenance(w.ctx, n.Address(), inspect().Boot, []string{"nvme0n1p4", "nvme2n1", "nvme3n1"})).To(Succeed())
				check.Equal(t, test.then, describeDisks(inspect()))
			}

			n.SetUserData(config)
			w.Expect(n.Crash(w.ctx)).To(Succeed())

			var host hosts.Node

			w.Expect(w.open(machineOf(n)).ReadDisks(w.ctx, "cp1", &host)).To(Succeed())
			check.EqualIn(t, "the next Machine", running+untouched+twoDisks, describeDisks(host))
		})
	}
}

func describeRecordedVolume(s volumes.Status) string {
	if s.Problem() != "" {
		return s.Problem()
	}

	return fmt.Sprintf("%s is mounted from %s, %.1f", s.ID, s.Disk, float64(s.Size)/1e9)
}

func describeDisks(host hosts.Node) string {
	return joined(host.Disks, func(disk infrastructurev1.HostDisk) string {
		details := host.DiskDetails[disk.Path]

		content := cmp.Or(details.Format, "blank")
		if details.Format == "" && len(details.Partitions) > 0 {
			content = "MBR"
		}

		parts := []string{disk.Serial + ": " + content}
		for _, p := range details.Table {
			parts = append(parts, fmt.Sprintf("%s %s %.1f", p.Label, p.Format, float64(p.Size)/1e9))
		}

		return strings.Join(parts, ", ")
	})
}
