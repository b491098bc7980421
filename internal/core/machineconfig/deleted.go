// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// warnOfDeletedSettings warns about each document of a patch that loses a value to a deletion in another patch.
func (r *render) warnOfDeletedSettings() {
	edits := r.edits[:r.lastDeletionAfterAnotherPatch()+1]
	if len(edits) == 0 {
		return
	}

	replay := merge.New(r.provider)
	setters := map[address][]Source{}

	for _, each := range edits {
		var reported []Source

		// The same edits have already succeeded once.
		_ = each.apply(replay, func(change merge.Change) {
			at := address{change.ID, change.Pointer}

			switch change.Op {
			case merge.OpSet:
				setters[at] = append(setters[at], each.source)
			case merge.OpMove:
				from := address{change.ID, change.From}
				setters[at] = setters[from]
				delete(setters, from)
			case merge.OpDelete:
				for _, setter := range setters[at] {
					if each.deletesFrom(setter) && !isIdentityField(at.pointer) && !slices.Contains(reported, setter) {
						reported = append(reported, setter)
						r.warn(setter, deletedBy(each.source, at))
					}
				}

				delete(setters, at)
			}
		})
	}
}

// lastDeletionAfterAnotherPatch returns the index of the last deletion that follows another patch's edit, or -1.
func (r *render) lastDeletionAfterAnotherPatch() int {
	for i, each := range slices.Backward(r.edits) {
		losesValues := func(earlier edit) bool { return !earlier.deletes && each.deletesFrom(earlier.source) }

		if each.deletes && slices.ContainsFunc(r.edits[:i], losesValues) {
			return i
		}
	}

	return -1
}

// deletesFrom reports whether the edit is a patch's deletion, and the source is another patch.
func (e edit) deletesFrom(source Source) bool {
	return e.deletes && e.patch != nil && source.Kind == KindTalosConfigPatch && source.Name != e.source.Name
}

func deletedBy(deletion Source, at address) rules.Finding {
	return rules.Finding{Rule: rules.ClearedValue, Document: at.id, Field: at.pointer, Err: fmt.Errorf(
		"has no effect, because TalosConfigPatch %s %s deletes it in the %s layer: narrow that deletion, or move the setting to a later layer or priority",
		deletion.Name, deletion.Path, deletion.Layer)}
}
