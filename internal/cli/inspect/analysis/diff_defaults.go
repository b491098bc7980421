// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// changedDefaults are the changes of a Talos minor version that reach a node although its config stays. Source: Talos' release notes.
var changedDefaults = []struct {
	minor   int
	affects func(config.Config) bool
	text    string
}{
	{13, hasNameserversOfOneFamily, "drops the platform's and DHCP's nameservers of the IP family that the config has none of: list those that you need"},
	{14, takesSearchDomainsFromDHCP, "applies the search domains of DHCP, which pods inherit, so a wildcard record can capture their lookups: " +
		"to keep them out, set searchDomains.domains of a ResolverConfig, which may be empty"},
	{14, hasSecureDataMount, "mounts user, existing and external volumes noexec, so that no program on them runs: " +
		"where one must, set mount.secure: false; Longhorn's disks hold none"},
	{14, isControlPlane, "requires TLS 1.3 from the clients of the API server and etcd"},
	{14, servesEtcdMetricsOnClientPort, "moves etcd's metrics and health endpoints from port 2379 to 2383: update what scrapes them, and any firewall"},
}

// noteChangedDefaults names the defaults that the Talos upgrade changes for a config.
func (m *MachineDiff) noteChangedDefaults(rendered []byte) {
	current, currentErr := version.ParseTalos(m.Current.Version)
	target, targetErr := version.ParseTalos(m.Target.Version)

	if currentErr != nil || targetErr != nil || !current.Contract().Less(target.Contract()) {
		return
	}

	loaded, err := configloader.NewFromBytes(rendered)
	if err != nil {
		return // The config does not render, which is reported.
	}

	for _, each := range changedDefaults {
		isAhead := !current.Contract().AtLeast(each.minor) && target.Contract().AtLeast(each.minor)

		if isAhead && each.affects(loaded) {
			m.Notes = append(m.Notes, fmt.Sprintf("Talos 1.%d %s", each.minor, each.text))
		}
	}
}

func isControlPlane(c config.Config) bool { return c.Machine().Type().IsControlPlane() }

// hasNameserversOfOneFamily holds only in a dual-stack cluster.
func hasNameserversOfOneFamily(c config.Config) bool {
	families := map[bool]bool{}
	for _, resolver := range c.NetworkResolverConfig().Resolvers() {
		families[resolver.Addr.Is4()] = true
	}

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

// hasSecureDataMount leaves out directories, which have the options of EPHEMERAL.
func hasSecureDataMount(c config.Config) bool {
	user := func(v config.UserVolumeConfig) bool {
		return v.Type().ValueOrZero().String() != "directory" && v.Mount().Secure()
	}
	existing := func(v config.ExistingVolumeConfig) bool { return v.Mount().Secure() }
	external := func(v config.ExternalVolumeConfig) bool { return v.Mount().Secure() }

	return slices.ContainsFunc(c.UserVolumeConfigs(), user) || slices.ContainsFunc(c.ExistingVolumeConfigs(), existing) ||
		slices.ContainsFunc(c.ExternalVolumeConfigs(), external)
}

func servesEtcdMetricsOnClientPort(c config.Config) bool {
	return isControlPlane(c) && len(c.Cluster().Etcd().ExtraArgs()["listen-metrics-urls"]) == 0
}
