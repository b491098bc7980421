// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TooNewError reports that a document kind, field or value requires a newer Talos than the machine runs.
type TooNewError struct {
	// Kind of the document.
	Kind string

	// Field is the field's JSON Pointer. It is empty if the whole kind is unsupported.
	Field string

	// Value describes the unsupported value. It is empty if the whole field is unsupported.
	Value string

	// Since is the contract of the first Talos release that supports it.
	Since Contract

	// Talos is the machine's version.
	Talos Talos
}

// Error names what is too new, the Talos that it needs and the Talos that the machine runs.
func (e *TooNewError) Error() string {
	since := e.Since.String()
	if release, _ := backport(e.Talos, e.Kind, e.Field); !release.IsZero() {
		since = release.String()
	}

	if e.Field == "" {
		return fmt.Sprintf("document kind %s needs Talos %s or newer, and the machine runs %s: remove the document, or upgrade the machine first",
			e.Kind, since, e.Talos)
	}

	if e.Value != "" {
		return fmt.Sprintf("field %s of %s: %s needs Talos %s or newer, and the machine runs %s: set another value, or upgrade the machine first",
			e.Field, e.Kind, e.Value, since, e.Talos)
	}

	return fmt.Sprintf("field %s of %s needs Talos %s or newer, and the machine runs %s: remove the field, or upgrade the machine first",
		e.Field, e.Kind, since, e.Talos)
}

// Kinds lists every document kind of machinery's registry, sorted. The legacy document's is "v1alpha1".
func Kinds() []string { return slices.Sorted(maps.Keys(firstMinorOfKind)) }

// FirstSupported returns the contract of the first supported Talos release that has a field, or the kind if pointer is
// empty or unknown. It returns false for an unknown kind.
func FirstSupported(kind, pointer string) (Contract, bool) {
	minor, known := firstMinorOfKind[kind]
	if !known {
		return Contract{}, false
	}

	for field, since := range firstMinorOfField[kind] {
		if since > minor && contains(field, pointer) {
			minor = since
		}
	}

	return Contract{major: talosMajor, minor: minor}, true
}

// contains reports whether pointer is at or below field, in which "*" matches one segment.
func contains(field, pointer string) bool {
	more := true

	for want := range strings.SplitSeq(field, "/") {
		have, rest, found := strings.Cut(pointer, "/")
		if !more || (want != "*" && want != have) {
			return false
		}

		pointer = rest
		more = found
	}

	return true
}

// CheckDocument checks that a Talos release supports a document kind ("v1alpha1" for the legacy one) and the fields,
// which are JSON Pointers with numeric indexes and imply their ancestors. A node rejects the whole config otherwise,
// which the newer machinery does not detect. The error wraps a *TooNewError for the kind, or for each field in order.
func CheckDocument(talos Talos, kind string, fields ...string) error {
	if talos.IsZero() {
		return errors.New("the machine's Talos version must be known to check documents against it")
	}

	since, known := FirstSupported(kind, "")
	if !known {
		return fmt.Errorf("talos has no document kind %q", kind)
	}

	if talos.Contract().Less(since) {
		return &TooNewError{Kind: kind, Since: since, Talos: talos}
	}

	errs := []error{}

	for _, pointer := range tooNew(talos.Contract(), kind, fields) {
		if _, included := backport(talos, kind, pointer); included {
			continue
		}

		since, _ := FirstSupported(kind, pointer)
		errs = append(errs, &TooNewError{Kind: kind, Field: pointer, Since: since, Talos: talos})
	}

	return errors.Join(errs...)
}

// tooNew returns the given fields, or their ancestors, that the node does not support.
func tooNew(node Contract, kind string, fields []string) []string {
	var found []string

	for field, since := range firstMinorOfField[kind] {
		if node.AtLeast(since) {
			continue
		}

		depth := strings.Count(field, "/")

		for _, pointer := range fields {
			if contains(field, pointer) {
				unsupported := strings.Split(pointer, "/")[:depth+1] // The part of pointer that matches field.
				found = append(found, strings.Join(unsupported, "/"))
			}
		}
	}

	slices.Sort(found)

	return outermost(slices.Compact(found))
}

// outermost removes from a sorted list the pointers that are below another one.
func outermost(sorted []string) []string {
	kept := sorted[:0]

	for _, pointer := range sorted {
		if len(kept) == 0 || !strings.HasPrefix(pointer, kept[len(kept)-1]+"/") {
			kept = append(kept, pointer)
		}
	}

	return kept
}
