// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// gap is a reference from a patch document to an object that is not in the input.
type gap struct {
	object     machineconfig.ObjectKey
	key, field string

	source machineconfig.Source

	// digest identifies the content of the document.
	digest string
}

// renderWithReferences looks up the Secrets and ConfigMaps that the machine's patches refer to, and renders. With StandIns, a missing
// object gets placeholder values, or its documents are omitted if Talos rejects those.
func (r *Renderer) renderWithReferences(input machineconfig.Input, result *Result) error {
	values, gaps := r.resolve(input)
	input.References = machineconfig.NewReferences(values)

	var omitted []machineconfig.ObjectKey

	if !r.Placeholders {
		omitted = objectsOf(gaps)
	}

	for {
		result.Input = without(input, omitted)

		var err error

		result.Config, err = machineconfig.Render(result.Input)
		filled := slices.DeleteFunc(slices.Clone(gaps), func(each gap) bool { return slices.Contains(omitted, each.object) })

		suspects := suspectsOf(filled, result.Warnings, err)
		if len(suspects) == 0 {
			r.recordGaps(input.Cluster.Namespace, gaps, omitted, result)

			return err
		}

		omitted = append(omitted, objectsOf(suspects)...)
	}
}

// resolve returns the referenced objects. With StandIns, it adds a substitute for each missing one, and returns the references to those.
func (r *Renderer) resolve(input machineconfig.Input) (map[machineconfig.ObjectKey]machineconfig.Object, []gap) {
	namespace, values := input.Cluster.Namespace, map[machineconfig.ObjectKey]machineconfig.Object{}

	var all []gap

	for _, object := range machineconfig.ReferencedObjects(input) {
		if value, ok := content(r.set, namespace, object); ok {
			values[object] = value
		} else if r.StandIns {
			gaps := referencesTo(object, input)
			all = append(all, gaps...)

			if values[object], ok = content(r.counterpart, namespace, object); !ok {
				values[object] = placeholderFor(gaps)
			}
		}
	}

	return values, all
}

func referencesTo(object machineconfig.ObjectKey, input machineconfig.Input) []gap {
	var gaps []gap

	patches, _ := machineconfig.SelectPatches(input) // The render reports a selection error.

	for _, patch := range patches {
		spec := &patch.Object().Spec

		for i := range spec.Documents {
			for _, reference := range spec.Documents[i].References() {
				if reference.Source.Kind != object.Kind || reference.Source.Name != object.Name {
					continue
				}

				encoded, _ := json.Marshal(&spec.Documents[i]) // API types always encode.
				source := machineconfig.Source{Kind: machineconfig.KindTalosConfigPatch, Name: patch.Object().Name, Path: fmt.Sprintf("spec.documents[%d]", i)}
				gaps = append(gaps, gap{object, reference.Source.Key, reference.Field, source, digestOf(string(encoded))})
			}
		}
	}

	return gaps
}

// placeholderFor derives each value from its reference, so that another reference shows as a change. The values are valid as passphrases,
// tokens and WireGuard keys.
func placeholderFor(gaps []gap) machineconfig.Object {
	data := map[string][]byte{}
	for _, each := range gaps {
		data[each.key] = fmt.Appendf(nil, placeholderForm(each.field), digestOf(each.object.Name+"/"+each.key))
	}

	return machineconfig.SecretObject(&corev1.Secret{Data: data})
}

// placeholderForm keeps manifests and files parsable, so that the rest of their document can be checked.
func placeholderForm(field string) string {
	switch {
	case field == "/manifest", strings.HasPrefix(field, "/cluster/inlineManifests/"):
		return "{apiVersion: v1, kind: ConfigMap, metadata: {name: placeholder, namespace: default}, data: {digest: %q}}\n"
	case strings.HasPrefix(field, "/machine/files/"):
		return "# %s\n"
	default:
		return "%s"
	}
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))

	return base64.StdEncoding.EncodeToString(sum[:])
}

// suspectsOf returns the references whose placeholders may have caused a warning or an error. If an error names none, all are suspects.
func suspectsOf(filled []gap, warnings []string, err error) []gap {
	suspects := slices.DeleteFunc(slices.Clone(filled), func(each gap) bool {
		failed := slices.ContainsFunc(machineconfig.Errors(err), func(fault *machineconfig.Error) bool {
			return fault.Source.Kind == each.source.Kind && fault.Source.Name == each.source.Name && fault.Source.Path == each.source.Path
		})
		warned := slices.ContainsFunc(warnings, func(warning string) bool {
			return strings.Contains(warning, " "+each.source.Name+" "+each.source.Path) && strings.Contains(warning, each.field)
		})

		return !failed && !warned
	})

	if err != nil && len(suspects) == 0 {
		return filled
	}

	return suspects
}

func objectsOf(gaps []gap) []machineconfig.ObjectKey {
	objects := make([]machineconfig.ObjectKey, len(gaps))
	for i, each := range gaps {
		objects[i] = each.object
	}

	return objects
}

// without omits the documents that refer to any of the objects.
func without(input machineconfig.Input, objects []machineconfig.ObjectKey) machineconfig.Input {
	if len(objects) > 0 {
		input.Patches = slices.Clone(input.Patches)
		for i, patch := range input.Patches {
			input.Patches[i], _ = patch.Without(objects...)
		}
	}

	return input
}

func (r *Renderer) recordGaps(namespace string, gaps []gap, omitted []machineconfig.ObjectKey, result *Result) {
	for _, each := range gaps {
		unchecked := "its values are not checked"
		result.Unread = append(result.Unread, r.unreadObject(namespace, each.object))

		if slices.ContainsFunc(gaps, func(other gap) bool { return other.source == each.source && slices.Contains(omitted, other.object) }) {
			result.Omitted = each.object
			unchecked = "the document is not checked"
			result.Unread = append(result.Unread, each.digest)
		}

		result.StandIns = append(result.StandIns, StandIn{
			Ref:     manifest.Ref{Kind: each.source.Kind, Namespace: namespace, Name: each.source.Name},
			Field:   each.source.Path,
			Message: fmt.Sprintf("refers to %s %q, which is not in the input: %s", each.object.Kind, each.object.Name, unchecked),
		})
	}

	slices.Sort(result.Unread)
	result.Unread, result.StandIns = slices.Compact(result.Unread), slices.Compact(result.StandIns)
}

func (r *Renderer) unreadObject(namespace string, object machineconfig.ObjectKey) string {
	ref := manifest.Ref{Kind: object.Kind, Namespace: namespace, Name: object.Name}

	return ref.String() + " " + r.set.Ciphertext(ref)
}
