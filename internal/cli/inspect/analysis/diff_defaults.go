// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// changedDefaults are a Talos minor version's changes that reach a node whose config stays. Source: its release notes.
var changedDefaults = []struct {
	minor   uint64
	affects func(config.Config) bool
	text    string
}{
	{13, hasNameserversOfOneFamily, "drops the platform's and DHCP's nameservers of the IP family that the config has none of: list those that you need"},
	{14, takesSearchDomainsFromDHCP, "applies the search domains of DHCP, which pods inherit, so a wildcard record can capture their lookups: " +
		"to keep them out, set searchDomains.domains of a ResolverConfig, which may be empty"},
	{14, hasSecureDataMount, "mounts user, existing and external volumes noexec, so that no program on them runs: " +
		"where one must, set mount.secure: false, for a directory together with the upgrade; Longhorn's disks hold none"},
	{14, isControlPlane, "requires TLS 1.3 from the clients of the API server and etcd"},
	{14, servesEtcdMetricsOnClientPort, "moves etcd's metrics and health endpoints from port 2379 to 2383: update what scrapes them, and any firewall"},
	{15, hasContainerdServerSection, "reads containerd's config as version 4, which ignores the addresses in the sections metrics, grpc, ttrpc and debug: " +
		"move them to the plugins io.containerd.server.v1.*"},
	{15, hasDefaultImageCollection, "makes the kubelet delete unused images from 75% of disk usage instead of 85%: " +
		"to keep them, set imageGCHighThresholdPercent"},
}

// noteChangedDefaults names the defaults that the Talos upgrade changes for a config.
func (m *MachineDiff) noteChangedDefaults(rendered []byte) {
	current, currentErr := version.ParseTalos(m.Current.Version)
	target, targetErr := version.ParseTalos(m.Target.Version)

	if currentErr != nil || targetErr != nil || target.Minor() <= current.Minor() {
		return
	}

	loaded, err := configloader.NewFromBytes(rendered)
	if err != nil {
		return // The config does not render, which is reported.
	}

	for _, each := range changedDefaults {
		isAhead := current.Minor() < each.minor && each.minor <= target.Minor()

		if isAhead && each.affects(loaded) {
			m.Notes = append(m.Notes, fmt.Sprintf("Talos 1.%d %s", each.minor, each.text))
		}
	}
}

func isControlPlane(c config.Config) bool { return c.Machine().Type().IsControlPlane() }

// hasNameserversOfOneFamily reports whether a dual-stack config has only IPv4 or only IPv6 nameservers.
func hasNameserversOfOneFamily(c config.Config) bool {
	families := xslices.ToSetFunc(c.NetworkResolverConfig().Resolvers(), func(r config.NetworkResolver) bool { return r.Addr.Is4() })
	network := c.K8sNetworkConfig()

	return len(families) == 1 && network != nil && len(network.PodCIDRs()) > 1
}

func takesSearchDomainsFromDHCP(c config.Config) bool {
	devices := c.Machine().Network().Devices()

	inLegacyForm := slices.ContainsFunc(devices, func(device config.Device) bool {
		return device.DHCP() || slices.ContainsFunc(device.Vlans(), config.Vlan.DHCP)
	})
	byDefault := c.RunDefaultDHCPOperators() && len(devices) == 0
	usesDHCP := byDefault || inLegacyForm || len(c.NetworkDHCPv4Configs()) > 0

	return usesDHCP && !c.NetworkResolverConfig().SearchDomains().IsPresent()
}

func hasSecureDataMount(c config.Config) bool {
	user := func(v config.UserVolumeConfig) bool { return v.Mount().Secure() }
	existing := func(v config.ExistingVolumeConfig) bool { return v.Mount().Secure() }
	external := func(v config.ExternalVolumeConfig) bool { return v.Mount().Secure() }

	return slices.ContainsFunc(c.UserVolumeConfigs(), user) || slices.ContainsFunc(c.ExistingVolumeConfigs(), existing) ||
		slices.ContainsFunc(c.ExternalVolumeConfigs(), external)
}

func servesEtcdMetricsOnClientPort(c config.Config) bool {
	return isControlPlane(c) && len(c.Cluster().Etcd().ExtraArgs()["listen-metrics-urls"]) == 0
}

// serverSection matches a section of containerd's config that sets the address of a server. Version 4 has moved those.
var serverSection = regexp.MustCompile(`(?m)^\s*\[(metrics|grpc|ttrpc|debug)\][^\[]*address\s*=`)

func hasContainerdServerSection(c config.Config) bool {
	files, _ := c.Machine().Files() // The config is valid.

	inFile := slices.ContainsFunc(files, func(file config.File) bool {
		return strings.HasSuffix(file.Path(), constants.CRICustomizationConfigPart) && serverSection.MatchString(file.Content())
	})

	return inFile || slices.ContainsFunc(c.CRICustomizationConfigs(), func(part config.CRICustomizationConfig) bool { return serverSection.MatchString(part.Content()) })
}

func hasDefaultImageCollection(c config.Config) bool {
	kubelet := c.K8sKubeletConfig()

	return kubelet != nil && kubelet.ExtraConfig()["imageGCHighThresholdPercent"] == nil && kubelet.ExtraConfig()["imageGCLowThresholdPercent"] == nil
}
