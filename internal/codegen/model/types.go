// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"go/types"
	"math"
)

// typeOf maps a Go type to a Type. On failure it calls b.fail and returns false.
func (b *builder) typeOf(t types.Type, key, at string) (Type, bool) {
	t = types.Unalias(t)

	if ptr, ok := t.(*types.Pointer); ok {
		return b.typeOf(ptr.Elem(), key, at)
	}

	if typ, ok := b.upstreamType(t, key, at); ok {
		return typ, true
	}

	switch t := t.(type) {
	case *types.Named:
		return b.namedType(t, key, at)
	case *types.Basic:
		if shape, ok := basicShapes[t.Kind()]; ok {
			return Type{Shape: shape}, true
		}
	case *types.Slice:
		if isBytes(t) && b.rows.inObject(key) {
			return Type{Shape: Base64}, true
		}

		return b.listOf(t, key, at)
	case *types.Map:
		if types.Identical(t.Key(), types.Typ[types.String]) {
			elem, ok := b.typeOf(t.Elem(), key, at)

			return Type{Shape: Map, Elem: &elem}, ok
		}
	}

	b.fail("%s: field %s has type %s, which a schema cannot represent; override or reject it", at, key, b.rows.shortName(t))

	return Type{}, false
}

func (b *builder) listOf(t *types.Slice, key, at string) (Type, bool) {
	elem, ok := b.typeOf(t.Elem(), key, at)

	return Type{Shape: List, Elem: &elem}, ok
}

// namedType is typeOf for a named type. Anything but a plain struct needs a table row that says how it is encoded.
func (b *builder) namedType(named *types.Named, key, at string) (Type, bool) {
	source := b.rows.shortType(named)

	if row, ok := lookup[ScalarRow](b.rows, inScalars, source); ok {
		return Type{Shape: ScalarRef, Scalar: b.scalar(named, row, at)}, true
	}

	if b.rows.has(inLists, source) {
		slice, ok := named.Underlying().(*types.Slice)
		if !ok {
			b.fail("%s: field %s: %s is in the list table but is not a slice", at, key, source)

			return Type{}, false
		}

		return b.listOf(slice, key, at)
	}

	if row, ok := lookup[ObjectRow](b.rows, inObjects, source); ok {
		return b.objectType(named, row, at)
	}

	if method := customEncoder(named); method != "" {
		b.fail("%s: field %s has the special type %s (it has %s); substitute, override or reject it", at, key, source, method)

		return Type{}, false
	}

	switch u := named.Underlying().(type) {
	case *types.Struct:
		return Type{Shape: StructRef, Struct: b.structType(named, u, "", at)}, true
	case *types.Map:
		if b.rows.has(inMaps, source) {
			return b.typeOf(u, key, at)
		}
	}

	b.fail("%s: field %s has the special type %s; substitute, override or reject it", at, key, source)

	return Type{}, false
}

// scalar returns the Scalar for a named type, and fails if its row does not list all values of the type's enum.
func (b *builder) scalar(named *types.Named, row ScalarRow, at string) *Scalar {
	// An upgrade of machinery may have added a value.
	values := len(constants(named))
	if listed := len(row.Enum) + len(row.Refused); len(row.Enum) > 0 && values > 0 && values != listed {
		b.fail("%s: %s%s: the row lists %d values, machinery has %d", at, inScalars, row.Go, listed, values)
	}

	return b.namedScalar(b.mirrorName(named), b.rows.shortType(named), row, at)
}

func (b *builder) namedScalar(name, source string, row ScalarRow, at string) *Scalar {
	if s, done := b.scalars[source]; done {
		return s
	}

	if row.MaxLength == 0 && len(row.Enum) == 0 {
		row.MaxLength = b.rows.tables.Bounds.MaxLength
	}

	row.MaxItems = cmp.Or(row.MaxItems, b.rows.tables.Bounds.MaxItems)

	s := &Scalar{Name: name, Source: source, ScalarRow: row}

	b.claim(s.Name, source)
	b.scalars[source] = s

	if err := checkScalar(s, b.rows.tables.Bounds); err != nil {
		b.fail("%s: %s%s: %w", at, inScalars, source, err)
	}

	return s
}

func constants(named *types.Named) map[string]bool {
	values := map[string]bool{}
	scope := named.Obj().Pkg().Scope()

	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && c.Exported() && types.Identical(c.Type(), named) {
			values[c.Val().ExactString()] = true
		}
	}

	return values
}

var marshalMethods = []string{"MarshalYAML", "UnmarshalYAML", "MarshalText", "UnmarshalText", "MarshalJSON", "UnmarshalJSON"}

func customEncoder(named *types.Named) string {
	for _, name := range marshalMethods {
		if methodOf(named, name) != nil {
			return name
		}
	}

	return ""
}

var basicShapes = map[types.BasicKind]Shape{
	types.String: Text, types.Bool: Bool,
	types.Int8: Int32, types.Int16: Int32, types.Int32: Int32, types.Uint8: Int32, types.Uint16: Int32,
	types.Int: Int64, types.Int64: Int64, types.Uint: Int64, types.Uint32: Int64, types.Uint64: Int64,
}

// integerRange returns an integer type's range if it is narrower than the schema's int32 or int64.
func integerRange(t types.Type) (minimum, maximum *int64) {
	basic, ok := elementType(t).Underlying().(*types.Basic)
	if !ok {
		return nil, nil
	}

	if limits, ok := integerLimits[basic.Kind()]; ok {
		return &limits[0], &limits[1]
	}

	if basic.Kind() == types.Uint || basic.Kind() == types.Uint64 {
		return new(int64(0)), nil
	}

	return nil, nil
}

var integerLimits = map[types.BasicKind][2]int64{
	types.Uint8: {0, math.MaxUint8}, types.Uint16: {0, math.MaxUint16}, types.Uint32: {0, math.MaxUint32},
	types.Int8: {math.MinInt8, math.MaxInt8}, types.Int16: {math.MinInt16, math.MaxInt16},
}

// elementType strips pointers, lists and maps.
func elementType(t types.Type) types.Type {
	switch u := types.Unalias(t).(type) {
	case *types.Pointer:
		return elementType(u.Elem())
	case *types.Map:
		return elementType(u.Elem())
	}

	if slice, ok := t.Underlying().(*types.Slice); ok {
		return elementType(slice.Elem())
	}

	return types.Unalias(t)
}

// refusedType returns the most permissive schema type for a rejected field, so that users get the rejection message
// instead of a type error. It returns false if there is no such type.
func refusedType(t types.Type) (Type, bool) {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return refusedType(u.Elem())
	case *types.Basic:
		switch info := u.Info(); {
		case info&types.IsBoolean != 0:
			return Type{Shape: RefusedFlag}, true
		case info&types.IsInteger != 0:
			return Type{Shape: RefusedNumber}, true
		default:
			return Type{Shape: RefusedValue}, u.Kind() == types.String
		}
	case *types.Slice:
		if isBytes(u) {
			return Type{Shape: RefusedValue}, true
		}

		elem, ok := refusedType(u.Elem())

		return Type{Shape: List, Elem: &elem}, ok && elem.Shape != List
	case *types.Struct, *types.Map:
		return Type{Shape: RefusedObject}, true
	default:
		return Type{}, false
	}
}
