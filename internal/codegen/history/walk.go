// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// Forms of non-leaf fields.
const (
	FormObject = "object"
	FormList   = "list"
	FormMap    = "map"
)

// Field describes a document field, list item or map value.
type Field struct {
	// Go is the machinery field, "path.Type.Field". It is empty for items and values.
	Go string
	// Type is the named Go type, "path.Type", or the basic one. Empty for lists and maps without a name.
	Type string
	// Form is a Form constant or, for a leaf, its type and unmarshal methods.
	Form string
	// Merge is machinery's merge tag.
	Merge string
	// Values are the string forms of the type's constants, if any.
	Values []string
}

// Document holds the fields of a kind by JSON Pointer, in which "*" stands for any list index or map key.
type Document map[string]Field

type walker struct {
	source *source
	fields Document
	outer  []string
}

// place is the context of a type expression.
type place struct {
	pkg     *pkg
	file    *ast.File
	pointer string
	field   Field
}

func (p place) at(pkg *pkg, file *ast.File) place {
	p.pkg = pkg
	p.file = file

	return p
}

func (p place) element() place {
	p.pointer += "/*"
	p.field = Field{}

	return p
}

// walk records the field at p, and all fields below it, from the expression of its type.
func (w *walker) walk(p place, expr ast.Expr) error {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return w.walk(p, e.X)
	case *ast.Ident:
		if slices.Contains(basicTypes, e.Name) {
			w.leaf(p, e.Name, nil)

			return nil
		}

		return w.named(p, p.pkg, e.Name)
	case *ast.SelectorExpr:
		name, ok := e.X.(*ast.Ident)
		if !ok {
			break
		}

		imported := importOf(p.file, name.Name)
		if imported == "" {
			return fmt.Errorf("%s: %s: no import has this name", p.pointer, name.Name)
		}

		relativePath, inModule := strings.CutPrefix(imported, w.source.module+"/")
		if !inModule {
			w.leaf(p, imported+"."+e.Sel.Name, nil)

			return nil
		}

		pkg, err := w.source.load(relativePath)
		if err != nil {
			return err
		}

		return w.named(p, pkg, e.Sel.Name)
	case *ast.ArrayType:
		if elem, ok := e.Elt.(*ast.Ident); ok && elem.Name == "byte" {
			w.leaf(p, "[]byte", nil)

			return nil
		}

		w.add(p, FormList)

		return w.walk(p.element(), e.Elt)
	case *ast.MapType:
		w.add(p, FormMap)

		return w.walk(p.element(), e.Value)
	}

	return fmt.Errorf("%s: unsupported type expression (%T)", p.pointer, expr)
}

// named records the field at p, whose type is declared in the module. A type that decodes itself is a leaf.
func (w *walker) named(p place, pkg *pkg, name string) error {
	d, ok := pkg.types[name]
	if !ok {
		return fmt.Errorf("%s: package %s declares no type %s", p.pointer, pkg.path, name)
	}

	if d.spec.Assign.IsValid() {
		return w.walk(p.at(pkg, d.file), d.spec.Type)
	}

	p.field.Type = pkg.path + "." + name

	if unmarshalers := xslices.Filter(readers, func(method string) bool { return pkg.methods[name][method] }); len(unmarshalers) > 0 {
		p.field.Values = pkg.values[name]
		w.leaf(p, p.field.Type, unmarshalers)

		return nil
	}

	switch t := d.spec.Type.(type) {
	case *ast.StructType:
		if embeds(t) {
			w.leaf(p, p.field.Type, []string{"embedded"}) // decoded by the embedded type's methods

			return nil
		}

		if slices.Contains(w.outer, p.field.Type) {
			return fmt.Errorf("%s: type %s contains itself", p.pointer, p.field.Type)
		}

		w.add(p, FormObject)

		w.outer = append(w.outer, p.field.Type)
		defer func() { w.outer = w.outer[:len(w.outer)-1] }()

		return w.structFields(p.at(pkg, d.file), p.field.Type, t)
	case *ast.Ident:
		if slices.Contains(basicTypes, t.Name) {
			p.field.Values = pkg.values[name]
			w.leaf(p, p.field.Type, []string{t.Name})

			return nil
		}
	}

	return w.walk(p.at(pkg, d.file), d.spec.Type)
}

func (w *walker) structFields(p place, owner string, st *ast.StructType) error {
	for _, f := range st.Fields.List {
		var tags reflect.StructTag
		if f.Tag != nil {
			tags = reflect.StructTag(literal(f.Tag))
		}

		name, options, _ := strings.Cut(tags.Get("yaml"), ",")

		if strings.Contains(options, "inline") {
			if err := w.inlined(p, f.Type); err != nil {
				return err
			}

			continue
		}

		for _, ident := range f.Names {
			if name == "-" || !ident.IsExported() {
				continue
			}

			wire := cmp.Or(name, strings.ToLower(ident.Name))

			at := place{pkg: p.pkg, file: p.file, pointer: p.pointer + "/" + wire, field: Field{
				Go: owner + "." + ident.Name, Merge: tags.Get("merge"),
			}}

			if err := w.walk(at, f.Type); err != nil {
				return err
			}
		}
	}

	return nil
}

// inlined adds an inlined struct's fields to its parent.
func (w *walker) inlined(p place, expr ast.Expr) error {
	inner := walker{source: w.source, fields: Document{}, outer: w.outer}

	if err := inner.walk(p, expr); err != nil {
		return err
	}

	delete(inner.fields, p.pointer)
	maps.Copy(w.fields, inner.fields)

	return nil
}

func (w *walker) leaf(p place, name string, decodedBy []string) {
	p.field.Type = name

	form := name
	if len(decodedBy) > 0 {
		form += " (" + strings.Join(decodedBy, ", ") + ")"
	}

	w.add(p, form)
}

func (w *walker) add(p place, form string) {
	p.field.Form = form
	w.fields[p.pointer] = p.field
}

// readers are the methods that customize decoding.
var readers = []string{"UnmarshalJSON", "UnmarshalText", "UnmarshalYAML"}

// embeds reports whether a struct embeds something that is not inlined.
func embeds(st *ast.StructType) bool {
	return slices.ContainsFunc(st.Fields.List, func(f *ast.Field) bool {
		return len(f.Names) == 0 && (f.Tag == nil || !strings.Contains(f.Tag.Value, "inline"))
	})
}

var basicTypes = []string{
	"string", "bool", "int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64", "float32", "float64", "any", "byte", "rune",
}
