// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/expression"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// noDiskSpace finds partitions on a system disk that EPHEMERAL fills. Talos creates EPHEMERAL first, with all free
// space up to its maxSize, whatever the value of grow.
func (m *Machine) noDiskSpace(documents []config.Document) []Finding {
	if mode(m.Platform).InContainer() || !ephemeralFillsSystemDisk(documents) {
		return nil
	}

	var findings []Finding

	for _, document := range documents {
		if provisioning := partitionOf(document); provisioning != nil && onSystemDisk(provisioning.DiskSelector().ValueOrZero(), documents) {
			found := findingf(merge.IDOf(document), "/provisioning/diskSelector", "selects the system disk, which EPHEMERAL fills at the first boot: "+
				"before the install, set provisioning.maxSize in a VolumeConfig for EPHEMERAL, or select another disk")
			findings = append(findings, found.enforcedIf(true))
		}
	}

	return findings
}

// ephemeralFillsSystemDisk reports whether EPHEMERAL is on the system disk without a size limit, as it is by default.
func ephemeralFillsSystemDisk(documents []config.Document) bool {
	const wholeDisk = 100

	for _, document := range documents {
		if volume, ok := document.(*block.VolumeConfigV1Alpha1); ok && volume.MetaName == constants.EphemeralPartitionLabel {
			provisioning := volume.Provisioning()
			size := volume.ProvisioningSpec.ProvisioningMaxSize
			selector, hasSelector := provisioning.DiskSelector().Get()
			unlimited := size.IsZero() || (!size.IsNegative() && provisioning.RelativeMaxSize().ValueOrZero() == wholeDisk)

			return unlimited && (!hasSelector || onSystemDisk(selector, documents))
		}
	}

	return true
}

// partitionOf returns the provisioning settings of a user, raw or swap partition, or nil for any other document.
func partitionOf(document config.Document) config.VolumeProvisioningConfig {
	switch volume := document.(type) {
	case *block.UserVolumeConfigV1Alpha1:
		if kind, set := volume.Type().Get(); !set || kind.String() == "partition" {
			return volume.Provisioning()
		}
	case *block.RawVolumeConfigV1Alpha1:
		return volume.Provisioning()
	case *block.SwapVolumeConfigV1Alpha1:
		return volume.Provisioning()
	}

	return nil
}

// onSystemDisk reports whether a selector requires system_disk, or names the same disk as the install settings.
func onSystemDisk(selector cel.Expression, documents []config.Document) bool {
	if selector.IsZero() {
		return false
	}

	text := selector.String()
	if !strings.Contains(text, "system_disk") {
		return slices.Contains(installSelectors(documents), normalSelector(text))
	}

	return excludes(text, false) && !excludes(text, true) // It rules out every disk but the system disk.
}

// excludes reports whether a selector is certainly false for every disk with the given value of system_disk.
func excludes(selector string, systemDisk bool) bool {
	parsed, err := expression.ParseBoolean(selector, celenv.DiskLocator())
	if err != nil {
		return false
	}

	// Without a disk, the evaluation fails unless system_disk alone decides it.
	matches, err := parsed.EvalBool(celenv.DiskLocator(), map[string]any{"system_disk": systemDisk})

	return err == nil && !matches
}

// installSelectors returns selectors that can only mean the install disk.
func installSelectors(documents []config.Document) []string {
	var selectors []string

	add := func(field, value string) {
		if value != "" {
			selectors = append(selectors, normalSelector(fmt.Sprintf("disk.%s == %q", field, value)))
		}
	}

	if machine, _ := merge.Legacy(documents); machine.MachineInstall != nil {
		if selector := machine.MachineInstall.InstallDiskSelector; selector != nil {
			add("serial", selector.Serial)
			add("wwid", selector.WWID)
			add("bus_path", selector.BusPath)
		} else {
			add("dev_path", machine.MachineInstall.InstallDisk)
		}
	}

	if install, ok := merge.Find[*runtime.UnattendedInstallConfigV1Alpha1](documents); ok && !install.ProvisioningSpec.DiskSelector.Match.IsZero() {
		selector := normalSelector(install.ProvisioningSpec.DiskSelector.Match.String())
		field, _, _ := strings.Cut(selector, "==")

		// Other selectors may match a second disk.
		if slices.Contains([]string{"disk.serial", "disk.wwid", "disk.bus_path", "disk.dev_path"}, field) && !strings.Contains(selector, "||") {
			selectors = append(selectors, selector)
		}
	}

	return selectors
}

var normalSelector = strings.NewReplacer(" ", "", "'", `"`).Replace
