// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// unknownFieldMessage returns the message for an unknown field, with a suggestion if possible.
func unknownFieldMessage(name string, known fields) string {
	var names []string

	for each, field := range known.byName {
		if _, _, resolves := machineconfigv1alpha1.Resolves(field); !resolves && rejectionOf(field) == "" {
			names = append(names, each)
		}
	}

	switch near := suggest.Best(name, names); {
	case near != "":
		return fmt.Sprintf("unknown field; did you mean %s?", near)
	case len(names) <= maxNamed:
		return "unknown field; valid fields: " + strings.Join(slices.Sorted(slices.Values(names)), ", ")
	default:
		return "unknown field"
	}
}

const maxNamed = 12

// rejectionOf returns the reason why patches cannot set a field, or "".
func rejectionOf(field reflect.StructField) string {
	// Strip the leading field name, because the caller reports the full path.
	_, why, _ := strings.Cut(machineconfigv1alpha1.Refusal(field), ": ")
	if why != "" && !strings.Contains(why, "use ") {
		why += "; remove the field"
	}

	return why
}

// rejectedAt returns a forbidden field at or above the pointer and the reason, or empty strings.
func rejectedAt(id merge.ID, pointer string) (above, why string) {
	tokens := merge.PointerTokens(pointer)

	for i, token := range tokens {
		known := documentFields(id.Kind, tokens[:i]...)
		if _, referred := known.references[token]; !referred && rejectionOf(known.byName[token]) != "" {
			return merge.JoinPointer(tokens[:i+1]), rejectionOf(known.byName[token])
		}
	}

	return "", ""
}

// fields indexes a struct's fields by JSON name, and its reference fields by the field that they resolve to.
type fields struct {
	byName     map[string]reflect.StructField
	references map[string]reflect.StructField
}

func fieldsOf(t reflect.Type) fields {
	out := fields{byName: map[string]reflect.StructField{}, references: map[string]reflect.StructField{}}

	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" || !field.IsExported() {
			continue
		}

		out.byName[name] = field

		if plain, _, ok := machineconfigv1alpha1.Resolves(field); ok {
			out.references[plain] = field
		}
	}

	return out
}

func (f fields) has(name string) bool {
	return f.byName[name].Type != nil
}

// documentFields returns the fields of the struct at a path in a document of the kind. It is empty if there is none.
func documentFields(kind string, tokens ...string) fields {
	return fieldsAt(documentType(kind), tokens)
}

// unknownType stands for a kind or a field that does not exist.
var unknownType = reflect.TypeFor[any]()

func documentType(kind string) reflect.Type {
	if member, ok := reflect.TypeFor[machineconfigv1alpha1.Document]().FieldByName(kind); ok {
		return member.Type
	}

	return unknownType
}

// fieldsAt returns the fields of the struct at a path below a type. It is empty if there is no such struct.
func fieldsAt(t reflect.Type, tokens []string) fields {
	if t = typeAt(t, tokens); t.Kind() == reflect.Struct {
		return fieldsOf(t)
	}

	return fields{}
}

func typeAt(t reflect.Type, tokens []string) reflect.Type {
	switch t = dereference(t); {
	case len(tokens) == 0:
		return t
	case t.Kind() == reflect.Struct && fieldsOf(t).has(tokens[0]):
		return typeAt(fieldsOf(t).byName[tokens[0]].Type, tokens[1:])
	case t.Kind() == reflect.Map || t.Kind() == reflect.Slice:
		return typeAt(t.Elem(), tokens[1:])
	default:
		return unknownType
	}
}

func dereference(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	return t
}

// explainReference describes an invalid reference in terms of the field that the user wrote, not its generated key.
func explainReference(fault machineconfigv1alpha1.ReferenceFault) string {
	if fault.Err == nil {
		return "cannot come from a Secret: " + fault.Message
	}

	if unknown, ok := errors.AsType[kjson.FieldError](fault.Err); ok {
		if near := suggestPodField(unknown.FieldPath()); near != "" {
			return fmt.Sprintf("%v; did you mean %s?", fault.Err, near)
		}
	}

	return fault.Err.Error()
}

// suggestPodField suggests the Pod field for a misspelled path such as "spec.hostnetwork".
func suggestPodField(path string) string {
	tokens := yamlsyntax.PathTokens(path)
	if len(tokens) == 0 {
		return ""
	}

	last := len(tokens) - 1

	return suggest.Best(tokens[last], slices.Collect(maps.Keys(fieldsAt(reflect.TypeFor[corev1.Pod](), tokens[:last]).byName)))
}
