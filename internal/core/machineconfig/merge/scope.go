// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"maps"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v4"
)

// scope selects fields of a struct or entries of a map by name. A nil scope selects the whole value.
type scope map[string]selected

// selected is a field or an entry. As a struct, it keeps kube-api-linter from following the map's type forever.
type selected struct{ within scope }

// scopeOf returns the part of the document whose leaves a patch can change. Observing only that part keeps the cost of
// a patch independent of how many others have extended the document.
func (d *document) scopeOf(pd *patchDocument) scope {
	// A mark can mask a value that the patch does not set, and normalize can clear one.
	if len(pd.marks) > 0 || isNormalized(d.doc) {
		return nil
	}

	return scopeWithin(d.root, d.plan, pd.presence)
}

// scopeWithin follows merging.merge for as long as that keeps the rest of a value.
func scopeWithin(v reflect.Value, p *plan, s *presence) scope {
	parts := scope{}

	switch {
	case p.shape == shapePointer && !v.IsNil():
		return scopeWithin(v.Elem(), p.elem, s)
	case p.shape == shapeMap && v.Len() > 0:
		for _, entry := range s.keys {
			parts[entry.key] = selected{}
		}
	case p.shape == shapeStruct:
		for _, present := range s.fields {
			field := &p.fields[present.index]
			parts[field.name] = selected{}

			if !field.replace && !omittedByContent(field) {
				parts[field.name] = selected{scopeWithin(field.at(v), field.plan, present.presence)}
			}
		}
	default:
		return nil
	}

	return parts
}

// omittedByContent reports whether setting one value within the field can make all its leaves appear or vanish.
func omittedByContent(f *field) bool {
	return f.omitEmpty && (f.plan.shape == shapeStruct || f.plan.typ.Implements(reflect.TypeFor[yaml.IsZeroer]()))
}

// keysIn returns the sorted keys of a map that are within a scope.
func keysIn(v reflect.Value, only scope) []reflect.Value {
	if only == nil {
		return sortedKeys(v)
	}

	var keys []reflect.Value

	for _, name := range slices.Sorted(maps.Keys(only)) {
		if key := reflect.ValueOf(name).Convert(v.Type().Key()); v.MapIndex(key).IsValid() {
			keys = append(keys, key)
		}
	}

	return keys
}

// leavesIn returns the document's leaves within a scope.
func (d *document) leavesIn(only scope) []Leaf {
	if only == nil {
		return d.flat()
	}

	return flatten(d.id, d.doc, d.marks, only)
}
