// SPDX-License-Identifier: Apache-2.0

package assess

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/schematic"
)

const argumentsIgnoredByGRUB = "a node that boots with GRUB ignores extraKernelArgs of the schematic with this config; " +
	"set machine.install.grubUseUKICmdline to true in a patch, or move the arguments to machine.install.extraKernelArgs"

// ignoredArguments reports whether the target's schematic changes kernel arguments that the node's boot loader will not use, and whether
// the upgrade changes nothing else. Both are false unless the content of both schematics is known.
func (a *assessor) ignoredArguments(settings machineconfig.Talos, config []byte) (ignored, only bool) {
	desired, err := configchange.Parse(config)
	if err != nil || a.Node.UKI || desired.GRUBUsesImageArgs() {
		return false, false
	}

	if settings.Schematic == nil || settings.SchematicID != a.Target.Schematic {
		return false, false
	}

	booted, known := schematic.Parse(cmp.Or(a.Node.Schematic, machineconfig.VanillaSchematic), a.Node.SchematicYAML)
	if !known || slices.Equal(booted.ExtraKernelArgs, settings.Schematic.ExtraKernelArgs) {
		return false, false
	}

	booted.ExtraKernelArgs = settings.Schematic.ExtraKernelArgs
	hasUnlistedExtensions := a.Node.Schematic == "" && len(a.Node.Extensions) > 0
	sameContent := schematic.ID(&booted) == a.Target.Schematic && !hasUnlistedExtensions

	return true, sameContent && a.Target.Version == a.Node.Version
}
