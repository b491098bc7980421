// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
)

// Mask replaces secret values in output.
const Mask = "********"

// Value is a leaf's value as it appears in the encoded config: "{}" or "[]" for an empty collection, and "null" for a
// field that Talos writes without a value. A secret prints as Mask in every format, including JSON; only Reveal exposes
// it. Values are comparable with ==.
type Value struct {
	text   string
	secret bool
}

// Secret reports whether the value must be masked.
func (v Value) Secret() bool { return v.secret }

// Reveal returns the unmasked value. Use it only for comparisons and for output in which the user requested secrets.
func (v Value) Reveal() string { return v.text }

// String returns the value, or Mask for a secret.
func (v Value) String() string {
	if v.secret {
		return Mask
	}

	return v.text
}

// Format implements fmt.Formatter: no verb shows a secret.
func (v Value) Format(state fmt.State, verb rune) {
	if verb == 'q' || (verb == 'v' && state.Flag('#')) {
		_, _ = state.Write([]byte(strconv.Quote(v.String())))

		return
	}

	_, _ = state.Write([]byte(v.String()))
}

// MarshalText implements encoding.TextMarshaler, for JSON and YAML.
func (v Value) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// Leaf is one scalar, or one empty map or list, of the encoded config. A
// component's argument with several values (extraArgs) is one leaf.
type Leaf struct {
	ID ID
	// Pointer is the JSON pointer within the document.
	Pointer string
	Value   Value
}

// Leaves lists every leaf of the encoded config, in the order of the documents and their fields. Map keys are sorted.
func (c *Config) Leaves() []Leaf { return xslices.FlatMap(c.docs, (*document).flat) }

// LeavesOf lists every leaf of one document as it is encoded.
func LeavesOf(doc config.Document) []Leaf { return flatten(IDOf(doc), doc, nil, nil) }

// flat returns the document's leaves, cached until the next change. Callers must not modify the result.
func (d *document) flat() []Leaf {
	if d.leaves == nil {
		d.leaves = flatten(d.id, d.doc, d.marks, nil)
	}

	return d.leaves
}

func flatten(id ID, doc config.Document, marked marks, only scope) []Leaf {
	root := reflect.ValueOf(doc).Elem()

	p, err := planFor(root.Type())
	if err != nil {
		return nil
	}

	f := flattener{id: id, leaves: make([]Leaf, 0, 16), marks: marked}
	f.value(root, p, secretsOf(doc), only)

	return f.leaves
}

type flattener struct {
	id     ID
	path   []byte
	leaves []Leaf
	marks  marks
	// items expands a multi-valued argument into one leaf per item.
	items bool
}

func (f *flattener) leaf(text string, secrets *secretNode) {
	// Do not mask an empty secret, because that would suggest it is set.
	secret := text != "" && ((secrets.isSecret() && !secrets.exempts(text)) || spellsCredential(text))
	pointer := string(f.path)

	f.leaves = append(f.leaves, Leaf{
		ID:      f.id,
		Pointer: pointer,
		Value:   Value{text: text, secret: secret || (text != "" && f.marks.has(pointer, text))},
	})
}

// atField runs visit with one more token on the path.
func (f *flattener) atField(token string, visit func()) {
	length := len(f.path)
	f.path = append(f.path, '/')
	f.path = append(f.path, jsonpointer.Escape(token)...)

	visit()

	f.path = f.path[:length]
}

func (f *flattener) value(v reflect.Value, p *plan, secrets *secretNode, only scope) {
	switch p.shape {
	case shapePointer:
		if v.IsNil() {
			f.leaf("null", nil)

			return
		}

		f.value(v.Elem(), p.elem, secrets, only)
	case shapeStruct:
		f.structure(v, p, secrets, only)
	case shapeMap:
		if v.Len() == 0 {
			f.leaf("{}", nil)

			return
		}

		for _, key := range keysIn(v, only) {
			f.atField(key.String(), func() { f.value(v.MapIndex(key), p.elem, secrets.element(key.String()), nil) })
		}
	case shapeList:
		if v.Len() == 0 {
			f.leaf("[]", nil)

			return
		}

		for i := range v.Len() {
			f.atField(strconv.Itoa(i), func() { f.value(v.Index(i), p.elem, secrets.element(""), nil) })
		}
	case shapeFreeForm:
		object, _ := reflect.TypeAssert[meta.Unstructured](v)
		f.any(object.Object, secrets)
	case shapeScalar:
		f.scalar(v, p, secrets)
	}
}

// scalar adds the leaf of a scalar. With f.items, a list-valued argument gets one leaf per item, and at least one.
func (f *flattener) scalar(v reflect.Value, p *plan, secrets *secretNode) {
	text := p.print(v)

	if f.items {
		if count, isList := argumentItems(v); isList {
			for i := range max(count, 1) {
				f.atField(strconv.Itoa(i), func() { f.leaf(text, secrets) })
			}

			return
		}
	}

	f.leaf(text, secrets)
}

func (f *flattener) structure(v reflect.Value, p *plan, secrets *secretNode, only scope) {
	empty := true

	for i := range p.fields {
		fp := &p.fields[i]
		fv := fp.at(v)

		if fp.omitEmpty && isZero(fv) {
			continue
		}

		empty = false

		if part, listed := only[fp.name]; listed || only == nil {
			f.atField(fp.name, func() { f.value(fv, fp.plan, secrets.child(fp.name), part.within) })
		}
	}

	if empty {
		f.leaf("{}", nil)
	}
}

func (f *flattener) any(value any, secrets *secretNode) {
	switch value := value.(type) {
	case map[string]any:
		if len(value) == 0 {
			f.leaf("{}", nil)

			return
		}

		for _, key := range slices.Sorted(maps.Keys(value)) {
			f.atField(key, func() { f.any(value[key], secrets.element(key)) })
		}
	case []any:
		if len(value) == 0 {
			f.leaf("[]", nil)

			return
		}

		for i, item := range value {
			f.atField(strconv.Itoa(i), func() { f.any(item, secrets.element("")) })
		}
	default:
		f.leaf(printAny(value), secrets)
	}
}
