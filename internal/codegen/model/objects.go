// SPDX-License-Identifier: Apache-2.0

package model

import (
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// ObjectRow describes a struct whose custom encoding is an object of strings or base64 bytes.
type ObjectRow struct {
	// Go is the type, "path.Type".
	Go string
	// Wire maps every Go field name to its wire name.
	Wire map[string]string
	// Reason explains why the type needs a row.
	Reason string
}

// objectType returns the mirror of a struct with a custom encoding.
func (b *builder) objectType(named *types.Named, row ObjectRow, at string) (Type, bool) {
	source := b.rows.shortType(named)

	st, ok := named.Underlying().(*types.Struct)
	if !ok {
		b.fail("%s: %s is in the object table but is not a struct", at, source)

		return Type{}, false
	}

	if s, done := b.structs[source]; done {
		return Type{Shape: StructRef, Struct: s}, true
	}

	pkg := path.Base(named.Obj().Pkg().Path())
	s := &Struct{Name: goName(pkg) + named.Obj().Name(), Package: pkg, Source: source}

	b.claim(s.Name, source)
	b.structs[source] = s

	wanted := maps.Clone(row.Wire)

	for v := range st.Fields() {
		wire, named := wanted[v.Name()]
		if !named {
			b.fail("%s: the row of %s does not say what the field %s is called on the wire", at, source, v.Name())

			continue
		}

		delete(wanted, v.Name())

		s.Fields = append(s.Fields, b.fieldWithReference(v, source+"."+v.Name(), wire, at+"."+wire)...)
	}

	for _, gone := range slices.Sorted(maps.Keys(wanted)) {
		b.fail("%s: %s has no field %s, which its row names", at, source, gone)
	}

	return Type{Shape: StructRef, Struct: s}, true
}

// inObject reports whether a field belongs to a struct with an ObjectRow.
func (x *rowIndex) inObject(field string) bool {
	_, ok := x.rows[inObjects+strings.TrimSuffix(field, path.Ext(field))]

	return ok
}
