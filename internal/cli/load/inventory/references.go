// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// missingReference is a reference from a patch document to an object that is not in the input.
type missingReference struct {
	object     machineconfig.ObjectKey
	key, field string

	source machineconfig.Source

	// digest identifies the content of the document.
	digest string
}

// renderWithPlaceholders renders with placeholders for missing objects, and retries without the documents that fail.
func (r *Renderer) renderWithPlaceholders(render func(machineconfig.Input) (machineconfig.Config, error), input machineconfig.Input, refs []missingReference, result *Result) error {
	var omitted []machineconfig.ObjectKey

	if !r.Placeholders {
		omitted = objectsOf(refs)
	}

	for {
		result.Input = withoutDocumentsUsing(input, omitted)

		var err error

		result.Config, err = render(result.Input)
		filled := slices.DeleteFunc(slices.Clone(refs), func(each missingReference) bool { return slices.Contains(omitted, each.object) })

		suspects := failingReferences(filled, result.Warnings, err)
		if len(suspects) == 0 {
			r.recordMissing(input.Cluster.Namespace, refs, omitted, result)

			return err
		}

		omitted = append(omitted, objectsOf(suspects)...)
	}
}

// resolve looks up the referenced Secrets and ConfigMaps. With AllowMissing, it substitutes the missing ones. It
// records those of the TalosClusterConfig in result, and returns the patches' references to missing objects.
func (r *Renderer) resolve(observed inputs.Observed, bundle *bundle, result *Result) (machineconfig.Input, []missingReference, error) {
	namespace := observed.Cluster.Namespace
	config := observed.ClusterConfig

	if config != nil && config.Spec.SecretsRef != nil && userSecret(r.set, config) == nil {
		key := machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: config.Spec.SecretsRef.Name}
		result.Unread = append(result.Unread, r.unreadObject(namespace, key))
	}

	missing := map[machineconfig.ObjectKey]bool{}

	input, err := observed.Resolve(func(key machineconfig.ObjectKey) (machineconfig.Object, bool, error) {
		if value, ok := content(r.set, namespace, key); ok || !r.AllowMissing {
			return value, ok, nil
		}

		missing[key] = true

		if value, ok := content(r.counterpart, namespace, key); ok {
			return value, true, nil
		}

		return placeholder(key, observed, bundle), true, nil
	})

	for _, name := range machineconfig.SecretNames(config) {
		if key := (machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name}); missing[key] {
			result.Unread = append(result.Unread, r.unreadObject(namespace, key))
			result.Missing = append(result.Missing, MissingInput{
				Ref:     manifest.Ref{Kind: machineconfig.KindTalosClusterConfig, Namespace: namespace, Name: config.Name},
				Field:   "spec",
				Object:  key,
				Message: fmt.Sprintf("refers to Secret %q, which is not in the input: its keys are not checked", name),
			})
		}
	}

	absent := xslices.Filter(machineconfig.ReferencedObjects(input), func(key machineconfig.ObjectKey) bool { return missing[key] })
	refs := xslices.FlatMap(absent, func(key machineconfig.ObjectKey) []missingReference { return referencesTo(key, observed) })

	return input, refs, err
}

func content(set *manifest.Set, namespace string, object machineconfig.ObjectKey) (machineconfig.Object, bool) {
	switch {
	case set == nil:
	case object.Kind == machineconfig.KindSecret:
		if secret := manifest.Find(set.Secrets, namespace, object.Name); secret != nil {
			return machineconfig.SecretObject(secret), true
		}
	default:
		if configMap := manifest.Find(set.ConfigMaps, namespace, object.Name); configMap != nil {
			return machineconfig.ConfigMapObject(configMap), true
		}
	}

	return machineconfig.Object{}, false
}

func referencesTo(object machineconfig.ObjectKey, observed inputs.Observed) []missingReference {
	var refs []missingReference

	patches, _ := observed.Applied() // The render reports a selection error.

	for _, patch := range patches {
		spec := &patch.Object().Spec

		for i := range spec.Documents {
			for _, reference := range spec.Documents[i].References() {
				if reference.Source.Kind != object.Kind || reference.Source.Name != object.Name {
					continue
				}

				encoded, _ := json.Marshal(&spec.Documents[i]) // API types always encode.
				source := machineconfig.Source{Kind: machineconfig.KindTalosConfigPatch, Name: patch.Object().Name, Path: fmt.Sprintf("spec.documents[%d]", i)}
				refs = append(refs, missingReference{object, reference.Source.Key, reference.Field, source, digestOf(string(encoded))})
			}
		}
	}

	return refs
}

// failingReferences returns the references whose placeholders may have caused a finding, or all if an error names none.
func failingReferences(filled []missingReference, warnings []string, err error) []missingReference {
	suspects := xslices.Filter(filled, func(each missingReference) bool {
		failed := slices.ContainsFunc(machineconfig.Errors(err), func(fault *machineconfig.Error) bool {
			return fault.Source.Kind == each.source.Kind && fault.Source.Name == each.source.Name && fault.Source.Path == each.source.Path
		})
		warned := slices.ContainsFunc(warnings, func(warning string) bool {
			return strings.Contains(warning, " "+each.source.Name+" "+each.source.Path) && strings.Contains(warning, each.field)
		})

		return failed || warned
	})

	if err != nil && len(suspects) == 0 {
		return filled
	}

	return suspects
}

func objectsOf(refs []missingReference) []machineconfig.ObjectKey {
	return xslices.Map(refs, func(each missingReference) machineconfig.ObjectKey { return each.object })
}

func withoutDocumentsUsing(input machineconfig.Input, objects []machineconfig.ObjectKey) machineconfig.Input {
	if len(objects) > 0 {
		input.Patches = slices.Clone(input.Patches)
		for i, patch := range input.Patches {
			input.Patches[i], _ = patch.Without(objects...)
		}
	}

	return input
}

// withoutAwaited omits the documents whose values a machine gets only in a management cluster.
func withoutAwaited(input machineconfig.Input, result *Result) machineconfig.Input {
	input, awaited := machineconfig.WithoutAwaited(input)

	for _, each := range awaited {
		patch := each.Patch.Object()
		encoded, _ := json.Marshal(&patch.Spec.Documents[each.Document]) // API types always encode.

		result.Awaited = append(result.Awaited, digestOf(string(encoded)))
		result.Missing = append(result.Missing, MissingInput{
			Ref:     manifest.RefTo(machineconfig.KindTalosConfigPatch, patch),
			Field:   fmt.Sprintf("spec.documents[%d]", each.Document),
			Message: fmt.Sprintf("uses the value %s, which is not assigned yet: the document is checked only by itself", each.Value),
		})
	}

	return input
}

// recordMissing lists the references to missing objects in result, and whether their documents had to be omitted.
func (r *Renderer) recordMissing(namespace string, refs []missingReference, omitted []machineconfig.ObjectKey, result *Result) {
	for _, each := range refs {
		unchecked := "its values are not checked"
		result.Unread = append(result.Unread, r.unreadObject(namespace, each.object))

		omitsDocument := func(other missingReference) bool {
			return other.source == each.source && slices.Contains(omitted, other.object)
		}
		if slices.ContainsFunc(refs, omitsDocument) {
			result.Omitted = each.object
			unchecked = "the document is not checked"
			result.Unread = append(result.Unread, each.digest)
		}

		result.Missing = append(result.Missing, MissingInput{
			Ref:     manifest.Ref{Kind: each.source.Kind, Namespace: namespace, Name: each.source.Name},
			Field:   each.source.Path,
			Object:  each.object,
			Message: fmt.Sprintf("refers to %s %q, which is not in the input: %s", each.object.Kind, each.object.Name, unchecked),
		})
	}

	slices.Sort(result.Unread)
	result.Unread = slices.Compact(result.Unread)
	result.Missing = slices.Compact(result.Missing)
}

func (r *Renderer) unreadObject(namespace string, object machineconfig.ObjectKey) string {
	ref := manifest.Ref{Kind: object.Kind, Namespace: namespace, Name: object.Name}

	return ref.String() + " " + r.set.Ciphertext(ref)
}
