// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"reflect"
	"strconv"
)

type listRule struct {
	// keys are the fields that identify an element. The first one set in the patch's element is used.
	keys []string
	// zeroKey treats an unset key as a valid zero key.
	zeroKey bool
	// replace makes a matching element replace the old one instead of merging into it.
	replace bool
}

// merging merges one document into another. It tracks paths only if rec is set.
type merging struct {
	rec *recorder
}

// merge merges the parts of src recorded in s into dst, which must be settable.
func (m *merging) merge(dst, src reflect.Value, p *plan, s *presence, replace bool) error {
	switch p.shape {
	case shapePointer:
		if src.IsNil() {
			return nil
		}

		// Replace a scalar pointer instead of writing through it, because a copy may share it with the original.
		if dst.IsNil() || p.elem.shape == shapeScalar {
			m.set(dst, src, p)

			return nil
		}

		return m.merge(dst.Elem(), src.Elem(), p.elem, s, replace)
	case shapeList:
		return m.mergeList(dst, src, p, s, replace)
	case shapeMap:
		return m.mergeMap(dst, src, p, s, replace)
	case shapeStruct:
		if replace {
			m.set(dst, src, p)

			return nil
		}

		return m.mergeStruct(dst, src, p, s)
	case shapeFreeForm:
		return m.mergeFreeForm(dst, src, p, replace)
	case shapeScalar:
	}

	m.set(dst, src, p)

	return nil
}

func (m *merging) set(dst, src reflect.Value, p *plan) {
	dst.Set(cloneValue(src, p))
	m.rec.mark()
}

func (m *merging) mergeStruct(dst, src reflect.Value, p *plan, s *presence) error {
	for _, fs := range s.fields {
		f := &p.fields[fs.index]

		m.rec.push(f.name)
		err := m.merge(f.at(dst), f.at(src), f.plan, fs.presence, f.replace)
		m.rec.pop()

		if err != nil {
			return atField(f.name, err)
		}
	}

	return nil
}

func (m *merging) mergeMap(dst, src reflect.Value, p *plan, s *presence, replace bool) error {
	if src.IsNil() {
		return nil
	}

	if replace || dst.IsNil() {
		m.set(dst, src, p)

		return nil
	}

	for _, ks := range s.keys {
		key := reflect.ValueOf(ks.key).Convert(p.typ.Key())

		value := src.MapIndex(key)
		if !value.IsValid() {
			return atField(ks.key, errors.New("the value was not read"))
		}

		m.rec.push(ks.key)
		err := m.mergeEntry(dst, key, value, p.elem, ks.presence)
		m.rec.pop()

		if err != nil {
			return atField(ks.key, err)
		}
	}

	return nil
}

func (m *merging) mergeEntry(dst, key, value reflect.Value, elem *plan, s *presence) error {
	old := dst.MapIndex(key)

	if !old.IsValid() || elem.shape == shapeScalar {
		dst.SetMapIndex(key, cloneValue(value, elem))
		m.rec.mark()

		return nil
	}

	merged := reflect.New(elem.typ).Elem() // A map value is not addressable, so merge into a copy.
	merged.Set(old)

	if err := m.merge(merged, value, elem, s, false); err != nil {
		return err
	}

	dst.SetMapIndex(key, merged)

	return nil
}

// mergeList appends src's elements to dst, except that one with the merge key of an existing element is merged into it.
func (m *merging) mergeList(dst, src reflect.Value, p *plan, s *presence, replace bool) error {
	if src.IsNil() {
		return nil
	}

	if replace {
		m.set(dst, src, p)

		return nil
	}

	if dst.IsNil() {
		dst.Set(reflect.MakeSlice(p.typ, 0, src.Len()))
	}

	for i := range src.Len() {
		item := src.Index(i)

		if p.list != nil {
			if j := p.list.find(dst, item, p.elem); j >= 0 {
				if err := m.mergeItem(dst.Index(j), item, p, s.item(i), j); err != nil {
					return err
				}

				continue
			}
		}

		m.rec.push(strconv.Itoa(dst.Len()))
		dst.Set(reflect.Append(dst, cloneValue(item, p.elem)))
		m.rec.mark()
		m.rec.pop()
	}

	return nil
}

func (m *merging) mergeItem(dst, item reflect.Value, p *plan, s *presence, index int) error {
	m.rec.push(strconv.Itoa(index))
	defer m.rec.pop()

	if p.list.replace {
		m.set(dst, item, p.elem)

		return nil
	}

	return atField(strconv.Itoa(index), m.merge(dst, item, p.elem, s, false))
}

func (s *presence) item(i int) *presence {
	if i < len(s.items) {
		return s.items[i]
	}

	return wholeValue
}

// find returns the index of the list element with the same key as item, or -1. Only item's first set key is compared.
func (r *listRule) find(list, item reflect.Value, p *plan) int {
	sp := p.target()

	for _, name := range r.keys {
		key := sp.field(name).at(reflect.Indirect(item))
		if key.IsZero() && !r.zeroKey {
			continue
		}

		for i := range list.Len() {
			if reflect.DeepEqual(sp.field(name).at(reflect.Indirect(list.Index(i))).Interface(), key.Interface()) {
				return i
			}
		}

		return -1
	}

	return -1
}
