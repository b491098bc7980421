// SPDX-License-Identifier: Apache-2.0

package form_test

import (
	"net/url"
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"

	"github.com/maesh-dev/ichor/internal/cli/command/ui/form"
	"github.com/maesh-dev/ichor/test/framework/check"
)

type (
	schema     = apiextensions.JSONSchemaProps
	properties = map[string]schema
	object     = map[string]any
)

var sample = &schema{Type: "object", Required: []string{"up"}, Properties: properties{
	"name":     {Type: "string"},
	"up":       {Type: "boolean"},
	"mtu":      {Type: "integer"},
	"port":     {XIntOrString: true},
	"marker":   {Type: "object"},
	"free":     {Type: "object", XPreserveUnknownFields: new(true)},
	"password": {Type: "string", XValidations: apiextensions.ValidationRules{{Rule: "false"}}},
	"labels":   {Type: "object", AdditionalProperties: &apiextensions.JSONSchemaPropsOrBool{Schema: &schema{Type: "string"}}},
	"routes": {Type: "array", Items: &apiextensions.JSONSchemaPropsOrArray{Schema: &schema{
		Type: "object", Properties: properties{"via": {Type: "string"}},
	}}},
}}

// The schema sample has one field of each type, such as a string (name), a boolean (up), a free-form object (free) and
// a list of objects (routes). Each gets a matching control, whose input name is its path under "f/". "@0@" is the
// placeholder for a list index.
func TestFormHasAControlForEachSchemaField(t *testing.T) {
	var got []string

	fields := form.New(sample).Fields
	for _, field := range fields {
		got = append(got, field.Name+" "+string(field.Control))
	}

	want := []string{"f/name text", "f/up choice", "f/free yaml", "f/marker flag", "f/mtu number", "f/port text", "f/labels map", "f/routes list"}
	check.Equal(t, want, got)
	check.Equal(t, "f/routes/@0@/via", fields[7].Item.Fields[0].Name)
}

// A submitted form has only strings, which Decode converts to the types of the schema sample: name is a string, up a
// boolean, mtu an integer, port an integer or string, marker an empty object, and free any object in YAML. faults names
// the inputs that must be rejected.
func TestSubmittedFormIsDecodedIntoTypedValues(t *testing.T) {
	for name, test := range map[string]struct {
		query  string
		want   object
		faults []string
	}{
		"empty is unset":   {query: "f/name=&f/up=&f/routes/0/via=&f/labels/1/key=&f/labels/1/value=&other=1", want: object{}},
		"zero is set":      {query: "f/up=false&f/mtu=0&f/marker=on", want: object{"up": false, "mtu": int64(0), "marker": object{}}},
		"string of digits": {query: "f/name=10&f/port=10", want: object{"name": "10", "port": int64(10)}},
		"octal":            {query: "f/mtu=0o644&f/port=010", want: object{"mtu": int64(420), "port": "010"}},
		"leading zero":     {query: "f/mtu=0644", want: object{}, faults: []string{"f/mtu"}},
		"range":            {query: "f/port=10-20", want: object{"port": "10-20"}},
		"line ends":        {query: "f/name=a%0D%0Ab", want: object{"name": "a\nb"}},
		"YAML":             {query: "f/free=a: [1]", want: object{"free": object{"a": []any{int64(1)}}}},
		"numeric order":    {query: "f/routes/10/via=b&f/routes/9/via=a", want: object{"routes": []any{object{"via": "a"}, object{"via": "b"}}}},
		"empty map value":  {query: "f/labels/0/key=a/b.c&f/labels/0/value=", want: object{"labels": object{"a/b.c": ""}}},
		"wrong types":      {query: "f/mtu=1.5&f/free=[1]", want: object{}, faults: []string{"f/free", "f/mtu"}},
		"unknown field":    {query: "f/other=1", want: object{}, faults: []string{"f"}},
		"bad keys": {
			query: "f/labels/0/key=a&f/labels/1/key=a&f/labels/2/value=v", want: object{"labels": object{"a": ""}},
			faults: []string{"f/labels/1/key", "f/labels/2/key"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			values, err := url.ParseQuery(test.query)
			check.NoError(t, err)

			var faults []string

			got := form.Decode(sample, values)
			for _, fault := range got.Faults {
				faults = append(faults, fault.Name)
			}

			check.EqualIn(t, name, test.want, got.Object)
			check.EqualIn(t, name, test.faults, faults)
		})
	}
}

// To show a validation error next to its input, NameOf maps a path in the decoded object back to an input's name, or to
// its nearest parent. Empty rows are dropped, so list index 0 is the form's row 7. The map key "a.b" arrives split at
// its dot.
func TestFieldPathMapsToItsFormInputName(t *testing.T) {
	got := form.Decode(sample, url.Values{"f/routes/3/via": {""}, "f/routes/7/via": {"a"}, "f/labels/5/key": {"a.b"}, "f/name": {""}})

	for want, path := range map[string][]string{
		"f/routes/7/via": {"routes", "0", "via"}, "f/routes/7": {"routes", "0", "other"}, "f/labels/5/value": {"labels", "a", "b"},
		"f/name": {"name"}, "f": {"other"},
	} {
		t.Run(want, func(t *testing.T) {
			check.Equal(t, want, got.NameOf(path))
		})
	}
}
