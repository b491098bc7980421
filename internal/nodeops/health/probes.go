// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/configchange"
)

// Names of the probes, which test what a change can break while every process stays healthy. They are stored in annotations: never
// rename one.
const (
	ProbeEtcdPorts     = "etcd ports"
	ProbeTrustdPort    = "trustd port"
	ProbeAPIPort       = "API server port"
	ProbeKubeletPort   = "kubelet port"
	ProbeFlannelPort   = "Flannel port"
	ProbeVIP           = "virtual IP"
	ProbeEndpoint      = "endpoint"
	ProbeWrites        = "API writes"
	ProbeKubeletAccess = "kubelet access"
	ProbeToken         = "service account token"
	ProbePressure      = "node pressure"
	ProbePodTraffic    = "pod traffic"
	ProbeImagePull     = "image pull"
	ProbeTimeServer    = "time server"
	ProbeResolver      = "resolver"
	ProbeKubeletSpec   = "kubelet spec"
	ProbeSysctls       = "kubelet sysctls"
	ProbeKubePrism     = "KubePrism"
)

// Locations of settings, in the form that configchange.Changes.Touch accepts.
var (
	firewallSettings = []string{"NetworkDefaultActionConfig", "NetworkRuleConfig"}
	sysctlSettings   = []string{"/machine/sysctls", "SysctlConfig"}
	kubeletSettings  = []string{"/machine/kubelet", "KubeletConfig", "KubeNodeConfig/nodeIP"}
	apiPortSettings  = []string{"/cluster/controlPlane", "KubeAPIServerConfig/apiPort"}

	linkSettings = []string{
		"/machine/network/interfaces", "/machine/network/kubespan", "BGPInstanceConfig", "BlackholeRouteConfig", "BondConfig", "BridgeConfig",
		"DHCPv4Config", "DHCPv6Config", "DummyLinkConfig", "EthernetConfig", "HCloudVIPConfig", "KubeSpanConfig", "Layer2VIPConfig",
		"LinkAliasConfig", "LinkConfig", "RoutingRuleConfig", "VLANConfig", "VRFConfig", "VethConfig", "WireguardConfig",
	}
	resolverSettings = []string{"/machine/network/nameservers", "/machine/features/hostDNS", "ResolverConfig"}
	hostSettings     = []string{"/machine/network/extraHostEntries", "StaticHostConfig"}

	apiServerSettings = []string{
		"/cluster/apiServer", "/cluster/controlPlane", "KubeAPIServerConfig", "KubeAuthenticationConfig", "KubeAuthorizerConfig",
		"KubeServiceAccountConfig",
	}
	requestSettings           = []string{"KubeAdmissionControlConfig", "KubeAuditPolicyConfig"}
	schedulerSettings         = []string{"/cluster/scheduler", "/machine/controlPlane/scheduler", "KubeSchedulerConfig"}
	controllerManagerSettings = []string{"/cluster/controllerManager", "/machine/controlPlane/controllerManager", "KubeControllerManagerConfig"}

	registrySettings = []string{
		"/machine/registries", "RegistryMirrorConfig", "RegistryAuthConfig", "RegistryTLSConfig", "ImageVerificationConfig", "TrustedRootsConfig",
	}
)

// probes lists the settings that can make each probe fail, with causes before their symptoms.
var probes = []struct {
	name             string
	onlyControlPlane bool
	settings         []string
}{
	{ProbeEtcdPorts, true, firewallSettings},
	{ProbeTrustdPort, true, firewallSettings},
	{ProbeAPIPort, true, slices.Concat(firewallSettings, apiPortSettings)},
	{ProbeKubeletPort, false, firewallSettings},
	{ProbeFlannelPort, false, firewallSettings},
	{ProbeVIP, true, linkSettings},
	{ProbeEndpoint, true, apiServerSettings},
	{ProbeWrites, true, slices.Concat(apiServerSettings, requestSettings)},
	{ProbeKubeletAccess, true, apiServerSettings},
	{ProbeToken, true, apiServerSettings},
	{ProbePressure, false, kubeletSettings},
	{ProbePodTraffic, false, slices.Concat(firewallSettings, linkSettings, sysctlSettings)},
	{ProbeResolver, false, slices.Concat(resolverSettings, linkSettings)},
	{ProbeImagePull, false, slices.Concat(registrySettings, resolverSettings, hostSettings)},
	{ProbeTimeServer, false, slices.Concat([]string{"/machine/time", "TimeSyncConfig"}, resolverSettings, hostSettings, linkSettings)},
	{ProbeKubeletSpec, false, slices.Concat(kubeletSettings, linkSettings)},
	{ProbeSysctls, false, sysctlSettings},
	{ProbeKubePrism, false, []string{"/machine/features/kubePrism", "KubePrismConfig"}},
}

// ProbesFor returns the names of the probes that apply to some changes of a node.
func ProbesFor(changes configchange.Changes, controlPlane bool) []string {
	var names []string

	for _, probe := range probes {
		if (controlPlane || !probe.onlyControlPlane) && changes.Touch(probe.settings...) {
			names = append(names, probe.name)
		}
	}

	return names
}

// IsProbe reports whether a check is a probe.
func IsProbe(name string) bool {
	for _, probe := range probes {
		if probe.name == name {
			return true
		}
	}

	return false
}

// ElectedFor returns the components with a leader election that some changes of a control-plane node concern. An API server gets its
// requests for new pods only from the controller manager.
func ElectedFor(changes configchange.Changes) []string {
	var names []string

	if changes.Touch(slices.Concat(controllerManagerSettings, apiServerSettings, requestSettings)...) {
		names = append(names, configchange.ControllerManager.String())
	}

	if changes.Touch(schedulerSettings...) {
		names = append(names, configchange.Scheduler.String())
	}

	return names
}

// RestartsAPIServerToo reports whether some changes restart the API server although they do not configure it. Its pod carries the version
// of the scheduler's config file. Source: Talos' k8s.RenderConfigsStaticPodController.
func RestartsAPIServerToo(changes configchange.Changes) bool {
	return changes.Touch("/cluster/scheduler", "KubeSchedulerConfig") && !changes.Touch(slices.Concat(apiServerSettings, requestSettings)...)
}

// Fails returns the result of a probe that found a problem.
func Fails(format string, args ...any) Check { return Check{Problem: fmt.Sprintf(format, args...)} }

// Skips returns the result of a probe that cannot test what it should.
func Skips(format string, args ...any) Check { return Check{Skipped: fmt.Sprintf(format, args...)} }
