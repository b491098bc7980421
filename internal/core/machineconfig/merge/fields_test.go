// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// For every field of every machinery kind, a patch with only that field sets it completely, keeps all others, and is
// idempotent. base and other have every field set, to different values. For each field (a place), saying writes a patch
// with other's value, and checkApplied compares the merge with want, in which the field is set by reflection.
func TestEveryFieldCanBePatchedAlone(t *testing.T) {
	count := 0
	types := map[string]bool{}

	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		base, other := full(t, empty, 0), full(t, empty, 1)
		before := encode(t, base)

		places := placesOf(base)
		if len(places) == 0 {
			t.Fatal("found no field")
		}

		for _, p := range places {
			if p.isIdentityPlace(base) {
				continue
			}

			count++

			value := p.get(reflect.ValueOf(other).Elem())
			for value.Kind() == reflect.Pointer {
				value = value.Elem()
			}

			patch := mustLoad(t, p.saying(t, base, wireOf(t, value)))

			want := mustClone(t, base)
			p.set(reflect.ValueOf(want).Elem(), value)
			settleHostname(p, want)

			checkApplied(t, p, base, patch, want)

			types[p.typ.String()] = true
		}

		// Compare the encoded bytes, because machinery's own deep copy shares some pointers.
		check.Equal(t, before, encode(t, base))
	})

	// Guard against a walk that skips fields, or the types that are hardest to merge.
	if count < 540 {
		t.Errorf("walked %d fields, want at least 540", count)
	}

	for _, lossy := range []string{"cel.Expression", "block.ByteSize", "block.Size", "meta.URL", "v1alpha1.Endpoint", "time.Duration", "bool"} {
		if !types[lossy] {
			t.Errorf("walked no field of type %s", lossy)
		}
	}
}

func mustClone(t testing.TB, doc config.Document) config.Document {
	t.Helper()

	clone, err := cloneDocument(doc)
	check.NoError(t, err)

	return clone
}

func checkApplied(t *testing.T, p place, base config.Document, patch *Patch, want config.Document) {
	t.Helper()

	before := mustClone(t, base)
	c := configOf(t, base)

	for range 2 {
		mustApply(t, c, patch, nil)
		same(t, p.pointer(), want, c.docs[0].doc)
	}

	same(t, p.pointer()+": the base was changed", before, base)
}

// same fails the test if two documents differ. It falls back to comparing their YAML, so that an empty list equals a nil one.
func same(t *testing.T, what string, want, got config.Document) {
	t.Helper()

	if !reflect.DeepEqual(want, got) {
		check.EqualIn(t, what, encode(t, want), encode(t, got))
	}
}

// settleHostname updates an expected HostnameConfig for the rule that hostname and auto exclude each other: a patch
// that sets one clears the other.
func settleHostname(p place, doc config.Document) {
	if doc.Kind() != "HostnameConfig" {
		return
	}

	other := map[string]string{"/hostname": "ConfigAuto", "/auto": "ConfigHostname"}[p.pointer()]
	written := reflect.ValueOf(doc).Elem().FieldByName(map[string]string{"/hostname": "ConfigHostname", "/auto": "ConfigAuto"}[p.pointer()])

	if off := written.Kind() == reflect.Pointer && written.Elem().IsZero(); other != "" && !written.IsZero() && !off {
		reflect.ValueOf(doc).Elem().FieldByName(other).SetZero()
	}
}

// noZero are the types of which Talos cannot read a zero value, and why.
var noZero = map[string]string{
	"v1alpha1.InstallDiskSizeMatcher": "a condition without a size is not a size",
	"nethelpers.Protocol":             "its zero is no protocol and has no name",
	"nethelpers.VLANProtocol":         "its zero is no protocol and has no name",
}

// zeroText returns the zero value as a user writes it.
func zeroText(t reflect.Type) *yaml.Node {
	str := func(s string) *yaml.Node {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s, Style: yaml.DoubleQuotedStyle}
	}

	if t == durationType {
		return str("0s")
	}

	if names := enumNames(t); len(names) > 0 {
		zero := reflect.New(t)
		if zero.Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(names[0])) == nil && zero.Elem().IsZero() { //nolint:forcetypeassert // enums read text
			return str(names[0])
		}

		return nil // no name for zero
	}

	if _, text := texts[t.String()]; text {
		return str("")
	}

	switch t.Kind() {
	case reflect.Bool:
		return scalarNode("false")
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return scalarNode("0")
	default:
		return str("")
	}
}

// A patch that explicitly sets a field to its zero value, such as false or 0, must overwrite the base's value, for
// every field of every kind. base has every field set. For each field (a place), saying writes the patch, and want has
// the field zeroed by reflection. Only the types listed in noZero have no zero value that a patch can express.
func TestEveryFieldCanBeSetToZero(t *testing.T) {
	count := 0
	without := map[string]bool{}

	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		base := full(t, empty, 0)

		for _, p := range placesOf(base) {
			if p.isIdentityPlace(base) {
				continue
			}

			zero := zeroText(p.typ)
			if zero == nil {
				without[p.typ.String()] = true

				continue
			}

			text := p.saying(t, base, zero)

			patch, err := Load([]byte(text))
			if err != nil {
				without[p.typ.String()] = true

				continue
			}

			count++

			want := mustClone(t, base)
			value := reflect.New(p.typ)

			if err := zero.Decode(value.Interface()); err != nil && p.typ.String() != "[]uint8" {
				t.Fatal(err)
			}

			p.set(reflect.ValueOf(want).Elem(), value.Elem())
			settleHostname(p, want)
			checkApplied(t, p, base, patch, want)
		}
	})

	if count < 540 {
		t.Errorf("walked %d fields, want at least 540", count)
	}

	check.Equal(t, slices.Sorted(maps.Keys(noZero)), slices.Sorted(maps.Keys(without)))
}
