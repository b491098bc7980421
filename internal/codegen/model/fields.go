// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"go/types"
	"reflect"
	"strings"
)

// fields mirrors the fields of a struct, in its order; inlined structs are flattened, as they are on the wire.
func (b *builder) fields(owner *types.Named, st *types.Struct, at string) []*Field {
	if b.rows.has(inUpstream, pkgPath(owner)) {
		return b.upstreamFields(owner, st, at)
	}

	var out []*Field

	for i := range st.NumFields() {
		v := st.Field(i)
		key := b.rows.shortType(owner) + "." + v.Name()

		tags := reflect.StructTag(st.Tag(i))
		tag, tagged := tags.Lookup("yaml")
		name, options, _ := strings.Cut(tag, ",")

		switch {
		case b.rows.identity(v.Type(), key), name == "-":
			continue
		case !tagged && !v.Exported():
			continue // the YAML encoder does not see it either
		case strings.Contains(options, "inline"):
			out = append(out, b.inlined(v, key, at)...)
		case !tagged || name == "":
			b.fail("%s: field %s has no yaml tag with a name, so its serialized name is unknown", at, key)
		default:
			fields := b.fieldWithReference(v, key, name, at+"."+name)
			if len(fields) > 0 {
				b.mergeNote(fields[0], tags.Get("merge"), key, at)
			}

			out = append(out, fields...)
		}
	}

	return out
}

// mergeNote adds a sentence to a field's description if its merge tag makes it replace earlier layers.
func (b *builder) mergeNote(f *Field, merge, key, at string) {
	switch {
	case merge != "" && merge != "replace":
		b.fail("%s: field %s has the unknown merge tag %q", at, key, merge)
	case merge == "replace" && f.Refusal == "":
		f.Note = strings.TrimSpace(f.Note + " Replaces earlier layers.")

		if bound := b.rows.tables.Bounds.MaxNote; len(f.Note) > bound {
			b.fail("%s%s: %d bytes including the note on merging, at most %d fit the schema", inNotes, key, len(f.Note), bound)
		}
	}
}

func (b *builder) inlined(v *types.Var, key, at string) []*Field {
	named, ok := types.Unalias(v.Type()).(*types.Named)
	st, isStruct := v.Type().Underlying().(*types.Struct)

	if !ok || !isStruct {
		b.fail("%s: field %s is inlined and not a named struct", at, key)

		return nil
	}

	return b.fields(named, st, at)
}

// field converts one field, applying any refusal or override from the tables. key is its Go name there, wire its
// serialized name, and at its path for errors. It returns nil if the type cannot be converted.
func (b *builder) field(v *types.Var, key, wire, at string) *Field {
	f := &Field{source: key, goType: v.Type(), Name: goName(wire), JSON: wire}
	f.Note = b.rows.note(key)

	if message, refused := b.refusalOf(key, wire); refused {
		if name, _, _ := strings.Cut(message, ": "); name != wire && !strings.HasSuffix(name, "."+wire) {
			b.fail("%s: the refusal of %s does not begin with the field's name as users write it", at, key)
		}

		f.Refusal = message

		var ok bool
		if f.Type, ok = refusedType(v.Type()); !ok {
			b.fail("%s: field %s has type %s, for which no schema type can reject every value", at, key, b.rows.shortName(v.Type()))
		}

		return f
	}

	if row, overridden := lookup[Override](b.rows, inOverrides, key); row.As.Type != "" {
		b.upstreamForm(f, row.As.Type, at)

		if f.Type.Shape == 0 {
			return nil
		}
	} else if overridden {
		f.Type = b.overrideType(row.As, at)
		b.setDefaultBounds(f, v.Type())
	} else {
		typ, ok := b.typeOf(v.Type(), key, at)
		if !ok {
			return nil
		}

		f.Type = typ
		b.setDefaultBounds(f, v.Type())
	}

	b.limit(f, key, at)

	return f
}

func (b *builder) overrideType(form Form, at string) Type {
	scalar := Type{Shape: ScalarRef, Scalar: b.namedScalar(form.Name, "form "+form.Name, form.Scalar, at)}
	if form.Map {
		return Type{Shape: Map, Elem: &scalar}
	}

	return scalar
}

func (b *builder) setDefaultBounds(f *Field, t types.Type) {
	bounds := b.rows.tables.Bounds
	leaf := f.Type

	if leaf.Shape == List {
		f.MaxItems = bounds.MaxItems
		leaf = *leaf.Elem
	}

	if leaf.Shape == Map {
		f.MaxItems = bounds.MaxProperties
		leaf = *leaf.Elem
	}

	// No marker limits the length of map values. The entry count and request size bound them.
	if (leaf.Shape == Text || leaf.Shape == Base64) && f.Type.Shape != Map {
		f.MaxLength = bounds.MaxLength
	}

	if leaf.Shape == Int32 || leaf.Shape == Int64 {
		f.Minimum, f.Maximum = integerRange(t)
	}
}

// limit applies the field's row in the Limits table over its default bounds.
func (b *builder) limit(f *Field, key, at string) {
	row, _ := lookup[Limit](b.rows, inLimits, key)

	if row.MaxLength != 0 && f.MaxLength == 0 {
		b.fail("%s: the limit of %s bounds a length, but the field is not a string", at, key)
	}

	if row.MaxItems != 0 && f.MaxItems == 0 {
		b.fail("%s: the limit of %s bounds items, but the field is not a list or map", at, key)
	}

	// Default bounds would be arbitrary for upstream types and would add 9 KB to the schema.
	if b.rows.isUpstreamKey(key) {
		f.MaxLength, f.MaxItems = 0, 0
	}

	f.MaxLength = cmp.Or(row.MaxLength, f.MaxLength)
	f.MaxItems = cmp.Or(row.MaxItems, f.MaxItems)
}
