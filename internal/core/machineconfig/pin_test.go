// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A Machine keeps the Talos config contract of its first render. A MachinePool uses the requested contract for its new instances.
func TestConfigContractIsPinnedForMachinesButNotMachinePools(t *testing.T) {
	tests := map[string]struct {
		kind, spec, status, want string
	}{
		"a Machine":                       {"Machine", "", "v1.13", "v1.13"},
		"a Machine that asks for another": {"Machine", "v1.14", "v1.13", "v1.13"},
		"a pool":                          {"MachinePool", "", "v1.13", "v1.13"},
		"a pool that asks for another":    {"MachinePool", "v1.14", "v1.13", "v1.14"},
		"a pool that goes back":           {"MachinePool", "v1.13", "v1.14", "v1.13"},
		"a new pool":                      {"MachinePool", "", "", "v1.12"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			config := &bootstrapv1.TalosConfig{}
			config.Spec.ConfigContract = test.spec
			config.Status.ConfigContract = test.status

			contract, err := machineconfig.SelectContract(config, nil, machineconfig.Pins{
				Machine: machineconfig.MachinePin(config, machineconfig.Machine{Kind: test.kind}), Cluster: "v1.12",
			})
			check.NoError(t, err)

			check.Equal(t, test.want, contract.String())
		})
	}
}
