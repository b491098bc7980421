// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// equalDisks are those of a second virtual machine. Its device names changed between boots, so the results name a disk
// by its bay.
var equalDisks = []talossim.Disk{
	{Name: "vda", Size: 13e9, Transport: "virtio", Serial: "system"},
	{Name: "nvme0n1", Size: 1920383410176, Transport: "nvme", Serial: "first"},
	{Name: "nvme1n1", Size: 1920383410176, Transport: "nvme", Serial: "second"},
}

func twoVolumes(minSize, minSizeOfB, maxSize string) []string {
	const selector = `disk.transport == "nvme" && !system_disk`

	return []string{
		partition("longhorn", selector, "minSize: "+minSize+", maxSize: "+maxSize),
		partition("longhorn-b", selector, "minSize: "+minSizeOfB+", maxSize: "+maxSize),
	}
}

// lossStep is an event, and the volumes that the machine then reported. Partitions are numbered as their UUIDs first appeared.
type lossStep struct {
	name string
	do   func(*world, *talossim.Node)
	want string
}

func bootWithout(disk string) func(*world, *talossim.Node) {
	return func(w *world, n *talossim.Node) {
		n.LoseDiskAtBoot(disk)
		w.Expect(n.Crash(w.ctx)).To(Succeed())
	}
}

func plugBack(_ *world, n *talossim.Node)  { n.ReturnDisk() }
func plugBlank(_ *world, n *talossim.Node) { n.ReplaceDisk() }

func inTurn(events ...func(*world, *talossim.Node)) func(*world, *talossim.Node) {
	return func(w *world, n *talossim.Node) {
		for _, event := range events {
			event(w, n)
		}
	}
}

func bootAgain(w *world, n *talossim.Node) { w.Expect(n.Crash(w.ctx)).To(Succeed()) }

func moveSecondVolume(w *world, n *talossim.Node) {
	before := n.BootID()
	options := talos.RebootOptions{Config: w.config(machine.TypeControlPlane, twoVolumes("100GiB", "1TB", "90%")...), Erase: []string{"u-longhorn-b"}}
	once := talos.Once{BootID: before, Claim: func(context.Context) error { return nil }}

	w.Expect(w.open(machineOf(n)).Reboot(w.ctx, "cp1", options, once)).To(Succeed())
	w.Eventually(func() (string, error) {
		node, err := w.open(machineOf(n)).Probe(w.ctx, "cp1")

		return node.BootID, err
	}, waitTimeout, "5ms").ShouldNot(Equal(before))
}

func raiseMinSize(w *world, n *talossim.Node) {
	w.Expect(w.open(machineOf(n)).Apply(w.ctx, "cp1", w.config(machine.TypeControlPlane, twoVolumes("1728GB", "1TB", "90%")...))).To(Succeed())
}

// The simulator must place volumes as Talos v1.14.0-rc.1 did in QEMU when disks were removed and replaced. Two volumes
// with the given maxSize select two equal disks. Each step builds on the previous one, and gives a name, an action and
// the resulting volumes with their size in GB. "#n" numbers the distinct partitions seen so far, so a new number means
// a new, empty volume.
func TestSimulatorLosesDisksAsARealMachineDoes(t *testing.T) {
	t.Parallel()

	const (
		noRoom = " is in phase failed: no disks matched for volume (1 matched selector): 1 have not enough space, 0 have wrong format, 0 have other issues"

		wholeA, wholeB = "u-longhorn is #1 on disk first, 1920.4", "u-longhorn-b is #2 on disk second, 1920.4"
		mostA, restB   = "u-longhorn is #1 on disk first, 1728.3", "u-longhorn-b is #2 on disk first, 172.8"
		emptyA, emptyB = "u-longhorn is #3 on disk second, 1728.3", "u-longhorn-b is #4 on disk second, 172.8"
		movedB         = "u-longhorn-b is #5 on disk second, 1728.3"
	)

	for maxSize, steps := range map[string][]lossStep{
		"100%": {
			{"each gets a disk", inTurn(), wholeA + "; " + wholeB},
			{"the first disk is missing", bootWithout("nvme0n1"), "volume u-longhorn" + noRoom + "; " + wholeB},
			{"it is plugged in", plugBack, wholeA + "; " + wholeB},
			{"the second disk is missing", bootWithout("nvme1n1"), wholeA + "; volume u-longhorn-b" + noRoom},
			{"it is back at the next boot", inTurn(plugBack, bootAgain), wholeA + "; " + wholeB},
			{"a blank disk replaces the first", inTurn(bootWithout("nvme0n1"), plugBlank), "u-longhorn is #3 on disk first, 1920.4; " + wholeB},
		},
		"90%": {
			{"both get the first disk", inTurn(), mostA + "; " + restB},
			{"it is missing", bootWithout("nvme0n1"), emptyA + "; " + emptyB},
			{"it is plugged in", plugBack, emptyA + ", also on [disk first]; " + emptyB + ", also on [disk first]"},
			{"a blank disk replaces the second", inTurn(bootWithout("nvme1n1"), plugBlank), mostA + "; " + restB},
			{"the second volume is moved", moveSecondVolume, mostA + "; " + movedB},
			{"a minSize prevents a copy", inTurn(raiseMinSize, bootWithout("nvme0n1")), "volume u-longhorn" + noRoom + "; " + movedB},
			{"the first disk is plugged in again", plugBack, mostA + "; " + movedB},
		},
	} {
		t.Run(maxSize, func(t *testing.T) {
			t.Parallel()

			w := newWorld(t, talos.Options{})
			n := w.boot(talossim.NodeOptions{Name: "cp1", Disks: equalDisks}, w.config(machine.TypeControlPlane, twoVolumes("100GiB", "100GiB", maxSize)...))

			var seen partitionNumbers

			for _, step := range steps {
				step.do(w, n)

				node, err := w.open(machineOf(n)).Probe(w.ctx, "cp1")
				w.Expect(err).NotTo(HaveOccurred())
				check.EqualIn(t, step.name, step.want, joined(node.Volumes, seen.describe))
			}
		})
	}
}

// partitionNumbers are UUIDs in the order of their first appearance.
type partitionNumbers []string

func (p *partitionNumbers) describe(s volumes.Status) string {
	if s.Problem() != "" {
		return s.Problem()
	}

	if !slices.Contains(*p, s.UUID) {
		*p = append(*p, s.UUID)
	}

	text := fmt.Sprintf("%s is #%d on %s, %.1f", s.ID, slices.Index(*p, s.UUID)+1, s.DiskName, float64(s.Size)/1e9)
	if len(s.Copies) > 0 {
		text += fmt.Sprintf(", also on %v", s.Copies)
	}

	return text
}
