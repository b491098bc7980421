// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"encoding/json"
	"slices"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Origins returns the objects that make a machine's desired config differ from a previous one. previousInputs is the running-inputs
// annotation of that config.
func Origins(set *manifest.Set, subject *inventory.Subject, previous []byte, previousInputs string) []manifest.Ref {
	subject.Running = previous

	desired, renderErr := renderSide(inventory.NewRenderer(set), subject)
	before, parseErr := configchange.Parse(previous)

	if renderErr != nil || parseErr != nil {
		return nil
	}

	var origins []manifest.Ref

	for _, change := range configchange.Diff(before, desired.parsed, desired.result.Contract.Talos(), configchange.Node{}).Effective() {
		found := settersOf(change, desired.result.Provenance, subject.Ref.Namespace)
		if len(found) == 0 {
			found = editedSince(previousInputs, set, subject.Ref.Namespace) // Nothing sets a value that was removed.
		}

		origins = append(origins, found...)
	}

	slices.SortFunc(origins, func(a, b manifest.Ref) int { return strings.Compare(a.String(), b.String()) })

	return slices.Compact(origins)
}

// settersOf returns the patches that set a value at or below the path of a change.
func settersOf(change configchange.Change, provenance *machineconfig.Provenance, namespace string) []manifest.Ref {
	var setters []manifest.Ref

	path := change.String()

	for _, leaf := range provenance.Leaves {
		changed := leaf.Document == path || strings.HasPrefix(leaf.Document+":"+leaf.Path+"/", path+"/")
		if changed && leaf.SetBy.Kind == machineconfig.KindTalosConfigPatch {
			setters = append(setters, manifest.Ref{Kind: leaf.SetBy.Kind, Namespace: namespace, Name: leaf.SetBy.Name})
		}
	}

	return setters
}

// editedSince returns the inputs that have another generation now, or no longer exist.
func editedSince(recorded string, set *manifest.Set, namespace string) []manifest.Ref {
	var (
		inputs []bootstrapv1.RenderedInput
		edited []manifest.Ref
	)

	_ = json.Unmarshal([]byte(recorded), &inputs) // An invalid annotation names none.

	for _, input := range inputs {
		ref := manifest.Ref{Kind: input.Kind, Namespace: namespace, Name: input.Name}
		if object := set.Object(ref); input.Generation != nil && (object == nil || object.Unstructured().GetGeneration() != *input.Generation) {
			edited = append(edited, ref)
		}
	}

	return edited
}
