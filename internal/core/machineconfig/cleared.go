// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/go-openapi/jsonpointer"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

var errCleared = errors.New("the empty string clears the value from an earlier layer: remove the field to keep that value, or use spec.deletions to clear it")

// emptyStrings returns the pointers of a JSON document's empty strings, except in lists, which are usually appended.
func emptyStrings(data []byte) []string {
	var root map[string]any
	if !bytes.Contains(data, []byte(`:""`)) || json.Unmarshal(data, &root) != nil {
		return nil
	}

	return emptyFields(root, "")
}

func emptyFields(object map[string]any, parent string) []string {
	var pointers []string

	for _, key := range slices.Sorted(maps.Keys(object)) {
		pointer := parent + "/" + jsonpointer.Escape(key)

		if nested, ok := object[key].(map[string]any); ok {
			pointers = append(pointers, emptyFields(nested, pointer)...)
		} else if object[key] == "" {
			pointers = append(pointers, pointer)
		}
	}

	return pointers
}

// warnOfCleared warns if the next edit overwrites a value with "". Templates write "" for unset; talosctl ignores it.
func (r *render) warnOfCleared(merged *merge.Config, next edit) {
	for _, pointer := range next.emptied {
		if value, set := merged.Value(next.touches[0], pointer); set && value.Reveal() != "" {
			r.warn(next.source, rules.Finding{Rule: rules.ClearedValue, Document: next.touches[0], Field: pointer, Err: errCleared})
		}
	}
}

func (r *render) warn(source Source, found rules.Finding) {
	text := newError(ReasonValidationFailed, source, found).Error()

	r.warnings = append(r.warnings, text)
	r.warned = append(r.warned, Warned{found.Rule, source, text})
}
