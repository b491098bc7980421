// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// componentKinds hold an image or a network that only a contract with these documents derives from Machine or Cluster.
var componentKinds = []string{
	k8s.KubeletConfig, k8s.KubeAPIServerConfig, k8s.KubeControllerManagerConfig, k8s.KubeSchedulerConfig, k8s.KubeProxyConfig, k8s.KubeNetworkConfig,
}

// chooseContracts gives as many configs as possible the same contract, so that they can share patches.
func (model *Model) chooseContracts() {
	for remaining := slices.Clone(model.Members); len(remaining) > 0; {
		first := remaining[0]
		first.Contract = first.closestContract(model.Options, first.widestContracts(remaining))

		for _, m := range remaining {
			if m.fits(first.Contract) {
				m.Contract = first.Contract
			}
		}

		remaining = slices.DeleteFunc(remaining, func(m *Member) bool { return !m.Contract.IsZero() })
	}
}

// fits reports whether the node can read a contract, and patches can turn its base config into the node's config.
func (m *Member) fits(contract version.Contract) bool {
	hasComponents := slices.ContainsFunc(m.provider.Documents(), func(d config.Document) bool { return slices.Contains(componentKinds, d.Kind()) })

	if m.talos.Contract().Less(contract) || contract.Machinery().MultidocKubernetesConfigSupported() != hasComponents {
		return false
	}

	// Only some contracts put the cluster's name into a worker's config, and no patch can add or remove it.
	cluster := m.provider.K8sClusterConfig()
	hasName := cluster != nil && cluster.ClusterName() != ""

	return m.ControlPlane || hasComponents || contract.Machinery().ClusterNameForWorkers() == hasName
}

// widestContracts returns, of the contracts that fit the node, those that fit the largest number of others.
func (m *Member) widestContracts(others []*Member) []version.Contract {
	counted := func(contract version.Contract) int {
		return lists.Count(others, func(other *Member) bool { return other.fits(contract) })
	}

	candidates := xslices.Filter(contractsUpTo(m.talos.Contract()), m.fits)
	most := slices.Max(append(xslices.Map(candidates, counted), 0))

	return xslices.Filter(candidates, func(contract version.Contract) bool { return counted(contract) == most })
}

// closestContract returns the candidate that the config was most likely generated with: the one that needs the fewest
// changes. If none converts, it returns the node's newest contract, so that later steps report the errors.
func (m *Member) closestContract(options Options, candidates []version.Contract) version.Contract {
	best := m.talos.Contract()
	fewest := -1

	for _, contract := range candidates {
		result, err := m.convert(options, contract)
		if err != nil {
			continue
		}

		if settings, err := settingsOf(result); err == nil && (fewest < 0 || len(settings) <= fewest) {
			best = contract
			fewest = len(settings)
		}
	}

	return best
}

func contractsUpTo(newest version.Contract) []version.Contract {
	var contracts []version.Contract

	for minor := 0; ; minor++ {
		contract, err := version.ParseContract(fmt.Sprintf("v1.%d", minor))
		if err != nil || newest.Less(contract) {
			return contracts
		}

		contracts = append(contracts, contract)
	}
}
