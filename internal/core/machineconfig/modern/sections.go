// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

const (
	nodeKind        = "KubeNodeConfig"
	kubeletKind     = "KubeletConfig"
	credentialsKind = "KubeCredentialProviderConfig"
	apiServerKind   = "KubeAPIServerConfig"
	admissionKind   = "KubeAdmissionControlConfig"
	auditKind       = "KubeAuditPolicyConfig"
	networkKind     = "KubeNetworkConfig"
	flannelKind     = "KubeFlannelCNIConfig"

	controlPlaneTaint = "/taints/node-role.kubernetes.io~1control-plane"
)

// DeletesFromControlPlane reports whether a deletion replaces a legacy setting that workers accept and ignore.
func DeletesFromControlPlane(kind, pointer string) bool {
	return kind == flannelKind || (kind == nodeKind && pointer == controlPlaneTaint)
}

// Sections returns the sections in the order in which they move. The Node's is first: it has fields of machine.kubelet.
func Sections() []Section { return slices.Concat(kubernetesSections, hostSections) }

// kubernetesSections and hostSections map each legacy setting to its document. Rendering, modernize, convert and the
// validation rules all read them.
var kubernetesSections = []Section{
	{
		Name: "Node", kind: nodeKind,
		fields: slices.Concat(
			nodeFieldsOfKubelet("nodeIP", "registerWithFQDN", "skipNodeRegistration"),
			[]field{
				{from: "/machine/nodeLabels", to: "/labels"},
				{from: "/machine/nodeAnnotations", to: "/annotations"},
				{from: "/machine/nodeTaints", to: "/taints"},
				allowScheduling("/cluster/allowSchedulingOnControlPlanes"),
				allowScheduling("/cluster/allowSchedulingOnMasters"),
			}),
		ofControlPlane: "{apiVersion: v1alpha1, kind: KubeNodeConfig, labels: {node-role.kubernetes.io/control-plane: ''}, " +
			"taints: {node-role.kubernetes.io/control-plane: NoSchedule}}",
	},
	{
		Name: "kubelet", kind: kubeletKind, root: "/machine/kubelet",
		fields: append(same("/machine/kubelet", "image", "clusterDNS", "extraArgs", "defaultRuntimeSeccompProfileEnabled"),
			field{from: "/machine/kubelet/extraConfig", to: "/config"},
			field{from: "/machine/kubelet/credentialProviderConfig", kind: credentialsKind, to: "/configuration"},
			field{from: "/machine/kubelet/disableManifestsDirectory", move: always("true"), required: true}),
		hints: []field{
			{from: "/machine/kubelet", advice: "KubeletConfig, and KubeNodeConfig for Node settings"},
			{from: "/machine/kubelet", conflicts: []string{credentialsKind}, advice: "KubeletConfig, together with KubeCredentialProviderConfig"},
			{
				from: "/machine/kubelet/extraMounts",
				advice: "a volume document such as UserVolumeConfig, which Talos mounts into the kubelet itself; " +
					"or delete KubeletConfig in the same patch to keep machine.kubelet",
			},
		},
	},
	{
		Name: "API server", kind: apiServerKind, root: "/cluster/apiServer",
		fields: append(staticPod("/cluster/apiServer"),
			field{from: "/cluster/apiServer/certSANs", to: "/certExtraSANs", spec: "certSANs"},
			field{from: "/cluster/controlPlane/localAPIServerPort", to: "/apiPort"},
			field{from: "/cluster/apiServer/auditPolicy", kind: auditKind, to: "/configuration", conflicts: []string{apiServerKind, auditKind}},
			field{
				from: "/cluster/apiServer/admissionControl", move: eachItem(admissionKind, "name", nil), generated: admissionKind + "/PodSecurity",
				conflicts: []string{apiServerKind, admissionKind, "KubeAuthorizerConfig"}, advice: "a KubeAdmissionControlConfig for each plugin",
			},
			field{from: "/cluster/apiServer/disablePodSecurityPolicy", move: always("true")}),
		hints: []field{
			{from: "/cluster/apiServer"},
			{from: "/cluster/apiServer/authorizationConfig", advice: "a KubeAuthorizerConfig for each authorizer"},
		},

		// The legacy API server rejects anonymous requests, which its probes would be.
		implied: `{apiVersion: v1alpha1, kind: KubeAPIServerConfig, startupProbes: false}
---
{apiVersion: v1alpha1, kind: KubeAuthenticationConfig, configuration: {anonymous: {enabled: false}, jwt: []}}
---
{apiVersion: v1alpha1, kind: KubeAuthorizerConfig, name: node, type: Node}
---
{apiVersion: v1alpha1, kind: KubeAuthorizerConfig, name: rbac, type: RBAC}
---
{apiVersion: v1alpha1, kind: KubeAuditPolicyConfig, configuration: {apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}}`,
	},
	{
		Name: "controller manager", kind: "KubeControllerManagerConfig", root: "/cluster/controllerManager",
		fields: append(staticPod("/cluster/controllerManager"), enabledUnless("/machine/controlPlane/controllerManager/disabled")),
		hints:  []field{{from: "/cluster/controllerManager"}, {from: "/machine/controlPlane/controllerManager", to: "/enabled", whole: true}},
	},
	{
		Name: "scheduler", kind: "KubeSchedulerConfig", root: "/cluster/scheduler",
		fields: append(staticPod("/cluster/scheduler"),
			field{from: "/cluster/scheduler/config", to: "/config"}, enabledUnless("/machine/controlPlane/scheduler/disabled")),
		hints: []field{{from: "/cluster/scheduler"}, {from: "/machine/controlPlane/scheduler", to: "/enabled", whole: true}},
	},
	{
		// With the document, kube-proxy reads a config file, and ignores most flags.
		Name: "kube-proxy", kind: "KubeProxyConfig", root: "/cluster/proxy",
		fields: append(same("/cluster/proxy", "image", "mode"), enabledUnless("/cluster/proxy/disabled").withSpec("network.kubeProxy")),
		hints:  []field{{from: "/cluster/proxy"}, {from: "/cluster/proxy/extraArgs", to: "/extraArgs"}},
	},
	{
		Name: "CoreDNS", kind: "KubeCoreDNSConfig", root: "/cluster/coreDNS",
		fields: append(same("/cluster/coreDNS", "image"), enabledUnless("/cluster/coreDNS/disabled")),
		hints:  []field{{from: "/cluster/coreDNS"}},
	},
	{
		Name: "cluster network", kind: networkKind, root: "/cluster/network",
		fields: append(fieldsOfClusterNetwork("dnsDomain", "podSubnets", "serviceSubnets"),
			field{from: "/cluster/network/cni/flannel/extraArgs", kind: flannelKind, to: "/extraArgs"},
			field{from: "/cluster/network/cni/flannel/kubeNetworkPoliciesEnabled", kind: flannelKind, to: "/kubeNetworkPoliciesEnabled"},
			field{from: "/cluster/network/cni/name", move: deletes(constants.NoneCNI, flannelKind, "", constants.FlannelCNI)}),
		hints: []field{
			{from: "/cluster/network", conflicts: []string{networkKind, flannelKind}},
			{from: "/cluster/network/cni", kind: flannelKind, spec: "network.cni", conflicts: []string{networkKind, flannelKind}, whole: true},
		},
		implied: "{apiVersion: v1alpha1, kind: KubeFlannelCNIConfig, backendType: vxlan, backendPort: 4789}",
	},
	{
		Name: "KubePrism", kind: "KubePrismConfig", root: "/machine/features/kubePrism",
		fields: append(same("/machine/features/kubePrism", "port"),
			field{from: "/machine/features/kubePrism/enabled", move: always("true"), required: true}),
		hints: []field{{from: "/machine/features/kubePrism", to: "/port", spec: "network.kubePrismPort", whole: true}},
	},
	{
		Name: "Talos API access", kind: "KubeTalosAPIAccessConfig", root: "/machine/features/kubernetesTalosAPIAccess",
		fields: append(same("/machine/features/kubernetesTalosAPIAccess", "allowedRoles", "allowedKubernetesNamespaces"),
			field{from: "/machine/features/kubernetesTalosAPIAccess/enabled", move: always("true"), required: true}),
		hints: []field{{from: "/machine/features/kubernetesTalosAPIAccess", whole: true}},
	},
	{
		Name: "discovery", kind: "DiscoveryServiceConfig/default", root: "/cluster/discovery",
		fields: []field{
			{from: "/cluster/discovery/enabled", move: always("true"), required: true},
			{from: "/cluster/discovery/registries/kubernetes/disabled", move: always("true"), required: true},
			{from: "/cluster/discovery/registries/service/disabled", move: always("false")},
			{from: "/cluster/discovery/registries/service/endpoint", to: "/endpoint"},
		},
		hints:   []field{{from: "/cluster/discovery", to: "/endpoint", conflicts: []string{"DiscoveryServiceConfig"}, whole: true}},
		implied: "{apiVersion: v1alpha1, kind: DiscoveryServiceConfig, name: default, endpoint: '" + constants.DefaultDiscoveryServiceEndpoint + "'}",
	},
	{Name: "inline manifests", combined: true, fields: []field{{
		from: "/cluster/inlineManifests", kind: "KubeInlineManifestConfig", advice: "a KubeInlineManifestConfig for each manifest",
		move: eachItem("KubeInlineManifestConfig", "name", map[string]string{"contents": "manifest", "contentsFrom": "manifestFrom"}),
	}}},
	manualSection("extra manifests", field{from: "/cluster/extraManifests", kind: "KubeExternalManifestConfig", advice: "a KubeExternalManifestConfig for each manifest"}),
	manualSection("static pods", field{from: "/machine/pods", kind: "KubeStaticPodConfig", to: "/pod", advice: "a KubeStaticPodConfig for each pod"}),
}

var hostSections = []Section{
	{
		Name: "hostname", kind: "HostnameConfig",
		fields: []field{{from: "/machine/network/hostname", to: "/hostname", move: staticHostname}},
		hints:  []field{{from: "/machine/features/stableHostname", to: "/auto"}},
	},
	{Name: "DNS", kind: "ResolverConfig", fields: []field{
		{from: "/machine/features/hostDNS", to: "/hostDNS"},
		{from: "/machine/network/nameservers", to: "/nameservers", move: nameservers},
		{from: "/machine/network/searchDomains", to: "/searchDomains/domains"},
		{from: "/machine/network/disableSearchDomain", to: "/searchDomains/disableDefault"},
	}},
	{Name: "time", kind: "TimeSyncConfig", root: "/machine/time", fields: []field{
		{from: "/machine/time/servers", to: "/ntp/servers"},
		{from: "/machine/time/bootTimeout", to: "/bootTimeout"},
		enabledUnless("/machine/time/disabled"),
	}},
	{
		Name: "KubeSpan", kind: "KubeSpanConfig", root: "/machine/network/kubespan",
		fields: same("/machine/network/kubespan", "enabled", "advertiseKubernetesNetworks", "allowDownPeerBypass", "harvestExtraEndpoints", "mtu", "filters"),
		hints:  []field{{from: "/machine/network/kubespan", whole: true}},
	},
	{Name: "sysctls", kind: "SysctlConfig", combined: true, fields: []field{{from: "/machine/sysctls", to: "/params"}}},
	{Name: "sysfs", kind: "SysfsConfig", combined: true, fields: []field{{from: "/machine/sysfs", to: "/params"}}},
	{Name: "udev rules", kind: "UdevRulesConfig", combined: true, fields: same("/machine/udev", "rules")},
	{
		Name: "environment", kind: "EnvironmentConfig", combined: true,
		fields: []field{{from: "/machine/env", to: "/variables"}, {from: "/machine/envFrom", to: "/variablesFrom"}},
	},
	{Name: "base runtime spec", kind: "CRIBaseRuntimeSpecConfig", fields: []field{{from: "/machine/baseRuntimeSpecOverrides", to: "/overrides"}}},
	{
		Name: "image cache", kind: "ImageCacheConfig",
		fields: []field{{from: "/machine/features/imageCache/localEnabled", to: "/local/enabled"}},
		hints:  []field{{from: "/machine/features/imageCache", whole: true}},
	},
	{Name: "kernel modules", combined: true, fields: []field{{
		from: "/machine/kernel/modules", kind: "KernelModuleConfig", advice: "a KernelModuleConfig for each module",
		move: eachItem("KernelModuleConfig", "name", nil),
	}}},
	{Name: "host entries", combined: true, fields: []field{{
		from: "/machine/network/extraHostEntries", kind: "StaticHostConfig", advice: "a StaticHostConfig for each address",
		move: eachItem("StaticHostConfig", "ip", map[string]string{"aliases": "hostnames"}),
	}}},
	{Name: "registry mirrors", combined: true, fields: []field{{
		from: "/machine/registries/mirrors", kind: "RegistryMirrorConfig", spec: "registries", advice: "a RegistryMirrorConfig for each registry",
		move: mirrors,
	}}},

	// These have documents with another structure or other defaults.
	manualSection("registry credentials", field{
		from: "/machine/registries/config", kind: "RegistryAuthConfig", spec: "registries", advice: "RegistryAuthConfig and RegistryTLSConfig for each registry",
	}),
	manualSection("links", field{from: "/machine/network/interfaces", kind: "LinkConfig", advice: "LinkConfig, BondConfig, VLANConfig and related kinds"}),
	{Name: "install", root: "/machine/install", hints: []field{{
		from: "/machine/install", kind: "UnattendedInstallConfig",
		advice: "spec.install of the TalosConfig, or UnattendedInstallConfig (installer, provisioning)",
	}}},
	{Name: "disks", root: "/machine/disks"},
	{Name: "disk encryption", root: "/machine/systemDiskEncryption", hints: []field{
		{from: "/machine/systemDiskEncryption/state", kind: "VolumeConfig/STATE", since: "v1.11", advice: "VolumeConfig STATE (encryption)"},
		{from: "/machine/systemDiskEncryption/ephemeral", kind: "VolumeConfig/EPHEMERAL", since: "v1.11", advice: "VolumeConfig EPHEMERAL (encryption)"},
	}},
}

// manualSection returns a section that Talos combines with its documents, and that only the user can move.
func manualSection(name string, hint field) Section {
	return Section{Name: name, root: hint.from, combined: true, hints: []field{hint}}
}

// same returns fields that keep their names.
func same(parent string, names ...string) []field {
	return xslices.Map(names, func(name string) field { return field{from: parent + "/" + name, to: "/" + name} })
}

func staticPod(parent string) []field {
	return same(parent, "image", "extraArgs", "env", "envFrom", "resources")
}

func nodeFieldsOfKubelet(names ...string) []field {
	fields := same("/machine/kubelet", names...)
	for i := range fields {
		fields[i].conflicts = []string{kubeletKind, nodeKind}
	}

	return fields
}

func fieldsOfClusterNetwork(names ...string) []field {
	fields := same("/cluster/network", names...)
	for i := range fields {
		fields[i].advice = "spec.clusterNetwork of the Cluster"
	}

	return fields
}

func allowScheduling(from string) field {
	return field{from: from, to: "/taints", spec: "allowSchedulingOnControlPlanes", move: deletes("true", nodeKind, controlPlaneTaint, "false")}
}
