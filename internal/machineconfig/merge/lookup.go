// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"
	"slices"
	"strings"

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

// Legacy returns the legacy document's parts, never nil.
func Legacy(documents []config.Document) (*v1alpha1.MachineConfig, *v1alpha1.ClusterConfig) {
	machine, cluster := &v1alpha1.MachineConfig{}, &v1alpha1.ClusterConfig{}

	if document, ok := Find[*v1alpha1.Config](documents); ok {
		if document.MachineConfig != nil {
			machine = document.MachineConfig
		}

		if document.ClusterConfig != nil {
			cluster = document.ClusterConfig
		}
	}

	return machine, cluster
}

// WithinAny reports whether a JSON Pointer is at or below one of the ancestors.
func WithinAny(pointer string, ancestors []string) bool {
	return slices.ContainsFunc(ancestors, func(ancestor string) bool { return Within(pointer, ancestor) })
}

// Within reports whether a JSON Pointer is at or below the ancestor.
func Within(pointer, ancestor string) bool {
	return pointer == ancestor || strings.HasPrefix(pointer, ancestor+"/")
}

// FieldPointer converts a field path such as "jwt[0].issuer.url" to a JSON Pointer. Bracketed keys may contain dots.
func FieldPointer(path string) string {
	if path == "" || path == "<nil>" {
		return ""
	}

	var b strings.Builder

	for path != "" {
		end := strings.IndexAny(path, ".[")

		switch {
		case path[0] == '[':
			key, rest, _ := strings.Cut(path[1:], "]")
			b.WriteString("/" + EscapePointer(key))
			path = strings.TrimPrefix(rest, ".")
		case end < 0:
			b.WriteString("/" + EscapePointer(path))
			path = ""
		default:
			b.WriteString("/" + EscapePointer(path[:end]))
			path = strings.TrimPrefix(path[end:], ".")
		}
	}

	return b.String()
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
