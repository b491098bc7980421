// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"net"
	"net/netip"

	"github.com/cosi-project/runtime/pkg/resource"
	networkconfig "github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

// linkName is the machine's only network interface beside the loopback one.
const linkName = "eth0"

// networkResources returns the machine's hostname, addresses and links, which also exist in maintenance mode.
func (b *boot) networkResources() []resource.Resource {
	n := b.node
	hostname := network.NewHostnameStatus(network.NamespaceName, network.HostnameID)
	hostname.TypedSpec().Hostname = n.Name()
	if c := b.config(); c != nil {
		hostname.TypedSpec().Hostname = c.hostname(n)
	}
	link := network.NewLinkStatus(network.NamespaceName, linkName)
	link.TypedSpec().Index = 2
	link.TypedSpec().Type = nethelpers.LinkEther
	link.TypedSpec().MTU = 1500
	link.TypedSpec().LinkState = true
	link.TypedSpec().OperationalState = nethelpers.OperStateUp
	link.TypedSpec().HardwareAddr = n.hardwareAddress()
	link.TypedSpec().PermanentAddr = n.hardwareAddress()
	if c := b.config(); c != nil {
		link.TypedSpec().Alias = c.aliasOf(link)
	}
	all := []resource.Resource{hostname, link}

	prefix := netip.PrefixFrom(n.ip(), 8)
	address := network.NewAddressStatus(network.NamespaceName, linkName+"/"+prefix.String())
	address.TypedSpec().Address = prefix
	address.TypedSpec().LinkName = linkName
	address.TypedSpec().LinkIndex = 2
	address.TypedSpec().Family = nethelpers.FamilyInet4
	all = append(all, address)
	outsideKubernetes := network.FilteredNodeAddressID(network.NodeAddressRoutedID, k8s.NodeAddressFilterNoK8s)
	for _, id := range []string{network.NodeAddressDefaultID, network.NodeAddressCurrentID, network.NodeAddressRoutedID, outsideKubernetes} {
		node := network.NewNodeAddress(network.NamespaceName, id)
		node.TypedSpec().Addresses = []netip.Prefix{prefix}
		all = append(all, node)
	}
	return all
}

// hardwareAddress is derived from the IP address, so that it is unique and stable.
func (n *Node) hardwareAddress() nethelpers.HardwareAddr {
	return append(nethelpers.HardwareAddr{0x52, 0x54}, n.ip().AsSlice()...)
}

// probeResources returns the results of the config's TCP probes. Source: Talos, controllers/network/probe.go.
func (b *boot) probeResources(c *nodeConfig) (all []resource.Resource) {
	for _, document := range c.Documents() {
		probe, isProbe := document.(*networkconfig.TCPProbeConfigV1Alpha1)
		if !isProbe {
			continue
		}

		host, _, _ := net.SplitHostPort(probe.TCPEndpoint)
		status := network.NewProbeStatus(network.NamespaceName, "tcp:"+probe.TCPEndpoint)
		status.TypedSpec().Success = true

		if err := b.node.dial(c, host); err != nil && probe.ProbeFailureThreshold > 1 { // the simulation never reaches a threshold
			continue
		} else if err != nil {
			*status.TypedSpec() = network.ProbeStatusSpec{LastError: err.Error()}
		}

		all = append(all, status)
	}

	return all
}
