// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// noteOverriddenEdits names the new values of a patch that never reach the machine, because a later patch has others.
func (m *MachineDiff) noteOverriddenEdits(before, after *machineconfig.Provenance) {
	type override struct{ patch, by string }

	var overrides []override

	fields := map[override][]string{}

	for _, leaf := range after.Leaves {
		for _, covered := range leaf.Covered {
			each := override{covered.Source.Name, leaf.SetBy.Name}
			isLost := covered.Source.Kind == machineconfig.KindTalosConfigPatch && covered.Value.Reveal() != leaf.Value.Reveal()

			if !isLost || hasSetting(before, leaf, covered) {
				continue
			}

			if fields[each] == nil {
				overrides = append(overrides, each)
			}

			fields[each] = append(fields[each], leaf.Document+":"+leaf.Path)
		}
	}

	for _, each := range overrides {
		m.Notes = append(m.Notes, fmt.Sprintf("TalosConfigPatch %s has no effect at %s, because TalosConfigPatch %s overrides it: "+
			"change the value there, or use a later layer or priority", each.patch, prose.InLine(prose.Names(fields[each])), each.by))
	}
}

// hasSetting reports whether provenance has setting, with the same source and value, at the field of the leaf at.
func hasSetting(provenance *machineconfig.Provenance, at machineconfig.Leaf, setting machineconfig.Setting) bool {
	same := func(other machineconfig.Setting) bool {
		return other.Source.Name == setting.Source.Name && other.Value.Reveal() == setting.Value.Reveal()
	}

	return slices.ContainsFunc(provenance.Leaves, func(leaf machineconfig.Leaf) bool {
		settings := append([]machineconfig.Setting{{Source: leaf.SetBy, Value: leaf.Value}}, leaf.Covered...)

		return leaf.Document == at.Document && leaf.Path == at.Path && slices.ContainsFunc(settings, same)
	})
}
