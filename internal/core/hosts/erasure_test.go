// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// drive is a disk of a simulated host.
type drive struct {
	serial  string
	hasData bool
}

// atPort begins the serial of a drive that has none, but has a link for its port.
const atPort = "/dev/disk/by-path/"

// showDisks gives the host a system disk, and the drives as /dev/sdb, /dev/sdc and so on.
func showDisks(s *hosts.Snapshot, ephemeral bool, drives ...drive) {
	s.Node.Disks = []infrastructurev1.HostDisk{{Path: "/dev/sda", Serial: "system", Use: infrastructurev1.DiskSystem}}
	s.Node.DiskDetails = map[string]hosts.DiskDetails{}

	if ephemeral {
		s.Node.DiskDetails["/dev/sda"] = hosts.DiskDetails{Table: []volumes.Partition{{Device: "sda4", Label: "EPHEMERAL", Format: "xfs"}}}
	}

	for i, d := range drives {
		disk := infrastructurev1.HostDisk{Path: "/dev/sd" + string(rune('b'+i)), Serial: d.serial}
		if d.hasData {
			disk.Use = infrastructurev1.DiskData
		}

		if strings.HasPrefix(d.serial, atPort) {
			disk.Serial = ""
			s.Node.DiskDetails[disk.Path] = hosts.DiskDetails{Links: []string{"/dev/disk/by-diskseq/" + disk.Path, d.serial}}
		}

		s.Node.Disks = append(s.Node.Disks, disk)
	}
}

// afterReset returns a host that was sent a reset for /dev/sdb while it had the drives, and is back in maintenance mode.
func afterReset(drives ...drive) hosts.Snapshot {
	s := hostIn(infrastructurev1.HostReleasing)
	s.Spec.Release.WipeDisks = []string{"/dev/sdb"}
	showDisks(&s, true, drives...)

	s.Record = hosts.Next(s).Record
	s.Now = s.Now.Add(time.Minute)
	s.Node.Mode = hosts.Maintenance

	return s
}

// A reset is complete only when EPHEMERAL and the disk in wipeDisks, /dev/sdb, are blank. Ichor wipes what remains, but
// only a disk that it recognizes by a unique serial number, because device paths can change at a reboot. before and
// after are the drives at /dev/sdb and /dev/sdc before the reset and after it. ephemeral is whether that partition
// survived, and wipes lists the devices to wipe now.
func TestResetEndsOnlyWhenItsDisksAreBlank(t *testing.T) {
	used := drive{serial: "d", hasData: true}
	blank := drive{serial: "d", hasData: false}
	other := drive{serial: "other", hasData: true}
	nameless := drive{serial: "", hasData: true}
	usedAt1 := drive{serial: atPort + "1", hasData: true}
	blankAt1 := drive{serial: atPort + "1", hasData: false}
	usedAt2 := drive{serial: atPort + "2", hasData: true}
	blankAt2 := drive{serial: atPort + "2", hasData: false}
	unprobed := func(s *hosts.Snapshot) { s.Node.DiskDetails["/dev/sdb"] = hosts.DiskDetails{Unprobed: true} }

	for name, test := range map[string]struct {
		before, after []drive
		ephemeral     bool
		change        change
		wipes         []string
		message       string
	}{
		"complete":                    {before: []drive{used, other}, after: []drive{blank, other}, message: "has been reset"},
		"failed after STATE":          {before: []drive{used}, after: []drive{used}, ephemeral: true, wipes: []string{"sda4", "sdb"}, message: "partition sda4 (EPHEMERAL) holds data; /dev/sdb (d) holds data"},
		"failed, and paths changed":   {before: []drive{used, other}, after: []drive{other, used}, wipes: []string{"sdc"}},
		"complete, and paths changed": {before: []drive{used, other}, after: []drive{other, blank}, message: "has been reset"},
		"no serial number":            {before: []drive{nameless}, after: []drive{nameless}, message: "no recorded serial number"},
		"by port, complete":           {before: []drive{usedAt1, usedAt2}, after: []drive{usedAt2, blankAt1}, message: "has been reset"},
		"by port, failed":             {before: []drive{usedAt1, blankAt2}, after: []drive{blankAt2, usedAt1}, message: "no recorded serial number shows that it is the disk that /dev/sdb meant"},
		"a shared serial number":      {before: []drive{used, used}, after: []drive{used, used}, message: "no recorded serial number"},
		"the disk is gone":            {before: []drive{used}, after: []drive{other}, message: "disk /dev/sdb is missing"},
		"not read yet":                {before: []drive{used}, after: []drive{blank}, change: unprobed, message: "Talos has not read /dev/sdb"},
		"another machine":             {before: []drive{used}, after: []drive{used}, change: otherHardware, message: "reports system UUID"},
		"an address of two hosts":     {before: []drive{used}, after: []drive{used}, change: addressUsedByTwin, message: "incomplete"},
		"too late":                    {before: []drive{used}, after: []drive{used}, change: releaseTimedOut, message: "talosctl wipe disk --insecure --nodes 192.0.2.1 --drop-partition sdb"},
		"the policy changed":          {before: []drive{used}, after: []drive{used}, ephemeral: true, change: releasePolicy(infrastructurev1.ReleaseRetain), message: "is retained"},
		"no longer listed":            {before: []drive{used}, after: []drive{used}, change: func(s *hosts.Snapshot) { s.Spec.Release.WipeDisks = nil }, message: "has been reset"},
		"reset by someone else":       {before: []drive{used}, after: []drive{used}, change: func(s *hosts.Snapshot) { s.Record.Erasure = hosts.Erasure{} }, message: "has been reset"},
	} {
		t.Run(name, func(t *testing.T) {
			s := afterReset(test.before...)
			showDisks(&s, test.ephemeral, test.after...)

			if test.change != nil {
				test.change(&s)
			}

			got := hosts.Next(s)
			check.EqualIn(t, name, test.wipes, got.Devices)
			check.EqualIn(t, name, test.wipes != nil, got.Call == hosts.Wipe)
			check.EqualIn(t, name, test.message == "has been reset", got.Record.Wiped)

			if !strings.Contains(got.Message, test.message) {
				t.Errorf("%s: got %q, want %q", name, got.Message, test.message)
			}
		})
	}
}

// A host must not become available while EPHEMERAL (sda4) or the drive "listed" has data, and the drive "kept" must
// never be wiped. Three of four wipes fail, and the device paths are shuffled before each reconcile, as a reboot may
// do.
func TestFailedResetNeverFreesAHostWithDataOrErasesAnotherDisk(t *testing.T) {
	ends := map[infrastructurev1.HostPhase]int{}

	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		drives := []drive{{serial: "listed", hasData: true}, {serial: "kept", hasData: true}}
		ephemeral := true
		s := afterReset(drives...)

		for range 40 {
			random.Shuffle(len(drives), func(i, j int) { drives[i], drives[j] = drives[j], drives[i] })
			showDisks(&s, ephemeral, drives...)

			decision := hosts.Next(s)
			s.Record = decision.Record
			s.Now = s.Now.Add(time.Duration(random.IntN(40)) * time.Second)

			for _, device := range decision.Devices {
				switch {
				// The first case is a wipe that fails.
				case random.IntN(4) > 0:
				case device == "sda4":
					ephemeral = false
				default:
					drives[device[2]-'b'].hasData = false
				}
			}

			if s.Record.ClaimedBy() == "" {
				machineGone(&s)
			}

			hasData := ephemeral || slices.Contains(drives, drive{serial: "listed", hasData: true})
			if freed := s.Record.Phase == infrastructurev1.HostAvailable; (freed && hasData) || !slices.Contains(drives, drive{serial: "kept", hasData: true}) {
				t.Fatalf("seed %d: %+v with %+v", seed, s.Record, drives)
			}
		}

		ends[s.Record.Phase]++
	}

	if ends[infrastructurev1.HostAvailable] == 0 || ends[infrastructurev1.HostRetained] == 0 || len(ends) != 2 {
		t.Errorf("want some hosts available and the others retained, got %v", ends)
	}
}
