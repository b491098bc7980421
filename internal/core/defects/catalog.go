// SPDX-License-Identifier: Apache-2.0

package defects

import (
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	talosIssues     = "https://github.com/siderolabs/talos/issues/"
	extensionIssues = "https://github.com/siderolabs/extensions/issues/"
)

// description describes a defect. Its effect follows the release's name. Without a remedy, a later release is advised.
type description struct {
	severity               Severity
	affects                func(*Machine) bool
	effect, remedy, source string
}

// catalog describes each version.Defect. docs/talos-releases.md lists them, and a test keeps that page complete.
var catalog = map[version.Defect]description{
	version.BrokenDRBD: {
		severity: Harm, affects: (*Machine).loadsDRBDOnDemand, source: talosIssues + "14501",
		effect: "loads no kernel module on demand, so DRBD loses its peers",
		remedy: "use v1.14.5 or later, or load the module drbd_transport_tcp in the config",
	},
	version.BrokenISCSI: {
		severity: Harm, affects: (*Machine).usesISCSI, source: extensionIssues + "1182",
		effect: "has open-iscsi 2.1.12, which cannot read the iSCSI records of earlier releases, so that volumes such as Longhorn's no longer attach",
	},
	version.BrokenImageVerification: {
		severity: Harm, affects: (*Machine).verifiesKubernetesImages, source: talosIssues + "13342",
		effect: "fails to verify the signatures of the images from registry.k8s.io, and so cannot pull them",
	},
	version.BrokenRegistryTLS: {
		severity: Risk, affects: reportedByRule, source: talosIssues + "12571",
		effect: "cannot pull with a RegistryTLSConfig that lacks a client certificate or a CA",
	},
	version.BrokenRoutingRules: {
		severity: Risk, affects: (*Machine).hasRoutingRules, source: talosIssues + "13257",
		effect: "fails to apply some routing rules",
	},
	version.BrokenSchedulerNumbers: {
		severity: Harm, affects: (*Machine).hasSchedulerNumbers, source: talosIssues + "13445",
		effect: "fails on a number in the scheduler configuration, and then starts no API server",
	},
	version.BrokenSchedulerPlugins: {
		severity: Harm, affects: (*Machine).hasOldSchedulerPlugins, source: talosIssues + "13350",
		effect: "adds fields to the plugins of the scheduler configuration, with which this kube-scheduler does not start",
	},
	version.BrokenZFS: {
		severity: Harm, affects: func(m *Machine) bool { return m.hasExtension("zfs") }, source: extensionIssues + "1085",
		effect: "has a zfs extension that fails",
	},
	version.DeadPowerButton: {
		severity: Nuisance, affects: func(*Machine) bool { return true }, source: talosIssues + "14657",
		effect: "ignores the ACPI power button, with which a hypervisor shuts a machine down",
	},
	version.LateSDCard: {
		severity: Harm, affects: (*Machine).bootsFromSDCard, source: talosIssues + "14359",
		effect: "sometimes boots into maintenance mode from an SD card",
	},
	version.LateUSBDisk: {
		severity: Harm, affects: (*Machine).bootsFromUSB, source: talosIssues + "14260",
		effect: "boots into maintenance mode from a USB disk",
	},
	version.LostOverlay: {
		severity: Harm, affects: (*Machine).hasOverlay, source: "https://github.com/siderolabs/talos/commit/09681e895",
		effect: "loses the overlay files of a board",
	},
	version.NoIPVS: {
		severity: Harm, affects: (*Machine).needsBuiltInIPVS, source: "the release notes of Talos 1.15",
		effect: "does not load IPVS, which this kube-proxy uses",
		remedy: "load the kernel modules ip_vs, xt_ipvs and that of the scheduler, such as ip_vs_rr, on every node, or use the mode nftables",
	},
	version.NoLockdown: {
		severity: Risk, affects: (*Machine).usesSecureBoot, source: talosIssues + "14237",
		effect: "does not lock the kernel down with Secure Boot",
	},
	version.RestartingCRI: {
		severity: Nuisance, affects: (*Machine).isolatesWorkloads, source: talosIssues + "14374",
		effect: "restarts its CRI for 1 to 3 minutes at each boot with workloadIsolation",
	},
	version.UnencryptedImageCache: {
		severity: Risk, affects: (*Machine).encryptsImageCache, source: talosIssues + "12945",
		effect: "ignores the encryption of the volume IMAGECACHE",
	},
}

// reportedByRule matches no machine. It is for a defect that a validation rule already reports at the offending field.
func reportedByRule(*Machine) bool { return false }
