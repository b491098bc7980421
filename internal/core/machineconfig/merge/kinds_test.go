// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// talosRegistry is machinery's internal registry of document kinds. Tests read it so that new kinds are covered automatically.
//
//go:linkname talosRegistry github.com/siderolabs/talos/pkg/machinery/config/internal/registry.registry
var talosRegistry *struct {
	m          sync.Mutex
	registered map[string]func(version string) config.Document
}

// minKinds is the number of kinds in machinery 1.14. It detects a failure to read the registry.
const minKinds = 90

// allKinds returns an empty document of every kind that Talos machinery registers.
func allKinds(t testing.TB) map[string]config.Document {
	t.Helper()

	talosRegistry.m.Lock()
	defer talosRegistry.m.Unlock()

	docs := map[string]config.Document{}

	for kind, newDocument := range talosRegistry.registered {
		if kind == v1alpha1.Version {
			docs[LegacyKind] = &v1alpha1.Config{}

			continue
		}

		doc := newDocument("v1alpha1")
		if doc == nil {
			t.Fatalf("kind %s has no v1alpha1", kind)
		}

		// Set the document's apiVersion and kind through meta.Meta, which every document except the legacy config embeds.
		m := reflect.ValueOf(doc).Elem().FieldByName("Meta")
		m.Set(reflect.ValueOf(meta.Meta{MetaAPIVersion: "v1alpha1", MetaKind: kind}))

		docs[kind] = doc
	}

	if len(docs) < minKinds {
		t.Fatalf("machinery has %d kinds, want at least %d", len(docs), minKinds)
	}

	return docs
}

// eachKind runs a test for every kind, in order.
func eachKind(t *testing.T, test func(t *testing.T, kind string, empty config.Document)) {
	t.Helper()

	docs := allKinds(t)
	for _, kind := range slices.Sorted(maps.Keys(docs)) {
		t.Run(kind, func(t *testing.T) { test(t, kind, docs[kind]) })
	}
}

// texts holds two sample values for each Go type that is parsed from a string. No part of the first value occurs in the second.
var texts = map[string][2]string{
	"cel.Expression":                  {`disk.size > 10u * GiB`, `disk.transport == "nvme"`},
	"block.ByteSize":                  {"10GiB", "20GiB"},
	"block.Size":                      {"50%", "30GiB"},
	"meta.Addr":                       {"10.1.2.3", "fd00::2"},
	"meta.Prefix":                     {"10.1.0.0/16", "fd00::/64"},
	"meta.AddrPort":                   {"10.1.2.3:51820", "[fd00::2]:51821"},
	"netip.Addr":                      {"10.1.2.3", "fd00::2"},
	"netip.Prefix":                    {"10.1.0.0/16", "fd00::/64"},
	"netip.AddrPort":                  {"10.1.2.3:51820", "[fd00::2]:51821"},
	"nethelpers.HardwareAddr":         {"00:11:22:33:44:55", "00:11:22:33:44:66"},
	"nethelpers.RoutingTable":         {"main", "local"},
	"v1alpha1.InstallDiskSizeMatcher": {">= 100GB", "<= 200GB"},
	"v1alpha1.InstallDiskType":        {"ssd", "nvme"},
	"v1alpha1.DiskSize":               {"10GB", "20GB"},
}

// fillVariant sets every field below v to the first (0) or second (1) of two sample values.
func fillVariant(t testing.TB, v reflect.Value, variant int) {
	t.Helper()

	if fillSpecial(t, v, variant) {
		return
	}

	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillVariant(t, v.Elem(), variant)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() && v.Type() != reflect.TypeFor[meta.Meta]() {
				fillVariant(t, v.Field(i), variant)
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte([2]string{"first", "second"}[variant]))

			return
		}

		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillVariant(t, v.Index(0), variant)
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		fillVariant(t, elem, variant)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("a/b").Convert(v.Type().Key()), elem)
	case reflect.String:
		v.SetString([2]string{"first", "second"}[variant])
	case reflect.Bool:
		v.SetBool(variant == 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(10 + variant))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(10 + variant)) //nolint:gosec // 10 or 11
	default:
		t.Fatalf("type %v: this test cannot fill it", v.Type())
	}
}

func fillSpecial(t testing.TB, v reflect.Value, variant int) bool {
	t.Helper()

	u := &url.URL{Scheme: "https", User: url.UserPassword("user", "pass"), Host: "old:1", Path: "/old", RawQuery: "q=old", Fragment: "old"}
	if variant == 1 {
		u = &url.URL{Scheme: "http", Host: "new"}
	}

	switch x := v.Addr().Interface().(type) {
	case *meta.URL:
		x.URL = u
	case *v1alpha1.Endpoint:
		x.URL = u
	case *meta.Unstructured:
		x.Object = map[string]any{"text": fmt.Sprint("v", variant), "number": 1 + variant, "sub": map[string]any{"flag": variant == 0}}
	case *meta.ArgValue:
		*x = meta.NewArgValue(fmt.Sprint("v", variant), nil)
	case *network.PortRange:
		*x = network.PortRange{Lo: uint16(10 + variant), Hi: uint16(20 + variant)} //nolint:gosec // small
	case *time.Duration:
		*x = time.Duration(1+variant) * time.Minute
	default:
		return fillText(t, v, variant)
	}

	return true
}

// fillText fills types that parse text: those in texts, and enums, whose values are found by trial.
func fillText(t testing.TB, v reflect.Value, variant int) bool {
	t.Helper()

	if text, ok := texts[v.Type().String()]; ok {
		check.NoError(t, yaml.Unmarshal([]byte(quoted(text[variant])), v.Addr().Interface()), v.Type())

		return true
	}

	reads, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr())
	if !ok {
		return false
	}

	names := enumNames(v.Type())
	if len(names) == 0 {
		t.Fatalf("type %v reads text of a form that this test does not know", v.Type())
	}

	check.NoError(t, reads.UnmarshalText([]byte(names[(len(names)-1+variant)%len(names)])), v.Type())

	return true
}

func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// enumNames lists the names of an integer enum, starting with that of the zero value if it has one.
func enumNames(t reflect.Type) []string {
	if !t.ConvertibleTo(reflect.TypeFor[int64]()) {
		return nil
	}

	var names []string

	// Try the small integers, plus 0x8100 and 0x88a8, which are the IEEE numbers of the VLAN protocols.
	var numbers []int
	for i := range 64 {
		numbers = append(numbers, i)
	}

	for _, i := range append(numbers, 0x8100, 0x88a8) {
		v := reflect.New(t)
		v.Elem().Set(reflect.ValueOf(i).Convert(t))

		m, ok := reflect.TypeAssert[encoding.TextMarshaler](v)
		if !ok {
			return nil
		}

		text, err := m.MarshalText()
		if err != nil || len(text) == 0 {
			continue
		}

		back := reflect.New(t)
		if back.Interface().(encoding.TextUnmarshaler).UnmarshalText(text) == nil && back.Elem().Interface() == v.Elem().Interface() { //nolint:forcetypeassert // the caller has asked
			names = append(names, string(text))
		}
	}

	return names
}

// full returns a Talos document with every field set.
func full(t testing.TB, empty config.Document, variant int) config.Document {
	t.Helper()

	doc := empty.Clone()
	fillVariant(t, reflect.ValueOf(doc).Elem(), variant)
	rename(doc)

	return doc
}

// rename sets a document's name to "same", so that two variants of it merge.
func rename(doc config.Document) {
	if _, named := doc.(config.NamedDocument); !named {
		return
	}

	v := reflect.ValueOf(doc).Elem()
	for i := range v.NumField() {
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
		if name == "name" {
			v.Field(i).SetString("same")
		}
	}
}

// encode writes a document with machinery's encoder.
func encode(t testing.TB, doc config.Document) string {
	t.Helper()

	b, err := encoder.NewEncoder(doc, encoder.WithComments(encoder.CommentsDisabled)).Encode()
	check.NoError(t, err, IDOf(doc))

	return string(b)
}

// configOf returns a config of the documents, without machinery's cross-document checks.
func configOf(t testing.TB, docs ...config.Document) *Config {
	t.Helper()

	c := &Config{}

	for _, doc := range docs {
		c.docs = append(c.docs, &document{id: IDOf(doc), doc: mustClone(t, doc), base: doc})
	}

	return c
}

func mustLoad(t testing.TB, text string) *Patch {
	t.Helper()

	p, err := Load([]byte(text))
	check.NoError(t, err, text)

	return p
}

func mustBuild(t testing.TB, docs ...config.Document) *Patch {
	t.Helper()

	p, err := Build(docs...)
	check.NoError(t, err)

	return p
}

func mustApply(t testing.TB, c *Config, p *Patch, observe Observer) {
	t.Helper()

	check.NoError(t, c.Apply(p, observe))
}

// decode reads YAML into plain values.
func decode(t testing.TB, text string) any {
	t.Helper()

	var value any
	check.NoError(t, yaml.Unmarshal([]byte(text), &value), text)

	return value
}

// decodedLeaves lists the pointers of all scalars and empty values.
func decodedLeaves(value any, pointer string, out map[string]bool) {
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			decodedLeaves(v, pointer+"/"+jsonpointer.Escape(key), out)
		}

		if len(value) == 0 {
			out[pointer] = true
		}
	case []any:
		for i, v := range value {
			decodedLeaves(v, pointer+"/"+strconv.Itoa(i), out)
		}

		if len(value) == 0 {
			out[pointer] = true
		}
	default:
		out[pointer] = true
	}
}
