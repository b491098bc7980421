// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/history"
	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// formsPage documents the scalars with a custom format.
const formsPage = "forms.md"

func form(f *model.Field) string {
	switch f.Type.Shape {
	case model.List:
		return "list of " + describeItems(f, *f.Type.Elem) + atMost(f.MaxItems, "items")
	case model.Map:
		return "map of " + describeItems(f, *f.Type.Elem) + atMost(f.MaxItems, "keys")
	default:
		return describeValue(f, f.Type)
	}
}

func describeItems(f *model.Field, t model.Type) string {
	switch t.Shape {
	case model.Bool:
		return "booleans"
	case model.Text:
		if len(f.Enum) > 0 {
			return oneOf(f.Enum)
		}

		return "strings"
	case model.Int32, model.Int64:
		return "integers" + between(f)
	case model.StructRef:
		return "objects"
	case model.List:
		return "lists of " + describeItems(f, *t.Elem)
	case model.Map:
		return "maps of " + describeItems(f, *t.Elem)
	case model.ScalarRef:
		if len(t.Scalar.Enum) == 0 {
			return "values: " + scalar(t.Scalar)
		}

		return scalar(t.Scalar)
	case model.ValueSource:
		return "references to keys of Secrets or ConfigMaps"
	default:
		return describeValue(f, t)
	}
}

func describeValue(f *model.Field, t model.Type) string {
	switch t.Shape {
	case model.Bool:
		return "boolean"
	case model.Int32, model.Int64:
		return "integer" + between(f)
	case model.Text:
		if len(f.Enum) > 0 {
			return oneOf(f.Enum)
		}

		return "string" + atMost(f.MaxLength, "characters")
	case model.Base64:
		return "bytes in base64" + atMost(f.MaxLength, "bytes")
	case model.ScalarRef:
		return scalar(t.Scalar)
	case model.StructRef:
		return "object"
	case model.SecretKey:
		return "reference to a key of a Secret: `name`, `key`"
	case model.ValueSource:
		return "reference to a key: `secretKeyRef` or `configMapKeyRef`, with `name` and `key`"
	default:
		return "refused"
	}
}

// scalar returns an enum's values, or a short link to the format's description.
func scalar(s *model.Scalar) string {
	if len(s.Enum) > 0 {
		return oneOf(s.Enum)
	}

	return fmt.Sprintf("[%s](%s#%s)", shortDoc(s), formsPage, strings.ToLower(s.Name))
}

// shortDoc returns the first sentence of a scalar's description, without its article and period.
func shortDoc(s *model.Scalar) string {
	text, _, _ := strings.Cut(s.Doc, ". ")
	text = strings.TrimSuffix(text, ".")

	for _, article := range []string{"A ", "An ", "The "} {
		if rest, ok := strings.CutPrefix(text, article); ok {
			return rest
		}
	}

	return cmp.Or(text, s.Name)
}

func oneOf(values []string) string {
	if len(values) == 1 {
		return "only " + codes(values)
	}

	return "one of " + codes(values)
}

func atMost(bound int, what string) string {
	if bound == 0 {
		return ""
	}

	return fmt.Sprintf(", at most %d %s", bound, what)
}

func between(f *model.Field) string {
	switch {
	case f.Minimum != nil && f.Maximum != nil && *f.Maximum != math.MaxInt64:
		return fmt.Sprintf(", %d to %d", *f.Minimum, *f.Maximum)
	case f.Minimum != nil:
		return fmt.Sprintf(", at least %d", *f.Minimum)
	default:
		return ""
	}
}

type listRule struct {
	words string
	// items is set if items merge field by field instead of being replaced.
	items bool
}

// listRules mirrors package merge's rules, by Go type, for lists that neither append nor have machinery's replace tag.
var listRules = map[string]listRule{
	"config/types/v1alpha1.NetworkDeviceList":         {words: "items merge by `interface`, else `deviceSelector`", items: true},
	"config/types/v1alpha1.VlanList":                  {words: "items merge by `vlanId`", items: true},
	"config/types/v1alpha1.AdmissionPluginConfigList": {words: "items merge by `name`", items: true},
	"config/types/runtime/extensions.ConfigFileList":  {words: "items merge by `mountPath`", items: true},
	"config/types/security.ImageVerificationRules":    {words: "an item replaces the one of the same `image`"},
	"config/types/v1alpha1.ClusterInlineManifests":    {words: "an item replaces the one of the same `name`"},
}

// describeMerge describes how a field merges, and reports whether its children merge individually. insideItem is true
// within a list item or other value that merges as a whole.
func describeMerge(f *model.Field, known history.Field, insideItem bool) (words string, childrenMerge bool) {
	switch {
	case f.Refusal != "":
		return "", false
	case insideItem:
		return "with its item", false
	case known.Merge == "replace":
		return "replaces", false
	case f.Required:
		return "names the document", true
	}

	if rule, special := listRules[known.Type]; special {
		return rule.words, rule.items
	}

	switch f.Type.Shape {
	case model.List:
		return "appends", false
	case model.Map:
		return "merges by key", true
	case model.StructRef:
		return "merges by field", true
	case model.ValueSource, model.SecretKey:
		return "like the field that it fills", true
	default:
		return "overwrites", true
	}
}
