// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/constants"
)

const (
	nodeKind      = "KubeNodeConfig"
	flannelKind   = "KubeFlannelCNIConfig"
	admissionKind = "KubeAdmissionControlConfig"

	controlPlaneTaint = "/taints/node-role.kubernetes.io~1control-plane"
)

// DeletesFromControlPlane reports whether a deletion replaces a legacy setting that workers accept and ignore.
func DeletesFromControlPlane(kind, pointer string) bool {
	return kind == flannelKind || kind == nodeKind && pointer == controlPlaneTaint
}

// Sections returns the sections in the order in which they move. That of the Node comes first, because it has fields of machine.kubelet.
func Sections() []Section { return slices.Concat(kubernetesSections, hostSections) }

var kubernetesSections = []Section{
	{
		Name: "Node", kind: nodeKind,
		fields: slices.Concat(
			same("/machine/kubelet", "nodeIP", "registerWithFQDN", "skipNodeRegistration"),
			[]field{
				{from: "/machine/nodeLabels", to: "/labels"},
				{from: "/machine/nodeAnnotations", to: "/annotations"},
				{from: "/machine/nodeTaints", to: "/taints"},
				{from: "/cluster/allowSchedulingOnControlPlanes", move: deletes("true", nodeKind, controlPlaneTaint, "false")},
				{from: "/cluster/allowSchedulingOnMasters", move: deletes("true", nodeKind, controlPlaneTaint, "false")},
			}),
		ofControlPlane: "{apiVersion: v1alpha1, kind: KubeNodeConfig, labels: {node-role.kubernetes.io/control-plane: ''}, " +
			"taints: {node-role.kubernetes.io/control-plane: NoSchedule}}",
	},
	{
		Name: "kubelet", kind: "KubeletConfig", root: "/machine/kubelet",
		fields: append(same("/machine/kubelet", "image", "clusterDNS", "extraArgs", "defaultRuntimeSeccompProfileEnabled"),
			field{from: "/machine/kubelet/extraConfig", to: "/config"},
			field{from: "/machine/kubelet/credentialProviderConfig", kind: "KubeCredentialProviderConfig", to: "/configuration"},
			field{from: "/machine/kubelet/disableManifestsDirectory", move: always("true"), required: true}),
	},
	{
		Name: "API server", kind: "KubeAPIServerConfig", root: "/cluster/apiServer",
		fields: append(staticPod("/cluster/apiServer"),
			field{from: "/cluster/apiServer/certSANs", to: "/certExtraSANs"},
			field{from: "/cluster/controlPlane/localAPIServerPort", to: "/apiPort"},
			field{from: "/cluster/apiServer/auditPolicy", kind: "KubeAuditPolicyConfig", to: "/configuration"},
			field{from: "/cluster/apiServer/admissionControl", move: eachItem(admissionKind, "name", nil), generated: admissionKind + "/PodSecurity"},
			field{from: "/cluster/apiServer/disablePodSecurityPolicy", move: always("true")}),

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
	},
	{
		Name: "scheduler", kind: "KubeSchedulerConfig", root: "/cluster/scheduler",
		fields: append(staticPod("/cluster/scheduler"),
			field{from: "/cluster/scheduler/config", to: "/config"}, enabledUnless("/machine/controlPlane/scheduler/disabled")),
	},
	{
		// With the document, kube-proxy reads a config file, and ignores most flags.
		Name: "kube-proxy", kind: "KubeProxyConfig", root: "/cluster/proxy",
		fields: append(same("/cluster/proxy", "image", "mode"), enabledUnless("/cluster/proxy/disabled")),
	},
	{
		Name: "CoreDNS", kind: "KubeCoreDNSConfig", root: "/cluster/coreDNS",
		fields: append(same("/cluster/coreDNS", "image"), enabledUnless("/cluster/coreDNS/disabled")),
	},
	{
		Name: "cluster network", kind: "KubeNetworkConfig", root: "/cluster/network",
		fields: append(same("/cluster/network", "dnsDomain", "podSubnets", "serviceSubnets"),
			field{from: "/cluster/network/cni/flannel/extraArgs", kind: flannelKind, to: "/extraArgs"},
			field{from: "/cluster/network/cni/flannel/kubeNetworkPoliciesEnabled", kind: flannelKind, to: "/kubeNetworkPoliciesEnabled"},
			field{from: "/cluster/network/cni/name", move: deletes(constants.NoneCNI, flannelKind, "", constants.FlannelCNI)}),
		implied: "{apiVersion: v1alpha1, kind: KubeFlannelCNIConfig, backendType: vxlan, backendPort: 4789}",
	},
	{
		Name: "KubePrism", kind: "KubePrismConfig", root: "/machine/features/kubePrism",
		fields: append(same("/machine/features/kubePrism", "port"),
			field{from: "/machine/features/kubePrism/enabled", move: always("true"), required: true}),
	},
	{
		Name: "Talos API access", kind: "KubeTalosAPIAccessConfig", root: "/machine/features/kubernetesTalosAPIAccess",
		fields: append(same("/machine/features/kubernetesTalosAPIAccess", "allowedRoles", "allowedKubernetesNamespaces"),
			field{from: "/machine/features/kubernetesTalosAPIAccess/enabled", move: always("true"), required: true}),
	},
	{
		Name: "discovery", kind: "DiscoveryServiceConfig/default", root: "/cluster/discovery",
		fields: []field{
			{from: "/cluster/discovery/enabled", move: always("true"), required: true},
			{from: "/cluster/discovery/registries/kubernetes/disabled", move: always("true"), required: true},
			{from: "/cluster/discovery/registries/service/disabled", move: always("false")},
			{from: "/cluster/discovery/registries/service/endpoint", to: "/endpoint"},
		},
		implied: "{apiVersion: v1alpha1, kind: DiscoveryServiceConfig, name: default, endpoint: '" + constants.DefaultDiscoveryServiceEndpoint + "'}",
	},
	{Name: "inline manifests", fields: []field{{
		from: "/cluster/inlineManifests",
		move: eachItem("KubeInlineManifestConfig", "name", map[string]string{"contents": "manifest", "contentsFrom": "manifestFrom"}),
	}}},
	{Name: "extra manifests", root: "/cluster/extraManifests"},
	{Name: "static pods", root: "/machine/pods"},
}

var hostSections = []Section{
	{Name: "hostname", kind: "HostnameConfig", fields: []field{{from: "/machine/network/hostname", move: staticHostname}}},
	{Name: "DNS", kind: "ResolverConfig", fields: []field{
		{from: "/machine/features/hostDNS", to: "/hostDNS"},
		{from: "/machine/network/nameservers", move: nameservers},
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
	},
	{Name: "sysctls", kind: "SysctlConfig", fields: []field{{from: "/machine/sysctls", to: "/params"}}},
	{Name: "sysfs", kind: "SysfsConfig", fields: []field{{from: "/machine/sysfs", to: "/params"}}},
	{Name: "udev rules", kind: "UdevRulesConfig", fields: same("/machine/udev", "rules")},
	{Name: "environment", kind: "EnvironmentConfig", fields: []field{{from: "/machine/env", to: "/variables"}, {from: "/machine/envFrom", to: "/variablesFrom"}}},
	{Name: "base runtime spec", kind: "CRIBaseRuntimeSpecConfig", fields: []field{{from: "/machine/baseRuntimeSpecOverrides", to: "/overrides"}}},
	{Name: "image cache", kind: "ImageCacheConfig", fields: []field{{from: "/machine/features/imageCache/localEnabled", to: "/local/enabled"}}},
	{Name: "kernel modules", fields: []field{{from: "/machine/kernel/modules", move: eachItem("KernelModuleConfig", "name", nil)}}},
	{Name: "host entries", fields: []field{{
		from: "/machine/network/extraHostEntries", move: eachItem("StaticHostConfig", "ip", map[string]string{"aliases": "hostnames"}),
	}}},
	{Name: "registry mirrors", fields: []field{{from: "/machine/registries/mirrors", move: mirrors}}},

	// These have documents with another structure or other defaults.
	{Name: "registry credentials", root: "/machine/registries/config"},
	{Name: "links", root: "/machine/network/interfaces"},
	{Name: "install", root: "/machine/install"},
	{Name: "disks", root: "/machine/disks"},
	{Name: "disk encryption", root: "/machine/systemDiskEncryption"},
}

// same returns fields that keep their names.
func same(parent string, names ...string) []field {
	fields := make([]field, len(names))
	for i, name := range names {
		fields[i] = field{from: parent + "/" + name, to: "/" + name}
	}

	return fields
}

func staticPod(parent string) []field {
	return same(parent, "image", "extraArgs", "env", "envFrom", "resources")
}
