// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Talos wipes STATE first and boots into maintenance mode even after a failure, so other disks may still hold data.

// SeparateVolumes are directories of EPHEMERAL, unless Talos 1.14 gives them a partition. A reset wipes them too.
var SeparateVolumes = []string{"ETCD", "CRI", "KUBELET", "LOG"}

// Erasure records what a reset is to erase.
type Erasure struct {
	// Sent is true once Ichor has sent one.
	Sent bool `json:"sent,omitempty"`

	// Disks has a line for each entry of spec.release.wipeDisks, followed by a space and the disk's HardwareID, or else
	// the link of its port. Device paths can change at the boot after the reset.
	Disks string `json:"disks,omitempty"`

	// Separate lists the SeparateVolumes that have a partition, each after a comma. Talos rejects a reset that names any other.
	Separate string `json:"separate,omitempty"`
}

// HardwareID returns a disk's serial number or WWID, or "" if it has none or another disk of the host has the same.
func (n Node) HardwareID(disk infrastructurev1.HostDisk) string {
	id := cmp.Or(disk.Serial, disk.WWID)
	shared := slices.ContainsFunc(n.Disks, func(other infrastructurev1.HostDisk) bool {
		return other.Path != disk.Path && cmp.Or(other.Serial, other.WWID) == id
	})

	if shared {
		return ""
	}

	return id
}

// findDisk returns the disk with a device path, a link or a HardwareID.
func (n Node) findDisk(name string) (infrastructurev1.HostDisk, bool) {
	for _, disk := range n.Disks {
		if disk.Path == name || slices.Contains(n.DiskDetails[disk.Path].Links, name) || n.HardwareID(disk) == name {
			return disk, true
		}
	}

	return infrastructurev1.HostDisk{}, false
}

// erasure returns what a reset would erase now.
func (s Snapshot) erasure() Erasure {
	lines := xslices.Map(s.Spec.Release.WipeDisks, func(name string) string {
		disk, _ := s.Node.findDisk(name) // Talos is not called if the disk is missing.

		portLink := lists.First(s.Node.DiskDetails[disk.Path].Links, func(link string) bool { return strings.HasPrefix(link, "/dev/disk/by-path/") })

		return name + " " + cmp.Or(s.Node.HardwareID(disk), portLink)
	})
	erasure := Erasure{Disks: strings.Join(lines, "\n")}

	for _, disk := range s.Node.Disks {
		for _, p := range s.Node.DiskDetails[disk.Path].Table {
			if slices.Contains(SeparateVolumes, p.Label) {
				erasure.Separate += "," + p.Label
			}
		}
	}

	return erasure
}

// resetAdvice returns advice with the talosctl command that puts the host back in maintenance mode. Without labels the
// command would wipe the whole system disk, and without the address the talosconfig's default nodes. It names no other
// disk, because device paths may have swapped since the release.
func (s Snapshot) resetAdvice() string {
	command := prose.ShellWords("talosctl", "reset", "--nodes", s.Spec.Address, "--endpoints", s.Spec.Address, "--graceful=false", "--reboot",
		"--system-labels-to-wipe", "STATE,EPHEMERAL"+s.Record.Erasure.Separate)

	if len(s.Spec.Release.WipeDisks) == 0 {
		return "erase the rest with: " + command
	}

	return "erase the rest in two steps. This message then gives the second, for " + prose.Names(s.Spec.Release.WipeDisks) + ". First run: " + command
}

// leftovers are what a reset should have erased, and has not.
type leftovers struct {
	// findings describe all of them. devices are those that Ichor can tell from other disks, and so may erase. The user
	// decides on the suspects.
	findings, devices, suspects []string
}

func (l *leftovers) add(format string, args ...any) {
	l.findings = append(l.findings, fmt.Sprintf(format, args...))
}

// leftovers returns the data that is still on a former node in maintenance mode, regardless of who reset it.
func (s Snapshot) leftovers() leftovers {
	var left leftovers

	if s.Record.Erasure.Sent || s.Record.NodeName != "" || s.Record.Phase == infrastructurev1.HostRetained {
		s.checkSystemVolumes(&left)
		s.checkWipeDisks(&left)
	}

	return left
}

// checkSystemVolumes records the Talos data partitions that a reset should have wiped and that still hold data.
func (s Snapshot) checkSystemVolumes(left *leftovers) {
	systems := lists.Count(s.Node.Disks, func(disk infrastructurev1.HostDisk) bool { return disk.Use == infrastructurev1.DiskSystem })

	for _, disk := range s.Node.Disks {
		details := s.Node.DiskDetails[disk.Path]
		// While no system disk is known, an unread disk may be that one.
		if details.Unprobed && systems == 0 && disk.Use != infrastructurev1.DiskBootMedium {
			left.add("Talos has not read %s", disk.Path)
		}

		for _, p := range details.Table {
			wiped := p.Label == "EPHEMERAL" || slices.Contains(SeparateVolumes, p.Label)
			if !wiped || p.Format == "" {
				continue
			}

			left.add("partition %s (%s) holds data", p.Device, p.Label)

			// On another disk, it may belong to another installation.
			if disk.Use == infrastructurev1.DiskSystem && systems == 1 {
				left.devices = append(left.devices, p.Device)
			} else {
				left.suspects = append(left.suspects, p.Device)
			}
		}
	}
}

// checkWipeDisks records the disks of spec.release.wipeDisks that are missing or not known to be empty. It finds each
// disk by the hardware ID recorded at the release, or else by name. Only a disk with that ID is listed for wiping.
func (s Snapshot) checkWipeDisks(left *leftovers) {
	ids := map[string]string{}

	for line := range strings.SplitSeq(s.Record.Erasure.Disks, "\n") {
		name, id, _ := strings.Cut(line, " ")
		ids[name] = id
	}

	for _, name := range s.Spec.Release.WipeDisks {
		id := ids[name]

		switch disk, found := s.Node.findDisk(cmp.Or(id, name)); {
		case !found:
			left.add("disk %s is missing", name)
		case s.Node.DiskDetails[disk.Path].Unprobed:
			left.add("Talos has not read %s", disk.Path)
		case disk.Use == "": // The disk is empty.
		case id == "" || id != s.Node.HardwareID(disk) || disk.Use == infrastructurev1.DiskSystem:
			left.add("%s holds data, and no recorded serial number shows that it is the disk that %s meant", DescribeDisk(disk), name)

			if disk.Use != infrastructurev1.DiskSystem {
				left.suspects = append(left.suspects, path.Base(disk.Path))
			}
		default:
			left.add("%s (%s) holds data", disk.Path, id)
			left.devices = append(left.devices, path.Base(disk.Path))
		}
	}
}

// finishReset wipes the data that Ichor's reset has left on a host in maintenance mode, or else retains the host.
func (s Snapshot) finishReset() Decision {
	left := s.leftovers()
	status := s.status(infrastructurev1.ReleasingReason, "is in maintenance mode, but its reset is incomplete: %s",
		prose.JoinNonEmpty("; ", prose.InOrder(left.findings), s.Record.Problem))

	if !s.Record.Erasure.Sent {
		return s.retain("it has lost its config without a reset by Ichor")
	}

	if s.releaseTimedOut() {
		return s.retain(prose.WithCause("its reset is incomplete", s.Record.Problem))
	}

	if len(left.devices) == 0 || s.duplicate().isSet() {
		return s.stay(status)
	}

	decision := s.call(Wipe, status)
	decision.Devices = left.devices

	return decision
}

// retainedWith describes a host in maintenance mode that is retained for its leftovers.
func (s Snapshot) retainedWith(left leftovers, why string) Status {
	devices := slices.Concat(left.devices, left.suspects)
	if len(devices) == 0 {
		devices = []string{"DEVICE"}
	}

	return s.status(infrastructurev1.RetainedReason, "is retained, because %s. Now %s. To reuse it, check each device, and erase it with: %s. "+
		"If a disk is gone or is to keep its data, remove it from spec.release.wipeDisks", why, prose.InOrder(left.findings),
		prose.ShellWords(append([]string{"talosctl", "wipe", "disk", "--insecure", "--nodes", s.Spec.AddressInMaintenance(), "--drop-partition"}, devices...)...))
}
