// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"fmt"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// chooseSchematic starts from the schematic that the hosts booted, which may hold their drivers, and adds extensions.
func (c *cluster) chooseSchematic(found []Host) error {
	if err := c.checkImages(found); err != nil {
		return err
	}

	vanilla := schematic.ID(&bootstrapv1.Schematic{})
	first := found[0]
	booted := cmp.Or(first.SchematicID, vanilla)
	parsed, complete := schematic.Parse(booted, first.SchematicYAML)

	other := slices.IndexFunc(found, func(h Host) bool { return cmp.Or(h.SchematicID, vanilla) != booted })

	switch {
	case first.SchematicYAML != "" && !complete && (len(c.Extensions) > 0 || c.Longhorn):
		return fmt.Errorf("the hosts booted schematic %s, which has settings that spec.talos.schematic cannot hold, such as a boolean overlay option: "+
			"add the extensions to it at the Image Factory, boot that image, and run init without --extension and --longhorn", booted)
	case len(c.Extensions) > 0:
		c.Schematic = parsed
		c.Schematic.Extensions = slices.Clone(c.Extensions)
	case other >= 0:
		return fmt.Errorf("hosts %s and %s booted different schematics: list the extensions for all hosts with --extension", first.Address, found[other].Address)
	case complete:
		c.Schematic = parsed
	case c.Longhorn:
		return fmt.Errorf("the hosts booted schematic %s, to which Longhorn's extensions cannot be added: list all extensions with --extension", booted)
	default:
		c.SchematicID = booted
	}

	for _, name := range storage.Extensions() {
		if c.Longhorn && !slices.Contains(c.Schematic.Extensions, name) {
			c.Schematic.Extensions = append(c.Schematic.Extensions, name)
		}
	}

	return nil
}

// checkImages rejects hosts that one installer cannot serve: those whose schematics differ in more than extensions, and
// those whose extensions come from no schematic, unless --extension lists them.
func (c *cluster) checkImages(found []Host) error {
	withoutExtensions := func(h Host) string {
		parsed, _ := schematic.Parse(h.SchematicID, h.SchematicYAML)
		parsed.Extensions = nil

		return schematic.ID(&parsed)
	}

	for _, h := range found {
		switch {
		case withoutExtensions(h) != withoutExtensions(found[0]):
			return fmt.Errorf("hosts %s and %s booted images with different kernel arguments or overlays, which one installer would give to both: "+
				"start with hosts of one kind, and add the others later in a pool of the TalosClusterConfig", found[0].Address, h.Address)
		case h.SchematicID == "" && len(h.Extensions) > 0 && len(c.Extensions) == 0:
			return fmt.Errorf("host %s booted an image that no Image Factory built, and would lose its extensions %s: "+
				"list them with --extension by their full names, such as siderolabs/iscsi-tools", h.Address, prose.Names(h.Extensions))
		}
	}

	return nil
}
