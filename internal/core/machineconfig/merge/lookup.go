// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

// Find returns the first document of type T.
func Find[T config.Document](documents []config.Document) (T, bool) {
	for _, document := range documents {
		if typed, ok := document.(T); ok {
			return typed, true
		}
	}

	var none T

	return none, false
}

// FindAll returns the documents of type T, which may be an interface.
func FindAll[T any](documents []config.Document) []T {
	var all []T

	for _, document := range documents {
		if typed, ok := document.(T); ok {
			all = append(all, typed)
		}
	}

	return all
}

// Legacy returns the legacy document's parts, never nil.
func Legacy(documents []config.Document) (*v1alpha1.MachineConfig, *v1alpha1.ClusterConfig) {
	document, ok := Find[*v1alpha1.Config](documents)
	if !ok {
		document = &v1alpha1.Config{}
	}

	return orEmpty(document.MachineConfig), orEmpty(document.ClusterConfig)
}

// orEmpty returns section, or a new one if it is nil. cmp.Or would always allocate, and a render calls Legacy often.
func orEmpty[T any](section *T) *T {
	if section == nil {
		return new(T)
	}

	return section
}

// Replaces reports whether a patch replaces the field at the path as a whole instead of merging into it.
func Replaces(document config.Document, path []string) bool {
	p, err := planFor(reflect.TypeOf(document).Elem())
	if err != nil {
		return false
	}

	for _, token := range path {
		if p = p.target(); p.shape == shapeMap || p.shape == shapeList {
			p = p.elem

			continue
		}

		field := p.field(token)
		if field == nil || field.replace {
			return field != nil
		}

		p = field.plan
	}

	return false
}

// HasField reports whether the document's kind has a field at a JSON Pointer. Any path below a free-form value counts.
func HasField(document config.Document, pointer string) bool {
	tokens, err := splitPointer(pointer)
	if err != nil {
		return false
	}

	p, err := planFor(reflect.TypeOf(document).Elem())

	return err == nil && p.descend(tokens) != nil
}

// IsFreeForm reports whether the path is at or below a value that Talos passes on without reading it.
func IsFreeForm(document config.Document, path []string) bool {
	return shapeAt(document, path) == shapeFreeForm
}

// IsMap reports whether the field at the path has keys of the user's choice, such as labels.
func IsMap(document config.Document, path []string) bool { return shapeAt(document, path) == shapeMap }

// shapeAt returns the shape of the field at a path, or shapeScalar if the kind has no such field.
func shapeAt(document config.Document, path []string) shape {
	p, err := planFor(reflect.TypeOf(document).Elem())
	if p = p.descend(path); err != nil || p == nil {
		return shapeScalar
	}

	return p.target().shape
}
