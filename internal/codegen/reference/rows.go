// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

type row struct {
	Path, Form, Since, Merge, Text string
}

// freeForm is machinery's type for unstructured content. The corresponding upstream type gets a separate page.
const freeForm = "config/types/meta.Unstructured"

type rowBuilder struct {
	in Input
	// kind is machinery's name for the kind. It is empty for a struct outside any document, which has no version history.
	kind string
	rows []row
	// shared collects the structs that get separate pages.
	shared map[string]*model.Struct
}

// fields adds a row for each field of a struct. path is the displayed path, and pointer the key in the history table.
// withItem is true inside a value that merges as a whole, such as a list item.
func (r *rowBuilder) fields(s *model.Struct, path, pointer string, withItem bool) {
	for _, f := range s.Fields {
		r.field(f, strings.TrimPrefix(path+"."+f.JSON, "."), pointer+"/"+f.JSON, withItem)
	}
}

func (r *rowBuilder) field(f *model.Field, path, pointer string, withItem bool) {
	known := r.in.Since.Newest().Documents[r.kind][pointer]
	words, below := describeMerge(f, known, withItem)

	line := row{Path: "`" + path + "`", Form: form(f), Merge: words, Text: r.text(f, pointer)}
	if f.Required || f.Demanded {
		line.Path += " **required**"
	}

	if r.kind != "" {
		line.Since = minor(r.in.Since.First(r.kind, pointer))
	}

	inner := f.Type
	depth := 0

	for inner.Shape == model.List || inner.Shape == model.Map {
		if inner.Shape == model.List {
			path += "[]"
		} else {
			path += "[*]"
		}

		depth++
		inner = *inner.Elem
	}

	steps := strings.Repeat("/*", depth)
	isStruct := inner.Shape == model.StructRef && f.Refusal == ""
	hasOwnPage := isStruct && r.freeForm(pointer, steps)

	if hasOwnPage {
		r.shared[inner.Struct.Name] = inner.Struct
		line.Form += fmt.Sprintf(": [%s](%s)", inner.Struct.Name, sharedPage(inner.Struct))
	}

	r.rows = append(r.rows, line)

	if isStruct && !hasOwnPage {
		r.fields(inner.Struct, path, pointer+steps, withItem || !below)
	}
}

// freeForm reports whether machinery takes free-form content at the pointer or in its items.
func (r *rowBuilder) freeForm(pointer, steps string) bool {
	document := r.in.Since.Newest().Documents[r.kind]

	return document[pointer].Type == freeForm || document[pointer+steps].Type == freeForm
}

// text describes a field: its rejection message, or its note and the values added in later versions.
func (r *rowBuilder) text(f *model.Field, pointer string) string {
	if f.Refusal != "" {
		_, why, _ := strings.Cut(f.Refusal, ": ")

		return "**Rejected:** " + why + "."
	}

	// The first version has a separate column.
	sentences := []string{sinceSentence.ReplaceAllString(f.Note, "")}

	values := r.in.Since.FirstValues[r.kind][pointer]
	for _, value := range slices.Sorted(maps.Keys(values)) {
		if offered := offeredValues(f); offered == nil || slices.Contains(offered, value) {
			sentences = append(sentences, fmt.Sprintf("`%s` since Talos %s.", value, minor(values[value])))
		}
	}

	return strings.TrimPrefix(strings.Join(sentences, " "), " ")
}

// offeredValues returns a field's enum values, or nil if it is not an enum.
func offeredValues(f *model.Field) []string {
	if f.Type.Shape == model.ScalarRef {
		return f.Type.Scalar.Enum
	}

	return f.Enum
}

// sinceSentence matches the version suffix that the model appends to a note.
var sinceSentence = regexp.MustCompile(` ?Since Talos 1\.[0-9]+\.$`)

func minor(m int) string { return fmt.Sprintf("1.%d", m) }

func sharedPage(s *model.Struct) string { return "type-" + s.Name + ".md" }

func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "\n", " ", "<", "&lt;", ">", "&gt;").Replace(text)
}
