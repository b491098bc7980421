// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Origins returns the objects whose edits make a machine's desired config differ from a previous one. previousInputs is
// the running-inputs annotation of that config.
func Origins(set *manifest.Set, subject *inventory.Subject, previous []byte, previousInputs string) []manifest.Ref {
	subject.Running = previous

	desired, renderErr := renderSide(inventory.NewRenderer(set), configchange.Parser{}, subject)
	before, parseErr := configchange.Parse(previous)

	if renderErr != nil || parseErr != nil {
		return nil
	}

	var inputs []bootstrapv1.RenderedInput

	_ = json.Unmarshal([]byte(previousInputs), &inputs) // An invalid annotation names none.

	refTo := func(kind, name string) manifest.Ref {
		return manifest.Ref{Kind: kind, Namespace: subject.Ref.Namespace, Name: name}
	}

	var origins, edited, untouched []manifest.Ref

	for _, input := range inputs {
		switch ref := refTo(input.Kind, input.Name); {
		case input.Generation == nil: // An edit of this input shows only in the values that it sets.
		case *input.Generation == set.Generation(ref):
			untouched = append(untouched, ref)
		default:
			edited = append(edited, ref)
		}
	}

	for _, change := range configchange.Diff(before, desired.parsed, desired.result.Contract.Talos(), configchange.Node{}).Effective() {
		var found []manifest.Ref

		for _, leaf := range newLeaves(change, before, desired.result.Provenance) {
			for _, object := range desired.result.Provenance.ObjectsBehind(&leaf) {
				isInput := func(input machineconfig.Source) bool { return input.Kind == object.Kind && input.Name == object.Name }
				if ref := refTo(object.Kind, object.Name); slices.ContainsFunc(desired.result.Inputs, isInput) && !slices.Contains(untouched, ref) {
					found = append(found, ref)
				}
			}
		}

		if len(found) == 0 {
			found = edited // An edit or a deletion has removed a value, or uncovered one.
		}

		origins = append(origins, found...)
	}

	slices.SortFunc(origins, func(a, b manifest.Ref) int { return strings.Compare(a.String(), b.String()) })

	return slices.Compact(origins)
}

// newLeaves returns the values at or below the path of a change that the previous config does not have there.
func newLeaves(change configchange.Change, before configchange.Config, provenance *machineconfig.Provenance) []machineconfig.Leaf {
	path := change.String()
	old := before.Value(change)

	return slices.DeleteFunc(slices.Clone(provenance.Leaves), func(leaf machineconfig.Leaf) bool {
		below := leaf.Document == path || strings.HasPrefix(leaf.Document+":"+leaf.Path+"/", path+"/")

		return !below || hasScalar(old, leaf.Value.Reveal())
	})
}

// hasScalar reports whether a decoded YAML value contains text, at any position since an edit can reorder a list.
func hasScalar(value any, text string) bool {
	switch value := value.(type) {
	case map[string]any:
		return hasScalar(slices.Collect(maps.Values(value)), text)
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hasScalar(item, text) })
	default:
		return fmt.Sprint(value) == text
	}
}
