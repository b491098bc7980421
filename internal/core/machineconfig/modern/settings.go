// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Setting pairs a legacy setting with a document that Talos rejects beside it, or combines with it.
type Setting struct {
	// Pointer is that of the setting in the legacy document.
	Pointer string

	// Kind is that of the document, as KIND, or KIND/NAME if only that document is concerned.
	Kind string

	// Field is the pointer of the equivalent in its document, if there is a single one.
	Field string

	// Since is the first config contract that has the equivalent.
	Since version.Contract

	// Write names the equivalent or an alternative, for messages.
	Write string

	// Combined is true if Talos accepts both forms, and combines them on the node.
	Combined bool
}

// Settings returns the legacy settings that have a successor. One setting may have several entries, of which the first
// has its main document. The result is shared, and must not be changed.
var Settings = sync.OnceValue(func() []Setting {
	var settings []Setting

	for _, section := range Sections() {
		for _, each := range section.described() {
			settings = append(settings, section.settingsOf(each)...)
		}
	}

	return settings
})

// Root returns the pointer of the legacy section whose main document has the kind, or "".
func Root(kind string) string {
	return lists.First(Sections(), func(section Section) bool { return section.kind == kind }).root
}

// described returns the fields and hints that messages refer to.
func (s Section) described() []field {
	fields := slices.DeleteFunc(slices.Clone(s.fields), func(f field) bool {
		hasEquivalent := f.to != "" || f.advice != ""
		inWholeHint := slices.ContainsFunc(s.hints, func(hint field) bool { return hint.whole && merge.Within(f.from, hint.from) })

		return !hasEquivalent || inWholeHint || isReference(f.from)
	})

	return slices.Concat(s.hints, fields)
}

// settingsOf returns a Setting for each document that conflicts with a legacy field, with the advice for messages.
func (s Section) settingsOf(f field) []Setting {
	kind := idOf(cmp.Or(f.kind, s.kind)).Kind

	write := kind
	if f.to != "" {
		write += " (" + strings.ReplaceAll(f.to[1:], "/", ".") + ")"
	}

	if write = cmp.Or(f.advice, write); f.spec != "" {
		write = "spec." + f.spec + " of the TalosClusterConfig, or " + write
	}

	documents := f.conflicts
	if documents == nil {
		documents = []string{cmp.Or(s.kind, f.kind)}
	}

	// A test of package rules fails for an unknown kind or contract.
	since, _ := version.FirstSupported(kind, f.to)
	if f.since != "" {
		since, _ = version.ParseContract(f.since)
	}

	return xslices.Map(documents, func(document string) Setting {
		return Setting{Pointer: f.from, Kind: document, Field: f.to, Since: since, Write: write, Combined: s.combined}
	})
}

// isReference reports whether a field refers to a Secret or ConfigMap. Only patches have such fields.
func isReference(pointer string) bool { return strings.HasSuffix(pointer, "From") }
