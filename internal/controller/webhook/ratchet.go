// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// introducedBy returns the errors that an update introduces: new ones and those in changed fields. An error in a
// document or list entry belongs to the whole entry, even if the entry moved.
func introducedBy(before, after client.Object, old, found []validation.Fault) ([]validation.Fault, error) {
	if len(old) == 0 {
		return found, nil
	}

	oldFields, oldErr := runtime.DefaultUnstructuredConverter.ToUnstructured(before)
	newFields, newErr := runtime.DefaultUnstructuredConverter.ToUnstructured(after)

	if err := cmp.Or(oldErr, newErr); err != nil {
		return nil, fmt.Errorf("compare with the stored object: %w", err)
	}

	// identity identifies an error regardless of its list index.
	type identity struct{ list, kind, pointer, document, message string }

	identify := func(fault validation.Fault) identity {
		return identity{listOf(fault.Field), fault.Kind, fault.Pointer, fault.Document, fault.Message}
	}

	known := map[identity][]string{}
	for _, fault := range old {
		known[identify(fault)] = append(known[identify(fault)], fault.Field)
	}

	return xslices.Filter(found, func(fault validation.Fault) bool {
		value := at(newFields, fault.Field)
		unchanged := func(oldField string) bool { return equality.Semantic.DeepEqual(at(oldFields, oldField), value) }

		return !slices.ContainsFunc(known[identify(fault)], unchanged)
	}), nil
}

// listOf is the field without the index at its end: "spec.documents" of "spec.documents[3]".
func listOf(path string) string {
	list, index, ok := strings.Cut(path, "[")
	if _, err := strconv.Atoi(strings.TrimSuffix(index, "]")); !ok || err != nil {
		return path
	}

	return list
}

// at returns the value at a path such as "spec.registries[docker.io].host", or at its nearest resolvable ancestor.
func at(object map[string]any, path string) any {
	var value any = object

	for _, token := range yamlsyntax.PathTokens(path) {
		var (
			child any
			found bool
		)

		switch typed := value.(type) {
		case map[string]any:
			child, found = typed[token]
		case []any:
			child, found = item(typed, token)
		}

		if !found {
			break
		}

		value = child
	}

	return value
}

// listKeys are the list map keys used in Ichor's CRDs.
var listKeys = []string{"name", "host"}

// item is an item of a list by its index or by its key.
func item(list []any, token string) (any, bool) {
	if index, err := strconv.Atoi(token); err == nil && index >= 0 && index < len(list) {
		return list[index], true
	}

	for _, each := range list {
		for _, key := range listKeys {
			if object, ok := each.(map[string]any); ok && object[key] == token {
				return each, true
			}
		}
	}

	return nil, false
}
