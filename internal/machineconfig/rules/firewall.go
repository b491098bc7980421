// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
)

// closedPorts finds required ports that the ingress firewall blocks entirely. It does not check source subnets, which depend
// on the network.
func (m *Machine) closedPorts(documents []config.Document) []Finding {
	firewall, ok := merge.Find[*network.DefaultActionConfigV1Alpha1](documents)
	if !ok || firewall.Ingress != nethelpers.DefaultActionBlock {
		return nil
	}

	type use struct {
		port uint16
		what string
	}

	needed := []use{{constants.ApidPort, "the Talos API, without which the machine can neither be upgraded nor repaired"}, {constants.KubeletPort, "the kubelet"}}

	if m.ControlPlane {
		needed = append(needed,
			use{uint16(APIServerPort(documents)), "the API server"}, //nolint:gosec // a port
			use{constants.TrustdPort, "trustd, which issues worker certificates"},
			use{constants.EtcdClientPort, "etcd"}, use{constants.EtcdPeerPort, "etcd peers"},
		)
	}

	var closed []string

	for _, each := range needed {
		if !opens(documents, each.port) {
			closed = append(closed, fmt.Sprintf("%d (%s)", each.port, each.what))
		}
	}

	if len(closed) == 0 {
		return nil
	}

	return []Finding{findingf(merge.IDOf(firewall), "/ingress", "blocks traffic, and no NetworkRuleConfig opens TCP port %s", strings.Join(closed, ", "))}
}

func opens(documents []config.Document, port uint16) bool {
	return slices.ContainsFunc(documents, func(document config.Document) bool {
		rule, ok := document.(*network.RuleConfigV1Alpha1)

		return ok && rule.PortSelector.Protocol == nethelpers.ProtocolTCP && len(rule.Ingress) > 0 &&
			slices.ContainsFunc(rule.PortSelector.Ports, func(ports network.PortRange) bool { return ports.Lo <= port && port <= ports.Hi })
	})
}
