// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"fmt"
	"net"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/constants"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos/nodeaddress"
)

// Reach configures how to reach a cluster's nodes.
type Reach struct {
	// API is spec.talosAPI of the TalosClusterConfig. Its zero value is right for a cluster without one.
	API bootstrapv1.TalosAPISpec

	// Endpoint is the control-plane endpoint's host. Machines share it, so it is dialed only if API.Endpoints lists it.
	Endpoint string
}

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
func (c candidate) host() string { return cmp.Or(c.node, nodeaddress.HostOf(c.dial)) }

const maxCandidates = 6

// candidates returns the routes to a Machine's node, best first. why explains an empty or truncated result.
func (r Reach) candidates(m *Machine, shared nodeaddress.Owners) (routes []candidate, why string) {
	targets, why := nodeaddress.Selector(r).Select(m.Name, m.KnownAddresses(), shared)

	if len(r.API.Endpoints) == 0 {
		for _, target := range targets {
			routes = append(routes, candidate{dial: net.JoinHostPort(target, strconv.Itoa(constants.ApidPort))})
		}
	}

	// Interleave addresses and endpoints, so that one dead entry cannot use up all attempts. Shift when both lists wrap
	// together, to avoid repeating pairs.
	shift := 0

	for k := range len(targets) * len(r.API.Endpoints) {
		target := k % len(targets)
		endpoint := k % len(r.API.Endpoints)
		if k > 0 && target == 0 && endpoint == 0 {
			shift++
		}

		routes = append(routes, candidate{dial: nodeaddress.WithPort(r.API.Endpoints[(endpoint+shift)%len(r.API.Endpoints)]), node: targets[target]})
	}

	if more := len(routes) - maxCandidates; more > 0 {
		routes = routes[:maxCandidates]
		why = fmt.Sprintf("routes not tried: %d (spec.talosAPI.cidrs of the TalosClusterConfig selects the addresses)", more)
	}

	return routes, why
}

func sharedAddresses(machines []Machine) nodeaddress.Owners {
	owners := nodeaddress.Owners{}
	for i := range machines {
		owners.Add(machines[i].Name, machines[i].Addresses)
	}

	return owners
}
