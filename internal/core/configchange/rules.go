// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// rule gives the effect of changes at or below some locations.
type rule struct {
	effect Effect
	at     []string

	// when limits the rule to some changes. It may be nil.
	when func(*comparison, Change) bool

	// obstacle completes a sentence that begins with the location of an Impossible change.
	obstacle string

	// byValue is true if the accessors show all settings of an Immediate rule, so only a changed value has an effect.
	byValue bool

	// erases is true if the change needs its volume to be created again.
	erases bool
}

const (
	fixedAtInstall  = "cannot be changed on a running node; revert the change or replace the Machine"
	clusterIdentity = "is part of the cluster's identity and cannot be changed on a running node; revert the change"
	onlyInMove      = "changes only in a move from an endpoint that Ichor has seen working; revert the change, wait until the nodes are up to date, and make it again"
	noKeySurvives   = "keeps no key that opens the volume today; restore the old key, add the new key in another slot, wait for the reboot, then remove the old key"
	keyNotEnrolled  = "removes the key that opened the volume, and Talos failed to enroll another; restore the key, and see the error in the node's VolumeStatus"
	ignoredByUKI    = "has no effect on a node that boots a UKI; move the arguments to the schematic"
	ignoredByGRUB   = "has no effect while GRUB takes the arguments of the image; move them to extraKernelArgs of the schematic in spec.talos"
)

var (
	installSettings = []string{"/machine/install", "UnattendedInstallConfig"}
	installerImages = []string{"/machine/install/image", "UnattendedInstallConfig/installer"}
	kernelArguments = []string{"/machine/install/extraKernelArgs", "/machine/install/grubUseUKICmdline"}
	kernelModules   = []string{"/machine/kernel", "KernelModuleConfig"}
	registryAuth    = []string{"/machine/registries/config/*/auth", "RegistryAuthConfig"}

	createdVolumes = []string{"UserVolumeConfig", "RawVolumeConfig", "SwapVolumeConfig"}
	dataVolumes    = append([]string{"LVMVolumeGroupConfig", "LVMLogicalVolumeConfig", "RAIDArrayConfig"}, createdVolumes...)
	foreignVolumes = []string{"ExistingVolumeConfig", "ExternalVolumeConfig"}
	volumeSizes    = inVolumes("/provisioning/minSize", "/provisioning/maxSize", "/provisioning/grow")
	volumeKeys     = append(inVolumes("/encryption/keys"), "/machine/systemDiskEncryption/*/keys")
)

// inVolumes returns the locations of fields in each kind of volume that Talos partitions and encrypts.
func inVolumes(pointers ...string) []string {
	return xslices.FlatMap(pointers, func(pointer string) []string {
		return []string{"VolumeConfig" + pointer, "UserVolumeConfig" + pointer, "RawVolumeConfig" + pointer, "SwapVolumeConfig" + pointer}
	})
}

// rules are tried in order. Every kind and every legacy field has one without a condition. Talos' own dry run cannot
// replace them: from 1.14 on it never asks for a reboot. Sources: the controllers and services that read each setting
// in Talos 1.12 to 1.14, and CanApplyImmediate up to 1.13.
var rules = slices.Concat(identityRules, installRules, volumeRules, hostRules, networkRules, kubernetesRules)

var identityRules = []rule{
	{effect: Try, at: []string{"/machine/ca"}, when: (*comparison).swapsTalosCAs},
	{effect: Restart, at: []string{"/cluster/ca", "KubeAPIServerCAConfig/issuingCA"}, when: (*comparison).swapsKubernetesCAs},
	{effect: Impossible, obstacle: clusterIdentity, at: []string{
		"/machine/token", "/cluster/token", "/cluster/id", "/cluster/secret", "DiscoveryIdentityConfig",
		"/machine/ca", "/cluster/ca", "/cluster/aggregatorCA", "/cluster/etcd/ca", "KubeAPIServerCAConfig/issuingCA", "KubeAggregatorCAConfig/issuingCA",
		"/cluster/serviceAccount", "KubeServiceAccountConfig/issuer/privateKey",
		"/cluster/secretboxEncryptionSecret", "/cluster/aescbcEncryptionSecret", "KubeEtcdEncryptionConfig",
	}},
	// A worker has only the certificate of the Kubernetes CA, as an accepted one.
	{effect: Impossible, obstacle: clusterIdentity, at: []string{"KubeAPIServerCAConfig/acceptedCAs"}, when: (*comparison).replacesAllCAs},
	{effect: Impossible, obstacle: onlyInMove, at: []string{"/cluster/controlPlane/endpoint", "KubeClusterConfig/endpoint"}},
	{effect: Impossible, obstacle: fixedAtInstall, at: []string{
		"/cluster/network/podSubnets", "/cluster/network/serviceSubnets", "/cluster/network/dnsDomain",
		"KubeNetworkConfig/podSubnets", "KubeNetworkConfig/serviceSubnets", "KubeNetworkConfig/dnsDomain",
		// The Node's role and name.
		"/machine/type", "/machine/network/hostname", "/machine/features/stableHostname", "HostnameConfig",
		"/machine/kubelet/registerWithFQDN", "KubeNodeConfig/registerWithFQDN",
		"/machine/kubelet/extraArgs/hostname-override", "KubeletConfig/extraArgs/hostname-override",
	}},
}

var installRules = []rule{
	{effect: Immediate, at: installerImages},
	{effect: Impossible, obstacle: ignoredByUKI, at: []string{"/machine/install/extraKernelArgs"}, when: (*comparison).addsArgumentsToUKI},
	{effect: Impossible, obstacle: ignoredByGRUB, at: []string{"/machine/install/extraKernelArgs"}, when: (*comparison).addsArgumentsToImage},
	{effect: Immediate, at: []string{"/machine/install/extraKernelArgs"}, when: (*comparison).keepsImageArguments},
	{effect: Immediate, at: kernelArguments, when: (*comparison).bootsUKI},
	{effect: Reinstall, at: kernelArguments},
	{effect: Immediate, at: installSettings, byValue: true},
}

// Talos grows, unlocks and mounts a volume once per boot, and never shrinks or reformats one.
var volumeRules = []rule{
	{effect: Reboot, at: createdVolumes, when: (*comparison).awaitsTPM},
	{effect: Immediate, at: slices.Concat(dataVolumes, foreignVolumes), when: (*comparison).inNewDocument},
	{effect: Immediate, at: createdVolumes, when: (*comparison).lacksVolume},
	{effect: Immediate, at: createdVolumes, when: (*comparison).removesUnformatted},
	{effect: Immediate, at: inVolumes("/provisioning/diskSelector"), when: (*comparison).keepsDisk},
	{effect: Immediate, at: inVolumes("/provisioning/minSize"), when: (*comparison).keepsMinSize},
	{effect: Immediate, at: []string{
		"VolumeConfig/trim", "VolumeConfig/scrub", "UserVolumeConfig/trim", "UserVolumeConfig/scrub", "ExistingVolumeConfig/trim",
		"ExistingVolumeConfig/scrub", "FilesystemTrimConfig", "FilesystemScrubConfig", "ZswapConfig",
		// Talos remounts these volumes, and adds newly selected devices to volume groups and arrays.
		"UserVolumeConfig/mount", "ExistingVolumeConfig/mount",
		"LVMVolumeGroupConfig/provisioning/volumeSelector", "RAIDArrayConfig/provisioning/volumeSelector",
	}},
	{effect: Immediate, at: []string{"LVMLogicalVolumeConfig/provisioning/maxSize"}, when: (*comparison).extendsLogicalVolume},
	{effect: Reboot, at: volumeSizes, when: (*comparison).growsVolume},
	{effect: Immediate, at: inVolumes("/provisioning/grow"), when: (*comparison).stopsGrowth},
	{effect: Reboot, at: createdVolumes, when: (*comparison).neverFormatted},
	{effect: Impossible, obstacle: noKeySurvives, at: volumeKeys, when: (*comparison).losesAllKeys},
	{effect: Impossible, obstacle: keyNotEnrolled, at: volumeKeys, when: (*comparison).losesOnlyWorkingKey},
	{effect: Reboot, at: volumeKeys, when: (*comparison).staysEncrypted},
	{effect: Reboot, at: slices.Concat(foreignVolumes, inVolumes("/encryption/options", "/encryption/allowDiscards"), []string{
		"/machine/systemDiskEncryption/*/options", "UserVolumeConfig/filesystem/projectQuotaSupport",
	})},
	{effect: Reboot, erases: true, at: createdVolumes, when: (*comparison).givenUp},
	{effect: Impossible, obstacle: fixedAtInstall, at: append([]string{
		"VolumeConfig/provisioning", "VolumeConfig/filesystem", "VolumeConfig/encryption", "/machine/disks", "/machine/systemDiskEncryption",
	}, dataVolumes...)},
	{effect: Reboot, at: []string{"VolumeConfig"}},
}

var hostRules = []rule{
	{effect: Immediate, at: kernelModules, when: (*comparison).onlyAddsModules},
	{effect: Reboot, at: append([]string{"/machine/udev", "/machine/baseRuntimeSpecOverrides"}, registryAuth...), when: (*comparison).before114},
	{effect: Reboot, at: append([]string{
		// Read at boot, or by services when they start.
		"/version", "/persist", "/machine/files", "/machine/env", "EnvironmentConfig", "SecurityProfileConfig",
		"/machine/features/rbac", "/machine/features/apidCheckExtKeyUsage", "/machine/features/diskQuotaSupport",
		// containerd keeps its CA pool until it restarts, and this change does not restart it.
		"TrustedRootsConfig",
		// Talos would rebind the device at once, under the pods that use it.
		"PCIDriverRebindConfig",
	}, kernelModules...)},
	{effect: Restart, at: append([]string{
		"/machine/baseRuntimeSpecOverrides", "CRIBaseRuntimeSpecConfig", "CRICustomizationConfig",
		"/machine/features/imageCache", "ImageCacheConfig", "ContainerConfig", "ExtensionServiceConfig",
		// Talos reissues the secrets of the static pods whenever the status of time synchronization changes.
		"/machine/time", "TimeSyncConfig",
	}, registryAuth...)},
	{effect: Immediate, at: []string{
		"/debug", "/machine/sysctls", "SysctlConfig", "/machine/sysfs", "SysfsConfig", "/machine/udev", "UdevRulesConfig",
		"/machine/logging", "KmsgLogConfig", "EventSinkConfig", "/machine/seccompProfiles", "EtcFileConfig", "OOMConfig", "WatchdogTimerConfig",
		// Read at each pull.
		"/machine/registries", "RegistryMirrorConfig", "RegistryTLSConfig", "ImageVerificationConfig",
	}},
}

var networkRules = []rule{
	{effect: Try, at: []string{
		"/machine/network", "/machine/features/hostDNS", "/machine/features/nodeAddressSortAlgorithm",
		"BGPInstanceConfig", "BlackholeRouteConfig", "BondConfig", "BridgeConfig", "DHCPv4Config", "DHCPv6Config", "DummyLinkConfig",
		"EthernetConfig", "HCloudVIPConfig", "KubeSpanConfig", "KubeSpanEndpointsConfig", "Layer2VIPConfig", "LinkAliasConfig", "LinkConfig",
		"NetworkDefaultActionConfig", "NetworkRuleConfig", "ResolverConfig", "RoutingRuleConfig", "SideroLinkConfig", "StaticHostConfig",
		"VLANConfig", "VRFConfig", "VethConfig", "WireguardConfig",
		// These concern only the certificates of the Talos API.
		"/machine/certSANs", "/machine/acceptedCAs",
	}},
	// Probes decide the network status, which static pods' certificates need. Discovery feeds KubePrism and KubeSpan.
	{effect: Restart, at: []string{"HTTPProbeConfig", "TCPProbeConfig", "/cluster/discovery", "DiscoveryServiceConfig"}},
}

// extraManifests are the locations of inline and extra manifests. See ChangedManifests.
var extraManifests = []string{
	"/cluster/inlineManifests", "KubeInlineManifestConfig", "/cluster/extraManifests", "/cluster/extraManifestHeaders", "KubeExternalManifestConfig",
	"/cluster/externalCloudProvider/manifests", "/cluster/network/cni/urls",
}

var kubernetesRules = []rule{
	{effect: Reboot, at: []string{"/cluster/etcd"}},
	{effect: Immediate, at: append([]string{
		"/machine/nodeLabels", "/machine/nodeAnnotations", "KubeNodeConfig/labels", "KubeNodeConfig/annotations", "/cluster/adminKubeconfig",
	}, extraManifests...)},
	{effect: Restart, at: []string{
		// The kubelet. It registers with the Node's taints, so they are part of its config.
		"/machine/kubelet", "KubeletConfig", "KubeCredentialProviderConfig", "KubeNodeConfig", "/machine/nodeTaints",
		"/cluster/allowSchedulingOnControlPlanes", "/cluster/allowSchedulingOnMasters", "/cluster/externalCloudProvider",
		// Static pods, with their config files and secrets.
		"/machine/pods", "KubeStaticPodConfig", "/machine/controlPlane", "/cluster/controlPlane", "/cluster/clusterName", "KubeClusterConfig",
		"/cluster/apiServer", "KubeAPIServerConfig", "KubeAdmissionControlConfig", "KubeAuditPolicyConfig", "KubeAuthenticationConfig",
		"KubeAuthorizerConfig", "/cluster/controllerManager", "KubeControllerManagerConfig", "/cluster/scheduler", "KubeSchedulerConfig",
		"/cluster/acceptedCAs", "KubeAPIServerCAConfig", "KubeAggregatorCAConfig", "KubeServiceAccountConfig", "KubeNetworkConfig",
		"/machine/features/kubePrism", "KubePrismConfig",
		// Talos' own manifests.
		"/cluster/network/cni", "KubeFlannelCNIConfig", "/cluster/proxy", "KubeProxyConfig", "/cluster/coreDNS", "KubeCoreDNSConfig",
		"/machine/features/kubernetesTalosAPIAccess", "KubeTalosAPIAccessConfig",
	}},
}

// ruleFor returns the first rule that applies. An unknown kind or field gets a reboot, which applies any change.
func (c *comparison) ruleFor(change Change) rule {
	for _, r := range rules {
		if !change.under(r.at...) || (r.when != nil && !r.when(c, change)) {
			continue
		}

		if i := c.node.Rotating.index(change); i >= 0 && r.effect == Impossible && c.node.Rotating[i].Effect != Impossible {
			return rule{effect: c.node.Rotating[i].Effect}
		}

		return r
	}

	return rule{effect: Reboot}
}

func (c *comparison) before114(Change) bool { return !c.talos.Contract().AtLeast(14) }

func (c *comparison) inNewDocument(change Change) bool {
	return c.running.index(change.Kind, change.Name) < 0
}

func (c *comparison) bootsUKI(Change) bool { return c.node.UKI }

func (c *comparison) keepsImageArguments(Change) bool {
	return c.running.GRUBUsesImageArgs(c.talos) && c.desired.GRUBUsesImageArgs(c.talos)
}

func (c *comparison) addsArgumentsToUKI(change Change) bool { return c.node.UKI && c.addsItem(change) }

func (c *comparison) addsArgumentsToImage(change Change) bool {
	return c.desired.GRUBUsesImageArgs(c.talos) && c.addsItem(change)
}

func (c *comparison) addsItem(change Change) bool {
	before, after := c.lists(change)

	return slices.ContainsFunc(after, func(item any) bool { return !containsValue(before, item) })
}

// replacesAllCAs reports whether a worker keeps none of the CAs that it accepts, which would move it to another
// cluster.
func (c *comparison) replacesAllCAs(change Change) bool {
	before, after := c.lists(change)
	anySurvives := slices.ContainsFunc(before, func(ca any) bool { return containsValue(after, ca) })

	return c.running.isWorker() && !anySurvives
}

// onlyAddsModules holds if all running modules stay with their parameters. Talos loads modules live, but unloads none.
func (c *comparison) onlyAddsModules(Change) bool {
	if !c.loaded() {
		return false
	}

	desired := c.after.KernelModuleConfigs()

	for _, module := range c.before.KernelModuleConfigs() {
		same := func(other config.KernelModuleConfig) bool {
			return other.Name() == module.Name() && slices.Equal(other.Parameters(), module.Parameters())
		}

		if !slices.ContainsFunc(desired, same) {
			return false
		}
	}

	return true
}
