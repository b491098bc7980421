// SPDX-License-Identifier: Apache-2.0

package model

import (
	"go/types"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// UpstreamPackage is a third-party package whose types, read by their json tags, replace machinery's free-form fields.
type UpstreamPackage struct {
	// Path is the import path.
	Path string
	// As names the output file, and is the prefix of each mirrored Go name that does not already start with it.
	As string
}

// TypeMetaRow specifies a mirrored object's apiVersion and kind.
type TypeMetaRow struct {
	// Go is the type that embeds TypeMeta, "path.Type".
	Go string
	// APIVersions and Kind are the accepted values.
	APIVersions []string
	Kind        string
	// Demanded is set if the object's consumer requires both fields.
	Demanded bool
	// Refused, if set, explains why both fields are rejected.
	Refused string
	// Reason names the object's consumer.
	Reason string
}

// MergedRow combines several upstream structs, for a field whose content depends on a sibling discriminator.
type MergedRow struct {
	// Name is the Go name of the struct.
	Name string
	// As is the package's name, as in UpstreamPackage.
	As string
	// By is the wire name of the discriminator.
	By string
	// Of lists the types and the discriminator values that select them.
	Of []MergedType
	// Message is the error for fields of the wrong type, or a discriminator that selects no type. It starts with the field
	// name.
	Message string
}

// MergedType is a part of a merged struct.
type MergedType struct {
	Go  string
	For []string
}

// Choice maps discriminator values to the fields of a merged struct.
type Choice struct {
	By      string
	Of      []ChosenFields
	Message string
}

// ChosenFields lists the fields allowed for some discriminator values. Kind is empty if the type has none.
type ChosenFields struct {
	For    []string
	Kind   string
	Fields []string
}

// UpstreamTypes lists the types of other modules that the tables name, for the loader.
func (t Tables) UpstreamTypes() []string {
	var out []string

	for _, row := range t.Overrides {
		if i := slices.IndexFunc(t.Merged, func(merged MergedRow) bool { return merged.Name == row.As.Type }); i >= 0 {
			for _, part := range t.Merged[i].Of {
				out = append(out, part.Go)
			}
		} else if row.As.Type != "" {
			out = append(out, row.As.Type)
		}
	}

	slices.Sort(out)

	return slices.Compact(out)
}

func (b *builder) upstreamForm(f *Field, name, at string) {
	if row, merged := lookup[MergedRow](b.rows, inMerged, name); merged {
		f.Type = Type{Shape: StructRef, Struct: b.merge(row, at)}
		f.Choice = b.choice(row, f.Type.Struct)

		return
	}

	if named, st := b.upstreamStruct(name, at); named != nil {
		f.Type = Type{Shape: StructRef, Struct: b.structType(named, st, "", at)}
	}
}

func (b *builder) upstreamStruct(name, at string) (*types.Named, *types.Struct) {
	named := b.catalog.Types[name]
	if named == nil {
		b.fail("%s: type %s was not loaded; name it as \"import/path.Type\"", at, name)

		return nil, nil
	}

	st, ok := named.Underlying().(*types.Struct)
	if !ok {
		b.fail("%s: type %s is not a struct", at, name)

		return nil, nil
	}

	return named, st
}

// upstreamFields mirrors a struct by its json tags.
func (b *builder) upstreamFields(owner *types.Named, st *types.Struct, at string) []*Field {
	var out []*Field

	for i := range st.NumFields() {
		v := st.Field(i)
		key := b.rows.shortType(owner) + "." + v.Name()
		name, _, _ := strings.Cut(reflect.StructTag(st.Tag(i)).Get("json"), ",")

		switch {
		case name == "-", !v.Exported() && !v.Embedded():
			continue
		case isTypeMeta(v):
			out = append(out, b.typeMetaFields(owner, at)...)
		case v.Embedded() && name == "":
			out = append(out, b.inlined(v, key, at)...)
		case name == "":
			b.fail("%s: field %s has no json tag with a name, so its serialized name is unknown", at, key)
		default:
			out = append(out, b.fieldWithReference(v, key, name, at+"."+name)...)
		}
	}

	return out
}

func isTypeMeta(v *types.Var) bool {
	named, ok := types.Unalias(v.Type()).(*types.Named)

	return ok && v.Embedded() && named.Obj().Name() == "TypeMeta"
}

func (b *builder) typeMetaFields(owner *types.Named, at string) []*Field {
	source := b.rows.shortType(owner)

	row, ok := lookup[TypeMetaRow](b.rows, inTypeMetas, source)
	if !ok {
		b.fail("%s: type %s has an apiVersion and a kind, but no TypeMetaRow", at, source)

		return nil
	}

	field := func(wire string, values []string) *Field {
		if row.Refused != "" {
			return &Field{Name: goName(wire), JSON: wire, Type: Type{Shape: RefusedValue}, Refusal: wire + ": " + row.Refused}
		}

		return &Field{Name: goName(wire), JSON: wire, Type: Type{Shape: Text}, Enum: values, Demanded: row.Demanded}
	}

	return []*Field{field("apiVersion", row.APIVersions), field("kind", []string{row.Kind})}
}

func (b *builder) merge(row MergedRow, at string) *Struct {
	source := "merged " + row.Name

	if s, done := b.structs[source]; done {
		return s
	}

	s := &Struct{Name: row.Name, Package: strings.ToLower(row.As), Source: source}

	b.claim(s.Name, source)
	b.structs[source] = s

	for _, part := range row.Of {
		named, st := b.upstreamStruct(part.Go, at)
		if named == nil {
			continue
		}

		for _, f := range b.fields(named, st, at) {
			f.Part = part.Go
			b.mergeField(s, f)
		}
	}

	return s
}

// mergeField adds a field. Repeated apiVersion and kind fields are combined, with the union of their values.
func (b *builder) mergeField(s *Struct, f *Field) {
	for _, have := range s.Fields {
		if have.JSON != f.JSON {
			continue
		}

		if len(have.Enum) == 0 || len(f.Enum) == 0 {
			b.fail("%s: field %s is wanted for %s and for %s", s.Source, f.JSON, have.Part, f.Part)
		}

		have.Enum = xslices.Deduplicate(slices.Concat(have.Enum, f.Enum), func(value string) string { return value })

		return
	}

	s.Fields = append(s.Fields, f)
}

// choice maps each discriminator value to its fields in the merged struct s. The kinds come from the TypeMetaRows.
func (b *builder) choice(row MergedRow, s *Struct) *Choice {
	c := &Choice{By: row.By, Message: row.Message}

	for _, part := range row.Of {
		object, _ := lookup[TypeMetaRow](b.rows, inTypeMetas, part.Go)
		chosen := ChosenFields{For: part.For, Kind: object.Kind}

		for _, f := range s.Fields {
			if f.Part == part.Go && len(f.Enum) == 0 { // Only apiVersion and kind have an Enum.
				chosen.Fields = append(chosen.Fields, f.JSON)
			}
		}

		c.Of = append(c.Of, chosen)
	}

	return c
}

// upstreamType is typeOf for the JSON special cases of a type outside machinery. It returns false if none applies.
func (b *builder) upstreamType(t types.Type, key, at string) (Type, bool) {
	if !b.rows.isUpstreamKey(key) {
		return Type{}, false
	}

	switch t := t.(type) {
	case *types.Basic:
		// These types fit in a JSON number, but not in a schema's integer or number.
		if row, ok := lookup[ScalarRow](b.rows, inScalars, t.Name()); ok {
			return Type{Shape: ScalarRef, Scalar: b.namedScalar(upperFirst(t.Name()), t.Name(), row, at)}, true
		}
	case *types.Slice:
		if isBytes(t) {
			return Type{Shape: Base64}, true
		}
	case *types.Map:
		// JSON writes keys of any string type as they are.
		if basic, ok := t.Key().Underlying().(*types.Basic); ok && basic.Kind() == types.String && t.Key() != basic {
			elem, ok := b.typeOf(t.Elem(), key, at)

			return Type{Shape: Map, Elem: &elem}, ok
		}
	case *types.Named:
		basic, ok := t.Underlying().(*types.Basic)
		if !ok || b.rows.has(inScalars, b.rows.shortType(t)) || customEncoder(t) != "" || len(constants(t)) > 0 {
			return Type{}, false // requires a table row
		}

		return b.typeOf(basic, key, at)
	}

	return Type{}, false
}

// packageName returns the Go name prefix and output file for a type's package.
func (b *builder) packageName(named *types.Named) (goPrefix, file string) {
	if row, ok := lookup[UpstreamPackage](b.rows, inUpstream, pkgPath(named)); ok {
		return row.As, strings.ToLower(row.As)
	}

	base := path.Base(pkgPath(named))

	return goName(base), base
}

func (b *builder) mirrorName(named *types.Named) string {
	prefix, _ := b.packageName(named)
	name := upperFirst(named.Obj().Name())

	if b.rows.has(inUpstream, pkgPath(named)) && strings.HasPrefix(name, prefix) {
		return name
	}

	return prefix + name
}

func pkgPath(named *types.Named) string {
	if named.Obj().Pkg() == nil {
		return ""
	}

	return named.Obj().Pkg().Path()
}

// isUpstreamKey reports whether a field, "path.Type.Field", belongs to another module.
func (x *rowIndex) isUpstreamKey(key string) bool {
	slash := strings.LastIndex(key, "/") + 1
	name, _, _ := strings.Cut(key[slash:], ".")

	return x.has(inUpstream, key[:slash]+name)
}
