// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Reach configures how to reach a cluster's nodes.
type Reach struct {
	// API is spec.talosAPI of the TalosClusterConfig. Its zero value is right for a cluster without one.
	API bootstrapv1.TalosAPISpec

	// Endpoint is the host of the Cluster's control-plane endpoint. Machines share it, so it is not dialed unless
	// API.Endpoints lists it.
	Endpoint string
}

// candidate is a route to a node.
type candidate struct {
	// dial is the address with its port.
	dial string

	// node is the address that the dialed endpoint proxies to. It is empty for a direct connection.
	node string
}

func (c candidate) String() string {
	if c.node != "" {
		return c.node + " through " + c.dial
	}

	return c.dial
}

// host is the node's own address.
func (c candidate) host() string { return cmp.Or(c.node, hostOf(c.dial)) }

// maxCandidates limits the routes tried per node.
const maxCandidates = 6

// defaultAddressTypes excludes DNS names, which often resolve to a shared address.
var defaultAddressTypes = []clusterv1.MachineAddressType{clusterv1.MachineInternalIP, clusterv1.MachineExternalIP}

// candidates returns the routes to a Machine's node, best first. why explains an empty or truncated result.
func (r Reach) candidates(m *Machine, shared map[string][]string) (routes []candidate, why string) {
	targets, why := r.targets(m, m.KnownAddresses(), shared)

	if len(r.API.Endpoints) == 0 {
		for _, target := range targets {
			routes = append(routes, candidate{dial: net.JoinHostPort(target, strconv.Itoa(constants.ApidPort))})
		}
	}

	// Interleave addresses and endpoints, so that one dead entry cannot use up all attempts. Shift when both lists wrap
	// together, to avoid repeating pairs.
	shift := 0

	for k := range len(targets) * len(r.API.Endpoints) {
		target, endpoint := k%len(targets), k%len(r.API.Endpoints)
		if k > 0 && target == 0 && endpoint == 0 {
			shift++
		}

		routes = append(routes, candidate{dial: withPort(r.API.Endpoints[(endpoint+shift)%len(r.API.Endpoints)]), node: targets[target]})
	}

	if more := len(routes) - maxCandidates; more > 0 {
		routes = routes[:maxCandidates]
		why = fmt.Sprintf("routes not tried: %d (spec.talosAPI.cidrs of the TalosClusterConfig selects the addresses)", more)
	}

	return routes, why
}

// targets selects a machine's own addresses.
func (r Reach) targets(m *Machine, addresses []clusterv1.MachineAddress, shared map[string][]string) (targets []string, why string) {
	types := r.API.AddressTypes
	if len(types) == 0 {
		types = defaultAddressTypes
	}

	var refused []string

	for _, kind := range types {
		for _, address := range addresses {
			if address.Type != kind {
				continue
			}

			host, reason := r.usable(m, address, shared)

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
		return nil, fmt.Sprintf("it has no address of the types %s; see spec.talosAPI.addressTypes of the TalosClusterConfig", joined(types))
	default:
		slices.Sort(refused)

		return nil, "it has no address of its own that can be used: " + strings.Join(slices.Compact(refused), ", ")
	}
}

// usable returns the address in dialable form, or the reason that it is excluded.
func (r Reach) usable(m *Machine, address clusterv1.MachineAddress, shared map[string][]string) (host, reason string) {
	host = canonical(address.Address)

	ip, err := netip.ParseAddr(host)
	named := err != nil

	switch {
	case named && isIPType(address.Type):
		return "", "is not an IP address"
	case named && len(r.API.CIDRs) > 0:
		return "", "is not in spec.talosAPI.cidrs of the TalosClusterConfig"
	case !named && (ip.IsUnspecified() || ip.IsMulticast() || ip.IsLinkLocalUnicast()):
		return "", "is not a dialable address"
	case !named && !inAny(ip, r.API.CIDRs):
		return "", "is not in spec.talosAPI.cidrs of the TalosClusterConfig"
	case host == canonical(r.Endpoint) && !slices.ContainsFunc(r.API.Endpoints, func(endpoint string) bool { return hostOf(endpoint) == host }):
		return "", "is the control-plane endpoint (if only this machine uses it, list it in spec.talosAPI.endpoints of the TalosClusterConfig)"
	}

	if others := slices.DeleteFunc(slices.Clone(shared[host]), func(name string) bool { return name == m.Name }); len(others) > 0 {
		return "", "is the address of Machine " + others[0] + ", too"
	}

	return host, ""
}

// sharedAddresses maps each address to the Machines that have it.
func sharedAddresses(machines []Machine) map[string][]string {
	owners := map[string][]string{}

	for i := range machines {
		for _, address := range machines[i].Addresses {
			host := canonical(address.Address)
			if !slices.Contains(owners[host], machines[i].Name) {
				owners[host] = append(owners[host], machines[i].Name)
			}
		}
	}

	for _, names := range owners {
		slices.Sort(names)
	}

	return owners
}

// canonical normalizes an IP address or host name.
func canonical(address string) string {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return ip.Unmap().String()
	}

	return strings.ToLower(strings.TrimSuffix(address, "."))
}

func isIPType(kind clusterv1.MachineAddressType) bool {
	return kind == clusterv1.MachineInternalIP || kind == clusterv1.MachineExternalIP
}

// inAny reports whether ip is in one of the networks. An empty list matches everything.
func inAny(ip netip.Addr, networks []string) bool {
	return len(networks) == 0 || slices.ContainsFunc(networks, func(text string) bool {
		network, err := netip.ParsePrefix(text)

		return err == nil && network.Contains(ip)
	})
}

// withPort adds the Talos API's port to a host that has none.
func withPort(endpoint string) string {
	if _, _, err := net.SplitHostPort(endpoint); err == nil {
		return endpoint
	}

	return net.JoinHostPort(strings.Trim(endpoint, "[]"), strconv.Itoa(constants.ApidPort))
}

func hostOf(endpoint string) string {
	host, _, err := net.SplitHostPort(withPort(endpoint))
	if err != nil {
		return ""
	}

	return canonical(host)
}

func joined(types []clusterv1.MachineAddressType) string {
	names := make([]string, len(types))
	for i, kind := range types {
		names[i] = string(kind)
	}

	return strings.Join(names, ", ")
}

// OwnAddresses returns the preferred address of each machine, sorted. It omits shared addresses and the control-plane endpoint,
// and last known addresses, which the caller could not verify.
func (r Reach) OwnAddresses(machines []Machine) []string {
	shared := sharedAddresses(machines)

	var addresses []string

	for i := range machines {
		if targets, _ := r.targets(&machines[i], machines[i].Addresses, shared); len(targets) > 0 {
			addresses = append(addresses, targets[0])
		}
	}

	slices.Sort(addresses)

	return addresses
}
