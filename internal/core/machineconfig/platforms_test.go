// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"cmp"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Before contract v1.14, Talos rejects a config without an install disk on the metal platform. Ichor must reject it too
// for a new machine whose provider implies that platform. No case has an install disk, and the installer is for metal
// by default. provider and machine are the kinds of the infrastructure objects.
func TestConfigForAMetalDiskImageIsValidatedAsTalosDoes(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		contract, provider, machine, installer string
		platform                               bootstrapv1.Platform
		running, rejected                      bool
	}{
		"Tinkerbell":                  {contract: "v1.13", provider: "TinkerbellCluster", rejected: true},
		"only its machines":           {contract: "v1.12", machine: "TinkerbellMachine", rejected: true},
		"image of another platform":   {contract: "v1.13", provider: "TinkerbellCluster", installer: "nocloud"},
		"other machines":              {contract: "v1.12", machine: "Metal3Machine"},
		"no provider":                 {contract: "v1.12", rejected: true},
		"contract that needs no disk": {contract: "v1.14", provider: "TinkerbellCluster"},
		"node that runs":              {contract: "v1.13", provider: "TinkerbellCluster", running: true},
		"explicit platform":           {contract: "v1.13", platform: bootstrapv1.PlatformCloud},
		"provider of a cloud image":   {contract: "v1.13", provider: "ProxmoxCluster"},
		"unknown provider":            {contract: "v1.13", provider: "OtherCluster"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			in := input(t, tc.contract, asWorker)
			if tc.running {
				in = onNode(t, in, in)
			}

			in.Cluster.Spec.InfrastructureRef.Kind = tc.provider
			in.TalosConfig.Spec.Platform = tc.platform
			in.Machine.InfrastructureKind = tc.machine
			clusterConfig(&in).Spec.Talos.Installer.Platform = cmp.Or(tc.installer, "metal")

			if tc.rejected {
				g.Expect(machineconfig.Render(in)).Error().To(MatchError(ofRule("install-disk")))
			} else {
				g.Expect(renderWarnings(t, in)).To(BeEmpty())
			}
		})
	}
}

// The render warns if the installer is for another platform than the infrastructure provider's, names an unknown
// platform, or installs a Talos too old for the config contract, here v1.13. A case without a warning must render
// silently.
func TestInstallerMustSuitTheProviderAndTheContract(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ provider, platform, image, warning string }{
		"the provider's platform":  {provider: "ProxmoxCluster", platform: "nocloud"},
		"its second platform":      {provider: "KubevirtCluster", platform: "nocloud"},
		"unknown provider":         {provider: "OtherCluster", platform: "metal"},
		"custom image":             {provider: "ProxmoxCluster", image: "r.example/own:v1.13.2"},
		"metal on Proxmox":         {provider: "ProxmoxCluster", platform: "metal", warning: "use an installer for nocloud"},
		"stock image on vSphere":   {provider: "VSphereCluster", image: "ghcr.io/siderolabs/installer:v1.13.2", warning: "use an installer for vmware"},
		"provider as the platform": {provider: "ProxmoxCluster", platform: "proxmox", warning: "proxmox is not a platform of Talos"},
		"misspelled platform":      {platform: "no-cloud", warning: "installer.platform: no-cloud is not"},
		"unsupported older image":  {image: "ghcr.io/siderolabs/installer:v1.11.5", warning: "cannot read config contract v1.13"},
		"older custom image":       {image: "r.example/own:v1.12.6@sha256:" + schematic("a"), warning: "installs Talos v1.12.6"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.13", asWorker)
			in.Cluster.Spec.InfrastructureRef.Kind = tc.provider
			in.TalosConfig.Spec.Install = bootstrapv1.InstallSpec{Disk: "/dev/sda", Image: tc.image}
			clusterConfig(&in).Spec.Talos = bootstrapv1.TalosSpec{Version: "v1.13.9", Installer: bootstrapv1.InstallerSpec{Platform: tc.platform}}

			checkVerdict(t, in, "installer-image", verdict{warning: tc.warning})
		})
	}
}
