// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"net/netip"
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

// The firewall follows Talos, internal/app/machined/pkg/controllers/network/nftables_chain_config.go.

// clientAddress is the source address of every connection to a simulated node's Talos API.
var clientAddress = netip.MustParseAddr("127.0.0.1")

func (c *nodeConfig) allowsTalosAPI() bool { return c.allows(clientAddress, constants.ApidPort) }

// allows evaluates the ingress firewall for a new TCP connection. Under the default action block, a rule accepts the
// sources that it lists; under accept, it drops all others.
func (c *nodeConfig) allows(source netip.Addr, port uint16) bool {
	coversPort := func(ports [2]uint16) bool { return ports[0] <= port && port <= ports[1] }
	coversSource := func(subnet netip.Prefix) bool { return subnet.Contains(source) }
	byDefault := c.NetworkRules().DefaultAction() == nethelpers.DefaultActionAccept
	for _, rule := range c.NetworkRules().Rules() {
		if rule.Protocol() != nethelpers.ProtocolTCP || !slices.ContainsFunc(rule.PortRanges(), coversPort) {
			continue
		}
		if listed := slices.ContainsFunc(rule.Subnets(), coversSource) && !slices.ContainsFunc(rule.ExceptSubnets(), coversSource); listed != byDefault {
			return listed
		}
	}
	return byDefault
}

// etcdCutOff reports whether firewalls block new etcd connections between this node and every other control-plane node.
// Two members can still communicate if either one can connect to the other. Source: etcd,
// server/etcdserver/api/rafthttp, streams and pipelines.
func (b *boot) etcdCutOff() bool {
	peers := 0
	for _, n := range b.node.world.Nodes() {
		peer := n.current()
		if n == b.node || peer == nil || peer.config() == nil || n.etcdAuthority() != b.node.etcdAuthority() {
			continue
		}
		if b.config().allows(n.ip(), constants.EtcdPeerPort) || peer.config().allows(b.node.ip(), constants.EtcdPeerPort) {
			return false
		}
		peers++
	}
	return peers > 0
}

func (n *Node) ip() netip.Addr { return netip.MustParseAddr(n.address) }

// firewallResources returns the ingress chain, without Talos' rules for ICMP and host DNS.
func (c *nodeConfig) firewallResources() []resource.Resource {
	blocks := c.NetworkRules().DefaultAction() == nethelpers.DefaultActionBlock
	if !blocks && len(c.NetworkRules().Rules()) == 0 {
		return nil
	}
	chain := network.NewNfTablesChain(network.NamespaceName, "ingress")
	spec := chain.TypedSpec()
	accept := new(nethelpers.VerdictAccept)
	verdict := nethelpers.VerdictDrop
	spec.Type = nethelpers.ChainTypeFilter
	spec.Hook = nethelpers.ChainHookInput
	spec.Priority = nethelpers.ChainPriorityMangle + 10
	spec.Policy = nethelpers.VerdictAccept
	trusted := []string{"lo", constants.SideroLinkName, constants.KubeSpanLinkName}
	spec.Rules = []network.NfTablesRule{{MatchIIfName: &network.NfTablesIfNameMatch{InterfaceNames: trusted}, Verdict: accept}}
	if blocks {
		spec.Policy = nethelpers.VerdictDrop
		verdict = nethelpers.VerdictAccept
		existing := []nethelpers.ConntrackState{nethelpers.ConntrackStateEstablished, nethelpers.ConntrackStateRelated}
		pods := &network.NfTablesAddressMatch{IncludeSubnets: slices.Concat(c.K8sNetworkConfig().PodCIDRs(), c.K8sNetworkConfig().ServiceCIDRs())}
		spec.Rules = append(spec.Rules,
			network.NfTablesRule{MatchConntrackState: &network.NfTablesConntrackStateMatch{States: existing}, Verdict: accept},
			network.NfTablesRule{MatchSourceAddress: pods, MatchDestinationAddress: pods, Verdict: accept})
	}
	for _, rule := range c.NetworkRules().Rules() {
		ports := &network.NfTablesPortMatch{}
		for _, bounds := range rule.PortRanges() {
			ports.Ranges = append(ports.Ranges, network.PortRange{Lo: bounds[0], Hi: bounds[1]})
		}
		spec.Rules = append(spec.Rules, network.NfTablesRule{
			MatchSourceAddress: &network.NfTablesAddressMatch{IncludeSubnets: rule.Subnets(), ExcludeSubnets: rule.ExceptSubnets(), Invert: !blocks},
			MatchLayer4:        &network.NfTablesLayer4Match{Protocol: rule.Protocol(), MatchDestinationPort: ports},
			Verdict:            &verdict,
		})
	}
	return []resource.Resource{chain}
}
