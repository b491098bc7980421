// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
)

// InstallTarget returns the path or expression by which a first config selects its install disk. If Talos is already on
// a disk that this does not match, and would stay there, it also returns the disk that is matched in vain.
func InstallTarget(first []byte, disks []Disk) (selector string, ignored Disk) {
	c, err := configloader.NewFromBytes(first)
	if err != nil || c.Machine() == nil {
		return "", Disk{}
	}

	system := slices.IndexFunc(disks, func(d Disk) bool { return d.System })
	selected := slices.IndexFunc(disks, func(d Disk) bool { return installsOn(c, d) })

	if system >= 0 && selected >= 0 && !installsOn(c, disks[system]) {
		ignored = disks[selected]
	}

	return installSelector(c), ignored
}

func installSelector(c config.Config) string {
	if unattended := c.UnattendedInstallConfig(); unattended != nil {
		if unattended.VolumeSelector().IsZero() {
			return ""
		}

		return unattended.VolumeSelector().String()
	}

	if selector, _ := c.Machine().Install().DiskMatchExpression(); selector != nil {
		return selector.String()
	}

	return c.Machine().Install().Disk()
}
