// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/container"

	"github.com/maesh-dev/ichor/test/framework/check"
)

const rounds = 12

// Ichor's merge yields the same bytes as Talos' strategic merge, whether the patch comes from YAML or from Go types.
// The random documents omit the values that Talos' merge loses.
func TestRandomMergesEqualTalosStrategicMerge(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		for seed := range rounds {
			f := seeded(t, seed, false)
			base, patch := f.document(empty), f.document(empty)

			patched, err := configpatcher.StrategicMerge(providerOf(t, base), configpatcher.NewStrategicMergePatch(providerOf(t, patch)))
			check.NoError(t, err)

			want := encode(t, patched.Documents()[0])

			c := configOf(t, base)
			mustApply(t, c, mustBuild(t, patch), nil)

			check.EqualIn(t, fmt.Sprint("seed ", seed), want, encode(t, c.docs[0].doc))
		}
	})
}

func providerOf(t testing.TB, doc config.Document) *container.Container {
	t.Helper()

	p, err := container.New(mustClone(t, doc))
	check.NoError(t, err)

	return p
}

// A patch merges the same from YAML and from Go types, provided that the YAML omits empty values.
func TestYAMLAndGoPatchesMergeIdentically(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		for seed := range rounds {
			f := seeded(t, seed, true)
			base, patch := f.document(empty), f.document(empty)

			// Round-trip the random patch through YAML first, so that both forms of the patch hold only what YAML can express.
			loaded := mustLoad(t, encode(t, patch))
			built := mustBuild(t, loaded.documents[0].doc)

			dropZeros(loaded.documents[0].presence, loaded.documents[0].plan, reflect.ValueOf(loaded.documents[0].doc).Elem())

			fromText, fromGo := configOf(t, base), configOf(t, base)
			mustApply(t, fromText, loaded, nil)
			mustApply(t, fromGo, built, nil)

			check.EqualIn(t, fmt.Sprint("seed ", seed), encode(t, fromGo.docs[0].doc), encode(t, fromText.docs[0].doc))
		}
	})
}

// dropZeros removes the zero values that Talos' encoder writes for fields without omitempty.
func dropZeros(s *presence, p *plan, v reflect.Value) {
	for p.shape == shapePointer {
		if v.IsNil() {
			return
		}

		v = v.Elem()
		p = p.elem
	}

	if p.shape != shapeStruct {
		return
	}

	kept := s.fields[:0]

	for _, fs := range s.fields {
		f := &p.fields[fs.index]
		if presenceOf(f.at(v), f.plan) == nil {
			continue
		}

		dropZeros(fs.presence, f.plan, f.at(v))
		kept = append(kept, fs)
	}

	s.fields = kept
}

// For random documents of every kind, LeavesOf must list each value exactly once, under the same pointers that a plain
// YAML decoder finds in the encoded document.
func TestListedValuesMatchTheEncodedConfig(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		for seed := range rounds {
			doc := seeded(t, seed, true).document(empty)

			want := map[string]bool{}
			decodedLeaves(decode(t, encode(t, doc)), "", want)

			got := map[string]bool{}
			for _, leaf := range LeavesOf(doc) {
				if got[leaf.Pointer] {
					t.Errorf("seed %d: %s is listed twice", seed, leaf.Pointer)
				}

				got[leaf.Pointer] = true
			}

			check.EqualIn(t, fmt.Sprint("seed ", seed), want, got)
		}
	})
}

// Applying the reported changes to the old values must yield the new ones, for merges and for the deletion of every
// value, including list elements.
func TestReportedChangesMatchTheActualDifference(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		for seed := range rounds {
			f := seeded(t, seed, true)
			base, patch := f.document(empty), f.document(empty)

			c := configOf(t, base)
			replayed := leafMap(c.Leaves())
			observe := func(change Change) { replay(t, replayed, change) }

			mustApply(t, c, mustBuild(t, patch), observe)

			if diff := cmp.Diff(leafMap(c.Leaves()), replayed); diff != "" {
				t.Fatalf("seed %d: merge: (-after +replayed)\n%s", seed, diff)
			}

			deleteAll(t, c, f.rand, replayed, observe)
		}
	})
}

func deleteAll(t *testing.T, c *Config, random *rand.Rand, replayed map[string]string, observe Observer) {
	t.Helper()

	id := c.docs[0].id

	for range 10 {
		leaves := c.Leaves()
		leaf := leaves[random.IntN(len(leaves))]

		pointer := leaf.Pointer
		for random.IntN(2) == 0 && strings.Count(pointer, "/") > 1 {
			pointer = pointer[:strings.LastIndex(pointer, "/")]
		}

		before := leafMap(leaves)

		done, err := c.Delete(id, pointer, observe)
		if err != nil {
			if !strings.Contains(err.Error(), "identifies the document") && !strings.Contains(err.Error(), "plain value") {
				t.Fatal(err)
			}

			continue
		}

		after := leafMap(c.Leaves())
		if !done && !cmp.Equal(before, after) {
			t.Errorf("delete %s: reported no change, but made one", pointer)
		}

		if diff := cmp.Diff(after, replayed); diff != "" {
			t.Fatalf("delete %s: (-after +replayed)\n%s", pointer, diff)
		}
	}
}

func leafMap(leaves []Leaf) map[string]string {
	m := map[string]string{}
	for _, leaf := range leaves {
		m[leaf.Pointer] = leaf.Value.Reveal()
	}

	return m
}

func replay(t *testing.T, leaves map[string]string, change Change) {
	t.Helper()

	at := change.Pointer
	if change.Op == OpMove {
		at = change.From
	}

	old, exists := leaves[at]
	if exists != (change.Old != nil) || (exists && old != change.Old.Reveal()) {
		t.Fatalf("%v %s: the old value is %v, want %q", change.Op, change.Pointer, change.Old, old)
	}

	delete(leaves, at)

	if change.New != nil {
		leaves[change.Pointer] = change.New.Reveal()
	}
}

// Bases and patches are shared between renders, so a merge must copy what it takes from them. For random documents of
// every kind, overwriting every value of the result (scribble) must change neither the base nor the patch.
func TestMergedConfigSharesNoMemoryWithItsInputs(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string, empty config.Document) {
		for seed := range rounds {
			f := seeded(t, seed, true)
			base, patch := f.document(empty), f.document(empty)
			baseText, patchText := encode(t, base), encode(t, patch)

			built := mustBuild(t, patch)
			inPatch := encode(t, built.documents[0].doc)

			for _, c := range []*Config{configOf(t, base), configOf(t)} {
				mustApply(t, c, built, nil)

				// Apply a second patch too, because merging into values that came from the first patch could modify that patch.
				mustApply(t, c, mustBuild(t, f.document(empty)), nil)
				scribble(reflect.ValueOf(c.docs[0].doc).Elem())
			}

			check.EqualIn(t, fmt.Sprint("base of seed ", seed), baseText, encode(t, base))
			check.EqualIn(t, fmt.Sprint("source of the patch of seed ", seed), patchText, encode(t, patch))
			check.EqualIn(t, fmt.Sprint("patch of seed ", seed), inPatch, encode(t, built.documents[0].doc))
		}
	})
}

// scribble overwrites every reachable value.
func scribble(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			scribble(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				scribble(v.Field(i))
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			scribble(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			scribble(v.MapIndex(key))

			if v.Type().Elem().Kind() != reflect.Pointer {
				v.SetMapIndex(key, reflect.Zero(v.Type().Elem()))
			}
		}
	default:
		if v.CanSet() {
			v.SetZero()
		}
	}
}
