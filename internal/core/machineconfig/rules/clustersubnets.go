// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"net/netip"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// minServiceHostBits leaves room for the tenth address of the service subnet, which Talos gives to the cluster DNS.
const minServiceHostBits = 4

type clusterSubnets struct {
	pods, services     []netip.Prefix
	podsAt, servicesAt address
}

func clusterSubnetsOf(documents []config.Document) clusterSubnets {
	if document, ok := merge.Find[*k8s.KubeNetworkConfigV1Alpha1](documents); ok {
		id := merge.IDOf(document)

		return clusterSubnets{document.PodCIDRs(), document.ServiceCIDRs(), address{id, "/podSubnets"}, address{id, "/serviceSubnets"}}
	}

	subnets := clusterSubnets{podsAt: address{legacyID, "/cluster/network/podSubnets"}, servicesAt: address{legacyID, "/cluster/network/serviceSubnets"}}

	if _, cluster := merge.Legacy(documents); cluster.ClusterNetwork != nil {
		subnets.pods = parsePrefixes(cluster.ClusterNetwork.PodSubnet)
		subnets.services = parsePrefixes(cluster.ClusterNetwork.ServiceSubnet)
	}

	return subnets
}

// parsePrefixes parses CIDR blocks. It skips malformed ones, which other rules report.
func parsePrefixes(values []string) []netip.Prefix {
	var prefixes []netip.Prefix

	for _, value := range values {
		if prefix, err := netip.ParsePrefix(value); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}

	return prefixes
}

// unusableSubnets finds pod and service subnets that cannot work. They cannot be changed once the cluster exists.
func (m *Machine) unusableSubnets(documents []config.Document) []Finding {
	var findings []Finding

	subnets := clusterSubnetsOf(documents)

	add := func(at address, field string, enforced bool, format string, args ...any) {
		found := at.findingf(format, args...).enforcedIf(enforced)
		findings = append(findings, found.withAdvice("change "+field+" of the Cluster before it is created"))
	}

	for _, services := range subnets.services {
		if services.Addr().BitLen()-services.Bits() < minServiceHostBits {
			add(subnets.servicesAt, serviceNetworks, true, "service subnet %s is too small for the cluster DNS, which gets its tenth address", services)
		}
	}

	for _, pods := range subnets.pods {
		for _, services := range subnets.services {
			// The controller manager allocates around a smaller service subnet, so an existing cluster may work with one.
			if pods.Overlaps(services) {
				add(subnets.podsAt, podNetworks, services.Bits() <= pods.Bits() || m.FirstInstall, "pod subnet %s overlaps service subnet %s", pods, services)
			}
		}

		// Talos checks the size itself in a KubeNetworkConfig.
		mask, allocates := nodeMask(documents, pods)
		dividesSubnet := m.ControlPlane && allocates
		checksSize := dividesSubnet && subnets.podsAt.id == legacyID

		switch {
		case checksSize && pods.Bits() > mask:
			add(subnets.podsAt, podNetworks, true, "pod subnet %s is smaller than the /%d of one node, so the controller manager would not start", pods, mask)
		case checksSize && pods.Addr().Is6() && mask-pods.Bits() > constants.PodSubnetNodeMaskMaxDiff:
			add(subnets.podsAt, podNetworks, true, "pod subnet %s is more than %d bits larger than the /%d of one node, so the controller manager would not start",
				pods, constants.PodSubnetNodeMaskMaxDiff, mask)
		case dividesSubnet && pods.Bits() == mask:
			add(subnets.podsAt, podNetworks, false, "pod subnet %s has room for only one node", pods)
		}
	}

	return findings
}

// nodeMask returns the prefix length of a node's part of the pod subnet, and whether the controller manager assigns it.
func nodeMask(documents []config.Document, pods netip.Prefix) (mask int, allocates bool) {
	document, _ := merge.Find[*k8s.KubeNetworkConfigV1Alpha1](documents)
	document = orEmpty(document)

	mask = document.NodeCIDRMaskSizeIPv4()
	family := "ipv4"
	if pods.Addr().Is6() {
		mask = document.NodeCIDRMaskSizeIPv6()
		family = "ipv6"
	}

	for _, flag := range []string{"node-cidr-mask-size", "node-cidr-mask-size-" + family} {
		if size, err := strconv.Atoi(lastValue(documents, controllerManagerComponent, flag)); err == nil {
			mask = size
		}
	}

	return mask, !isFalse(documents, controllerManagerComponent, "allocate-node-cidrs")
}
