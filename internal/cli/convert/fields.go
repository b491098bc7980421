// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/text/suggest"
)

// notOffered returns the message for an unknown field, with a suggestion if possible.
func notOffered(name string, known fields) string {
	var names []string

	for each, field := range known.byName {
		if _, _, resolves := machineconfigv1alpha1.Resolves(field); !resolves && refusal(field) == "" {
			names = append(names, each)
		}
	}

	near := cmp.Or(suggest.Nearest(name, names), suggest.Longer(name, names))

	switch {
	case near != "":
		return fmt.Sprintf("unknown field; did you mean %s?", near)
	case len(names) <= maxNamed:
		return "unknown field; valid fields: " + strings.Join(slices.Sorted(slices.Values(names)), ", ")
	default:
		return "unknown field"
	}
}

// maxNamed limits how many valid fields a message lists.
const maxNamed = 12

// refusal returns the reason why patches cannot set a field, or "".
func refusal(field reflect.StructField) string {
	// Strip the leading field name, because the caller reports the full path.
	_, why, _ := strings.Cut(machineconfigv1alpha1.Refusal(field), ": ")
	if why != "" && !strings.Contains(why, "use ") {
		why += "; remove the field"
	}

	return why
}

// refusedAt returns a forbidden field at or above the pointer and the reason, or empty strings.
func refusedAt(id merge.ID, pointer string) (above, why string) {
	member, ok := reflect.TypeFor[machineconfigv1alpha1.Document]().FieldByName(id.Kind)
	if !ok {
		return "", ""
	}

	t := member.Type

	for _, token := range merge.PointerTokens(pointer) {
		t = target(t)
		above += "/" + merge.EscapePointer(token)

		switch t.Kind() {
		case reflect.Struct:
			fields := fieldsOf(t)

			field, ok := fields.byName[token]
			if !ok {
				return "", ""
			}

			if _, referred := fields.references[token]; !referred && refusal(field) != "" {
				return above, refusal(field)
			}

			t = field.Type
		case reflect.Map, reflect.Slice:
			t = t.Elem()
		default:
			return "", ""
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
