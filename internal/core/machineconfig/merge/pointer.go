// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// JoinPointer returns the JSON Pointer of unescaped tokens.
func JoinPointer(tokens []string) string {
	var b strings.Builder
	for _, token := range tokens {
		b.WriteString("/" + jsonpointer.Escape(token))
	}

	return b.String()
}

// PointerTokens returns the unescaped tokens of a JSON Pointer, or nil for "".
func PointerTokens(pointer string) []string {
	if pointer == "" {
		return nil
	}

	return xslices.Map(strings.Split(strings.TrimPrefix(pointer, "/"), "/"), jsonpointer.Unescape)
}

// splitPointer is PointerTokens for user input.
func splitPointer(pointer string) ([]string, error) {
	if pointer != "" && pointer[0] != '/' {
		return nil, errors.New("a path begins with /, such as /provisioning/minSize (JSON pointer)")
	}

	return PointerTokens(pointer), nil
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
	if path == "<nil>" { // Kubernetes prints an empty field.Path this way.
		return ""
	}

	return JoinPointer(yamlsyntax.PathTokens(path))
}
