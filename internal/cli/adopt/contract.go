// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/version"
)

// chooseContracts gives all configs of one layout the same contract, so that they can share patches.
func (model *Model) chooseContracts() error {
	for _, multidoc := range []bool{false, true} {
		group := slices.DeleteFunc(slices.Clone(model.Members), func(m *Member) bool { return m.hasKubernetesDocuments() != multidoc })
		if len(group) == 0 {
			continue
		}

		oldest := slices.MinFunc(group, func(a, b *Member) int { return a.talos.Compare(b.talos) })

		contract, err := group[0].closestContract(model.Options, oldest.talos)
		if err != nil {
			return err
		}

		for _, m := range group {
			m.Contract = contract
		}
	}

	return nil
}

func (m *Member) hasKubernetesDocuments() bool {
	_, found := merge.Find[*k8s.KubeClusterConfigV1Alpha1](m.provider.Documents())

	return found
}

// closestContract returns the contract that the config was most likely generated with: the one whose defaults need the fewest changes.
func (m *Member) closestContract(options Options, talos version.Talos) (version.Contract, error) {
	var (
		best   version.Contract
		fewest int
	)

	problem := m.errorf("the config has a layout that Talos %s cannot read: correct --talos-version", talos)

	for _, contract := range contractsUpTo(talos.Contract()) {
		if contract.Machinery().MultidocKubernetesConfigSupported() != m.hasKubernetesDocuments() {
			continue
		}

		result, err := m.convert(options, contract)
		if err != nil {
			problem = err

			continue
		}

		if settings, err := settingsOf(result); err == nil && (best.IsZero() || len(settings) <= fewest) {
			best, fewest = contract, len(settings)
		}
	}

	if best.IsZero() {
		return best, problem
	}

	return best, nil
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
