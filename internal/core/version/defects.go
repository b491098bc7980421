// SPDX-License-Identifier: Apache-2.0

package version

import "slices"

// Defect identifies something that a Talos release is known to break. IDs are stable, because users list them in
// spec.talos.acceptedDefects. The package defects describes each one, and decides which machines it affects.
type Defect string

// The known defects.
const (
	BrokenDRBD              Defect = "drbd"
	BrokenISCSI             Defect = "iscsi"
	BrokenImageVerification Defect = "image-verification"
	BrokenRegistryTLS       Defect = "registry-tls"
	BrokenRoutingRules      Defect = "routing-rules"
	BrokenSchedulerNumbers  Defect = "scheduler-numbers"
	BrokenSchedulerPlugins  Defect = "scheduler-plugins"
	BrokenZFS               Defect = "zfs"
	DeadPowerButton         Defect = "power-button"
	LateSDCard              Defect = "sd-card"
	LateUSBDisk             Defect = "usb-disk"
	LostOverlay             Defect = "overlay"
	NoIPVS                  Defect = "ipvs"
	NoLockdown              Defect = "lockdown"
	RestartingCRI           Defect = "cri-restarts"
	UnencryptedImageCache   Defect = "image-cache-encryption"
)

// Defects returns the known defects of the release, and those of its whole minor version.
func (t Talos) Defects() []Defect {
	return slices.Concat(rowOf(t.String()).defects, t.facts().defects)
}

// Has reports whether the release is known to have a defect.
func (t Talos) Has(defect Defect) bool { return slices.Contains(t.Defects(), defect) }
