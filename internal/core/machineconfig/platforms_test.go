// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// No case has an install disk, and spec.talos has the installer for metal.
func TestConfigForAMetalDiskImageIsValidatedAsTalosDoes(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		contract, provider string
		platform           bootstrapv1.Platform
		running, rejected  bool
	}{
		"Tinkerbell":                  {contract: "v1.13", provider: "TinkerbellCluster", rejected: true},
		"no provider":                 {contract: "v1.12", rejected: true},
		"contract that needs no disk": {contract: "v1.14", provider: "TinkerbellCluster"},
		"node that runs":              {contract: "v1.13", provider: "TinkerbellCluster", running: true},
		"explicit platform":           {contract: "v1.13", platform: bootstrapv1.PlatformCloud},
		"provider of a cloud image":   {contract: "v1.13", provider: "ProxmoxCluster"},
		"unknown provider":            {contract: "v1.13", provider: "OtherCluster"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, in := NewWithT(t), input(t, tc.contract, false)
			if tc.running {
				in = onNode(t, in, in)
			}

			in.Cluster.Spec.InfrastructureRef.Kind, in.TalosConfig.Spec.Platform = tc.provider, tc.platform
			clusterConfig(&in).Spec.Talos.Installer.Platform = "metal"

			if tc.rejected {
				g.Expect(machineconfig.Render(in)).Error().To(MatchError(ofRule("install-disk")))
			} else {
				g.Expect(renderWarnings(t, in)).To(BeEmpty())
			}
		})
	}
}
