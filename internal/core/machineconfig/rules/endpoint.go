// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// HoldsVIP reports whether the endpoint's host is a virtual IP that Talos manages in the config.
func HoldsVIP(documents []config.Document, endpoint clusterv1.APIEndpoint) bool {
	host, ok := hostIP(endpoint)

	return ok && slices.Contains(virtualIPs(documents), host)
}

func hostIP(endpoint clusterv1.APIEndpoint) (netip.Addr, bool) {
	host, err := netip.ParseAddr(strings.Trim(endpoint.Host, "[]"))

	return host, err == nil
}

func virtualIPs(documents []config.Document) []netip.Addr {
	addresses := xslices.Map(merge.FindAll[config.NetworkVirtualIPConfig](documents), config.NetworkVirtualIPConfig.VIP)

	for _, device := range legacyDevices(documents) {
		addresses = append(addresses, parseAddresses(orEmpty(device.DeviceVIPConfig).SharedIP)...)

		for _, vlan := range device.DeviceVlans {
			addresses = append(addresses, parseAddresses(orEmpty(vlan.VlanVIP).SharedIP)...)
		}
	}

	return addresses
}

func staticAddresses(documents []config.Document) []netip.Addr {
	var addresses []netip.Addr

	for _, link := range merge.FindAll[config.NetworkCommonLinkConfig](documents) {
		for _, each := range link.Addresses() {
			addresses = append(addresses, each.Address().Addr())
		}
	}

	for _, device := range legacyDevices(documents) {
		addresses = append(addresses, parseAddresses(device.Addresses()...)...)

		for _, vlan := range device.DeviceVlans {
			addresses = append(addresses, parseAddresses(vlan.Addresses()...)...)
		}
	}

	return addresses
}

func legacyDevices(documents []config.Document) []*v1alpha1.Device {
	machine, _ := merge.Legacy(documents)
	return orEmpty(machine.MachineNetwork).NetworkInterfaces
}

// parseAddresses parses IPs with an optional prefix length. It skips malformed values, which Talos reports.
func parseAddresses(values ...string) []netip.Addr {
	var addresses []netip.Addr

	for _, value := range values {
		host, _, _ := strings.Cut(value, "/")
		if address, err := netip.ParseAddr(host); err == nil {
			addresses = append(addresses, address)
		}
	}

	return addresses
}

// lostVIP returns a finding if the endpoint was a virtual IP of this machine, and no control-plane machine still has
// it. It never applies behind a load balancer or kube-vip, where Talos never had the IP.
func (m *Machine) lostVIP(documents []config.Document) []Finding {
	if !m.ControlPlane || HoldsVIP(documents, m.Endpoint) {
		return nil
	}

	host, isIP := hostIP(m.Endpoint)
	if !isIP {
		return m.lostNamedVIP(documents)
	}

	running := HoldsVIP(m.Running, m.Endpoint)
	if (!running && !m.HadVIP) || slices.Contains(staticAddresses(documents), host) {
		return nil
	}

	if slices.ContainsFunc(m.ControlPlanes(), func(other []config.Document) bool { return HoldsVIP(other, m.Endpoint) }) {
		return nil
	}

	return []Finding{{Enforced: running || m.reviewedOffline(), Err: fmt.Errorf("no control-plane machine is left to hold virtual IP %s, which is the "+
		"Cluster's endpoint: keep it, or allow this rule once something else serves the address", host)}}
}

// lostNamedVIP warns of a lost virtual IP if the endpoint is a DNS name, which may or may not resolve to that IP.
func (m *Machine) lostNamedVIP(documents []config.Document) []Finding {
	var findings []Finding

	for _, vip := range virtualIPs(m.Running) {
		holds := func(other []config.Document) bool { return slices.Contains(virtualIPs(other), vip) }

		if !holds(documents) && !slices.ContainsFunc(m.ControlPlanes(), holds) {
			findings = append(findings, Finding{Err: fmt.Errorf(
				"no control-plane machine is left to hold virtual IP %s: keep it if the Cluster's endpoint %s resolves to it", vip, m.Endpoint.Host)})
		}
	}

	return findings
}

// listenPort returns the API server's port and the field that sets it. The flag secure-port overrides the port setting.
func listenPort(documents []config.Document) (address, int) {
	if at, values := flagOf(documents, apiServerComponent, "secure-port"); len(values) > 0 {
		if port, err := strconv.Atoi(values[len(values)-1]); err == nil {
			return at, port
		}
	}

	if server, ok := merge.Find[*k8s.KubeAPIServerConfigV1Alpha1](documents); ok {
		return address{merge.IDOf(server), "/apiPort"}, APIServerPort(documents)
	}

	return address{legacyID, "/cluster/controlPlane/localAPIServerPort"}, APIServerPort(documents)
}

// servesEndpoint reports whether the endpoint is the node's own address, so that no load balancer translates its port.
func (m *Machine) servesEndpoint(documents []config.Document) bool {
	host, isIP := hostIP(m.Endpoint)

	return isIP && slices.Contains(slices.Concat(virtualIPs(documents), staticAddresses(documents)), host)
}

func (m *Machine) wrongAPIPort(documents []config.Document) []Finding {
	at, port := listenPort(documents)
	if !m.ControlPlane || port == int(m.Endpoint.Port) || !m.servesEndpoint(documents) {
		return nil
	}

	found := at.findingf("the Cluster's endpoint %s is an address of this machine, but the API server does not listen on its port", m.Endpoint)
	found.Advice = fmt.Sprintf("use port %d here, or port %d in the endpoint", m.Endpoint.Port, port)

	return []Finding{found.enforcedIf(true)}
}

// movedAPIPort warns of a new API server port. It is no error, because a load balancer may forward to both ports.
func (m *Machine) movedAPIPort(documents []config.Document) []Finding {
	at, port := listenPort(documents)
	_, running := listenPort(m.Running)

	if !m.ControlPlane || m.Running == nil || port == running || port == int(m.Endpoint.Port) || m.servesEndpoint(documents) {
		return nil
	}

	return []Finding{at.findingf("moves the API server from port %d to %d: first make the Cluster's endpoint %s forward to the new port",
		running, port, m.Endpoint)}
}
