// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"net/netip"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
)

// clientAddress is the source address of every connection to a simulated node.
var clientAddress = netip.MustParseAddr("127.0.0.1")

// configureKernel applies a config's firewall and loads its kernel modules. config is nil in maintenance mode.
func (b *boot) configureKernel(config *nodeConfig) {
	b.node.gate.filter(config != nil && !config.allowsTalosAPI())
	if config == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, module := range config.KernelModuleConfigs() {
		if !slices.Contains(b.modules, module.Name()) {
			b.modules = append(b.modules, module.Name())
		}
	}
}

// allowsTalosAPI evaluates the ingress firewall for a new connection. Under the default action block, a rule accepts the sources that it
// lists; under accept, it drops all others. Source: Talos, internal/app/machined/pkg/controllers/network/nftables_chain_config.go.
func (c *nodeConfig) allowsTalosAPI() bool {
	coversPort := func(ports [2]uint16) bool { return ports[0] <= constants.ApidPort && constants.ApidPort <= ports[1] }
	coversClient := func(subnet netip.Prefix) bool { return subnet.Contains(clientAddress) }
	byDefault := c.NetworkRules().DefaultAction() == nethelpers.DefaultActionAccept
	for _, rule := range c.NetworkRules().Rules() {
		if rule.Protocol() != nethelpers.ProtocolTCP || !slices.ContainsFunc(rule.PortRanges(), coversPort) {
			continue
		}
		if listed := slices.ContainsFunc(rule.Subnets(), coversClient) && !slices.ContainsFunc(rule.ExceptSubnets(), coversClient); listed != byDefault {
			return listed
		}
	}
	return byDefault
}
