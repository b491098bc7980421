// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A Machine keeps the config contract of its first render (status), even if its TalosConfig requests another (spec). A
// MachinePool switches to the requested contract for its new instances. With neither, the cluster's contract v1.12
// applies.
func TestConfigContractIsPinnedForMachinesButNotMachinePools(t *testing.T) {
	tests := map[string]struct {
		kind, spec, status, want string
	}{
		"a Machine":                       {"Machine", "", "v1.13", "v1.13"},
		"a Machine that asks for another": {kind: "Machine", spec: "v1.14", status: "v1.13", want: "v1.13"},
		"a pool":                          {"MachinePool", "", "v1.13", "v1.13"},
		"a pool that asks for another":    {kind: "MachinePool", spec: "v1.14", status: "v1.13", want: "v1.14"},
		"a pool that goes back":           {kind: "MachinePool", spec: "v1.13", status: "v1.14", want: "v1.13"},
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
