// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// fieldOf returns an error's field, or "" for an error about the whole object.
func fieldOf(err *field.Error) string {
	if err.Field == "<nil>" {
		return ""
	}

	return err.Field
}

// withFieldDescription appends the field's description to a bare pattern or limit message.
func withFieldDescription(root *structuralschema.Structural, err *field.Error, message string) string {
	if err.Type != field.ErrorTypeInvalid || !strings.HasPrefix(err.Detail, err.Field+" in body ") {
		return message
	}

	if form, ok := formOf(message); ok {
		message = form
	}

	parent, name := parentSchema(root, err.Field)
	if parent == nil || parent.Properties[name].Description == "" {
		return message
	}

	return message + " (field description: " + strings.TrimSuffix(strings.Join(strings.Fields(parent.Properties[name].Description), " "), ".") + ")"
}

// document matches the path of a whole Talos document, whose only schema limit is the number of fields set.
var document = regexp.MustCompile(`^spec\.documents\[\d+\]$`)

// describe formats an error without its value, which may be a misplaced password, unless the field is an enum.
func describe(err *field.Error, object map[string]any) string {
	detail := strings.TrimPrefix(err.Detail, err.Field+" in body ")

	switch err.Type { //nolint:exhaustive // For the other types, the detail is enough.
	case field.ErrorTypeRequired:
		return prose.JoinNonEmpty(": ", "must be set", detail)
	case field.ErrorTypeNotSupported:
		if mayBePassword(object, err.Field) && !isNearSupported(err) {
			return "is not one of the " + detail
		}

		return fmt.Sprintf("%s is not one of the %s", quote(err.BadValue), detail)
	case field.ErrorTypeTypeInvalid:
		if strings.Contains(err.Field, ".overlay.options.") && !strings.HasSuffix(detail, `"null"`) {
			return "must be a string, and quotes would change its type for the overlay: if the overlay expects a boolean, number or list, " +
				"upload the schematic to the Image Factory and set schematicID instead"
		}

		return typeMessage(detail, stringAt(object, err.Field))
	case field.ErrorTypeForbidden:
		return detail
	case field.ErrorTypeTooMany:
		if document.MatchString(err.Field) {
			return "a document sets exactly one field next to kind"
		}
	case field.ErrorTypeDuplicate:
		return prose.JoinNonEmpty(": ", "appears in the list more than once", detail)
	}

	return cmp.Or(detail, "is not valid")
}

func stringAt(value any, path string) string {
	for _, token := range yamlsyntax.PathTokens(path) {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		value = fields[token]

		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(items) {
			value = items[i]
		}
	}

	text, _ := value.(string)

	return text
}

func stringRemedy(text string) string {
	switch {
	case len(values.In(text)) > 0:
		return values.ErrNotString.Error()
	case strings.Contains(text, "${"):
		return "substitute the variable first"
	default:
		return "remove any quotes"
	}
}

// typeMessage explains a type error, with hints for YAML's implicit typing. text is the field's string value, if any.
func typeMessage(detail, text string) string {
	if before, ok := strings.CutSuffix(detail, `: "null"`); ok {
		_, want, _ := strings.Cut(before, "must be of type ")

		return "is null, which sets nothing: remove it, or give it a value (" + typeName(want) + "); to remove what other patches set, use spec.deletions"
	}

	if strings.HasSuffix(detail, `must be of type string: "boolean"`) {
		return "must be a string, not a boolean: put it in quotes (YAML reads on, off, yes and no without quotes as booleans)"
	}

	if strings.HasSuffix(detail, `must be of type string: "integer"`) || strings.HasSuffix(detail, `must be of type string: "number"`) {
		return "must be a string, not a number: put it in quotes"
	}

	_, types, ok := strings.Cut(detail, "must be of type ")
	want, got, pair := strings.Cut(types, ": ")

	if !ok || !pair {
		return detail
	}

	got = strings.Trim(got, `"`)
	message := "must be " + typeName(want) + ", not " + typeName(got)

	switch {
	case want == "array" && got != "object":
		return message + ": wrap it in [...], even for a single item"
	case got == "string" && (want == "integer" || want == "number" || want == "boolean"):
		return message + ": " + stringRemedy(text)
	default:
		return message
	}
}

func typeName(t string) string { return cmp.Or(typeNames[t], t) }

var typeNames = map[string]string{
	"object": "a map", "array": "a list", "boolean": "true or false", "integer": "a whole number", "number": "a number", "string": "a string",
}

func quote(value any) string {
	if text, ok := value.(string); ok {
		return fmt.Sprintf("%q", text)
	}

	return fmt.Sprint(value)
}

// unknownField returns the message for an unknown field, and whether its name is close to that of a field.
func unknownField(root *structuralschema.Structural, path string) (_ string, near bool) {
	const message = "unknown field"

	parent, name := parentSchema(root, path)
	if parent == nil {
		return message, false
	}

	names := slices.Sorted(maps.Keys(parent.Properties))
	best := suggest.Nearest(name, names)

	switch {
	case best != "":
		return fmt.Sprintf("%s; did you mean %s?", message, best), true
	case len(names) > 0 && len(names) <= 12:
		return fmt.Sprintf("%s; valid fields: %s", message, strings.Join(names, ", ")), false
	default:
		return message, false
	}
}

// parentSchema returns the schema of a field's parent, or nil if there is none, and the field's name.
func parentSchema(node *structuralschema.Structural, path string) (*structuralschema.Structural, string) {
	tokens := strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' || r == ']' })
	if len(tokens) == 0 {
		return nil, ""
	}

	for _, token := range tokens[:len(tokens)-1] {
		property, ok := node.Properties[token]

		switch {
		case ok:
			node = &property
		case node.Items != nil:
			node = node.Items
		case node.AdditionalProperties != nil && node.AdditionalProperties.Structural != nil:
			node = node.AdditionalProperties.Structural
		default:
			return nil, ""
		}
	}

	return node, tokens[len(tokens)-1]
}
