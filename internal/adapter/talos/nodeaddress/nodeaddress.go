// SPDX-License-Identifier: Apache-2.0

// Package nodeaddress selects the addresses at which the Talos API of a Machine's node is reached. It is pure, and
// separate from package talos so that the bootstrap manager does not link the Talos client.
package nodeaddress

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Selector holds the settings of a cluster that decide which addresses are used.
type Selector struct {
	// API is spec.talosAPI of the TalosClusterConfig.
	API bootstrapv1.TalosAPISpec

	// Endpoint is the host of the Cluster's control-plane endpoint.
	Endpoint string
}

// defaultAddressTypes excludes DNS names, which often resolve to a shared address.
var defaultAddressTypes = []clusterv1.MachineAddressType{clusterv1.MachineInternalIP, clusterv1.MachineExternalIP}

// Select returns a Machine's own addresses, best first. why explains an empty result.
func (s Selector) Select(machine string, addresses []clusterv1.MachineAddress, shared Owners) (targets []string, why string) {
	types := s.API.AddressTypes
	if len(types) == 0 {
		types = defaultAddressTypes
	}

	var refused []string

	for _, kind := range types {
		for _, address := range addresses {
			if address.Type != kind {
				continue
			}

			host, reason := s.usable(machine, address, shared)

			switch {
			case reason != "":
				refused = append(refused, fmt.Sprintf("%s %s", address.Address, reason))
			case !slices.Contains(targets, host):
				targets = append(targets, host)
			}
		}
	}

	switch {
	case len(targets) > 0:
		return targets, ""
	case len(addresses) == 0:
		return nil, "it has no address yet (its infrastructure machine reports none in status.addresses; some platforms need a guest agent for that)"
	case len(refused) == 0:
		names := xslices.Map(types, func(kind clusterv1.MachineAddressType) string { return string(kind) })

		return nil, fmt.Sprintf("it has no address of the types %s; see spec.talosAPI.addressTypes of the TalosClusterConfig", strings.Join(names, ", "))
	default:
		slices.Sort(refused)

		return nil, "it has no address of its own that can be used: " + strings.Join(slices.Compact(refused), ", ")
	}
}

// usable returns the address in dialable form, or the reason that it is excluded.
func (s Selector) usable(machine string, address clusterv1.MachineAddress, shared Owners) (host, reason string) {
	host = Canonical(address.Address)

	ip, err := netip.ParseAddr(host)
	isHostname := err != nil

	switch {
	case isHostname && IsIPType(address.Type):
		return "", "is not an IP address"
	case isHostname && len(s.API.CIDRs) > 0:
		return "", "is not in spec.talosAPI.cidrs of the TalosClusterConfig"
	case !isHostname && (ip.IsUnspecified() || ip.IsMulticast() || ip.IsLinkLocalUnicast()):
		return "", "is not a dialable address"
	case !isHostname && !inAny(ip, s.API.CIDRs):
		return "", "is not in spec.talosAPI.cidrs of the TalosClusterConfig"
	case host == Canonical(s.Endpoint) && !slices.ContainsFunc(s.API.Endpoints, func(endpoint string) bool { return HostOf(endpoint) == host }):
		return "", "is the control-plane endpoint (if only this machine uses it, list it in spec.talosAPI.endpoints of the TalosClusterConfig)"
	}

	if others := slices.DeleteFunc(slices.Clone(shared[host]), func(name string) bool { return name == machine }); len(others) > 0 {
		return "", "is the address of Machine " + others[0] + ", too"
	}

	return host, ""
}

// Owners maps each address to the sorted names of the Machines that have it.
type Owners map[string][]string

// Add records the addresses of a Machine.
func (o Owners) Add(machine string, addresses []clusterv1.MachineAddress) {
	for _, address := range addresses {
		host := Canonical(address.Address)
		if i, found := slices.BinarySearch(o[host], machine); !found {
			o[host] = slices.Insert(o[host], i, machine)
		}
	}
}

// Canonical normalizes an IP address or host name.
func Canonical(address string) string {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return ip.Unmap().String()
	}

	return strings.ToLower(strings.TrimSuffix(address, "."))
}

// IsIPType reports whether addresses of the type are IP addresses.
func IsIPType(kind clusterv1.MachineAddressType) bool {
	return kind == clusterv1.MachineInternalIP || kind == clusterv1.MachineExternalIP
}

// inAny reports whether ip is in one of the networks. An empty list matches everything.
func inAny(ip netip.Addr, networks []string) bool {
	return len(networks) == 0 || slices.ContainsFunc(networks, func(text string) bool {
		network, err := netip.ParsePrefix(text)

		return err == nil && network.Contains(ip)
	})
}

// WithPort adds the Talos API's port to a host that has none.
func WithPort(endpoint string) string {
	if _, _, err := net.SplitHostPort(endpoint); err == nil {
		return endpoint
	}

	return net.JoinHostPort(strings.Trim(endpoint, "[]"), strconv.Itoa(constants.ApidPort))
}

// HostOf returns the canonical host of an endpoint, which may have a port.
func HostOf(endpoint string) string {
	host, _, err := net.SplitHostPort(WithPort(endpoint))
	if err != nil {
		return ""
	}

	return Canonical(host)
}

// Preferred returns the preferred address of each machine, sorted. It omits shared addresses and the control-plane
// endpoint, and last known addresses, which the caller could not verify.
func (s Selector) Preferred(machines []clusterv1.Machine) []string {
	shared := Owners{}
	for i := range machines {
		shared.Add(machines[i].Name, machines[i].Status.Addresses)
	}

	var addresses []string

	for i := range machines {
		if targets, _ := s.Select(machines[i].Name, machines[i].Status.Addresses, shared); len(targets) > 0 {
			addresses = append(addresses, targets[0])
		}
	}

	slices.Sort(addresses)

	return addresses
}
