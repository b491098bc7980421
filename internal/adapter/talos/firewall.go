// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

// Firewall is a node's live ingress chain. Source: Talos, internal/app/machined/pkg/controllers/network/nftables_chain_config.go.
type Firewall struct {
	// KubeSpan is true if other nodes connect through KubeSpan, whose link the firewall trusts.
	KubeSpan bool

	// chain is nil if the node has no firewall.
	chain *network.NfTablesChainSpec
}

// Port is a TCP or UDP port.
type Port struct {
	Number int
	UDP    bool
}

func (p Port) String() string {
	if p.UDP {
		return fmt.Sprintf("UDP port %d", p.Number)
	}

	return fmt.Sprintf("TCP port %d", p.Number)
}

// Firewall reads a node's firewall.
func (n *Nodes) Firewall(ctx context.Context, machine string) (firewall Firewall, err error) {
	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		kubeSpan := network.NewLinkStatus(network.NamespaceName, constants.KubeSpanLinkName)
		if err := read(ctx, s, kubeSpan, func(*network.LinkStatus) { firewall.KubeSpan = true }); err != nil {
			return err
		}

		return read(ctx, s, network.NewNfTablesChain(network.NamespaceName, "ingress"), func(r *network.NfTablesChain) { firewall.chain = r.TypedSpec() })
	})

	return firewall, err
}

// Admits reports whether the firewall accepts a new connection from another host to one of the node's own addresses.
func (f Firewall) Admits(source netip.Addr, port Port) bool {
	if f.chain == nil {
		return true
	}

	for _, rule := range f.chain.Rules {
		// Talos uses these matches only for trusted links, existing connections, and traffic within the pod network.
		otherTraffic := rule.MatchIIfName != nil || rule.MatchConntrackState != nil || rule.MatchDestinationAddress != nil

		if !otherTraffic && rule.Verdict != nil && matchesAddress(rule.MatchSourceAddress, source) && matchesPort(rule.MatchLayer4, port) {
			return *rule.Verdict == nethelpers.VerdictAccept
		}
	}

	return f.chain.Policy == nethelpers.VerdictAccept
}

func matchesAddress(match *network.NfTablesAddressMatch, address netip.Addr) bool {
	if match == nil {
		return true
	}

	contains := func(subnet netip.Prefix) bool { return subnet.Contains(address) }
	listed := slices.ContainsFunc(match.IncludeSubnets, contains) && !slices.ContainsFunc(match.ExcludeSubnets, contains)

	return listed != match.Invert
}

func matchesPort(match *network.NfTablesLayer4Match, port Port) bool {
	protocol := nethelpers.ProtocolTCP
	if port.UDP {
		protocol = nethelpers.ProtocolUDP
	}

	contains := func(ports network.PortRange) bool {
		return int(ports.Lo) <= port.Number && port.Number <= int(ports.Hi)
	}

	return match == nil || (match.Protocol == protocol && (match.MatchDestinationPort == nil || slices.ContainsFunc(match.MatchDestinationPort.Ranges, contains)))
}
