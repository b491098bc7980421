// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
)

// removals holds the names that each minor version of Kubernetes no longer accepts.
type removals map[uint64]string

// The removals since Kubernetes 1.30, the oldest supported version. Sources: the changelogs and the feature gate reference of Kubernetes,
// and the checks of talosctl upgrade-k8s. Its library is not used, because version 0.2.41 misses several gates and rejects
// UserNamespacesHostNetworkSupport, which 1.35 added.
var (
	removedGates = removals{
		30: "ExpandedDNSConfig ExperimentalHostUserNamespaceDefaulting IPTablesOwnershipCleanup KubeletPodResources " +
			"KubeletPodResourcesGetAllocatable MinimizeIPTablesRestore ProxyTerminatingEndpoints RemoveSelfLink",
		31: "APIPriorityAndFairness CSINodeExpandSecret ConsistentHTTPGetHandlers DefaultHostNetworkHostPortsInPodTemplates " +
			"ServiceNodePortStaticSubrange SkipReadOnlyValidationGCE",
		32: "AllowServiceLBStatusOnNonLB CloudDualStackNodeIPs DRAControlPlaneController HPAContainerMetrics KMSv2 KMSv2KDF " +
			"LegacyServiceAccountTokenCleanUp MinDomainsInPodTopologySpread NewVolumeManagerReconstruction NodeOutOfServiceVolumeDetach " +
			"ServerSideApply ServerSideFieldValidation StableLoadBalancerNodeSet ValidatingAdmissionPolicy ZeroLimitedNominalConcurrencyShares",
		33: "APIListChunking AdmissionWebhookMatchConditions AppArmor AppArmorFields CPUManager DisableCloudProviders " +
			"DisableKubeletCloudCredentialProviders JobPodFailurePolicy KubeProxyDrainingTerminatingNodes PDBUnhealthyPodEvictionPolicy " +
			"PersistentVolumeLastPhaseTransitionTime VolumeCapacityPriority",
		34: "DevicePluginCDIDevices LegacySidecarContainers PodDisruptionConditions",
		35: "ComponentSLIs SizeMemoryBackedVolumes StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks UserNamespacesPodSecurityStandards",
		36: "CSIMigrationPortworx HonorPVReclaimPolicy InTreePluginPortworxUnregister WatchFromStorageWithoutResourceVersion",
		37: "AnyVolumeDataSource DeclarativeValidationTakeover GangScheduling PreventStaticPodAPIReferences WorkloadAwarePreemption",
	}

	removedPlugins = removals{30: "SecurityContextDeny"}

	kubeletRemoved = removals{
		31: "iptables-drop-bit iptables-masquerade-bit keep-terminated-pod-volumes",
		34: "cloud-config",
		35: "pod-infra-container-image",
		37: "application-metrics-count-limit boot-id-file container-hints containerd containerd-namespace enable-load-reader " +
			"event-storage-age-limit event-storage-event-limit global-housekeeping-interval log-cadvisor-usage machine-id-file " +
			"storage-driver-buffer-duration storage-driver-db storage-driver-host storage-driver-password storage-driver-secure " +
			"storage-driver-table storage-driver-user",
	}

	apiServerRemoved = removals{33: "cloud-config cloud-provider"}

	controllerManagerRemoved = removals{
		31: "horizontal-pod-autoscaler-downscale-delay horizontal-pod-autoscaler-upscale-delay volume-host-allow-local-loopback " +
			"volume-host-cidr-denylist",
	}
)

// componentSetting is a flag, feature gate or admission plugin in a config.
type componentSetting struct {
	address
	what, name string
	removals   removals
}

// removedSettings finds what the version of a component has removed, with which it does not start.
func (m *Machine) removedSettings(documents []config.Document) []Finding {
	var findings []Finding

	all := argumentsOf(documents)

	for _, image := range m.runningImages(documents) {
		kubernetes := m.versionOf(image)
		section := address{image.id, strings.TrimSuffix(image.pointer, "image")}

		for _, each := range slices.Concat(flagSettings(all, section), configuredGates(documents, section)) {
			for minor, names := range each.removals {
				if minor > kubernetes.Minor() || !slices.Contains(strings.Fields(names), each.name) {
					continue
				}

				findings = append(findings, Finding{
					Document: each.id, Field: each.pointer, Enforced: true,
					Err:    fmt.Errorf("Kubernetes 1.%d has removed the %s %s, so the component would not start", minor, each.what, each.name), //nolint:staticcheck // a proper noun
					Advice: "remove it before the upgrade",
				})
			}
		}
	}

	return findings
}

// flagSettings returns the settings in the extraArgs of a component's section.
func flagSettings(all []arguments, section address) []componentSetting {
	i := slices.IndexFunc(all, func(each arguments) bool {
		return each.document == section.id && each.pointer == section.pointer+"extraArgs/"
	})
	if i < 0 {
		return nil
	}

	var settings []componentSetting

	flags := all[i].args.ToMap()

	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		at := address{section.id, all[i].pointer + flag}
		settings = append(settings, componentSetting{at, "flag", flag, all[i].removed})

		for item := range strings.SplitSeq(strings.Join(flags[flag], ","), ",") {
			name, _, _ := strings.Cut(item, "=")
			name = strings.TrimSpace(name)

			switch flag {
			case "feature-gates":
				settings = append(settings, componentSetting{at, "feature gate", strings.TrimPrefix(name, "kube:"), removedGates})
			case "enable-admission-plugins", "disable-admission-plugins":
				settings = append(settings, componentSetting{at, "admission plugin", name, removedPlugins})
			}
		}
	}

	return settings
}

// configuredGates returns the feature gates in the config file of the kubelet or kube-proxy.
func configuredGates(documents []config.Document, section address) []componentSetting {
	var file map[string]any

	field := "config"

	if kubelet, ok := merge.Find[*k8s.KubeletConfigV1Alpha1](documents); ok && section.id.Kind == k8s.KubeletConfig {
		file = kubelet.ExtraConfig()
	}

	if proxy, ok := merge.Find[*k8s.KubeProxyConfigV1Alpha1](documents); ok && section.id.Kind == k8s.KubeProxyConfig {
		file = proxy.Config()
	}

	if machine, _ := merge.Legacy(documents); section == legacyKubelet {
		file, field = machine.MachineKubelet.ExtraConfig(), "extraConfig"
	}

	var settings []componentSetting

	gates, _ := file["featureGates"].(map[string]any)

	for _, name := range slices.Sorted(maps.Keys(gates)) {
		at := address{section.id, section.pointer + field + "/featureGates/" + name}
		settings = append(settings, componentSetting{at, "feature gate", name, removedGates})
	}

	return settings
}
