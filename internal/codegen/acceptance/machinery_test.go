// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	talos "github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"sigs.k8s.io/yaml"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const machineryModule = "github.com/siderolabs/talos/pkg/machinery"

// read loads Talos documents strictly, as a node does, but skips validation across documents.
func read(source []byte) (config.Provider, error) {
	return configloader.NewFromBytes(source, configloader.WithNoValidation())
}

// canonical returns a document's YAML as machinery writes it.
func canonical(t *testing.T, doc talos.Document) []byte {
	t.Helper()

	c, err := container.New(doc)
	check.NoError(t, err)

	return encodeYAML(t, c)
}

// encodeYAML returns a config as machinery writes it.
func encodeYAML(t *testing.T, c config.Provider) []byte {
	t.Helper()

	out, err := c.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
	check.NoError(t, err)

	return out
}

func toJSON(t *testing.T, source []byte) []byte {
	t.Helper()

	out, err := yaml.YAMLToJSON(source)
	check.NoError(t, err)

	return out
}

// treeOf decodes JSON into maps, lists and scalars.
func treeOf(t *testing.T, source []byte) (tree any) {
	t.Helper()
	check.NoError(t, json.Unmarshal(source, &tree))

	return tree
}

// readOne loads a single document.
func readOne(t *testing.T, source []byte) talos.Document {
	t.Helper()

	provider, err := read(source)
	check.NoError(t, err, source)

	if count := len(provider.Documents()); count != 1 {
		t.Fatalf("got %d documents, want one", count)
	}

	return provider.Documents()[0]
}

// offeredKind maps a Talos document kind to its name in a TalosConfigPatch, or to "" if patches cannot hold it.
func offeredKind(doc talos.Document) string {
	kind := doc.Kind()
	if kind == "v1alpha1" {
		kind = string(machineconfigv1alpha1.KindConfig)
	}

	f, ok := reflect.TypeFor[machineconfigv1alpha1.Document]().FieldByName(kind)
	if !ok || f.Type.Kind() != reflect.Pointer {
		return ""
	}

	return kind
}

func offeredKinds() []string {
	var out []string

	for field := range reflect.TypeFor[machineconfigv1alpha1.Document]().Fields() {
		if field.Type.Kind() == reflect.Pointer {
			out = append(out, field.Name)
		}
	}

	return out
}

// machinerysDocuments calls f with every document in machinery's own test data.
func machinerysDocuments(t *testing.T, f func(name string, doc talos.Document)) {
	t.Helper()

	root := filepath.Join(moduleDir(t, machineryModule), "config", "types")

	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".yaml" || !strings.Contains(path, "testdata") {
			return err
		}

		source, err := os.ReadFile(path)
		check.NoError(t, err)

		provider, err := read(source)
		if err != nil {
			return nil //nolint:nilerr // some of the files are there to be refused
		}

		name, err := filepath.Rel(root, path)
		check.NoError(t, err)

		for i, doc := range provider.Documents() {
			f(fmt.Sprintf("%s[%d]", filepath.ToSlash(name), i), doc)
		}

		return nil
	})
	check.NoError(t, err)
}

// withoutTestData lists the kinds for which Talos machinery has no test file. The tests of fully populated documents cover them.
var withoutTestData = map[string]bool{"ContainerConfig": true}

// Each document in Talos machinery's test data must be unchanged after conversion to Ichor's API type and back. Every
// kind must have such data, except those listed in withoutTestData.
func TestMachineryTestDataSurvivesARoundTrip(t *testing.T) {
	documents := map[string]int{}
	refusing := map[string]int{}

	machinerysDocuments(t, func(name string, doc talos.Document) {
		kind := offeredKind(doc)
		if kind == "" {
			return
		}

		t.Run(kind+"/"+name, func(t *testing.T) {
			source := toJSON(t, canonical(t, doc))

			if kind == string(machineconfigv1alpha1.KindConfig) {
				// A legacy patch may omit the version, but the API type always has it.
				source = bytes.Replace(source, []byte(`"version":""`), []byte(`"version":"v1alpha1"`), 1)
				doc = readOne(t, source)
			}

			typed, err := fromTalosJSON(source)

			values := sources{}

			// The API type rejects inline secrets, so pass them by reference. Drop the fields that have no reference form.
			if _, ok := errors.AsType[*machineconfigv1alpha1.RefusedError](err); ok {
				refusing[kind]++

				typed = byReference(t, kind, source, values)
				err = nil

				_, stays := typed.TalosJSON(values.value)
				if refused, ok := errors.AsType[*machineconfigv1alpha1.RefusedError](stays); ok {
					source = without(t, source, refused.Fields)
					doc = readOne(t, source)
					typed = byReference(t, kind, source, values)
				}
			}

			check.NoError(t, err, source)

			check.Equal(t, kind, string(typed.Kind))

			back, err := typed.TalosJSON(values.value)
			check.NoError(t, err)

			check.Equal(t, string(canonical(t, doc)), string(canonical(t, readOne(t, back))))
		})

		documents[kind]++
	})

	for _, kind := range offeredKinds() {
		t.Logf("%s: %d documents, %d of them with refused fields", kind, documents[kind], refusing[kind])

		if untested := documents[kind] == 0; untested != withoutTestData[kind] {
			t.Errorf("%s: machinery has test data for it: %v, want %v", kind, !untested, !withoutTestData[kind])
		}
	}
}

var pathStep = regexp.MustCompile(`[^.\[\]]+|\[[^\]]*\]`)

// without removes the fields at the paths in a RefusedError.
func without(t *testing.T, source []byte, fields []machineconfigv1alpha1.RefusedField) []byte {
	t.Helper()

	tree := treeOf(t, source)

	for _, f := range fields {
		steps := pathStep.FindAllString(f.Path, -1)
		node := tree

		for _, step := range steps[:len(steps)-1] {
			key := strings.Trim(step, "[]")

			switch n := node.(type) {
			case map[string]any:
				node = n[key]
			case []any:
				i, err := strconv.Atoi(key)
				check.NoError(t, err, f.Path)

				node = n[i]
			default:
				t.Fatalf("path %s does not lead to a field", f.Path)
			}
		}

		last := steps[len(steps)-1]
		if _, there := node.(map[string]any)[last]; !there {
			t.Fatalf("path %s does not lead to a field", f.Path)
		}

		delete(node.(map[string]any), last) //nolint:forcetypeassert // looked up above
	}

	return encode(t, tree)
}
