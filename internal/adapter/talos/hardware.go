// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	"github.com/siderolabs/protoenc"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/proto"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The limits of the lists and strings in a TalosHost's status.
const (
	maxReportedItems  = 256
	maxReportedLength = 200
)

// reportable shortens text from an unauthenticated host to one line that is safe for a status or a terminal.
func reportable(text string) string { return prose.ShortenTo(prose.InLine(text), maxReportedLength) }

func firstItems[T any](items []T) []T { return items[:min(len(items), maxReportedItems)] }

// readSystem reads a host's identity, and the image that it booted. A container has none of these resources.
func readSystem(ctx context.Context, resources state.State, into *hosts.Node) error {
	systems, systemsErr := safe.StateListAll[*hardware.SystemInformation](ctx, resources)
	security, securityErr := safe.StateListAll[*runtimeres.SecurityState](ctx, resources)
	extensions, extensionsErr := safe.StateListAll[*runtimeres.ExtensionStatus](ctx, resources)

	if err := cmp.Or(systemsErr, securityErr, extensionsErr); err != nil {
		return err
	}

	for system := range systems.All() {
		into.SystemUUID = reportable(system.TypedSpec().UUID)
	}

	for each := range security.All() {
		into.SecureBoot = each.TypedSpec().SecureBoot
	}

	for extension := range extensions.All() {
		switch metadata := extension.TypedSpec().Metadata; metadata.Name {
		case schematicExtension:
			into.SchematicID = reportable(metadata.Version)
			into.SchematicYAML = metadata.ExtraInfo
		case "modules.dep": // The imager generates it for the kernel modules of other extensions.
		default:
			into.Extensions = firstItems(append(into.Extensions, reportable(metadata.Name)))
		}
	}

	return nil
}

// readDisks reads the disks of a host in the order of their names. It leaves out empty drives and virtual devices.
func readDisks(ctx context.Context, resources state.State, into *hosts.Node) error {
	disks, disksErr := safe.StateListAll[*block.Disk](ctx, resources)
	discovered, volumesErr := safe.StateListAll[*block.DiscoveredVolume](ctx, resources)
	devices, devicesErr := safe.StateListAll[*block.Device](ctx, resources)

	if err := cmp.Or(disksErr, volumesErr, devicesErr); err != nil {
		return err
	}

	uses, formats := recognizedContent(discovered)

	partitions := map[string][]string{}
	for device := range devices.All() {
		parent := device.TypedSpec().Parent
		partitions[parent] = append(partitions[parent], reportable(device.Metadata().ID()))
	}

	into.Disks = nil
	into.DiskDetails = map[string]hosts.DiskDetails{}

	for disk := range disks.All() {
		id := disk.Metadata().ID()
		spec := disk.TypedSpec()

		virtual := slices.ContainsFunc([]string{"loop", "ram", "zram", "dm-"}, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
		if virtual || spec.Size == 0 {
			continue
		}

		switch {
		case spec.CDROM || spec.Readonly:
			uses[id] = infrastructurev1.DiskBootMedium
		case uses[id] == "" && len(partitions[id]) > 0:
			uses[id] = infrastructurev1.DiskData
		}

		path := reportable(spec.DevPath)

		encoded, err := protoenc.Marshal(spec)
		if err != nil {
			return err
		}

		format, probed := formats[id]

		into.DiskDetails[path] = hosts.DiskDetails{
			BusPath: reportable(spec.BusPath), Links: firstItems(spec.Symlinks), Spec: encoded,
			Format: reportable(format), Unprobed: !probed, Partitions: firstItems(partitions[id]), Table: tableOf(id, discovered),
		}
		into.Disks = append(into.Disks, infrastructurev1.HostDisk{
			Path: path, SizeBytes: int64(spec.Size), Use: uses[id],
			Transport: reportable(spec.Transport), Model: reportable(spec.Model), Serial: reportable(spec.Serial), WWID: reportable(spec.WWID),
		})
	}

	into.Disks = firstItems(into.Disks)

	return nil
}

// tableOf returns the partitions that Talos finds on a disk, by number. Talos reports offset 0 for a partition that it
// last probed on its own, as is common after formatting. Such a partition is assumed to follow the previous one, where
// Talos creates it. Source: Talos, controllers/block/discovery.go.
func tableOf(disk string, discovered safe.List[*block.DiscoveredVolume]) []volumes.Partition {
	const alignment = 1 << 20

	var (
		table []volumes.Partition
		next  uint64 = alignment
	)

	byNumber := slices.SortedStableFunc(discovered.All(), func(a, b *block.DiscoveredVolume) int {
		return cmp.Compare(a.TypedSpec().PartitionIndex, b.TypedSpec().PartitionIndex)
	})

	for _, volume := range byNumber {
		if spec := volume.TypedSpec(); spec.Parent == disk {
			offset := cmp.Or(spec.Offset, next)
			next = (offset + spec.Size + alignment - 1) / alignment * alignment

			variable := &blockapi.DiscoveredVolumeSpec{}
			_ = proto.ResourceSpecToProto(volume, variable) // It was decoded from that message.

			table = append(table, volumes.Partition{
				Device: reportable(volume.Metadata().ID()), Label: reportable(spec.PartitionLabel), Format: reportable(spec.Name), Offset: offset, Size: spec.Size,
				Spec: &blockapi.DiskSpec{}, Volume: variable,
			})
		}
	}

	return firstItems(table)
}

// recognizedContent returns what each disk is used for, and the format of each disk and partition, by their IDs.
func recognizedContent(discovered safe.List[*block.DiscoveredVolume]) (uses map[string]infrastructurev1.DiskUse, formats map[string]string) {
	uses = map[string]infrastructurev1.DiskUse{}
	formats = map[string]string{}

	for volume := range discovered.All() {
		spec := volume.TypedSpec()
		disk := cmp.Or(spec.Parent, volume.Metadata().ID())
		formats[volume.Metadata().ID()] = spec.Name

		// Tools that copy an ISO to a FAT partition keep its label. Ventoy boots ISO files from another partition.
		bootable := spec.Name == "iso9660" || strings.HasPrefix(spec.Label, "TALOS_") || spec.Label == "VTOYEFI"
		holdsData := spec.Parent != "" || (spec.Name != "" && spec.Name != "gpt")

		switch {
		case bootable:
			uses[disk] = infrastructurev1.DiskBootMedium
		case spec.PartitionLabel == constants.MetaPartitionLabel:
			uses[disk] = infrastructurev1.DiskSystem
		case holdsData && uses[disk] == "":
			uses[disk] = infrastructurev1.DiskData
		}
	}

	return uses, formats
}

// readLinks returns the physical links of a host, and any other link with a routable address.
func readLinks(ctx context.Context, resources state.State) ([]infrastructurev1.HostLink, error) {
	all, err := safe.StateListAll[*network.LinkStatus](ctx, resources)
	if err != nil {
		return nil, err
	}

	assigned, err := safe.StateListAll[*network.AddressStatus](ctx, resources)
	if err != nil {
		return nil, err
	}

	addresses := map[string][]string{}

	for address := range assigned.All() {
		if spec := address.TypedSpec(); spec.LinkName != "lo" && !spec.Address.Addr().IsLinkLocalUnicast() {
			addresses[spec.LinkName] = append(addresses[spec.LinkName], spec.Address.String())
		}
	}

	var links []infrastructurev1.HostLink

	for link := range all.All() {
		if name := link.Metadata().ID(); link.TypedSpec().Physical() || len(addresses[name]) > 0 {
			links = append(links, infrastructurev1.HostLink{
				Name: reportable(name), HardwareAddress: reportable(link.TypedSpec().HardwareAddr.String()), Addresses: firstItems(addresses[name]),
			})
		}
	}

	return firstItems(links), nil
}
