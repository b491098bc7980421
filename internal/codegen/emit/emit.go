// SPDX-License-Identifier: Apache-2.0

package emit

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"go/format"
	"maps"
	"slices"
	"strings"
	"text/template"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// Prefix starts the name of every emitted file. Any other file with this prefix is stale, except DeepCopyFile.
const Prefix = "zz_generated."

// DeepCopyFile is written by controller-gen from the emitted types and is never considered stale.
const DeepCopyFile = Prefix + "deepcopy.go"

//go:embed *.tmpl
var templates embed.FS

// Files renders the model as the files of a Go package, by name.
func Files(api *model.API, goPackage string) (map[string][]byte, error) {
	tmpl := template.Must(template.New("").Funcs(template.FuncMap{
		"comment":       comment,
		"goType":        goType,
		"base":          func(s *model.Scalar) string { return baseTypes[s.Base] },
		"fieldMarkers":  fieldMarkers,
		"fieldText":     fieldText,
		"structMarkers": func(s *model.Struct) []string { return append(sourceMarkers(s), choiceMarkers(s)...) },
		"scalarMarkers": scalarMarkers,
		"tag":           tag,
		"ruleNamed":     ruleNamed,
		"lines":         func(s string) []string { return strings.Split(s, "\n") },
		"longestKind":   longestKind,
	}).ParseFS(templates, "*.tmpl"))

	files := map[string][]byte{}

	var errs []error

	render := func(name, template string, data map[string]any) {
		data["Package"] = goPackage
		data["Module"] = api.Module
		data["Version"] = api.Version
		file := Prefix + name + ".go"

		var buf bytes.Buffer
		if _, taken := files[file]; taken {
			errs = append(errs, fmt.Errorf("%s: a package of this name would overwrite another file", name))
		} else if err := tmpl.ExecuteTemplate(&buf, template, data); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		} else if files[file], err = format.Source(buf.Bytes()); err != nil {
			errs = append(errs, fmt.Errorf("%s: the template produced invalid Go: %w", name, err))
		}
	}

	render("union", "union.go.tmpl", map[string]any{"Documents": api.Documents})

	if len(api.Denied)+len(api.Owned) > 0 {
		render("owned", "owned.go.tmpl", map[string]any{"Denied": api.Denied, "Owned": api.Owned})
	}

	if len(api.Scalars) > 0 {
		render("scalars", "scalars.go.tmpl", map[string]any{"Scalars": api.Scalars, "Imports": imports(api.Scalars)})
	}

	byPackage := map[string][]*model.Struct{}
	for _, s := range api.Structs {
		byPackage[s.Package] = append(byPackage[s.Package], s)
	}

	for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
		render(pkg, "structs.go.tmpl", map[string]any{"Structs": byPackage[pkg]})
	}

	return files, errors.Join(errs...)
}

func imports(scalars []*model.Scalar) []string {
	if slices.ContainsFunc(scalars, func(s *model.Scalar) bool { return s.Base == model.IntOrString || s.Base == model.Number }) {
		return []string{"k8s.io/apimachinery/pkg/util/intstr"}
	}

	return nil
}

// goType returns a field's Go type. Optional fields other than lists and maps are pointers, to tell zero from unset.
func goType(f *model.Field) string {
	name := typeName(f.Type)

	sliceScalar := f.Type.Shape == model.ScalarRef && (f.Type.Scalar.Base == model.Bytes || f.Type.Scalar.Base == model.Arguments)
	if f.Required || f.Type.Shape == model.List || f.Type.Shape == model.Map || f.Type.Shape == model.Base64 || sliceScalar {
		return name
	}

	return "*" + name
}

// shapeTypes are the Go types of the shapes that refer to no other type.
var shapeTypes = map[model.Shape]string{
	model.Bool: "bool", model.Int32: "int32", model.Int64: "int64", model.Text: "string", model.Base64: "[]byte",
	model.SecretKey: "SecretKeyReference", model.ValueSource: "ValueSource",
	model.RefusedValue: "RefusedValue", model.RefusedObject: "RefusedObject", model.RefusedFlag: "RefusedFlag", model.RefusedNumber: "RefusedNumber",
}

func typeName(t model.Type) string {
	switch {
	case t.Shape == model.ScalarRef:
		return t.Scalar.Name
	case t.Shape == model.StructRef:
		return t.Struct.Name
	case t.Shape == model.List:
		return "[]" + typeName(*t.Elem)
	case t.Shape == model.Map:
		return "map[string]" + typeName(*t.Elem)
	case shapeTypes[t.Shape] != "":
		return shapeTypes[t.Shape]
	default:
		panic(fmt.Sprintf("shape %d has no Go type", t.Shape))
	}
}

var baseTypes = map[model.Base]string{
	model.String: "string", model.Integer: "int64", model.Bytes: "[]byte", model.Arguments: "[]string",
	model.IntOrString: "intstr.IntOrString", model.Number: "intstr.IntOrString",
}

func tag(f *model.Field) string {
	options := ",omitempty"

	switch {
	case f.Required:
		options = ""
	case !strings.HasPrefix(goType(f), "*"):
		// Keep an explicitly empty list or map, which can be meaningful in Talos.
		options = ",omitzero"
	}

	out := fmt.Sprintf("json:%q", f.JSON+options)
	if f.Refusal != "" {
		out += fmt.Sprintf(" refused:%q", f.Refusal)
	}

	if f.Resolves != "" {
		out += fmt.Sprintf(" resolves:%q", f.Resolves)
	}

	if f.Form != "" {
		out += fmt.Sprintf(" form:%q", f.Form)
	}

	if f.Choice != nil {
		out += choiceTags(f.Choice)
	}

	return "`" + out + "`"
}

// longestRefusal limits the description of a rejected field, in bytes, to keep the schema within its size limit.
const longestRefusal = 90

// fieldText returns a field's schema description. A rejected field shows its rejection message, so that users see it
// before setting the field. A long message is shortened by dropping its alternatives.
func fieldText(f *model.Field) string {
	if f.Refusal == "" {
		return f.Note
	}

	_, why, _ := strings.Cut(f.Refusal, ": ")
	if text := "Rejected: " + why + "."; len(text) <= longestRefusal {
		return text
	}

	why, _, _ = strings.Cut(why, ", or ")

	return "Rejected: " + why + "."
}

// comment formats text as a Go comment. Empty text yields no comment.
func comment(indent, text string) string {
	if text == "" {
		return ""
	}

	return indent + "// " + strings.ReplaceAll(text, "\n", "\n"+indent+"// ") + "\n"
}

func longestKind(documents []*model.Document) int {
	longest := 0
	for _, d := range documents {
		longest = max(longest, len(d.Kind))
	}

	return longest
}
