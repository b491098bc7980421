// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"strings"

	"github.com/siderolabs/gen/xslices"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"k8s.io/utils/ptr"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// SelectedDisks returns the disks that a config would write to on a host in maintenance mode, and what needs consent.
func SelectedDisks(config []byte, node hosts.Node) (hosts.Disks, volumes.Consent) {
	system, placements := volumes.ForInstall(config, disksOf(node))
	lines := xslices.Map(placements, volumes.Placement.String)

	return hosts.Disks{System: system.Description, Installed: system.System, Volumes: strings.Join(lines, "\n")}, volumes.ConsentFor(placements)
}

// InstallTarget returns how a config selects the install disk of a host in maintenance mode.
func InstallTarget(config []byte, node hosts.Node) hosts.Target {
	selector, ignored := volumes.InstallTarget(config, disksOf(node))

	return hosts.Target{Selector: selector, Ignored: ignored.Description}
}

// Disks returns the disks of a running node.
func (n *Nodes) Disks(ctx context.Context, machine string) ([]volumes.Disk, error) {
	var node hosts.Node

	err := n.ReadDisks(ctx, machine, &node)

	return disksOf(node), err
}

// ReadDisks adds the disks of a running node to its description.
func (n *Nodes) ReadDisks(ctx context.Context, machine string, into *hosts.Node) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		return s.query(ctx, func(ctx context.Context) error { return readDisks(ctx, s.conn.state, into) })
	})
}

// Placements returns what another config does to the disks of a running node.
func (n *Nodes) Placements(ctx context.Context, machine string, desired []byte) ([]volumes.Placement, error) {
	node, probeErr := n.Probe(ctx, machine)
	disks, disksErr := n.Disks(ctx, machine)

	if err := cmp.Or(probeErr, disksErr); err != nil {
		return nil, err
	}

	return volumes.ForChange(node.Active, desired, node.Volumes, func() []volumes.Disk { return disks }), nil
}

func disksOf(node hosts.Node) []volumes.Disk {
	disks := make([]volumes.Disk, len(node.Disks))

	for i, disk := range node.Disks {
		details := node.DiskDetails[disk.Path]
		spec := &blockapi.DiskSpec{}
		_ = spec.UnmarshalVT(details.Spec) // readDisks has encoded it.

		disks[i] = volumes.Disk{
			Path: disk.Path, Links: spec.GetSymlinks(), Description: hosts.DescribeDisk(disk),
			ID:   cmp.Or(node.HardwareID(disk), disk.Path),
			Size: spec.GetSize(), System: disk.Use == infrastructurev1.DiskSystem, ReadOnly: spec.GetReadonly() || spec.GetCdrom(),
			Format: details.Format, Partitions: details.Table, UnknownTable: details.Format == "" && len(details.Partitions) > 0,
			Spec: spec, Volume: &blockapi.DiscoveredVolumeSpec{Type: "disk", DevPath: disk.Path, Size: spec.GetSize(), Name: details.Format},
		}
	}

	return disks
}

// readVolumes reads the state of the data volumes, and the failures to enroll or remove a key on any volume.
func (s *session) readVolumes(ctx context.Context, node *nodeops.Node) error {
	statuses, err := readAll[*block.VolumeStatus](ctx, s)
	node.FailedKeySyncs = map[string]int{}
	filesystems := map[string]string{}

	for _, status := range statuses {
		id := status.Metadata().ID()
		spec := status.TypedSpec()

		if len(spec.EncryptionFailedSyncs) > 0 {
			node.FailedKeySyncs[id] = ptr.Deref(spec.EncryptionSlot, 0)
		}

		if volumes.IsData(id) {
			filesystems[id] = reportable(spec.UUID)
			node.Volumes = append(node.Volumes, volumes.Status{
				ID: id, Phase: spec.Phase.String(), Error: prose.Shorten(prose.InLine(spec.ErrorMessage)),
				Disk: cmp.Or(spec.ParentLocation, spec.Location), Size: spec.Size, Unmounted: strings.HasPrefix(id, constants.UserVolumePrefix),
				UUID: reportable(spec.PartitionUUID), Partition: spec.PartitionIndex > 0,
			})
		}
	}

	if err != nil || len(node.Volumes) == 0 {
		return err
	}

	if err := s.identifyVolumes(ctx, node.Volumes, filesystems); err != nil {
		return err
	}

	mounts, err := readAll[*block.MountStatus](ctx, s)

	for _, mount := range mounts {
		for i := range node.Volumes {
			if node.Volumes[i].ID == mount.TypedSpec().Spec.VolumeID {
				node.Volumes[i].Unmounted = false
			}
		}
	}

	return err
}
