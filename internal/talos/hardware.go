// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"github.com/siderolabs/talos/pkg/machinery/resources/hardware"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/hosts"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// The limits of the lists and strings in a TalosHost's status.
const (
	maxReportedItems  = 256
	maxReportedLength = 200
)

// reportable makes text from an unauthenticated host fit for status and for a terminal.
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
		if metadata := extension.TypedSpec().Metadata; metadata.Name == schematicExtension {
			into.SchematicID, into.SchematicYAML = reportable(metadata.Version), metadata.ExtraInfo
		}
	}

	return nil
}

// readDisks returns the disks of a host in the order of their names. It leaves out empty drives and virtual devices.
func readDisks(ctx context.Context, resources state.State) ([]infrastructurev1.HostDisk, error) {
	all, err := safe.StateListAll[*block.Disk](ctx, resources)
	if err != nil {
		return nil, err
	}

	uses, err := readDiskUses(ctx, resources)
	if err != nil {
		return nil, err
	}

	var disks []infrastructurev1.HostDisk

	for disk := range all.All() {
		id, spec := disk.Metadata().ID(), disk.TypedSpec()

		virtual := slices.ContainsFunc([]string{"loop", "ram", "zram", "dm-"}, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
		if virtual || spec.Size == 0 {
			continue
		}

		if spec.CDROM || spec.Readonly {
			uses[id] = infrastructurev1.DiskBootMedium
		}

		disks = append(disks, infrastructurev1.HostDisk{
			Path: reportable(spec.DevPath), SizeBytes: int64(spec.Size), Use: uses[id],
			Transport: reportable(spec.Transport), Model: reportable(spec.Model), Serial: reportable(spec.Serial), WWID: reportable(spec.WWID),
		})
	}

	return firstItems(disks), nil
}

// readDiskUses returns what each disk holds, by its ID.
func readDiskUses(ctx context.Context, resources state.State) (map[string]infrastructurev1.DiskUse, error) {
	volumes, err := safe.StateListAll[*block.DiscoveredVolume](ctx, resources)
	if err != nil {
		return nil, err
	}

	uses := map[string]infrastructurev1.DiskUse{}

	for volume := range volumes.All() {
		spec, disk := volume.TypedSpec(), volume.Metadata().ID()
		if spec.Parent != "" {
			disk = spec.Parent
		}

		// Tools that copy an ISO to a FAT partition keep its label. Ventoy boots ISO files from another partition.
		bootable := spec.Name == "iso9660" || strings.HasPrefix(spec.Label, "TALOS_") || spec.Label == "VTOYEFI"
		holdsData := spec.Parent != "" || spec.Name != "" && spec.Name != "gpt"

		switch {
		case bootable:
			uses[disk] = infrastructurev1.DiskBootMedium
		case spec.PartitionLabel == constants.MetaPartitionLabel:
			uses[disk] = infrastructurev1.DiskSystem
		case holdsData && uses[disk] == "":
			uses[disk] = infrastructurev1.DiskData
		}
	}

	return uses, nil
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
