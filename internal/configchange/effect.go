// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/version"
)

// Effect is what it takes to apply a change to a running node. A larger value is more disruptive.
type Effect int

const (
	// Immediate changes take effect without interrupting anything.
	Immediate Effect = iota

	// Restart changes take effect at once and may restart the kubelet, the container runtime or a control-plane component.
	Restart

	// Try changes take effect at once and can cut the node off the network.
	Try

	// Reboot changes take effect at the next boot.
	Reboot

	// Reinstall changes take effect when the installer runs again.
	Reinstall

	// Impossible changes have no effect on an installed node, or would destroy its data or identity.
	Impossible
)

func (e Effect) String() string {
	return [...]string{"Immediate", "Restart", "Try", "Reboot", "Reinstall", "Impossible"}[e]
}

// rule gives the effect of changes at or below some locations.
type rule struct {
	effect Effect

	// at holds document kinds, kinds with a pointer, and pointers into the v1alpha1 document.
	at []string

	// documentAdded limits the rule to new documents, and before114 to Talos 1.12 and 1.13.
	documentAdded, before114 bool
}

var (
	dataVolumes = []string{
		"UserVolumeConfig", "RawVolumeConfig", "SwapVolumeConfig", "LVMVolumeGroupConfig", "LVMLogicalVolumeConfig", "RAIDArrayConfig",
	}
	installerImages = []string{"/machine/install/image", "UnattendedInstallConfig/installer"}
	registries      = []string{"/machine/registries/config", "RegistryAuthConfig"}
)

// rules are tried in order. Talos' own dry run cannot replace them: from 1.14 on it never asks for a reboot. Sources: Talos'
// CanApplyImmediate up to 1.13, and the boot sequence and services that read the config only once.
var rules = []rule{
	{effect: Immediate, at: installerImages},
	{effect: Reinstall, at: []string{"/machine/install/extraKernelArgs", "/machine/install/grubUseUKICmdline"}},
	{effect: Immediate, at: dataVolumes, documentAdded: true},
	{effect: Immediate, at: []string{"KernelModuleConfig", "ExistingVolumeConfig", "ExternalVolumeConfig"}, documentAdded: true},
	{effect: Immediate, at: []string{"VolumeConfig/trim", "VolumeConfig/scrub", "UserVolumeConfig/trim", "UserVolumeConfig/scrub"}},
	{effect: Reboot, at: []string{
		"VolumeConfig/encryption/keys", "UserVolumeConfig/encryption/keys", "RawVolumeConfig/encryption/keys", "SwapVolumeConfig/encryption/keys",
		"/machine/systemDiskEncryption/state/keys", "/machine/systemDiskEncryption/ephemeral/keys", "VolumeConfig/mount", "UserVolumeConfig/mount",
	}},
	{effect: Impossible, at: dataVolumes},
	{effect: Impossible, at: []string{
		// Disk layout.
		"/machine/install", "UnattendedInstallConfig", "VolumeConfig", "/machine/disks", "/machine/systemDiskEncryption",
		// The Node's identity.
		"/machine/type", "/machine/network/hostname", "/machine/features/stableHostname", "HostnameConfig",
		"/machine/kubelet/registerWithFQDN", "KubeNodeConfig/registerWithFQDN",
		"/machine/kubelet/extraArgs/hostname-override", "KubeletConfig/extraArgs/hostname-override",
		// The cluster's identity.
		"/machine/ca", "/cluster/ca", "/cluster/etcd/ca", "/cluster/secretboxEncryptionSecret", "/cluster/aescbcEncryptionSecret",
		"KubeEtcdEncryptionConfig", "/cluster/controlPlane/endpoint", "KubeClusterConfig/endpoint",
		"/cluster/network/podSubnets", "/cluster/network/serviceSubnets", "/cluster/network/dnsDomain",
		"KubeNetworkConfig/podSubnets", "KubeNetworkConfig/serviceSubnets", "KubeNetworkConfig/dnsDomain",
	}},
	{effect: Reboot, at: registries, before114: true},
	{effect: Restart, at: registries},
	{effect: Reboot, at: []string{
		"/cluster/etcd", "EnvironmentConfig", "KernelModuleConfig", "/machine/kernel", "SecurityProfileConfig", "PCIDriverRebindConfig",
		"ExistingVolumeConfig", "ExternalVolumeConfig",
	}},
	{effect: Try, at: []string{
		"/machine/network", "/machine/certSANs", "/machine/acceptedCAs", "/machine/features/nodeAddressSortAlgorithm",
		"BGPInstanceConfig", "BlackholeRouteConfig", "BondConfig", "BridgeConfig", "DHCPv4Config", "DHCPv6Config", "DummyLinkConfig",
		"EthernetConfig", "HCloudVIPConfig", "KubeSpanConfig", "KubeSpanEndpointsConfig", "Layer2VIPConfig", "LinkAliasConfig", "LinkConfig",
		"NetworkDefaultActionConfig", "NetworkRuleConfig", "ResolverConfig", "RoutingRuleConfig", "StaticHostConfig", "VLANConfig", "VRFConfig",
		"VethConfig", "WireguardConfig",
	}},
	{effect: Immediate, at: []string{
		"/debug", "/machine/time", "/machine/sysfs", "/machine/sysctls", "/machine/logging", "/machine/registries", "/machine/seccompProfiles",
		"/machine/nodeAnnotations", "/machine/nodeLabels", "KubeNodeConfig/labels", "KubeNodeConfig/annotations",
		"SysctlConfig", "SysfsConfig", "TimeSyncConfig", "KmsgLogConfig", "EventSinkConfig", "FilesystemScrubConfig", "FilesystemTrimConfig",
	}},
	{effect: Restart, at: []string{
		"/cluster", "/machine/controlPlane", "/machine/kubelet", "/machine/pods", "/machine/nodeTaints", "/machine/features/kubePrism",
		"/machine/features/kubernetesTalosAPIAccess", "/machine/features/hostDNS", "/machine/features/imageCache",
	}},
	{effect: Reboot, at: []string{legacyKind}},
}

func effectOf(change Change, talos version.Talos) Effect {
	for _, r := range rules {
		if r.documentAdded && (change.Type != Added || len(change.Path) > 0) || r.before114 && talos.Contract().AtLeast(14) {
			continue
		}

		if change.under(r.at...) {
			return r.effect
		}
	}

	// Controllers reconcile all other documents while the node runs.
	return Restart
}

// under reports whether the change is at or below one of the locations, which have the form of rule.at.
func (c Change) under(locations ...string) bool {
	own := c.Kind + c.pointer() + "/"

	return slices.ContainsFunc(locations, func(location string) bool {
		if strings.HasPrefix(location, "/") {
			location = legacyKind + location
		}

		return strings.HasPrefix(own, location+"/")
	})
}

// OnlyInstallerImage reports whether nothing but the installer image changes. That image is not read again on an installed node.
func (c Changes) OnlyInstallerImage() bool {
	return !slices.ContainsFunc(c, func(change Change) bool { return !change.under(installerImages...) })
}
