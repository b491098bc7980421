// SPDX-License-Identifier: Apache-2.0

package form

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	"k8s.io/utils/ptr"
)

const (
	// Root is the name of the outermost field.
	Root = "f"

	// longText is the length limit from which a string may have several lines.
	longText = 8192
)

// Control is the way in which a field is entered.
type Control string

// The controls.
const (
	Text   Control = "text"
	Lines  Control = "lines"
	Number Control = "number"
	Choice Control = "choice"

	// YAML is an object without a schema, and Flag one without fields.
	YAML Control = "yaml"
	Flag Control = "flag"

	Object Control = "object"
	List   Control = "list"
	Map    Control = "map"
)

// Field is an input or a group of them.
type Field struct {
	Name, Label, Help string
	Control           Control
	Required          bool

	// Reference is the URL with which the description ends, if any.
	Reference string

	// Options are those of a Choice.
	Options []string

	// Fields are those of an Object. MayBeEmpty is set if it is valid without any.
	Fields     []Field
	MayBeEmpty bool

	// Item is the template for a List's items or a Map's values. Its names contain Marker in place of the item's number.
	Item   *Field
	Marker string
}

// New returns the form for a schema. It omits the fields that the schema rejects whatever their value.
func New(schema *apiextensions.JSONSchemaProps) Field { return fieldOf(schema, Root, "", 0) }

func fieldOf(schema *apiextensions.JSONSchemaProps, name, label string, depth int) Field {
	field := Field{Name: name, Label: label, Help: schema.Description, Control: controlOf(schema)}

	if help, address, ok := strings.Cut(field.Help, "\nSee https://"); ok && !strings.ContainsAny(address, " \n") {
		field.Help = help
		field.Reference = "https://" + address
	}

	switch field.Control {
	case Choice:
		field.Options = optionsOf(schema)
	case Object:
		field.Fields = fieldsOf(schema, name, depth)
		field.MayBeEmpty = len(schema.Required) == 0
	case List:
		field.Marker = fmt.Sprintf("@%d@", depth)
		field.Item = new(fieldOf(schema.Items.Schema, name+"/"+field.Marker, "item", depth+1))
	case Map:
		field.Marker = fmt.Sprintf("@%d@", depth)
		field.Item = new(fieldOf(schema.AdditionalProperties.Schema, name+"/"+field.Marker+"/value", "value", depth+1))
	default:
	}

	return field
}

// fieldsOf returns an object's fields in display order: name, required fields, other single inputs, and groups.
func fieldsOf(schema *apiextensions.JSONSchemaProps, name string, depth int) []Field {
	var fields []Field

	for _, key := range slices.Sorted(maps.Keys(schema.Properties)) {
		if property := schema.Properties[key]; !rejected(&property) {
			field := fieldOf(&property, name+"/"+key, key, depth)
			field.Required = slices.Contains(schema.Required, key)
			fields = append(fields, field)
		}
	}

	// The rank is the position of the first criterion that a field meets.
	rank := func(field Field) int {
		isSingle := field.Item == nil && field.Control != Object

		return slices.Index([]bool{field.Label == "name", field.Required, isSingle, true}, true)
	}

	slices.SortStableFunc(fields, func(a, b Field) int { return cmp.Compare(rank(a), rank(b)) })

	return fields
}

func rejected(schema *apiextensions.JSONSchemaProps) bool {
	return strings.HasPrefix(schema.Description, "Rejected:") ||
		slices.ContainsFunc(schema.XValidations, func(rule apiextensions.ValidationRule) bool { return rule.Rule == "false" })
}

func controlOf(schema *apiextensions.JSONSchemaProps) Control {
	switch isObject := schema.Type == "object"; {
	case len(schema.Enum) > 0, schema.Type == "boolean":
		return Choice
	case schema.Type == "integer":
		return Number
	case schema.Type == "array":
		return List
	case isObject && len(schema.Properties) > 0:
		return Object
	case isObject && schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil:
		return Map
	case isObject && ptr.Deref(schema.XPreserveUnknownFields, false):
		return YAML
	case isObject:
		return Flag
	case ptr.Deref(schema.MaxLength, 0) >= longText:
		return Lines
	default:
		return Text
	}
}

func optionsOf(schema *apiextensions.JSONSchemaProps) []string {
	if schema.Type == "boolean" {
		return []string{"true", "false"}
	}

	options := xslices.Map(schema.Enum, func(value apiextensions.JSON) string { return fmt.Sprint(value) })

	return xslices.Filter(options, func(option string) bool { return option != "" })
}
