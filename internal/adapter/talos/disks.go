// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// SelectedDisks returns the disks of a host in maintenance mode that a config writes to. Of the disks that a volume's selector matches,
// Talos may choose any.
func SelectedDisks(data []byte, node hosts.Node) (selected hosts.Disks) {
	loaded, err := configloader.NewFromBytes(data)
	if err != nil || loaded.Machine() == nil {
		return selected
	}

	// Talos stays on the disk that it is installed on.
	system := slices.IndexFunc(node.Disks, func(disk infrastructurev1.HostDisk) bool { return disk.Use == infrastructurev1.DiskSystem })
	if system < 0 {
		system = slices.IndexFunc(node.Disks, func(disk infrastructurev1.HostDisk) bool { return installsOn(loaded, specOf(node, disk)) })
	}

	var volumes []string

	for i, disk := range node.Disks {
		spec := specOf(node, disk)

		if i == system {
			selected.System = hosts.DescribeDisk(disk)
		} else if slices.ContainsFunc(loaded.Documents(), func(d config.Document) bool { return hasVolumeOn(d, spec, false) }) {
			volumes = append(volumes, hosts.DescribeDisk(disk))
		}
	}

	selected.Volumes = strings.Join(volumes, "\n")

	return selected
}

// NewVolumeDisks describes the disks of a running node that are selected by the volumes that a config adds or changes.
func (n *Nodes) NewVolumeDisks(ctx context.Context, machine string, desired []byte) ([]string, error) {
	var node hosts.Node

	probed, probeErr := n.Probe(ctx, machine)
	disksErr := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error { return readDisks(ctx, s.conn.state, &node) })

	if err := cmp.Or(probeErr, disksErr); err != nil {
		return nil, err
	}

	return newVolumeDisks(probed.Active, desired, node), nil
}

func newVolumeDisks(active, desired []byte, node hosts.Node) (disks []string) {
	before, beforeErr := configloader.NewFromBytes(active)
	after, afterErr := configloader.NewFromBytes(desired)

	if beforeErr != nil || afterErr != nil {
		return nil
	}

	changed := slices.DeleteFunc(slices.Clone(after.Documents()), func(document config.Document) bool {
		encoded := volumesOf(document)

		return slices.ContainsFunc(before.Documents(), func(old config.Document) bool { return bytes.Equal(volumesOf(old), encoded) })
	})

	for _, disk := range node.Disks {
		spec, system := specOf(node, disk), disk.Use == infrastructurev1.DiskSystem

		if slices.ContainsFunc(changed, func(d config.Document) bool { return hasVolumeOn(d, spec, system) }) {
			disks = append(disks, hosts.DescribeDisk(disk))
		}
	}

	return disks
}

// volumesOf encodes a document, or only the disks of the legacy one.
func volumesOf(document config.Document) []byte {
	var part any = document
	if legacy, ok := document.(*v1alpha1.Config); ok {
		part = legacy.Machine().Disks()
	}

	encoded, _ := encoder.NewEncoder(part, encoder.WithComments(encoder.CommentsDisabled)).Encode() // It was decoded from YAML.

	return encoded
}

func specOf(node hosts.Node, disk infrastructurev1.HostDisk) *blockapi.DiskSpec {
	spec := &blockapi.DiskSpec{}
	_ = spec.UnmarshalVT(node.DiskDetails[disk.Path].Spec) // readDisks has encoded it.

	return spec
}

func installsOn(c config.Config, disk *blockapi.DiskSpec) bool {
	if unattended := c.UnattendedInstallConfig(); unattended != nil {
		return selects(unattended.VolumeSelector(), disk, false)
	}

	if selector, _ := c.Machine().Install().DiskMatchExpression(); selector != nil {
		return selects(*selector, disk, false)
	}

	return hasPath(disk, c.Machine().Install().Disk())
}

// hasVolumeOn reports whether a document makes Talos put a volume, an array or a volume group on a disk.
func hasVolumeOn(document config.Document, disk *blockapi.DiskSpec, system bool) bool {
	switch document := document.(type) {
	case interface {
		Provisioning() config.VolumeProvisioningConfig
	}:
		selector, set := document.Provisioning().DiskSelector().Get()

		return set && selects(selector, disk, system)
	case config.RAIDArrayConfig:
		return selects(document.Provisioning().VolumeSelector(), disk, system)
	case config.LVMVolumeGroupConfig:
		return selects(document.PhysicalVolumeSelector(), disk, system)
	case *v1alpha1.Config:
		return slices.ContainsFunc(document.Machine().Disks(), func(legacy config.Disk) bool { return hasPath(disk, legacy.Device()) })
	default:
		return false
	}
}

// selects evaluates a selector of disks, or one of the members of an array or a volume group, against a whole disk.
func selects(selector cel.Expression, disk *blockapi.DiskSpec, system bool) bool {
	if selector.IsZero() || disk.GetReadonly() || disk.GetCdrom() {
		return false
	}

	volume := &blockapi.DiscoveredVolumeSpec{Type: "disk", DevPath: disk.GetDevPath(), Size: disk.GetSize()}
	matches, err := selector.EvalBool(celenv.MemberVolumeLocator(), map[string]any{"disk": disk, "system_disk": system, "volume": volume, "volume_id": ""})

	return matches && err == nil
}

func hasPath(disk *blockapi.DiskSpec, path string) bool {
	return path == disk.GetDevPath() || slices.Contains(disk.GetSymlinks(), path)
}
