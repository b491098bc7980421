// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
)

// The candidate pod and service subnets, starting with Talos' defaults. The last IPv4 ones are reserved for benchmarks.
var (
	podSubnets     = []string{"10.244.0.0/16", "172.28.0.0/16", "198.18.0.0/16", "fc00:db8:10::/56", "fd00:10:244::/56"}
	serviceSubnets = []string{"10.96.0.0/12", "172.29.0.0/16", "198.19.0.0/16", "fc00:db8:20::/112", "fd00:10:96::/112"}
)

// chooseSubnets avoids every network of the hosts, because Talos gives an address inside a pod or service subnet
// neither to etcd nor to the kubelet. The kubelet also needs a service subnet of its address' family.
func (c *cluster) chooseSubnets(found []Host) error {
	first := netip.MustParseAddr(found[0].Address)
	used := appendNetwork(nil, c.Endpoint)

	for _, h := range found {
		if netip.MustParseAddr(h.Address).Is4() != first.Is4() {
			return fmt.Errorf("hosts %s and %s differ in their IP family: list all hosts by IPv4 addresses, or all by IPv6 addresses", first, h.Address)
		}

		used = appendNetwork(used, h.Address)

		for _, link := range h.Links {
			for _, address := range link.Addresses {
				used = appendNetwork(used, address)
			}
		}
	}

	choose := func(kind string, candidates []string) (string, error) {
		for _, candidate := range candidates {
			if subnet := netip.MustParsePrefix(candidate); subnet.Addr().Is4() == first.Is4() && !slices.ContainsFunc(used, subnet.Overlaps) {
				return candidate, nil
			}
		}

		return "", fmt.Errorf("every candidate for the %s subnet overlaps a network of the hosts: check the netmasks of their links", kind)
	}

	var podErr, serviceErr error

	c.PodSubnet, podErr = choose("pod", podSubnets)
	c.ServiceSubnet, serviceErr = choose("service", serviceSubnets)

	return cmp.Or(podErr, serviceErr)
}

// appendNetwork adds an address with or without a prefix length. It skips a DNS name.
func appendNetwork(networks []netip.Prefix, address string) []netip.Prefix {
	if prefix, err := netip.ParsePrefix(address); err == nil {
		return append(networks, prefix)
	}

	if ip, err := netip.ParseAddr(address); err == nil {
		return append(networks, netip.PrefixFrom(ip, ip.BitLen()))
	}

	return networks
}
