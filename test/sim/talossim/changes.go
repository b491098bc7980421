// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// changedPaths returns the paths at which two configs differ, as KIND/NAME.field.field, without values.
func changedPaths(before, after []byte) []string {
	old, changed := documents(before), documents(after)
	var paths []string
	for _, key := range slices.Sorted(maps.Keys(merged(old, changed))) {
		paths = append(paths, differences(key, old[key], changed[key])...)
	}
	return paths
}

func merged[V any](one, other map[string]V) map[string]V {
	all := maps.Clone(one)
	maps.Copy(all, other)
	return all
}

// documents returns an accepted config's documents, by kind and name.
func documents(raw []byte) map[string]any {
	all := map[string]any{}
	decoder := yaml.NewDecoder(strings.NewReader(string(raw)))
	for {
		var document map[string]any
		if decoder.Decode(&document) != nil {
			return all
		}
		kind, _ := document["kind"].(string)
		if kind == "" {
			kind = "v1alpha1"
		}
		if name, named := document["name"].(string); named {
			kind += "/" + name
		}
		all[kind] = document
	}
}

// differences returns the paths at which two decoded values differ. It descends into them as long as both are objects.
func differences(path string, before, after any) []string {
	old, isObject := before.(map[string]any)
	changed, stays := after.(map[string]any)
	switch {
	case reflect.DeepEqual(before, after):
		return nil
	case before == nil:
		return []string{"+" + path}
	case after == nil:
		return []string{"-" + path}
	case !isObject || !stays:
		return []string{path}
	}
	var paths []string
	for _, key := range slices.Sorted(maps.Keys(merged(old, changed))) {
		paths = append(paths, differences(fmt.Sprintf("%s.%s", path, key), old[key], changed[key])...)
	}
	return paths
}
