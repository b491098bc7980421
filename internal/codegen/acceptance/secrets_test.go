// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"encoding"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/siderolabs/talos/pkg/machinery/config"
	talos "github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"

	"github.com/maesh-dev/ichor/internal/codegen/emit"
	"github.com/maesh-dev/ichor/internal/codegen/model"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

// The golden file records how each field that is a secret, or is named like one, is handled. Review each line that changes.
func TestGoldenListOfSecretFieldsIsCurrent(t *testing.T) {
	golden.Compare(t, filepath.Join("testdata", "secrets.golden"), emit.SecretReport(buildModel(t)))
}

// Every field of every machinery kind is filled and then redacted by Talos. Each redacted field must be forbidden, come
// from a Secret, or belong to a kind that is not offered.
func TestFieldsThatTalosRedactsAreNeverInline(t *testing.T) {
	decisions := map[string]model.Decision{}
	for _, s := range buildModel(t).Secrets {
		decisions[s.Kind+" "+s.Path] = s.Decision
	}

	catalog := cachedCatalog

	redacted := 0

	for _, kind := range catalog.Kinds {
		name := kind.Name
		if offered := offeredKind(filled(t, kind.Name)); offered != "" {
			name = offered
		}

		for _, path := range redactedPaths(t, filled(t, kind.Name)) {
			redacted++

			switch decision := decisionOn(decisions, name, path); decision {
			case model.Refused, model.Referenced, model.DeniedKind:
			default:
				t.Errorf("%s: Talos redacts %s, and the decision on it is %q", name, path, decision)
			}
		}
	}

	t.Logf("Talos redacts %d fields of %d kinds", redacted, len(catalog.Kinds))

	if redacted < 30 {
		t.Errorf("Talos redacts %d fields; documents were not filled", redacted)
	}
}

// decisionOn returns how the generator handles a potentially secret field or its enclosing field.
func decisionOn(decisions map[string]model.Decision, kind, path string) model.Decision {
	for {
		if decision, ok := decisions[kind+" "+path]; ok {
			return decision
		}

		end := strings.LastIndexAny(path, ".[{")
		if end < 0 {
			return ""
		}

		path = path[:end]
	}
}

// filled returns a document of a kind with every potentially secret field set.
func filled(t *testing.T, kind string) talos.Document {
	t.Helper()

	stub := "apiVersion: v1alpha1\nkind: " + kind
	if kind == "v1alpha1" {
		stub = "version: v1alpha1\nmachine: {}"
	}

	provider, err := read([]byte(stub))
	check.NoError(t, err, kind)

	doc := provider.Documents()[0].Clone()
	(&everything{}).fill(reflect.ValueOf(doc).Elem())

	return doc
}

// mapKey is the key that the tests use in every generated map.
const mapKey = "MAPKEY"

// everything sets the fields of a Talos document. It gives each string a different value, because Talos rejects a veth
// pair whose ends have the same name.
type everything struct{ texts int }

func (e *everything) text() string {
	e.texts++

	return "text" + strconv.Itoa(e.texts)
}

// fill sets all strings, bytes and free-form content. It skips numbers, which are not secrets and may be enums.
func (e *everything) fill(v reflect.Value) {
	if !v.CanSet() {
		return
	}

	// Fill URLs, which can carry secrets in their query, but not IP addresses and similar types, which cannot.
	if text, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); ok {
		_ = text.UnmarshalText([]byte("https://a.example.org/?jointoken=text"))

		return
	}

	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		e.fill(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			// The document's kind and version must not change.
			if name := v.Type().Field(i).Name; name != "Meta" && name != "ConfigVersion" {
				e.fill(v.Field(i))
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte(e.text()))

			return
		}

		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		e.fill(v.Index(0))
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		e.fill(elem)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf(mapKey).Convert(v.Type().Key()), elem)
	case reflect.String:
		v.SetString(e.text())
	case reflect.Interface:
		v.Set(reflect.ValueOf(e.text()))
	}
}

var index = regexp.MustCompile(`\[\d+\]`)

// redactedPaths returns the paths of the values that Talos redacts, in the format of the golden file.
func redactedPaths(t *testing.T, doc talos.Document) []string {
	t.Helper()

	c, err := container.New(doc)
	check.NoError(t, err, doc.Kind())

	var out []string

	for path := range redactedLeaves(t, c) {
		out = append(out, strings.ReplaceAll(index.ReplaceAllString(path, "[]"), "."+mapKey, "{}"))
	}

	return out
}

// redactedLeaves returns the values of a config that Talos redacts, by path.
func redactedLeaves(t *testing.T, provider config.Provider) map[string]any {
	t.Helper()

	all := leaves(t, toJSON(t, encodeYAML(t, provider)))
	after := leaves(t, toJSON(t, encodeYAML(t, provider.RedactSecrets("REDACTED"))))
	maps.DeleteFunc(all, func(path string, value any) bool { return cmp.Equal(value, after[path]) })

	return all
}
