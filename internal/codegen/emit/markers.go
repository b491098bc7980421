// SPDX-License-Identifier: Apache-2.0

package emit

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

const validation = "kubebuilder:validation:"

// fieldMarkers returns a field's markers in a fixed order, without the plus sign. Lists are atomic by default, and
// marking them would add 14 KB to the schema.
func fieldMarkers(f *model.Field) []string {
	var out []string

	switch {
	case f.Required:
		out = append(out, "required", validation+"MinLength=1")
	case f.Demanded:
		out = append(out, "required")
	default:
		out = append(out, "optional")
	}

	if len(f.Enum) > 0 {
		return append(out, validation+"Enum="+enum(f.Enum))
	}

	if f.Refusal != "" {
		// The rule "false" rejects every value at no CEL cost. Strip the field name, which the error already has.
		_, why, _ := strings.Cut(f.Refusal, ": ")

		return append(out, secretRule("false", why))
	}

	elements := validation

	if f.Type.Shape == model.List {
		elements += "items:"
	}

	if f.Type.Shape == model.List && f.MaxItems != 0 {
		out = append(out, fmt.Sprintf("%sMaxItems=%d", validation, f.MaxItems))
	}

	if f.Type.Shape == model.Map && f.MaxItems != 0 {
		out = append(out, fmt.Sprintf("%sMaxProperties=%d", validation, f.MaxItems))
	}

	if f.MaxLength != 0 {
		out = append(out, fmt.Sprintf("%sMaxLength=%d", elements, f.MaxLength))
	}

	if f.Minimum != nil {
		out = append(out, fmt.Sprintf("%sMinimum=%d", elements, *f.Minimum))
	}

	if f.Maximum != nil {
		out = append(out, fmt.Sprintf("%sMaximum=%d", elements, *f.Maximum))
	}

	return out
}

// sourceMarkers returns CEL rules that forbid setting both a string and its reference. The same rule for the names in a
// map or list would be too expensive, so the conversion to a Talos document checks those.
func sourceMarkers(s *model.Struct) []string {
	isLiteral := map[string]bool{}

	var out []string

	for _, f := range s.Fields {
		isLiteral[f.JSON] = f.Refusal == "" && f.Resolves == ""

		if f.Type.Shape == model.ValueSource && isLiteral[f.Resolves] {
			out = append(out, fmt.Sprintf("%sXValidation:rule=%q,message=%q", validation,
				fmt.Sprintf("!has(self.%s)||!has(self.%s)", f.Resolves, f.JSON), fmt.Sprintf("set one of %s and %s", f.Resolves, f.JSON)))
		}
	}

	return out
}

func scalarMarkers(s *model.Scalar) []string {
	if len(s.Enum) > 0 {
		return []string{validation + "Enum=" + enum(s.Enum)}
	}

	var out []string

	switch s.Base {
	case model.String, model.Bytes:
		if s.MinLength != 0 {
			out = append(out, fmt.Sprintf("%sMinLength=%d", validation, s.MinLength))
		}

		out = append(out, fmt.Sprintf("%sMaxLength=%d", validation, s.MaxLength))
	case model.Integer:
		out = append(out, validation+"Minimum=0", fmt.Sprintf("%sMaximum=%d", validation, s.Maximum))
	case model.IntOrString, model.Number:
		out = append(out, validation+"XIntOrString")
	case model.Arguments:
		out = append(out, fmt.Sprintf("%sMaxItems=%d", validation, s.MaxItems), fmt.Sprintf("%sitems:MaxLength=%d", validation, s.MaxLength))
	}

	if s.Pattern != "" {
		out = append(out, validation+"Pattern=`"+s.Pattern+"`") // kubebuilder reads the content of backquotes literally.
	}

	if s.Rule != "" {
		out = append(out, secretRule(s.Rule, s.Message))
	}

	return out
}

// secretRule returns a rule for a possible secret. The reason FieldValueForbidden keeps the value out of the error.
func secretRule(rule, message string) string {
	return fmt.Sprintf("%sXValidation:rule=%q,message=%q,reason=%q", validation, rule, message, "FieldValueForbidden")
}

// enum returns the argument of an Enum marker. The values are quoted, so that kubebuilder parses each as a string.
func enum(values []string) string {
	return strings.Join(xslices.Map(values, strconv.Quote), ";")
}

// ruleNamed returns a CEL rule that requires the member selected by kind. The schema's property limit excludes other
// members. Each field access on such a wide object takes the API server about 20 microseconds, so the rule binds kind
// once and uses binary search to check a single member.
func ruleNamed(documents []*model.Document) string {
	return "[self.kind].all(k," + namedOf(documents) + ")"
}

// namedOf returns a CEL binary search over the documents, which are sorted by kind, for the field of kind k.
func namedOf(documents []*model.Document) string {
	if len(documents) == 1 {
		return "has(self." + documents[0].JSON + ")"
	}

	middle := len(documents) / 2

	return fmt.Sprintf("k<'%s'?(%s):%s", documents[middle].Kind, namedOf(documents[:middle]), namedOf(documents[middle:]))
}
