// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// Ports of CNIs that Talos does not define.
const (
	linuxVXLANPort      = 8472
	flannelUDPPort      = 8285
	genevePort          = 6081
	ciliumWireGuardPort = 51871
	bgpPort             = 179
)

type neededPort struct {
	protocol nethelpers.Protocol
	port     int
	user     string

	// certain is false if the traffic may arrive through KubeSpan or from the node itself, and so bypass the firewall.
	certain bool
}

// closedPorts finds required ports that the ingress firewall blocks entirely. It does not check whether the sources are
// the right ones, which depends on the network.
func (m *Machine) closedPorts(documents []config.Document) []Finding {
	firewall, ok := merge.Find[*network.DefaultActionConfigV1Alpha1](documents)
	if !ok || firewall.Ingress != nethelpers.DefaultActionBlock {
		return m.portsClosedByRules(documents)
	}

	var findings []Finding

	manifests := m.manifestConfig(documents)

	for _, each := range m.neededPorts(documents, flannelIn(manifests)) {
		if !opens(documents, each.protocol, each.port) {
			findings = append(findings, each.closedBy(firewall, "open it with a NetworkRuleConfig"))
		}
	}

	if flannelIn(manifests) == nil && !hasKubeSpan(documents) && !opensCNIPort(documents) {
		findings = append(findings, findingf(merge.IDOf(firewall), "/ingress", "blocks the ports that CNIs commonly use between nodes: unless yours "+
			"routes natively, open its port, such as udp %d for Cilium, or udp %d or tcp %d for Calico", linuxVXLANPort, constants.FlannelDefaultBackendPort, bgpPort))
	}

	return findings
}

// portsClosedByRules finds the required ports that are blocked under the default action accept. Each rule then drops
// the sources that it does not list, so traffic passes only if all rules of its port list its source. Source: Talos,
// controllers/network/nftables_chain_config.go.
func (m *Machine) portsClosedByRules(documents []config.Document) []Finding {
	if len(merge.FindAll[*network.RuleConfigV1Alpha1](documents)) == 0 {
		return nil
	}

	var findings []Finding

	for _, each := range m.neededPorts(documents, flannelIn(m.manifestConfig(documents))) {
		passing := everything

		for _, rule := range rulesFor(documents, each.protocol, each.port) {
			if passing = intersection(passing, sourcesOf(rule)); len(passing) == 0 {
				findings = append(findings, each.closedBy(rule, "under the default action accept, each NetworkRuleConfig drops the sources "+
					"that it does not list, so list the allowed subnets in the ingress of every rule for this port"))

				break
			}
		}
	}

	return findings
}

func (p neededPort) closedBy(document config.Document, advice string) Finding {
	found := findingf(merge.IDOf(document), "/ingress", "blocks %s port %d, which %s needs", p.protocol, p.port, p.user)

	return found.withAdvice(advice).enforcedIf(p.certain)
}

func (m *Machine) neededPorts(documents []config.Document, flannel *k8s.KubeFlannelCNIConfigV1Alpha1) []neededPort {
	const tcp, udp = nethelpers.ProtocolTCP, nethelpers.ProtocolUDP

	reachedByPeers := !hasKubeSpan(documents) && !m.SoleMachine
	needed := []neededPort{{tcp, constants.ApidPort, "the Talos API", true}, {tcp, constants.KubeletPort, "the kubelet", reachedByPeers}}

	if m.ControlPlane {
		_, port := listenPort(documents)
		needed = append(needed,
			neededPort{tcp, port, "the API server", true},
			neededPort{tcp, constants.TrustdPort, "trustd", reachedByPeers},
			neededPort{tcp, constants.EtcdClientPort, "etcd", reachedByPeers && !m.SoleControlPlane},
			neededPort{tcp, constants.EtcdPeerPort, "etcd", reachedByPeers && !m.SoleControlPlane},
		)
	}

	if flannel == nil {
		return needed
	}

	// The other backends do not use backendPort.
	if fallback, ok := map[string]int{"vxlan": linuxVXLANPort, "udp": flannelUDPPort}[flannel.FlannelBackendType]; ok {
		needed = append(needed, neededPort{udp, cmp.Or(int(flannel.FlannelBackendPort), fallback), "Flannel", reachedByPeers})
	}

	return needed
}

func opensCNIPort(documents []config.Document) bool {
	tunnels := []int{linuxVXLANPort, constants.FlannelDefaultBackendPort, genevePort, constants.KubeSpanDefaultPort, ciliumWireGuardPort}

	return opens(documents, nethelpers.ProtocolTCP, bgpPort) ||
		slices.ContainsFunc(tunnels, func(port int) bool { return opens(documents, nethelpers.ProtocolUDP, port) })
}

func opens(documents []config.Document, protocol nethelpers.Protocol, port int) bool {
	return slices.ContainsFunc(rulesFor(documents, protocol, port), func(rule *network.RuleConfigV1Alpha1) bool { return len(sourcesOf(rule)) > 0 })
}

func rulesFor(documents []config.Document, protocol nethelpers.Protocol, port int) []*network.RuleConfigV1Alpha1 {
	return xslices.Filter(merge.FindAll[*network.RuleConfigV1Alpha1](documents), func(rule *network.RuleConfigV1Alpha1) bool {
		return rule.PortSelector.Protocol == protocol &&
			slices.ContainsFunc(rule.PortSelector.Ports, func(ports network.PortRange) bool { return int(ports.Lo) <= port && port <= int(ports.Hi) })
	})
}

// sourcesOf returns the subnets of a rule, without those that an exception removes entirely.
func sourcesOf(rule *network.RuleConfigV1Alpha1) []netip.Prefix {
	exceptions := rule.ExceptSubnets()

	return xslices.Filter(rule.Subnets(), func(subnet netip.Prefix) bool { return !isWithin(subnet, exceptions) })
}

// intersection returns the subnets whose addresses are in both lists. Two subnets are always nested or disjoint.
func intersection(a, b []netip.Prefix) []netip.Prefix {
	return slices.Concat(
		xslices.Filter(a, func(subnet netip.Prefix) bool { return isWithin(subnet, b) }),
		xslices.Filter(b, func(subnet netip.Prefix) bool { return isWithin(subnet, a) }),
	)
}

func isWithin(subnet netip.Prefix, others []netip.Prefix) bool {
	return slices.ContainsFunc(others, func(other netip.Prefix) bool { return other.Bits() <= subnet.Bits() && other.Overlaps(subnet) })
}

// flannelIn returns the settings of the Flannel that a control-plane config deploys, or nil.
func flannelIn(documents []config.Document) *k8s.KubeFlannelCNIConfigV1Alpha1 {
	if document, ok := merge.Find[*k8s.KubeFlannelCNIConfigV1Alpha1](documents); ok {
		return document
	}

	_, cluster := merge.Legacy(documents)
	if cluster.ClusterNetwork == nil || cluster.CNI().CNIName != constants.FlannelCNI {
		return nil
	}

	return &k8s.KubeFlannelCNIConfigV1Alpha1{FlannelBackendType: constants.FlannelDefaultBackend, FlannelBackendPort: constants.FlannelDefaultBackendPort}
}

func hasKubeSpan(documents []config.Document) bool {
	if all := merge.FindAll[config.NetworkKubeSpanConfig](documents); len(all) > 0 {
		return all[0].Enabled()
	}

	machine, _ := merge.Legacy(documents)

	return machine.MachineNetwork != nil && machine.MachineNetwork.NetworkKubeSpan != nil && machine.MachineNetwork.NetworkKubeSpan.Enabled()
}
