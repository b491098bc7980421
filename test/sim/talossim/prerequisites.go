// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/cosi-project/runtime/pkg/resource"
	sideronet "github.com/siderolabs/net"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
)

// prerequisites are what etcd and the kubelet need in order to start. A prerequisite that was met stays met until the
// node reboots, so a config that breaks it does no harm before then. Source: Talos,
// internal/app/machined/pkg/controllers, time/sync.go, k8s/nodeip.go and etcd/spec.go.
type prerequisites struct {
	time, nodeIP, etcdAddress atomic.Bool

	// sysctls is true if the kernel parameters suit the kubelet. It is checked again when the kubelet restarts.
	sysctls atomic.Bool
}

// meetPrerequisites records which start prerequisites of etcd and the kubelet a config meets.
func (b *boot) meetPrerequisites(c *nodeConfig) {
	if c == nil {
		return
	}

	// Source: Talos, internal/app/machined/pkg/controllers/network/timeserver_config.go.
	usesNTS := c.NetworkTimeSyncConfig() == nil && b.image.version.Contract().AtLeast(14)
	blocked := usesNTS && b.node.Faults().NTSBlocked
	responds := func(server string) bool { return !blocked && b.node.dial(c, server) == nil }

	b.met.time.CompareAndSwap(false, c.timeSyncDisabled() || slices.ContainsFunc(c.timeServers(), responds))
	b.met.nodeIP.CompareAndSwap(false, b.node.hasAddressIn(c.nodeIPSubnets()))
	b.met.etcdAddress.CompareAndSwap(false, !c.controlPlane() || b.node.hasAddressIn(c.Cluster().Etcd().AdvertisedSubnets()))
	b.met.sysctls.CompareAndSwap(false, c.wrongSysctl() == "")
}

func (b *boot) timeSynced() bool { return b.met.time.Load() && !b.node.Faults().TimeUnsynced }

// hasAddressIn reports whether the node's address is in one of the subnets. An empty list matches any address.
func (n *Node) hasAddressIn(subnets []string) bool {
	matching, _ := sideronet.FilterIPs([]netip.Addr{n.ip()}, subnets)

	return len(subnets) == 0 || len(matching) > 0
}

func (c *nodeConfig) nodeIPSubnets() []string {
	if settings := c.K8sNodeConfig(); settings != nil && len(settings.NodeIP().ValidSubnets()) > 0 {
		return settings.NodeIP().ValidSubnets()
	}

	return []string{"0.0.0.0/0"}
}

// settingResources returns the resources that expose a config's settings to Talos' controllers.
func (c *nodeConfig) settingResources() []resource.Resource {
	nodeIP := k8s.NewNodeIPConfig(k8s.NamespaceName, k8s.KubeletID)
	nodeIP.TypedSpec().ValidSubnets = c.nodeIPSubnets()

	servers := network.NewTimeServerStatus(network.NamespaceName, network.TimeServerID)
	servers.TypedSpec().NTPServers = c.timeServers()

	all := append(c.firewallResources(), nodeIP, servers)

	if settings := c.K8sKubePrismConfig(); settings != nil {
		prism := k8s.NewKubePrismConfig(k8s.NamespaceName, k8s.KubePrismConfigID)
		prism.TypedSpec().Host = "127.0.0.1"
		prism.TypedSpec().Port = settings.Port()
		all = append(all, prism)
	}

	return all
}
