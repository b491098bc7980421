// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/siderolabs/gen/xslices"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var diskUses = map[infrastructurev1.DiskUse]string{
	"":                              "no partition or known file system",
	infrastructurev1.DiskSystem:     "has Talos installed",
	infrastructurev1.DiskBootMedium: "boot medium",
	infrastructurev1.DiskData:       "HAS DATA",
}

func hostsTable(found []scaffold.Host) string {
	var text strings.Builder

	for _, host := range found {
		fmt.Fprintf(&text, "%s: Talos %s on %s\n", host.Address, host.Version, host.Platform)

		for _, disk := range host.Disks {
			fmt.Fprintf(&text, "  disk\t%s\n", describeDisk(host, disk))
		}

		for _, link := range host.Links {
			fmt.Fprintf(&text, "  link\t%s\t%s  %s\n", link.Name, link.HardwareAddress, strings.Join(link.Addresses, ", "))
		}

		text.WriteString("\n")
	}

	return console.AlignColumns(text.String(), 2)
}

func erasedDisksTable(erased []scaffold.Erasure) string {
	if len(erased) == 0 {
		return ""
	}

	rows := xslices.Map(erased, func(each scaffold.Erasure) string {
		return fmt.Sprintf("  %s\tfor %s\t%s\n", each.Host.Address, each.Purpose, describeDisk(each.Host, each.Disk))
	})

	return "\n" + console.AlignColumns("That ERASES these disks:\n\n"+strings.Join(rows, ""), 2)
}

// describeDisk returns the columns of a disk, separated by tabs.
func describeDisk(host scaffold.Host, disk infrastructurev1.HostDisk) string {
	details := host.DiskDetails[disk.Path]
	content := diskUses[disk.Use]

	switch {
	case len(details.Partitions) > 0:
		content += " (" + prose.Names(details.Partitions) + ")"
	case disk.Use == infrastructurev1.DiskData:
		content += " (" + details.Format + ")"
	}

	return strings.Join([]string{
		disk.Path, humanize.Bytes(uint64(disk.SizeBytes)), cmp.Or(disk.Transport, "-"), cmp.Or(strings.TrimSpace(disk.Model+" "+disk.Serial), "-"), content,
	}, "\t")
}
