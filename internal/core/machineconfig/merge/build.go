// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"cmp"
	"errors"
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// Build creates a patch from copies of Go documents. Only non-zero fields count as set, so an explicit zero requires a
// pointer field or Load.
func Build(docs ...config.Document) (*Patch, error) {
	patch := &Patch{}

	for i, doc := range docs {
		v := reflect.ValueOf(doc)
		if v.Kind() != reflect.Pointer || v.IsNil() || v.Elem().Kind() != reflect.Struct {
			return nil, &Error{Index: i, Err: errors.New("want a Talos document")}
		}

		id := IDOf(doc)

		p, err := planFor(v.Elem().Type())
		if err != nil {
			return nil, &Error{Index: i, ID: id, Err: err}
		}

		clone, err := cloneDocument(doc)
		if err != nil {
			return nil, &Error{Index: i, ID: id, Err: err}
		}

		presence := cmp.Or(presenceOf(v.Elem(), p), wholeValue)
		patch.documents = append(patch.documents, &patchDocument{index: i, id: id, plan: p, doc: clone, presence: presence})
	}

	return patch, nil
}

// presenceOf returns the non-zero parts of a Go value, which count as explicitly set, or nil if it has none.
func presenceOf(v reflect.Value, p *plan) *presence {
	switch p.shape {
	case shapePointer:
		if v.IsNil() {
			return nil
		}

		// A non-nil pointer counts as set, even if it points to a zero value.
		return cmp.Or(presenceOf(v.Elem(), p.elem), wholeValue)
	case shapeStruct:
		return structPresence(v, p)
	case shapeMap, shapeList:
		if v.IsNil() {
			return nil
		}

		return elementPresence(v, p)
	case shapeScalar, shapeFreeForm:
	}

	if isZero(v) {
		return nil
	}

	return wholeValue
}

func structPresence(v reflect.Value, p *plan) *presence {
	if v.IsZero() {
		return nil
	}

	s := &presence{}

	for i := range p.fields {
		if fs := presenceOf(p.fields[i].at(v), p.fields[i].plan); fs != nil {
			s.fields = append(s.fields, presentField{index: i, presence: fs})
		}
	}

	return s
}

func elementPresence(v reflect.Value, p *plan) *presence {
	part := func(v reflect.Value) *presence { return cmp.Or(presenceOf(v, p.elem), wholeValue) }

	s := &presence{}

	if p.shape == shapeMap {
		for _, key := range sortedKeys(v) {
			s.keys = append(s.keys, presentKey{key: key.String(), presence: part(v.MapIndex(key))})
		}

		return s
	}

	for i := range v.Len() {
		s.items = append(s.items, part(v.Index(i)))
	}

	return s
}
