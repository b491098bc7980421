// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"
	"sigs.k8s.io/yaml"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/codegen/model"
	"github.com/maesh-dev/ichor/internal/codegen/reference"
	"github.com/maesh-dev/ichor/internal/codegen/tables"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// onMetal is the runtime mode for which the examples are validated.
type onMetal struct{}

func (onMetal) String() string        { return "metal" }
func (onMetal) RequiresInstall() bool { return true }
func (onMetal) InContainer() bool     { return false }

// sampleValue resolves the Secret and ConfigMap references in the documentation's examples to made-up values of a
// suitable format.
func sampleValue(source machineconfigv1alpha1.Source) (string, bool) {
	switch {
	case source.Key == "private":
		return "GHuMwljFfqd2a7cs6BaUOmHflK23zME8VNvC5B37S3k=", true
	case strings.HasSuffix(source.Key, ".yaml"):
		return "apiVersion: v1\nkind: Pod\nmetadata: {name: sample}\nspec: {containers: [{name: a, image: b}]}\n", true
	default:
		return "sample", true
	}
}

const image = "the image, which follows from the Machine's version and is set when the config is rendered"

// incomplete lists the examples that are only part of a valid Talos document, with the reason.
var incomplete = map[string]string{
	"KubeAPIServerConfig":         image,
	"KubeControllerManagerConfig": image,
	"KubeSchedulerConfig":         image,
	"KubeletConfig":               image,

	"Config":             "a patch of the legacy document, which needs what the renderer puts there",
	"RegistryTLSConfig":  "its certificate is a sample that is no real one",
	"TrustedRootsConfig": "its certificate is a sample that is no real one",
}

// Users copy the reference's examples, so each kind must have one that the API server admits and Talos validates. The
// kinds in incomplete are known to fail Talos' validation on their own.
func TestReferenceExamplesAreValid(t *testing.T) {
	server := newAPIServer(t)

	examples := reference.Examples()

	for _, kind := range offeredKinds() {
		t.Run(kind, func(t *testing.T) {
			var documents []json.RawMessage

			check.NoError(t, yaml.UnmarshalStrict([]byte(examples[kind]), &documents))

			if len(documents) != 1 {
				t.Fatalf("internal/codegen/reference/examples/%s.yaml has %d documents, want one; see the examples in Talos' pkg/machinery/config/types", kind, len(documents))
			}

			check.NoError(t, server.validate(t, string(documents[0])).ToAggregate())

			var doc machineconfigv1alpha1.Document

			check.NoError(t, yaml.UnmarshalStrict(documents[0], &doc))

			check.Equal(t, kind, string(doc.Kind))

			source, err := doc.TalosJSON(sampleValue)
			check.NoError(t, err)

			validator, ok := readOne(t, source).(config.Validator)
			if !ok {
				return
			}

			if _, err := validator.Validate(onMetal{}, validation.WithLocal()); (err != nil) != (incomplete[kind] != "") {
				t.Errorf("Talos finds wrong with the example: %v (known: %q)\n%s", err, incomplete[kind], source)
			}
		})
	}
}

// referencePages renders the API reference pages as the generator does.
func referencePages(t *testing.T, api *model.API) map[string][]byte {
	t.Helper()

	decisions := tables.Talos()

	pages, err := reference.Pages(reference.Input{
		API: api, Since: firstVersions(t), Denied: decisions.Denied, Later: decisions.Later, Wants: tables.Wants(), Examples: reference.Examples(),
	})
	check.NoError(t, err)

	return pages
}

// tableRow matches a row of the API reference's field tables: path, format, first Talos version and merge behavior.
var tableRow = regexp.MustCompile("(?m)^\\| `([^`]+)`[^|]*\\| ((?:[^|\\\\]|\\\\.)*) \\| [0-9.]* \\| ([^|]*) \\|")

// For every field whose merge behavior the reference documents, a fully set document is patched in that field, and the
// result must match the description.
func TestFieldsMergeAsDescribedInTheReferenceDocs(t *testing.T) {
	api := buildModel(t)
	pages := referencePages(t, api)
	newFiller := fillers(api)
	seen := map[string]int{}

	for _, kind := range offeredKinds() {
		t.Run(kind, func(t *testing.T) {
			f := newFiller()
			_, full := f.document(t, kind)

			// Advance the filler so that the patch gets different values.
			f.turn++
			_, other := f.document(t, kind)

			for _, match := range tableRow.FindAllStringSubmatch(string(pages[kind+".md"]), -1) {
				path, words := match[1], match[3]
				if words == "" || words == "names the document" || strings.Contains(path, "[") || strings.HasPrefix(words, "as the field") {
					continue
				}

				if got := mergeOf(t, full, other, strings.Split(path, ".")); got != "" && !strings.HasPrefix(words, got) {
					t.Errorf("%s: the reference says %q, the merge %q", path, words, got)
				} else if got != "" {
					seen[got]++
				}
			}
		})
	}

	t.Logf("compared: %v", seen)

	for _, words := range []string{"appends", "replaces", "merges by key", "merges by", "overwrites", "items merge", "an item replaces"} {
		if seen[words] == 0 {
			t.Errorf("nothing was found that %q", words)
		}
	}
}

// mergeOf merges a field with a changed copy and names the resulting behavior. It returns an empty string if the field
// is absent or its value is inconclusive.
func mergeOf(t *testing.T, full, other []byte, path []string) string {
	t.Helper()

	value, there := lookup(t, full, path)
	if !there {
		return ""
	}

	switch v := value.(type) {
	case []any:
		return mergeOfList(t, full, path, v)
	case map[string]any:
		return mergeOfObject(t, full, path, v)
	default:
		return mergeOfScalar(t, full, other, path)
	}
}

func mergeOfScalar(t *testing.T, full, other []byte, path []string) string {
	t.Helper()

	value, _ := lookup(t, other, path)

	switch v := value.(type) {
	case bool:
		value = !v
	case float64:
		value = v - 1
	}

	written := func(source []byte) (any, bool) { return lookup(t, toJSON(t, canonical(t, readOne(t, source))), path) }

	before, _ := written(full)
	merged, has := lookup(t, patched(t, full, path, value), path)
	if !has && value == false {
		merged = false // one of the few booleans that Talos does not write if they are false
	}

	want := value

	if _, isText := value.(string); isText {
		text, has := written(other)
		if !has {
			return "" // Talos writes nothing for it
		}

		want = text
	}

	switch {
	case reflect.DeepEqual(merged, want) && !reflect.DeepEqual(merged, before):
		return "overwrites"
	case reflect.DeepEqual(want, before):
		return "" // there is one value only
	default:
		return "nothing known"
	}
}

func mergeOfList(t *testing.T, full []byte, path []string, list []any) string {
	t.Helper()

	merged, _ := lookup(t, patched(t, full, path, list), path)

	same, ok := merged.([]any)
	if !ok {
		return "overwrites" // an argument's values
	}

	if len(same) == 2*len(list) {
		return "appends"
	}

	item, isObject := list[0].(map[string]any)
	if !isObject {
		return "replaces"
	}

	// Probe with a list item that has a different merge key. It is appended to the list, unless patches replace the whole list.
	other := maps.Clone(item)
	keyOnly := map[string]any{}

	for _, key := range []string{"interface", "name", "mountPath", "image"} {
		if text, isText := item[key].(string); isText {
			keyOnly[key] = text
			other[key] = text + "2"
		}
	}

	merged, _ = lookup(t, patched(t, full, path, []any{other}), path)
	if added, _ := merged.([]any); len(added) != 2 {
		return "replaces"
	}

	// Probe with an item that has only the merge key. The existing item keeps its other fields only if items are merged
	// rather than replaced.
	merged, _ = lookup(t, patched(t, full, path, []any{keyOnly}), path)
	kept, _ := merged.([]any)[0].(map[string]any)
	before, _ := lookup(t, toJSON(t, canonical(t, readOne(t, full))), path)

	for field := range item {
		if _, isKey := keyOnly[field]; !isKey && reflect.DeepEqual(kept[field], before.([]any)[0].(map[string]any)[field]) {
			return "items merge"
		}
	}

	if len(item) == len(keyOnly) {
		return "" // there is nothing to lose
	}

	return "an item replaces"
}

func mergeOfObject(t *testing.T, full []byte, path []string, object map[string]any) string {
	t.Helper()

	keys := slices.Sorted(maps.Keys(object))
	if len(keys) == 0 {
		return ""
	}

	if len(keys) == 1 && keys[0] == "key" { // the filler's map key
		merged, _ := lookup(t, patched(t, full, path, map[string]any{"other": object["key"]}), path)
		if both, _ := merged.(map[string]any); len(both) == 2 {
			return "merges by key"
		}

		return "replaces"
	}

	if written, _ := lookup(t, toJSON(t, canonical(t, readOne(t, full))), path); len(keys) == 1 || written == nil || len(written.(map[string]any)) == 1 {
		return ""
	}

	merged, _ := lookup(t, patched(t, full, path, map[string]any{keys[0]: object[keys[0]]}), path)
	if all, _ := merged.(map[string]any); len(all) > 1 {
		return "merges by" // fields, or the keys of a map
	}

	return "replaces"
}

// patched merges a document with a patch that sets one field of it.
func patched(t *testing.T, full []byte, path []string, value any) []byte {
	t.Helper()

	provider, err := read(full)
	check.NoError(t, err)

	for _, step := range slices.Backward(path) {
		value = map[string]any{step: value}
	}

	patch := value.(map[string]any) //nolint:forcetypeassert // a path has a step

	for _, identity := range []string{"apiVersion", "kind", "name", "version"} {
		if id, has := lookup(t, full, []string{identity}); has {
			patch[identity] = id
		}
	}

	raw := encode(t, patch)

	loaded, err := merge.Load(raw)
	check.NoError(t, err, raw)

	merged := merge.New(provider)
	check.NoError(t, merged.Apply(loaded, nil), raw)

	out, err := merged.Encode()
	check.NoError(t, err)

	return toJSON(t, out)
}

func lookup(t *testing.T, document []byte, path []string) (any, bool) {
	t.Helper()

	node := treeOf(t, document)

	for _, step := range path {
		object, ok := node.(map[string]any)
		if !ok {
			return nil, false
		}

		if node, ok = object[step]; !ok {
			return nil, false
		}
	}

	return node, true
}
