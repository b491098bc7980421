// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// Kernel limits for links.
const (
	longestLinkName = 15
	smallestMTU     = 68
	largestMTU      = 65536
	bondTargets     = 16
)

// linkValues finds link settings that the kernel rejects. Talos accepts them and retries forever.
func (s *valueChecker) linkValues(document config.Document) {
	switch typed := document.(type) {
	case *network.BondConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.references("/links", typed.BondLinks)
		s.link("", &typed.CommonLinkConfig)
		s.bond(typed)
	case *network.BridgeConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.references("/links", typed.BridgeLinks)
		s.link("", &typed.CommonLinkConfig)
	case *network.DummyLinkConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.link("", &typed.CommonLinkConfig)
	case *network.LinkConfigV1Alpha1:
		s.reference("/name", typed.MetaName)
		s.link("", &typed.CommonLinkConfig)
	case *network.VethConfigV1Alpha1:
		s.link("", &typed.CommonLinkConfig)
		s.link("/peer", &typed.VethPeer.CommonLinkConfig)
	case *network.VLANConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.reference("/parent", typed.ParentLinkConfig)
		s.link("", &typed.CommonLinkConfig)
	case *network.VRFConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.references("/links", typed.VRFLinks)
		s.link("", &typed.CommonLinkConfig)
	case *network.WireguardConfigV1Alpha1:
		s.linkName(typed.MetaName)
		s.link("", &typed.CommonLinkConfig)
		s.wireguard(typed)
	default:
		s.linkUsers(document)
	}
}

// linkUsers checks the network documents that use links but do not create them.
func (s *valueChecker) linkUsers(document config.Document) {
	switch typed := document.(type) {
	case *network.RoutingRuleConfigV1Alpha1:
		if from, to := typed.RuleSrc.Prefix, typed.RuleDst.Prefix; from.IsValid() && to.IsValid() && from.Addr().Is4() != to.Addr().Is4() {
			s.add("/dst", fmt.Errorf("%s and the source %s have different address families, so no packet can match: write a rule for each", to, from))
		}
	case *network.DHCPv4ConfigV1Alpha1, *network.DHCPv6ConfigV1Alpha1, *network.EthernetConfigV1Alpha1, *network.LinkAliasConfigV1Alpha1:
		s.reference("/name", s.id.Name)
	case *network.Layer2VIPConfigV1Alpha1:
		s.reference("/link", typed.LinkName)
	case *network.HCloudVIPConfigV1Alpha1:
		s.reference("/link", typed.LinkName)
	case *network.BGPInstanceConfigV1Alpha1:
		for i, neighbor := range typed.BGPNeighborConfigs {
			if hold := neighbor.NeighborHoldTime; hold > 0 && hold < shortestHold {
				s.add(fmt.Sprintf("/neighbors/%d/holdTime", i), fmt.Errorf("is %s, but BGP requires at least %s, or 0s for none", hold, shortestHold))
			}
		}
	case *v1alpha1.Config:
		s.legacyLinks(typed)
	}
}

// shortestHold is the minimum BGP hold time (RFC 4271).
const shortestHold = 3 * time.Second

func isInvalidInLinkName(r rune) bool { return r == '/' || unicode.IsSpace(r) || !unicode.IsPrint(r) }

// reference validates the name or alias of a link that exists or that another document creates.
func (s *valueChecker) reference(pointer, link string) {
	if strings.ContainsFunc(link, isInvalidInLinkName) {
		s.add(pointer, errors.New("is not a valid link name: use no spaces or '/', such as enp1s0"))
	}
}

func (s *valueChecker) references(pointer string, links []string) {
	for i, link := range links {
		s.reference(fmt.Sprintf("%s/%d", pointer, i), link)
	}
}

// linkName validates the name of a link that Talos creates. Other links may be referenced by a longer alias.
func (s *valueChecker) linkName(name string) {
	onlyDots := name != "" && strings.Trim(name, ".") == ""
	if len(name) > longestLinkName || onlyDots || strings.ContainsFunc(name, isInvalidInLinkName) || strings.Contains(name, ":") {
		s.add("/name", fmt.Errorf("is not a valid link name: the kernel accepts at most %d characters, without spaces, '/' and ':', such as bond0", longestLinkName))
	}
}

func (s *valueChecker) link(at string, link *network.CommonLinkConfig) {
	s.mtu(at+"/mtu", int64(link.LinkMTU))

	for i, each := range link.LinkAddresses {
		if each.AddressAddress.Addr().IsMulticast() {
			s.add(fmt.Sprintf("%s/addresses/%d/address", at, i), errors.New("is a multicast address, which no link can have"))
		}
	}

	for i, route := range link.LinkRoutes {
		pointer := fmt.Sprintf("%s/routes/%d", at, i)
		s.mtu(pointer+"/mtu", int64(route.RouteMTU))

		if route.RouteDestination == (meta.Prefix{}) && route.RouteGateway == (meta.Addr{}) {
			s.add(pointer, errors.New("is an empty route: set gateway, destination, or both"))

			continue
		}

		s.route(pointer, route.RouteDestination.Prefix, route.RouteGateway.Addr, route.RouteSource.Addr)
	}
}

func (s *valueChecker) mtu(pointer string, mtu int64) {
	if mtu != 0 && (mtu < smallestMTU || mtu > largestMTU) {
		s.add(pointer, fmt.Errorf("is %d, but the kernel accepts %d to %d: 1500 is usual, 9000 with jumbo frames", mtu, smallestMTU, largestMTU))
	}
}

// route finds mixed address families in a route.
func (s *valueChecker) route(pointer string, destination netip.Prefix, gateway, source netip.Addr) {
	family := cmp.Or(destination.Addr(), gateway)

	check := func(field string, address netip.Addr) {
		if family.IsValid() && address.IsValid() && address.Is4() != family.Is4() {
			s.add(pointer+field, fmt.Errorf("%s has a different address family than the rest of the route: write an IPv4 and an IPv6 route", address))
		}
	}
	check("/gateway", gateway)
	check("/source", source)
}

// bond finds settings that stop the kernel from creating the bond.
func (s *valueChecker) bond(bond *network.BondConfigV1Alpha1) {
	targets := func(field string, addresses []netip.Addr, isFamily func(netip.Addr) bool, family string) {
		for i, target := range addresses {
			if !isFamily(target) {
				s.add(fmt.Sprintf("/%s/%d", field, i), fmt.Errorf("%s is not an %s address", target, family))
			}
		}

		if len(addresses) > bondTargets {
			s.add("/"+field, fmt.Errorf("has %d addresses, but a bond accepts at most %d", len(addresses), bondTargets))
		}
	}

	targets("arpIpTargets", bond.BondARPIPTargets, netip.Addr.Is4, "IPv4")
	targets("nsIp6Targets", bond.BondNSIP6Targets, netip.Addr.Is6, "IPv6")

	atMost(s, "/resendIGMP", bond.BondResendIGMP, 255)
	atMost(s, "/packetsPerSlave", bond.BondPacketsPerSlave, 65535)
	atMost(s, "/tlbLogicalLb", bond.BondTLBDynamicLB, 1)
	atMost(s, "/allSlavesActive", bond.BondAllSlavesActive, 1)
	atMost(s, "/adUserPortKey", bond.BondADUserPortKey, 1023)
}

// bondChecks finds bonds with two monitoring methods or no ARP target, and legacy bonds without links. It needs the
// merged config, because several patches may contribute to one bond.
func bondChecks(documents []config.Document) []Finding {
	found := &valueChecker{}

	found.emptyBonds(documents)

	for _, bond := range merge.FindAll[*network.BondConfigV1Alpha1](documents) {
		if ptr.Deref(bond.BondARPInterval, 0) == 0 {
			continue
		}

		found.id = merge.IDOf(bond)

		if ptr.Deref(bond.BondMIIMon, 0) != 0 {
			found.add("/arpInterval", errors.New("conflicts with miimon, because a bond supports one monitoring method: remove one"))
		}

		if len(bond.BondARPIPTargets)+len(bond.BondNSIP6Targets) == 0 {
			found.add("/arpInterval", errors.New("requires a target address: set arpIpTargets, or use miimon instead"))
		}
	}

	return found.findings
}

// emptyBonds finds legacy bonds without links. Machinery checks BondConfig documents.
func (s *valueChecker) emptyBonds(documents []config.Document) {
	s.id = legacyID

	for i, device := range legacyDevices(documents) {
		if bond := device.DeviceBond; bond != nil && len(bond.BondInterfaces)+len(bond.BondDeviceSelectors) == 0 {
			s.add(fmt.Sprintf("/machine/network/interfaces/%d/bond/interfaces", i),
				errors.New("is empty, and the bond would carry nothing: name the links, or set deviceSelectors"))
		}
	}
}

func atMost[N uint8 | uint16 | uint32](s *valueChecker, pointer string, value *N, most N) {
	if value != nil && *value > most {
		s.add(pointer, fmt.Errorf("is %d, but the kernel accepts at most %d", *value, most))
	}
}

// longestKeepalive is WireGuard's maximum keepalive interval.
const longestKeepalive = 65535 * time.Second

func (s *valueChecker) wireguard(link *network.WireguardConfigV1Alpha1) {
	peers := map[string]int{}
	networks := map[netip.Prefix]int{}

	for i, peer := range link.WireguardPeers {
		at := fmt.Sprintf("/peers/%d", i)

		if first, duplicate := peers[peer.WireguardPublicKey]; duplicate && peer.WireguardPublicKey != "" {
			s.add(at+"/publicKey", withRule(IneffectiveValue, fmt.Errorf("is the key of peer %d too, and WireGuard identifies peers by their keys: write one peer with all its allowedIPs", first)))

			continue
		}

		peers[peer.WireguardPublicKey] = i

		if keepalive := peer.WireguardPersistentKeepaliveInterval; keepalive > longestKeepalive {
			s.add(at+"/persistentKeepaliveInterval", fmt.Errorf("is %s, but WireGuard accepts at most %d s: 25s is usual", keepalive, longestKeepalive/time.Second))
		}

		for j, network := range peer.WireguardAllowedIPs {
			if !network.IsValid() {
				continue
			}

			if first, duplicate := networks[network.Masked()]; duplicate && first != i {
				s.add(fmt.Sprintf("%s/allowedIPs/%d", at, j), withRule(IneffectiveValue, fmt.Errorf("%s is also assigned to peer %d, but WireGuard routes it to only one peer: remove it from the other", network, first)))
			}

			networks[network.Masked()] = i
		}
	}
}
