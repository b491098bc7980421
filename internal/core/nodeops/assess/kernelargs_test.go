// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// New kernel arguments need a reinstall, which is pointless if the node would ignore them. Such an edit is blocked with
// a problem, or gets a remark if the node may need the reinstall anyway. running sets up the node, and edit is the
// user's change. By default, the node has GRUB and contract v1.13, with which GRUB takes the arguments of the image.
func TestNodeIsNotReinstalledOnlyForKernelArgumentsThatItIgnores(t *testing.T) {
	type changes = []func(*assess.Subject)

	oldBundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_11, secrets.WithECDSAServiceAccountKey()))

	oldContract := func(s *assess.Subject) {
		s.Input.Contract = must(version.ParseContract("v1.11"))
		s.Input.Bundle = oldBundle
	}
	cloudImage := func(s *assess.Subject) {
		s.Input.TalosConfig.Spec.Install = bootstrapv1.InstallSpec{}
		s.Input.ClusterConfig.Spec.Talos.Installer.Platform = "nocloud"
		s.Node.Platform = "nocloud"
	}
	withExtension := func(s *assess.Subject) {
		s.Input.ClusterConfig.Spec.Talos.Schematic.Extensions = []string{"siderolabs/i915"}
	}
	booted := func(s *assess.Subject) {
		content := &s.Input.ClusterConfig.Spec.Talos.Schematic
		s.Node.Schematic = schematic.ID(content)
		s.Node.SchematicYAML = string(schematic.Canonical(content))
	}
	inSchematic := func(s *assess.Subject) {
		s.Input.ClusterConfig.Spec.Talos.Schematic.ExtraKernelArgs = []string{"intel_iommu=on"}
	}
	inPatch := patch("{kind: Config, config: {machine: {install: {extraKernelArgs: [intel_iommu=on]}}}}")
	fromImage := patch("{kind: Config, config: {machine: {install: {grubUseUKICmdline: true}}}}")
	onUKI := func(s *assess.Subject) { s.Node.UKI = true }
	fromFiles := func(s *assess.Subject) { s.FromFiles = true }

	const remedy = "set machine.install.grubUseUKICmdline to true"

	for name, test := range map[string]struct {
		running, edit   changes
		reboots         bool
		problem, remark string
	}{
		"schematic":                           {edit: changes{inSchematic}, reboots: true},
		"schematic, old contract":             {running: changes{oldContract}, edit: changes{inSchematic}, problem: remedy},
		"schematic, arguments in the config":  {running: changes{addKernelArgs, withExtension, booted}, edit: changes{inSchematic}, problem: remedy},
		"schematic, old contract, UKI":        {running: changes{oldContract, onUKI}, edit: changes{inSchematic}, reboots: true},
		"schematic and the remedy":            {running: changes{oldContract}, edit: changes{inSchematic, fromImage}, reboots: true},
		"schematic and a new extension":       {running: changes{oldContract}, edit: changes{inSchematic, withExtension}, reboots: true, remark: remedy},
		"schematic and a new version":         {running: changes{oldContract}, edit: changes{inSchematic, raiseTalos}, reboots: true, remark: remedy},
		"schematic, unknown boot loader":      {running: changes{oldContract, fromFiles}, edit: changes{inSchematic}, reboots: true, remark: remedy},
		"patch, old contract":                 {running: changes{oldContract}, edit: changes{inPatch}, reboots: true},
		"patch, cloud image":                  {running: changes{cloudImage}, edit: changes{inPatch}, problem: "extraKernelArgs of the schematic"},
		"patch that never had an effect goes": {running: changes{cloudImage, inPatch}, edit: changes{func(s *assess.Subject) { s.Input.Patches = nil }}},
	} {
		t.Run(name, func(t *testing.T) {
			s := upToDate(bundle)
			for _, change := range test.running {
				change(s)
			}

			s.Node.Active = must(machineconfig.Render(s.Input)).Bytes
			s.Node.Persistent = nil

			for _, change := range test.edit {
				change(s)
			}

			got := assess.Assess(*s)
			forecast := assess.ForecastOf(*s)
			check.Equal(t, test.reboots, forecast.Reboot)
			check.Equal(t, test.problem != "", got.Problem.Blocks())
			check.Contains(t, got.Problem.Message, test.problem)
			check.Equal(t, test.remark != "", strings.Contains(strings.Join(forecast.Remarks, "\n"), remedy))

			if !test.reboots {
				check.Equal(t, "", got.Work.Installer)
			}
		})
	}
}
