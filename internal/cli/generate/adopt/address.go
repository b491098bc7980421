// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// findAddresses fills in missing addresses from the configs, and lists the Talos API endpoints if that is necessary.
func (model *Model) findAddresses() {
	var controlPlanes []string

	for _, m := range model.Members {
		m.Address = cmp.Or(m.Address, model.staticAddress(m))
		if m.ControlPlane && m.Address != "" {
			controlPlanes = append(controlPlanes, m.Address)
		}
	}

	// Ichor does not dial the control-plane endpoint unless it is listed.
	if slices.Contains(controlPlanes, model.Endpoint.Host) {
		model.ClusterConfig.Spec.TalosAPI.Endpoints = controlPlanes
	}
}

// explainEndpoint adds a note if only the nodes can reach the endpoint: it is a loopback address or a host entry.
func (model *Model) explainEndpoint() {
	host := model.Endpoint.Host
	address, _ := netip.ParseAddr(host)

	inHostsFile := slices.ContainsFunc(model.Members[0].provider.NetworkStaticHostConfig(), func(entry config.NetworkStaticHostConfig) bool {
		return slices.Contains(entry.Aliases(), host)
	})

	switch endpoint := apiendpoint.URL(model.Endpoint); {
	case address.IsLoopback() || host == "localhost":
		model.note("only the nodes can reach the endpoint %s, but Ichor's managers and its kubeconfig use it too: before you take the cluster over, "+
			"give the nodes a reachable endpoint with talosctl, keep the old one as an accepted token issuer, and run adopt again", endpoint)
	case inHostsFile:
		model.note("the nodes resolve the endpoint %s from their own host entries: make sure that it also resolves where Ichor's managers run", endpoint)
	}
}

// staticAddress returns the one static address of a config at which the node is likely reached, or "".
func (model *Model) staticAddress(m *Member) string {
	const siteBits = 16

	candidates, _ := rules.OnlyStaticAddresses(m.provider.Documents())

	// Choose the address with the longest prefix in common with the endpoint, to skip storage networks and tunnels.
	if endpoint, err := netip.ParseAddr(model.Endpoint.Host); err == nil {
		for bits := endpoint.BitLen(); bits >= siteBits; bits-- {
			network := netip.PrefixFrom(endpoint, bits)

			if i := slices.IndexFunc(candidates, network.Contains); i >= 0 {
				return candidates[i].String()
			}
		}

		return ""
	}

	if len(candidates) != 1 {
		return ""
	}

	return candidates[0].String()
}
