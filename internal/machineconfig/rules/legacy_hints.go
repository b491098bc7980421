// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cluster"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/version"
)

// moved is a legacy setting that a newer contract has in a dedicated document. Talos rejects a config with both forms, but
// its error does not explain where the setting belongs.
type moved struct {
	// pointer of the setting in the legacy document.
	pointer string

	// kind is the conflicting document's kind, with a name if only that document conflicts.
	kind string

	// since is the minor version of the first contract that uses the document.
	since int

	// write names the replacement kind and field, or an alternative.
	write string
}

// movedSettings lists the conflicts that machinery's V1Alpha1ConflictValidate rejects. A row applies only if no row with a
// deeper pointer does. Protected kinds are omitted, because they are rejected earlier.
var movedSettings = []moved{
	{"/machine/install", runtime.UnattendedInstallConfigKind, 14, "spec.install of the TalosConfig, or UnattendedInstallConfig (installer, provisioning)"},

	{"/machine/kubelet", k8s.KubeletConfig, 14, "KubeletConfig, and KubeNodeConfig for Node settings"},
	{"/machine/kubelet/image", k8s.KubeletConfig, 14, "KubeletConfig (image)"},
	{"/machine/kubelet/clusterDNS", k8s.KubeletConfig, 14, "KubeletConfig (clusterDNS)"},
	{"/machine/kubelet/extraArgs", k8s.KubeletConfig, 14, "KubeletConfig (extraArgs)"},
	{"/machine/kubelet/extraConfig", k8s.KubeletConfig, 14, "KubeletConfig (config)"},
	{"/machine/kubelet/extraMounts", k8s.KubeletConfig, 14, "a volume document such as UserVolumeConfig, which Talos mounts into the kubelet itself; or delete KubeletConfig in the same patch to keep machine.kubelet"},
	{"/machine/kubelet/defaultRuntimeSeccompProfileEnabled", k8s.KubeletConfig, 14, "KubeletConfig (defaultRuntimeSeccompProfileEnabled)"},
	{"/machine/kubelet/credentialProviderConfig", k8s.KubeletConfig, 14, "KubeCredentialProviderConfig (configuration)"},
	{"/machine/kubelet/nodeIP", k8s.KubeletConfig, 14, "KubeNodeConfig (nodeIP)"},
	{"/machine/kubelet/registerWithFQDN", k8s.KubeletConfig, 14, "KubeNodeConfig (registerWithFQDN)"},
	{"/machine/kubelet/skipNodeRegistration", k8s.KubeletConfig, 14, "KubeNodeConfig (skipNodeRegistration)"},
	{"/machine/kubelet", k8s.KubeCredentialProviderConfig, 14, "KubeletConfig, together with KubeCredentialProviderConfig"},

	{"/machine/kubelet/nodeIP", k8s.KubeNodeConfig, 14, "KubeNodeConfig (nodeIP)"},
	{"/machine/kubelet/registerWithFQDN", k8s.KubeNodeConfig, 14, "KubeNodeConfig (registerWithFQDN)"},
	{"/machine/kubelet/skipNodeRegistration", k8s.KubeNodeConfig, 14, "KubeNodeConfig (skipNodeRegistration)"},
	{"/machine/nodeLabels", k8s.KubeNodeConfig, 14, "KubeNodeConfig (labels)"},
	{"/machine/nodeAnnotations", k8s.KubeNodeConfig, 14, "KubeNodeConfig (annotations)"},
	{"/machine/nodeTaints", k8s.KubeNodeConfig, 14, "KubeNodeConfig (taints)"},
	{"/cluster/allowSchedulingOnControlPlanes", k8s.KubeNodeConfig, 14, "spec.allowSchedulingOnControlPlanes of the TalosClusterConfig, or KubeNodeConfig (taints)"},
	{"/cluster/allowSchedulingOnMasters", k8s.KubeNodeConfig, 14, "spec.allowSchedulingOnControlPlanes of the TalosClusterConfig, or KubeNodeConfig (taints)"},

	{"/cluster/apiServer", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig"},
	{"/cluster/apiServer/image", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig (image)"},
	{"/cluster/apiServer/extraArgs", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig (extraArgs)"},
	{"/cluster/apiServer/env", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig (env)"},
	{"/cluster/apiServer/resources", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig (resources)"},
	{"/cluster/apiServer/certSANs", k8s.KubeAPIServerConfig, 14, "spec.certSANs of the TalosClusterConfig, or KubeAPIServerConfig (certExtraSANs)"},
	{"/cluster/apiServer/admissionControl", k8s.KubeAPIServerConfig, 14, "a KubeAdmissionControlConfig for each plugin"},
	{"/cluster/apiServer/auditPolicy", k8s.KubeAPIServerConfig, 14, "KubeAuditPolicyConfig (configuration)"},
	{"/cluster/apiServer/authorizationConfig", k8s.KubeAPIServerConfig, 14, "a KubeAuthorizerConfig for each authorizer"},
	{"/cluster/controlPlane/localAPIServerPort", k8s.KubeAPIServerConfig, 14, "KubeAPIServerConfig (apiPort)"},
	{"/cluster/apiServer/admissionControl", k8s.KubeAdmissionControlConfig, 14, "a KubeAdmissionControlConfig for each plugin"},
	{"/cluster/apiServer/admissionControl", k8s.KubeAuthorizerConfig, 14, "a KubeAdmissionControlConfig for each plugin"},
	{"/cluster/apiServer/auditPolicy", k8s.KubeAuditPolicyConfig, 14, "KubeAuditPolicyConfig (configuration)"},

	{"/cluster/controllerManager", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig"},
	{"/cluster/controllerManager/image", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig (image)"},
	{"/cluster/controllerManager/extraArgs", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig (extraArgs)"},
	{"/cluster/controllerManager/env", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig (env)"},
	{"/cluster/controllerManager/resources", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig (resources)"},
	{"/machine/controlPlane/controllerManager", k8s.KubeControllerManagerConfig, 14, "KubeControllerManagerConfig (enabled)"},

	{"/cluster/scheduler", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig"},
	{"/cluster/scheduler/image", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (image)"},
	{"/cluster/scheduler/extraArgs", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (extraArgs)"},
	{"/cluster/scheduler/env", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (env)"},
	{"/cluster/scheduler/resources", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (resources)"},
	{"/cluster/scheduler/config", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (config)"},
	{"/machine/controlPlane/scheduler", k8s.KubeSchedulerConfig, 14, "KubeSchedulerConfig (enabled)"},

	{"/cluster/proxy", k8s.KubeProxyConfig, 14, "KubeProxyConfig"},
	{"/cluster/proxy/disabled", k8s.KubeProxyConfig, 14, "spec.network.kubeProxy of the TalosClusterConfig, or KubeProxyConfig (enabled)"},
	{"/cluster/proxy/image", k8s.KubeProxyConfig, 14, "KubeProxyConfig (image)"},
	{"/cluster/proxy/mode", k8s.KubeProxyConfig, 14, "KubeProxyConfig (mode)"},
	{"/cluster/proxy/extraArgs", k8s.KubeProxyConfig, 14, "KubeProxyConfig (extraArgs)"},

	{"/cluster/network", k8s.KubeNetworkConfig, 14, "KubeNetworkConfig"},
	{"/cluster/network/cni", k8s.KubeNetworkConfig, 14, "spec.network.cni of the TalosClusterConfig, or KubeFlannelCNIConfig"},
	{"/cluster/network/dnsDomain", k8s.KubeNetworkConfig, 14, "spec.clusterNetwork of the Cluster"},
	{"/cluster/network/podSubnets", k8s.KubeNetworkConfig, 14, "spec.clusterNetwork of the Cluster"},
	{"/cluster/network/serviceSubnets", k8s.KubeNetworkConfig, 14, "spec.clusterNetwork of the Cluster"},
	{"/cluster/network", k8s.KubeFlannelCNIConfig, 14, "KubeNetworkConfig"},
	{"/cluster/network/cni", k8s.KubeFlannelCNIConfig, 14, "spec.network.cni of the TalosClusterConfig, or KubeFlannelCNIConfig"},

	{"/cluster/coreDNS", k8s.KubeCoreDNSConfig, 14, "KubeCoreDNSConfig"},
	{"/cluster/coreDNS/disabled", k8s.KubeCoreDNSConfig, 14, "KubeCoreDNSConfig (enabled)"},
	{"/cluster/coreDNS/image", k8s.KubeCoreDNSConfig, 14, "KubeCoreDNSConfig (image)"},

	{"/machine/features/kubePrism", k8s.KubePrismConfig, 14, "spec.network.kubePrismPort of the TalosClusterConfig, or KubePrismConfig (port)"},
	{"/machine/features/kubernetesTalosAPIAccess", k8s.KubeTalosAPIAccessConfig, 14, "KubeTalosAPIAccessConfig"},

	{"/machine/network/hostname", network.HostnameKind, 12, "HostnameConfig (hostname)"},
	{"/machine/features/stableHostname", network.HostnameKind, 12, "HostnameConfig (auto)"},
	{"/machine/network/nameservers", network.ResolverKind, 12, "ResolverConfig (nameservers)"},
	{"/machine/network/searchDomains", network.ResolverKind, 12, "ResolverConfig (searchDomains.domains)"},
	{"/machine/network/disableSearchDomain", network.ResolverKind, 12, "ResolverConfig (searchDomains.disableDefault)"},
	{"/machine/features/hostDNS", network.ResolverKind, 14, "ResolverConfig (hostDNS)"},
	{"/machine/time/disabled", network.TimeSyncKind, 12, "TimeSyncConfig (enabled)"},
	{"/machine/time/servers", network.TimeSyncKind, 12, "TimeSyncConfig (ntp.servers)"},
	{"/machine/time/bootTimeout", network.TimeSyncKind, 12, "TimeSyncConfig (bootTimeout)"},
	{"/machine/network/kubespan", network.KubeSpanKind, 13, "KubeSpanConfig"},

	{"/cluster/discovery", cluster.DiscoveryServiceKind, 14, "DiscoveryServiceConfig (endpoint)"},
	{"/machine/baseRuntimeSpecOverrides", cri.CRIBaseRuntimeSpecConfigKind, 14, "CRIBaseRuntimeSpecConfig (overrides)"},
	{"/machine/systemDiskEncryption/state", block.VolumeConfigKind + "/" + constants.StatePartitionLabel, 11, "VolumeConfig STATE (encryption)"},
	{"/machine/systemDiskEncryption/ephemeral", block.VolumeConfigKind + "/" + constants.EphemeralPartitionLabel, 11, "VolumeConfig EPHEMERAL (encryption)"},
	{"/machine/features/imageCache", cri.ImageCacheConfig, 14, "ImageCacheConfig"},
}

// misplaced finds settings present in both the legacy and a dedicated document of a complete config. Each finding names the
// form that the contract uses.
func misplaced(contract version.Contract, documents []config.Document) []Finding {
	legacyDocument, ok := merge.Find[*v1alpha1.Config](documents)
	if !ok {
		return nil
	}

	refused := map[string]merge.ID{}

	for _, document := range documents {
		if validator, ok := document.(container.V1Alpha1ConflictValidator); ok && validator.V1Alpha1ConflictValidate(legacyDocument) != nil {
			id := merge.IDOf(document)
			refused[document.Kind()], refused[id.String()] = id, id
		}
	}

	if len(refused) == 0 {
		return nil
	}

	settings, err := tree(legacyDocument)
	if err != nil {
		return []Finding{{Document: legacyID, Err: err}}
	}

	var present []moved

	for _, row := range movedSettings {
		if _, ok := refused[row.kind]; ok && isSet(settings, row.pointer) {
			present = append(present, row)
		}
	}

	var findings []Finding

	for _, row := range deepest(present) {
		found := row.finding(contract, refused[row.kind])
		if !slices.ContainsFunc(findings, found.Same) {
			findings = append(findings, found)
		}
	}

	return findings
}

// deepest drops each row that another row with a deeper pointer replaces.
func deepest(rows []moved) []moved {
	return slices.DeleteFunc(slices.Clone(rows), func(row moved) bool {
		return slices.ContainsFunc(rows, func(other moved) bool { return strings.HasPrefix(other.pointer, row.pointer+"/") })
	})
}

// finding directs the user to the form that the contract uses.
func (m moved) finding(contract version.Contract, modern merge.ID) Finding {
	if contract.AtLeast(m.since) {
		return findingf(legacyID, m.pointer, "config contract %s has a dedicated document for this: write it as %s", contract, m.write)
	}

	return Finding{
		Document: modern,
		Err:      fmt.Errorf("config contract %s has this in the legacy document: write it as %s %s", contract, merge.LegacyKind, m.pointer),
	}
}

// MovedField returns the new location of a legacy field that was written under its old name in a modern document of the
// kind. It returns "" if none is known.
func MovedField(kind string, tokens []string) string {
	if len(tokens) != 1 {
		return ""
	}

	for _, row := range movedSettings {
		if row.kind == kind && strings.HasSuffix(row.pointer, "/"+tokens[0]) {
			return row.write
		}
	}

	return ""
}

// legacyPlaces returns the legacy pointers for the top-level fields of a modern document, for Talos versions that lack the
// kind. If no field has a known equivalent, it returns the whole legacy section.
func legacyPlaces(kind string, fields []string) []string {
	var places, whole []string

	for _, row := range movedSettings {
		if row.kind != kind {
			continue
		}

		_, within, ok := strings.Cut(row.write, kind+" (")
		field, _, _ := strings.Cut(strings.TrimSuffix(within, ")"), ".")

		switch {
		case row.write == kind || strings.HasPrefix(row.write, kind+","):
			whole = append(whole, row.pointer)
		case ok && slices.Contains(fields, field):
			places = append(places, row.pointer)
		}
	}

	if len(places) > 0 {
		return places
	}

	return whole
}

// tree converts a document to generic maps and lists.
func tree(document config.Document) (map[string]any, error) {
	data, err := encoder.NewEncoder(document, encoder.WithComments(encoder.CommentsDisabled)).Encode()
	if err != nil {
		return nil, fmt.Errorf("encode the document: %w", err)
	}

	settings := map[string]any{}
	if err = yaml.Unmarshal(data, &settings); err != nil {
		return nil, fmt.Errorf("decode the document: %w", err)
	}

	return settings, nil
}

// isSet reports whether the pointer has a value. Empty strings and lists count as unset, because the encoder emits some by
// default. An empty map counts as set.
func isSet(settings map[string]any, pointer string) bool {
	var value any = settings

	for token := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		parent, _ := value.(map[string]any)
		value = parent[token]
	}

	switch set := value.(type) {
	case nil:
		return false
	case string:
		return set != ""
	case []any:
		return len(set) > 0
	default:
		return true
	}
}
