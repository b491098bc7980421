// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"slices"
	"strings"

	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	talosconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/hosts"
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
		if i == system {
			selected.System = hosts.DescribeDisk(disk)
		} else if hasVolumeOn(loaded, specOf(node, disk)) {
			volumes = append(volumes, hosts.DescribeDisk(disk))
		}
	}

	selected.Volumes = strings.Join(volumes, "\n")

	return selected
}

func specOf(node hosts.Node, disk infrastructurev1.HostDisk) *blockapi.DiskSpec {
	spec := &blockapi.DiskSpec{}
	_ = spec.UnmarshalVT(node.DiskDetails[disk.Path].Spec) // readDisks has encoded it.

	return spec
}

func installsOn(c config.Config, disk *blockapi.DiskSpec) bool {
	if unattended := c.UnattendedInstallConfig(); unattended != nil {
		return selects(unattended.VolumeSelector(), disk)
	}

	if selector, _ := c.Machine().Install().DiskMatchExpression(); selector != nil {
		return selects(*selector, disk)
	}

	return hasPath(disk, c.Machine().Install().Disk())
}

func hasVolumeOn(c talosconfig.Provider, disk *blockapi.DiskSpec) bool {
	for _, document := range c.Documents() {
		if volume, ok := document.(interface {
			Provisioning() config.VolumeProvisioningConfig
		}); ok {
			if selector, set := volume.Provisioning().DiskSelector().Get(); set && selects(selector, disk) {
				return true
			}
		}
	}

	return slices.ContainsFunc(c.Machine().Disks(), func(legacy config.Disk) bool { return hasPath(disk, legacy.Device()) })
}

func selects(selector cel.Expression, disk *blockapi.DiskSpec) bool {
	if selector.IsZero() || disk.GetReadonly() || disk.GetCdrom() {
		return false
	}

	matches, err := selector.EvalBool(celenv.DiskLocator(), map[string]any{"disk": disk, "system_disk": false})

	return matches && err == nil
}

func hasPath(disk *blockapi.DiskSpec, path string) bool {
	return path == disk.GetDevPath() || slices.Contains(disk.GetSymlinks(), path)
}
