// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"errors"
	"fmt"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/gendata"

	"github.com/maesh-dev/ichor/internal/codegen/load"
)

// Build applies the tables to the loaded kinds. It returns all errors together.
func Build(catalog *load.Catalog, tables Tables) (*API, error) {
	rows, err := indexTables(tables)
	if err != nil {
		return nil, err
	}

	b := &builder{
		rows:    rows,
		catalog: catalog,
		structs: map[string]*Struct{},
		scalars: map[string]*Scalar{},
		names:   map[string]string{},
		walking: map[string]bool{},
	}

	api := &API{Module: catalog.Module, Version: catalog.Version}

	for _, kind := range catalog.Kinds {
		switch row, offered := lookup[OfferedKind](rows, inOffered, kind.Name); {
		case offered:
			if doc := b.document(kind, row); doc != nil {
				api.Documents = append(api.Documents, doc)
				b.secretFields(doc.Kind, doc.Struct, "")
				b.ownedFields(doc.Kind, doc.Struct, "", true)
			}
		case !rows.has(inDenied, kind.Name) && !rows.has(inLater, kind.Name):
			b.fail("kind %s (%s): in no table; add it to Offered, Denied or Later", kind.Name, rows.shortType(kind.Type))
		default:
			b.deniedSecrets(kind)
		}
	}

	for _, row := range rows.unused() {
		b.fail("%s: the row matches nothing that is offered; remove it or correct it", row)
	}

	api.Structs = slices.SortedFunc(maps.Values(b.structs), func(x, y *Struct) int { return cmp.Compare(x.Name, y.Name) })
	api.Scalars = slices.SortedFunc(maps.Values(b.scalars), func(x, y *Scalar) int { return cmp.Compare(x.Name, y.Name) })
	api.Denied = slices.SortedFunc(slices.Values(tables.Denied), func(x, y DecidedKind) int { return cmp.Compare(x.Kind, y.Kind) })
	api.Secrets = b.secrets
	api.Owned = b.owned

	slices.SortStableFunc(api.Owned, func(x, y Owned) int { return cmp.Compare(x.Kind, y.Kind) })
	slices.SortFunc(api.Documents, func(x, y *Document) int { return cmp.Compare(x.Kind, y.Kind) })

	if err := errors.Join(b.errs...); err != nil {
		return nil, err
	}

	return api, nil
}

type builder struct {
	rows    *rowIndex
	catalog *load.Catalog
	structs map[string]*Struct
	scalars map[string]*Scalar
	names   map[string]string // Go name -> what it mirrors
	walking map[string]bool   // structs whose fields are being walked, to find recursion
	secrets []Secret
	owned   []Owned
	errs    []error
}

func (b *builder) fail(format string, args ...any) {
	b.errs = append(b.errs, fmt.Errorf(format, args...))
}

// claim reserves a Go name and records an error on a collision.
func (b *builder) claim(name, source string) {
	if first, taken := b.names[name]; taken && first != source {
		b.fail("name %s: wanted for %s and for %s", name, first, source)
	}

	b.names[name] = source
}

func (b *builder) document(kind load.Kind, row OfferedKind) *Document {
	name := cmp.Or(row.As, row.Kind)

	st, ok := kind.Type.Underlying().(*types.Struct)
	if !ok {
		b.fail("kind %s: %s is not a struct", kind.Name, b.rows.shortType(kind.Type))

		return nil
	}

	if row.Doc == "" {
		b.fail("kind %s: is offered, but its row has no Doc", kind.Name)
	}

	page := strings.ToLower(name)
	pkg := path.Base(kind.Type.Obj().Pkg().Path())

	doc := &Document{
		Kind:      name,
		TalosKind: kind.Name,
		JSON:      cmp.Or(row.Member, memberName(name)),
		Named:     isNamed(kind.Type),
		Doc:       row.Doc + "\nSee " + referenceAddress + pkg + "/" + page,
	}

	doc.Struct = b.structType(kind.Type, st, name, "kind "+name)
	doc.Struct.Doc = doc.Doc

	if doc.Named {
		b.requireName(doc)
	}

	return doc
}

// referenceAddress is where Talos documents its kinds: <address><package>/<kind in lower case>.
var referenceAddress = "https://docs.siderolabs.com/talos/v1." + strings.Split(gendata.VersionTag, ".")[1] + "/reference/configuration/"

// isNamed reports whether machinery keys documents of a type by their name: it does if it has the method Name() string.
func isNamed(named *types.Named) bool {
	fn := methodOf(named, "Name")
	if fn == nil {
		return false
	}

	sig := fn.Signature()

	return sig.Params().Len() == 0 && sig.Results().Len() == 1 &&
		types.Identical(sig.Results().At(0).Type(), types.Typ[types.String])
}

func methodOf(named *types.Named, name string) *types.Func {
	obj, _, _ := types.LookupFieldOrMethod(types.NewPointer(named), true, named.Obj().Pkg(), name)
	fn, _ := obj.(*types.Func)

	return fn
}

func (b *builder) requireName(doc *Document) {
	for _, f := range doc.Struct.Fields {
		if f.JSON == "name" && f.Type.Shape == Text {
			f.Required = true

			return
		}
	}

	b.fail("kind %s: documents are keyed by name, but %s has no string field that is called name", doc.TalosKind, doc.Struct.Source)
}

// structType returns the generated type that mirrors a struct, building it once. name defaults to <Package><Type>.
func (b *builder) structType(named *types.Named, st *types.Struct, name, at string) *Struct {
	source := b.rows.shortType(named)

	if b.walking[source] {
		b.fail("%s: type %s contains itself; a CRD schema cannot be recursive", at, source)

		return &Struct{Name: source}
	}

	if s, done := b.structs[source]; done {
		return s
	}

	_, pkg := b.packageName(named)
	s := &Struct{
		Name:    cmp.Or(name, b.mirrorName(named)),
		Package: pkg,
		Source:  source,
	}

	b.claim(s.Name, source)
	b.structs[source] = s
	b.walking[source] = true
	s.Fields = b.fields(named, st, at)
	b.walking[source] = false

	taken := map[string]string{}

	for _, f := range s.Fields {
		for _, key := range []string{"field " + f.Name, "wire name " + f.JSON} {
			if first, dup := taken[key]; dup {
				b.fail("%s: %s is wanted for %q and for %q", source, key, first, f.JSON)
			}

			taken[key] = f.JSON
		}
	}

	return s
}
