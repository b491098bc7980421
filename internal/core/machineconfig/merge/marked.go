// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"maps"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// mark identifies a value that came from a Secret, in a field that is not otherwise secret. The place omits list
// indexes, because merging moves elements.
type mark struct{ place, text string }

// marks is the set of a document's marked values. It may be nil.
type marks map[mark]struct{}

// LoadSecret is like Load for a single document, but marks the values at or below the JSON Pointers as secret. They are
// masked wherever the config is displayed.
func LoadSecret(data []byte, pointers []string) (*Patch, error) {
	patch, err := Load(data)
	if err != nil || len(pointers) == 0 {
		return patch, err
	}

	for _, document := range patch.documents {
		if document.doc != nil {
			document.marks = marksOf(document.doc, pointers)
		}
	}

	return patch, nil
}

func marksOf(doc config.Document, pointers []string) marks {
	found := marks{}

	for _, leaf := range LeavesOf(doc) {
		if !leaf.Value.Secret() && WithinAny(leaf.Pointer, pointers) {
			found[mark{placeOf(leaf.Pointer), leaf.Value.Reveal()}] = struct{}{}
		}
	}

	return found
}

// placeOf replaces every list index in a pointer with "*".
func placeOf(pointer string) string {
	tokens := strings.Split(pointer, "/")

	for i, token := range tokens {
		if token != "" && strings.Trim(token, "0123456789") == "" {
			tokens[i] = "*"
		}
	}

	return strings.Join(tokens, "/")
}

func (m marks) has(pointer, text string) bool {
	if len(m) == 0 {
		return false
	}

	_, ok := m[mark{placeOf(pointer), text}]

	return ok
}

// with returns the union of both sets. It modifies neither, because patches are shared between goroutines.
func (m marks) with(more marks) marks {
	if len(more) == 0 {
		return m
	}

	both := make(marks, len(m)+len(more))
	maps.Copy(both, m)
	maps.Copy(both, more)

	return both
}
