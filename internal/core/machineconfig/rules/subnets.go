// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

var errNoAddress = errors.New("matches no address, because the ! entries exclude everything else: add a subnet in which the machines have addresses")

// everything is the implicit address range of a list that has only exclusions.
var everything = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// emptySubnetFilters finds subnet filters that match no address. etcd or the kubelet would wait for one forever.
func emptySubnetFilters(documents []config.Document) []Finding {
	var findings []Finding

	checkField := func(id merge.ID, field string, networks []string) {
		if excludesEverything(networks) {
			findings = append(findings, Finding{Document: id, Field: field, Err: errNoAddress})
		}
	}

	machine, cluster := merge.Legacy(documents)

	nodeIP := orEmpty(orEmpty(machine.MachineKubelet).KubeletNodeIP)

	checkField(legacyID, "/cluster/etcd/advertisedSubnets", orEmpty(cluster.EtcdConfig).EtcdAdvertisedSubnets)
	checkField(legacyID, "/cluster/etcd/listenSubnets", orEmpty(cluster.EtcdConfig).EtcdListenSubnets)
	checkField(legacyID, "/machine/kubelet/nodeIP/validSubnets", nodeIP.KubeletNodeIPValidSubnets)

	if node, ok := merge.Find[*k8s.KubeNodeConfigV1Alpha1](documents); ok {
		checkField(merge.IDOf(node), "/nodeIP/validSubnets", node.NodeIPConfig.NodeIPValidSubnets)
	}

	return findings
}

// excludesEverything reports whether the exclusions cover every included subnet. Talos rejects malformed entries.
func excludesEverything(networks []string) bool {
	var named, exceptions []netip.Prefix

	for _, each := range networks {
		text, except := strings.CutPrefix(each, "!")

		network, err := netip.ParsePrefix(text)
		if err != nil {
			return false
		}

		if except {
			exceptions = append(exceptions, network.Masked())
		} else {
			named = append(named, network.Masked())
		}
	}

	if len(named) == 0 {
		named = everything
	}

	return !slices.ContainsFunc(named, func(network netip.Prefix) bool { return !isWithin(network, exceptions) })
}
