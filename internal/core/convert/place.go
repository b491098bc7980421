// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/go-openapi/jsonpointer"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Find returns the input location of a patch field, such as "spec.documents[2].wireguardConfig.privateKeySecretRef". It
// returns false if the field does not come from an input document.
func (r *Result) Find(path string) (Place, bool) {
	tokens := yamlsyntax.PathTokens(path)
	if len(tokens) < 3 || tokens[0] != "spec" {
		return Place{}, false
	}

	index, err := strconv.Atoi(tokens[2])
	if err != nil || index < 0 {
		return Place{}, false
	}

	switch {
	case tokens[1] == "deletions" && index < len(r.deletions):
		return r.deletions[index].at(), true
	case tokens[1] == "documents":
		return r.FindField(index, plainPointer(tokens[min(4, len(tokens)):]))
	default:
		return Place{}, false
	}
}

// plainPointer converts a patch field's path to a pointer in the Talos document. A reference maps to the field it sets.
func plainPointer(tokens []string) string {
	var b strings.Builder

	for i, token := range tokens {
		if i > 0 && (token == "secretKeyRef" || token == "configMapKeyRef") {
			break // the remaining tokens are fields of the reference
		}

		plain, refers := strings.CutSuffix(token, "SecretRef")
		if !refers {
			plain = strings.TrimSuffix(token, "From")
		}

		b.WriteString("/" + jsonpointer.Escape(plain))

		if refers {
			break
		}
	}

	return b.String()
}

// FindField returns the input location of a JSON Pointer in the patch document with the given index.
func (r *Result) FindField(index int, pointer string) (Place, bool) {
	if index < 0 || index >= len(r.documents) {
		return Place{}, false
	}

	return r.documents[index].at(pointer), true
}

// Fields yields the location of everything that the patch takes from the input, with the path of its patch document or
// deletion. A field comes before its ancestors.
func (r *Result) Fields() iter.Seq2[string, Place] {
	return func(yield func(string, Place) bool) {
		for i, s := range r.documents {
			for _, pointer := range slices.Backward(pointersIn(s.root)) {
				if !yield(fmt.Sprintf("spec.documents[%d]", i), s.at(pointer)) {
					return
				}
			}
		}

		for i, deletion := range r.deletions {
			if !yield(fmt.Sprintf("spec.deletions[%d]", i), deletion.at()) {
				return
			}
		}
	}
}

// OldForms returns notes, in input order, on the valid legacy settings for which the contract has dedicated documents.
func (r *Result) OldForms(contract version.Contract) []Fault {
	var old []Fault

	for _, s := range r.documents {
		first := len(old)

		for _, form := range rules.OldForms(contract, s.document) {
			// The patch uses the legacy form on purpose if it deletes the document.
			if slices.ContainsFunc(r.deletions, func(d removal) bool { return d.id.Kind == form.Kind && d.converted.Path == "" }) {
				continue
			}

			old = append(old, Fault{Place: s.at(form.Pointer), Message: fmt.Sprintf("is a legacy setting: config contract %s replaces it with %s", contract, form.Write)})
		}

		slices.SortStableFunc(old[first:], func(a, b Fault) int { return cmp.Compare(a.Line, b.Line) })
	}

	return old
}
