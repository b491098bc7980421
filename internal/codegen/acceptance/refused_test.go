// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// refusedField is a document field that the CRD schema forbids.
type refusedField struct {
	path    []string // JSON names; [] stands for a list's item, {} for a map's value
	typ     reflect.Type
	owner   reflect.Type
	message string
}

// refusedFields returns the fields that the schema rejects.
func refusedFields() []refusedField { return taggedFields("refused") }

// taggedFields finds the forbidden fields by their struct tags, so that the tests miss none.
func taggedFields(tag string) []refusedField {
	var out []refusedField

	var walk func(t reflect.Type, path []string)

	walk = func(t reflect.Type, path []string) {
		switch t.Kind() {
		case reflect.Pointer:
			walk(t.Elem(), path)
		case reflect.Slice:
			walk(t.Elem(), append(slices.Clip(path), "[]"))
		case reflect.Map:
			walk(t.Elem(), append(slices.Clip(path), "{}"))
		case reflect.Struct:
			for f := range t.Fields() {
				at := append(slices.Clip(path), jsonName(f))

				if message, tagged := f.Tag.Lookup(tag); tagged {
					out = append(out, refusedField{path: at, typ: f.Type, owner: t, message: message})
				} else if f.IsExported() {
					walk(f.Type, at)
				}
			}
		}
	}

	walk(reflect.TypeFor[machineconfigv1alpha1.Document](), nil)

	return out
}

// secret is a value that no error may show.
const secret = "c2VjcmV0LXZhbHVl"

// values returns the values that users might write in a forbidden field.
func (f refusedField) values() map[string]any {
	object := map[string]any{"crt": secret, "key": secret, "nested": map[string]any{"password": secret}}

	switch {
	case f.typ == reflect.TypeFor[*machineconfigv1alpha1.RefusedValue]():
		return map[string]any{"value": secret, "empty": ""}
	case f.typ == reflect.TypeFor[*machineconfigv1alpha1.RefusedFlag]():
		return map[string]any{"value": true, "zero": false}
	case f.typ == reflect.TypeFor[*machineconfigv1alpha1.RefusedNumber]():
		return map[string]any{"value": 4711, "zero": 0}
	case f.typ.Kind() == reflect.Slice:
		return map[string]any{"item": []any{object}, "empty item": []any{map[string]any{}}, "empty": []any{}}
	default:
		return map[string]any{"object": object, "empty": map[string]any{}}
	}
}

// document sets the field to a value, along with any required fields around it.
func (f refusedField) document(t *testing.T, value any) string {
	t.Helper()

	for i, step := range slices.Backward(f.path) {
		if i == len(f.path)-1 && f.owner == reflect.TypeFor[machineconfigv1alpha1.AuditPolicy]() {
			value = map[string]any{step: value, "apiVersion": "audit.k8s.io/v1", "kind": "Policy"}

			continue
		}

		switch step {
		case "[]":
			value = []any{value}
		case "{}":
			value = map[string]any{"key": value}
		default:
			value = map[string]any{step: value}
		}
	}

	doc := value.(map[string]any) //nolint:forcetypeassert // a path begins with a field

	member := f.path[0]

	for field := range reflect.TypeFor[machineconfigv1alpha1.Document]().Fields() {
		if jsonName(field) == member {
			doc["kind"] = field.Name

			if named, ok := field.Type.Elem().FieldByName("Name"); ok && named.Type.Kind() == reflect.String {
				doc[member].(map[string]any)["name"] = "n" //nolint:forcetypeassert // a member is an object
			}
		}
	}

	return string(encode(t, doc))
}

// Fields that hold inline secrets, or that Ichor must control, stay in the schema only to be rejected with a reason.
// For every such field and sample value, both the API server and the Go client must give that reason without quoting
// the value. The minimum of 60 guards against a walk that finds too few.
func TestForbiddenFieldsAreRejected(t *testing.T) {
	server := newAPIServer(t)
	fields := refusedFields()

	if len(fields) < 60 {
		t.Fatalf("found %d refused fields; the walk misses some", len(fields))
	}

	for _, f := range fields {
		// Users must see in kubectl explain that the field is rejected, before they set it.
		if description := server.describe(f.path); !strings.HasPrefix(description, "Rejected: ") {
			t.Errorf("%s: the description is %q, want one that says why it is rejected", strings.Join(f.path, "."), description)
		}

		for name, value := range f.values() {
			t.Run(strings.Join(f.path, ".")+"/"+name, func(t *testing.T) {
				raw := f.document(t, value)

				// Strip the field name from the expected message, because the API server reports the field separately.
				_, why, _ := strings.Cut(f.message, ": ")

				errs := server.validate(t, raw)
				if len(errs) != 1 || errs[0].Type != field.ErrorTypeForbidden || errs[0].Detail != why {
					t.Errorf("the API server says %v, want exactly: forbidden: %s", errs.ToAggregate(), why)
				}

				if errs.ToAggregate() != nil && strings.Contains(errs.ToAggregate().Error(), secret) {
					t.Errorf("the API server's error shows the value: %v", errs.ToAggregate())
				}

				testClientRefuses(t, raw, f.message)
			})
		}
	}
}

// A user may put a secret into a forbidden field with the wrong JSON type. For every such field and type, the API
// server must reject the document without quoting the value.
func TestSecretOfTheWrongTypeIsRejectedWithoutItsValue(t *testing.T) {
	server := newAPIServer(t)

	for _, f := range refusedFields() {
		wrong := []any{secret, []any{secret}, map[string]any{"a": secret}, []any{map[string]any{"a": secret}}, 4711, true, []any{[]any{secret}}}

		for i, value := range wrong {
			t.Run(strings.Join(f.path, ".")+"/"+strconv.Itoa(i), func(t *testing.T) { server.rejectsDiscreetly(t, f.document(t, value)) })
		}
	}
}

// The API server rejects URLs that contain a user name or password, and its error does not quote the password.
func TestURLWithUserInfoIsRejected(t *testing.T) {
	server := newAPIServer(t)

	for name, document := range map[string]string{
		"mirror":             `{"kind":"RegistryMirrorConfig","registryMirrorConfig":{"name":"docker.io","endpoints":[{"url":"%s"}]}}`,
		"kernel log":         `{"kind":"KmsgLogConfig","kmsgLogConfig":{"name":"a","url":"%s"}}`,
		"probe":              `{"kind":"HTTPProbeConfig","httpProbeConfig":{"name":"a","url":"%s"}}`,
		"discovery service":  `{"kind":"DiscoveryServiceConfig","discoveryServiceConfig":{"name":"a","endpoint":"%s"}}`,
		"legacy log shipper": `{"kind":"Config","config":{"machine":{"logging":{"destinations":[{"endpoint":"%s"}]}}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			check.NoError(t, server.validate(t, strings.ReplaceAll(document, "%s", "https://a.example.com:8443/b?c=%40d")).ToAggregate())

			for _, url := range []string{"https://u:" + secret + "@a.example.com", "https://u:a/" + secret + "@a.example.com", "u:" + secret + "@a.example.com"} {
				errs := server.validate(t, strings.ReplaceAll(document, "%s", url))
				if len(errs) != 1 || errs[0].Type != field.ErrorTypeForbidden || !strings.Contains(errs[0].Detail, "must not contain credentials") {
					t.Errorf("got %v, want a refusal of user and password", errs.ToAggregate())
				}

				if len(errs) > 0 && strings.Contains(errs.ToAggregate().Error(), secret) {
					t.Errorf("the error shows the password: %v", errs.ToAggregate())
				}
			}
		})
	}
}

// testClientRefuses decodes a document with a forbidden field, as if it had been stored before the CRD forbade that
// field. The Go types must drop the field's value and report the field as an error.
func testClientRefuses(t *testing.T, raw, message string) {
	t.Helper()

	doc := machineconfigv1alpha1.Document{}
	check.NoError(t, json.Unmarshal([]byte(raw), &doc))

	if kept := encode(t, doc); strings.Contains(string(kept), secret) {
		t.Errorf("the value is kept: %s", kept)
	}

	_, why, _ := strings.Cut(message, ": ")

	_, err := doc.TalosJSON(nil)
	check.ErrorContains(t, err, why)

	if err != nil && strings.Contains(err.Error(), secret) {
		t.Errorf("TalosJSON's error shows the value: %v", err)
	}
}
