// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// hostName matches DNS names. It allows underscores, which are non-standard but common.
var hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*\.?$`)

// IsHost reports whether text is a hostname or IP address, optionally with a leading wildcard label. Patches and other
// objects share this rule.
func IsHost(text string) bool { return isHost(strings.TrimPrefix(text, "*.")) }

func isHost(host string) bool {
	return isIP(host) || (len(host) <= 253 && hostName.MatchString(host))
}

var (
	errHost    = errors.New("is not a hostname or IP address: write it without scheme, port, path and spaces, such as ntp.example.com")
	errAddress = errors.New("is not an IP address: write it as 10.0.0.1 or 2001:db8::1, without port and prefix length")
	errAlias   = withRule(IneffectiveValue, errors.New("is not a valid hostname and would break the machine's /etc/hosts: write one name per entry, such as registry.example.com"))
	errDomain  = withRule(IneffectiveValue, errors.New("is not a valid domain: write it as example.com"))
	errSAN     = errors.New("is not a valid certificate SAN, so the machine would get no certificate: write a host name, *.example.com or an IP address, without scheme and port")
	errPort    = errors.New("must be a host and port: write it as proxy.example.com:3128")
	errHostKey = withRule(IneffectiveValue, errors.New("is not a registry host: write it as it appears in image references, such as docker.io or registry.example.com:5000, without scheme and path"))
)

// hostValues finds invalid hosts, addresses and ports. Machinery treats most of them as plain strings.
func (s *valueChecker) hostValues(document config.Document) {
	switch typed := document.(type) {
	case *v1alpha1.Config:
		s.legacyHosts(typed)
	case *network.StaticHostConfigV1Alpha1:
		s.each("/hostnames", typed.Hostnames, isHost, errAlias)
	case *network.ResolverConfigV1Alpha1:
		s.each("/searchDomains/domains", typed.ResolverSearchDomains.SearchDomains, isDomain, errDomain)
	case *network.TimeSyncConfigV1Alpha1:
		s.each("/ntp/servers", orEmpty(typed.TimeNTP).Servers, isHost, errHost)
	case *network.TCPProbeConfigV1Alpha1:
		s.hostPort(HostAddress, "/endpoint", typed.TCPEndpoint)
	case *runtime.EventSinkV1Alpha1:
		s.hostPort(IneffectiveValue, "/endpoint", typed.Endpoint)
	case *runtime.KmsgLogV1Alpha1:
		if typed.KmsgLogURL.URL != nil && typed.KmsgLogURL.Port() != "" {
			s.hostPort(IneffectiveValue, "/url", typed.KmsgLogURL.Host)
		}
	case *cri.RegistryMirrorConfigV1Alpha1, *cri.RegistryAuthConfigV1Alpha1, *cri.RegistryTLSConfigV1Alpha1:
		if name := s.id.Name; name != "" && !isRegistry(name) {
			s.add("/name", errHostKey)
		}
	default:
		s.kubernetesHosts(document)
	}
}

func (s *valueChecker) kubernetesHosts(document config.Document) {
	switch typed := document.(type) {
	case *k8s.KubeAPIServerConfigV1Alpha1:
		s.each("/certExtraSANs", typed.PodCertExtraSANs, isSANOrEmpty, errSAN)

		if port := typed.PodAPIPort; port != nil {
			s.port("/apiPort", *port)
		}
	case *k8s.KubeletConfigV1Alpha1:
		s.each("/clusterDNS", typed.KubeletClusterDNS, isIP, errAddress)
	case *k8s.KubeTalosAPIAccessConfigV1Alpha1:
		s.each("/allowedKubernetesNamespaces", typed.AccessAllowedKubernetesNamespaces, isNamespace, errNamespace)
	case *k8s.KubeExternalManifestConfigV1Alpha1:
		if typed.URLSpec.URL != nil && typed.URLSpec.Hostname() == "" {
			s.add("/url", errors.New("has no host, and the manifest would not be fetched: write it as https://example.com/manifest.yaml"))
		}
	}
}

var errNamespace = withRule(IneffectiveValue, errors.New("is not a valid namespace name: use lowercase letters, digits and '-'"))

func (s *valueChecker) legacyHosts(document *v1alpha1.Config) {
	machine, cluster := merge.Legacy([]config.Document{document})

	s.each("/machine/certSANs", machine.MachineCertSANs, isSANOrEmpty, errSAN)
	s.legacyServices(machine)

	settings := orEmpty(machine.MachineNetwork)
	s.each("/machine/network/nameservers", settings.NameServers, isIP, errAddress)
	s.each("/machine/network/searchDomains", settings.Searches, isDomain, errDomain)

	for i, host := range settings.ExtraHostEntries {
		at := fmt.Sprintf("/machine/network/extraHostEntries/%d", i)
		s.each(at+"/aliases", host.HostAliases, isHost, errAlias)

		if !isIP(host.HostIP) {
			s.add(at+"/ip", errAddress)
		}
	}

	access := orEmpty(orEmpty(machine.MachineFeatures).KubernetesTalosAPIAccessConfig)

	s.each("/machine/time/servers", orEmpty(machine.MachineTime).TimeServers, isTimeSource, errHost)
	s.each("/machine/kubelet/clusterDNS", orEmpty(machine.MachineKubelet).KubeletClusterDNS, isIP, errAddress)
	s.each("/machine/features/kubernetesTalosAPIAccess/allowedKubernetesNamespaces", access.AccessAllowedKubernetesNamespaces, isNamespace, errNamespace)
	s.each("/cluster/apiServer/certSANs", orEmpty(cluster.APIServerConfig).ExtraCertSANs, isSANOrEmpty, errSAN)

	if port := orEmpty(cluster.ControlPlane).LocalAPIServerPort; port != 0 {
		s.port("/cluster/controlPlane/localAPIServerPort", port)
	}
}

// each records an error for every invalid list entry.
func (s *valueChecker) each(pointer string, entries []string, valid func(string) bool, wrong error) {
	for i, entry := range entries {
		if !valid(entry) {
			s.add(fmt.Sprintf("%s/%d", pointer, i), wrong)
		}
	}
}

func isIP(text string) bool {
	_, err := netip.ParseAddr(text)

	return err == nil
}

// isDomain reports whether text is a search domain. "." disables searching.
func isDomain(text string) bool { return text == "." || hostName.MatchString(text) }

// isTimeSource accepts a time server or a clock device, which share one list in the legacy document.
func isTimeSource(text string) bool { return strings.HasPrefix(text, "/dev/") || isHost(text) }

// isSANOrEmpty accepts an empty entry, which Talos skips.
func isSANOrEmpty(text string) bool { return text == "" || IsHost(text) }

func isNamespace(text string) bool { return len(validation.IsDNS1123Label(text)) == 0 }

func (s *valueChecker) hostPort(rule ID, pointer, text string) {
	if text == "" {
		return
	}

	host, port, err := net.SplitHostPort(text)
	if err != nil || !isHost(host) {
		s.add(pointer, withRule(rule, errPort))

		return
	}

	if number, err := strconv.Atoi(port); err != nil || number < 1 || number > 65535 {
		s.add(pointer, withRule(rule, fmt.Errorf("has the port %q, which must be a number from 1 to 65535", port)))
	}
}

func (s *valueChecker) port(pointer string, port int) {
	if port < 1 || port > 65535 {
		s.add(pointer, fmt.Errorf("is %d, but a port must be from 1 to 65535", port))
	}
}

// isRegistry reports whether name is a registry host with an optional port, or the wildcard "*".
func isRegistry(name string) bool {
	host, _, _ := strings.Cut(name, ":")

	return name == "*" || (!strings.ContainsAny(name, "/@ ") && (isHost(strings.Trim(host, "[]")) || strings.HasPrefix(name, "[")))
}

// legacyServices validates registries and log destinations. A mirror with an invalid URL is never used, and a
// destination without a port receives no logs.
func (s *valueChecker) legacyServices(machine *v1alpha1.MachineConfig) {
	hosts := func(pointer string, names []string) {
		for _, name := range names {
			if !isRegistry(name) {
				s.add(pointer+jsonpointer.Escape(name), errHostKey)
			}
		}
	}

	const mirrors, configs = "/machine/registries/mirrors/", "/machine/registries/config/"

	hosts(mirrors, slices.Sorted(maps.Keys(machine.MachineRegistries.RegistryMirrors)))
	hosts(configs, slices.Sorted(maps.Keys(machine.MachineRegistries.RegistryConfig)))

	for _, name := range slices.Sorted(maps.Keys(machine.MachineRegistries.RegistryMirrors)) {
		mirror := orEmpty(machine.MachineRegistries.RegistryMirrors[name])
		s.each(mirrors+jsonpointer.Escape(name)+"/endpoints", mirror.MirrorEndpoints, isWebURL, errWebURL)
	}

	for i, destination := range orEmpty(machine.MachineLogging).LoggingDestinations {
		if endpoint := destination.LoggingEndpoint; endpoint != nil && endpoint.URL != nil && endpoint.Host != "" {
			s.hostPort(IneffectiveValue, fmt.Sprintf("/machine/logging/destinations/%d/endpoint", i), endpoint.Host)
		}
	}
}

var errWebURL = errors.New("is not a registry URL and would never be used: write it with its scheme, https:// or http://, such as https://mirror.example.com:5000")

func isWebURL(text string) bool {
	parsed, err := url.Parse(text)

	return err == nil && (parsed.Scheme == "https" || parsed.Scheme == "http") && parsed.Host != ""
}
