// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
)

// checkPath rejects paths that are invalid for the type, so that a typo is not mistaken for an already deleted target.
func checkPath(p *plan, tokens []string, identity func(string) bool) error {
	if len(tokens) > 0 && identity(tokens[0]) {
		return atField(tokens[0], errors.New("a field that identifies the document cannot be deleted; delete the document"))
	}

	return checkTokens(p, tokens)
}

func checkTokens(p *plan, tokens []string) error {
	if p = p.target(); len(tokens) == 0 || p.shape == shapeFreeForm {
		return nil
	}

	switch p.shape {
	case shapeStruct:
		f := p.field(tokens[0])
		if f == nil {
			return atField(tokens[0], unknownField(p, tokens[0]))
		}

		return atField(tokens[0], checkTokens(f.plan, tokens[1:]))
	case shapeMap, shapeList:
		return atField(tokens[0], checkTokens(p.elem, tokens[1:]))
	default:
		return atField(tokens[0], errors.New("the path continues below a scalar"))
	}
}

// remover deletes a value from a document.
type remover struct {
	rec *recorder
	// key and value, if set, select an element of the list at the end of the path.
	key, value string
}

// remove deletes the value at tokens and reports whether it existed.
func (r *remover) remove(v reflect.Value, p *plan, tokens []string) bool {
	switch p.shape {
	case shapePointer:
		return !v.IsNil() && r.remove(v.Elem(), p.elem, tokens)
	case shapeStruct:
		return r.removeField(v, p, tokens)
	case shapeMap:
		return r.removeEntry(v, p, tokens)
	case shapeList:
		return r.removeItem(v, p, tokens)
	case shapeFreeForm:
		object, ok := reflect.TypeAssert[*meta.Unstructured](v.Addr())
		if !ok || object.Object == nil {
			return false
		}

		_, done := r.removeAny(object.Object, tokens)

		return done
	case shapeScalar:
	}

	return false
}

// removeField is remove for a struct. With a selector, the last token names a list to search, not the target itself.
func (r *remover) removeField(v reflect.Value, p *plan, tokens []string) bool {
	if len(tokens) == 0 {
		return false
	}

	f := p.field(tokens[0])
	if f == nil {
		return false
	}

	fv := f.at(v)

	if len(tokens) == 1 && r.key == "" {
		if fv.IsZero() {
			return false
		}

		fv.SetZero()

		return true
	}

	r.rec.push(f.name)
	defer r.rec.pop()

	return r.remove(fv, f.plan, tokens[1:])
}

// removeEntry is remove for a map. With a selector, the last token names a list to search, not the target itself.
func (r *remover) removeEntry(v reflect.Value, p *plan, tokens []string) bool {
	if len(tokens) == 0 {
		return false
	}

	key := reflect.ValueOf(tokens[0]).Convert(p.typ.Key())

	old := v.MapIndex(key)
	if !old.IsValid() {
		return false
	}

	if len(tokens) == 1 && r.key == "" {
		v.SetMapIndex(key, reflect.Value{})

		return true
	}

	r.rec.push(tokens[0])
	defer r.rec.pop()

	changed := reflect.New(p.elem.typ).Elem() // A map value is not addressable, so edit a copy.
	changed.Set(old)

	if !r.remove(changed, p.elem, tokens[1:]) {
		return false
	}

	v.SetMapIndex(key, changed)

	return true
}

// removeItem is remove for a list. The first token selects the element, or r's selector does if the path has ended.
func (r *remover) removeItem(v reflect.Value, p *plan, tokens []string) bool {
	i := -1

	switch {
	case len(tokens) == 0 && r.key != "":
		i = indexByField(v, p, r.key, r.value)
	case len(tokens) > 0:
		i = itemAt(v, p, tokens[0])
	}

	if i < 0 {
		return false
	}

	if r.endsAtElement(tokens) {
		r.rec.removed(i, v.Len())

		shorter := reflect.MakeSlice(p.typ, 0, v.Len()-1)
		shorter = reflect.AppendSlice(shorter, v.Slice(0, i))
		v.Set(reflect.AppendSlice(shorter, v.Slice(i+1, v.Len())))

		return true
	}

	r.rec.push(strconv.Itoa(i))
	defer r.rec.pop()

	return r.remove(v.Index(i), p.elem, tokens[1:])
}

// endsAtElement reports whether a list element is itself the target: by its selector, or by the last token.
func (r *remover) endsAtElement(tokens []string) bool {
	return len(tokens) == 0 || (len(tokens) == 1 && r.key == "")
}

// indexByField returns the index of the list element whose field key prints as value, or -1.
func indexByField(list reflect.Value, p *plan, key, value string) int {
	f := p.elem.target().field(key)
	if f == nil {
		return -1
	}

	for i := range list.Len() {
		item := reflect.Indirect(list.Index(i))
		if text, ok := printed(f.at(item), f.plan); ok && text == value {
			return i
		}
	}

	return -1
}

// printed formats a scalar. It returns false for nil pointers and non-scalars.
func printed(v reflect.Value, p *plan) (string, bool) {
	for p.shape == shapePointer {
		if v.IsNil() {
			return "", false
		}

		v = v.Elem()
		p = p.elem
	}

	if p.shape != shapeScalar {
		return "", false
	}

	return p.print(v), true
}

// itemAt returns the index of the element that a path token selects. It tries Talos' merge key, the index, a field
// selector ("path=/etc/hosts"), the element's value, and its first string or numeric field. A list with a numeric key
// cannot be indexed: 2 means VLAN 2, even if that does not exist.
func itemAt(list reflect.Value, p *plan, token string) int {
	if p.list != nil {
		for _, key := range p.list.keys {
			if i := indexByField(list, p, key, token); i >= 0 {
				return i
			}
		}
	}

	element := p.elem.target()

	if i, err := strconv.Atoi(token); err == nil && strconv.Itoa(i) == token {
		if i >= 0 && i < list.Len() && !p.list.hasNumericKey(element) {
			return i
		}

		return -1
	}

	if key, value := splitFieldSelector(token); element.field(key) != nil {
		return indexByField(list, p, key, value)
	}

	if element.shape == shapeScalar {
		for i := range list.Len() {
			if text, ok := printed(list.Index(i), p.elem); ok && text == token {
				return i
			}
		}
	}

	for i := range element.fields {
		if element.fields[i].plan.shape == shapeScalar {
			return indexByField(list, p, element.fields[i].name, token)
		}
	}

	return -1
}

// removeAny returns a free-form value with the target of tokens removed, and whether the target existed.
func (r *remover) removeAny(value any, tokens []string) (any, bool) {
	switch value := value.(type) {
	case map[string]any:
		if len(tokens) == 0 {
			return value, false
		}

		old, exists := value[tokens[0]]
		if !exists {
			return value, false
		}

		if len(tokens) == 1 && r.key == "" {
			delete(value, tokens[0])

			return value, true
		}

		r.rec.push(tokens[0])
		defer r.rec.pop()

		changed, done := r.removeAny(old, tokens[1:])
		value[tokens[0]] = changed

		return value, done
	case []any:
		return r.removeAnyItem(value, tokens)
	default:
		return value, false
	}
}

// removeAnyItem deletes an item of an untyped list, or a value in it. The first token is an index, selector or value.
func (r *remover) removeAnyItem(list []any, tokens []string) (any, bool) {
	i := slices.IndexFunc(list, func(item any) bool {
		object, isMap := item.(map[string]any)

		key := r.key
		value := r.value
		if len(tokens) > 0 && isMap {
			key, value = splitFieldSelector(tokens[0])
		}

		switch {
		case key != "":
			field, exists := object[key]

			return exists && printAny(field) == value
		case len(tokens) == 0 || isMap:
			return false
		default:
			return fmt.Sprint(item) == tokens[0]
		}
	})

	if len(tokens) > 0 {
		if n, err := strconv.Atoi(tokens[0]); err == nil && n >= 0 && n < len(list) {
			i = n
		}
	}

	if i < 0 {
		return list, false
	}

	if r.endsAtElement(tokens) {
		r.rec.removed(i, len(list))

		return slices.Delete(slices.Clone(list), i, i+1), true
	}

	r.rec.push(strconv.Itoa(i))
	defer r.rec.pop()

	changed, done := r.removeAny(list[i], tokens[1:])
	list[i] = changed

	return list, done
}
