// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// OldForms returns the sorted legacy settings in a document for which the contract has replacements. It returns nil for
// modern documents.
func OldForms(contract version.Contract, document config.Document) []modern.Setting {
	if merge.IDOf(document).Kind != merge.LegacyKind {
		return nil
	}

	settings, err := toGenericMap(document)
	if err != nil {
		return nil
	}

	present := xslices.Filter(modern.Settings(), func(row modern.Setting) bool {
		return !contract.Less(row.Since) && isSet(settings, row.Pointer)
	})

	forms := deepest(present)
	slices.SortStableFunc(forms, func(a, b modern.Setting) int { return strings.Compare(a.Pointer, b.Pointer) })

	// If several rows match a setting, the first one wins.
	return slices.CompactFunc(forms, func(a, b modern.Setting) bool { return a.Pointer == b.Pointer })
}
