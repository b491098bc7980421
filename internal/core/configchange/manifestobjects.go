// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// ObjectChange is the change of one object of the inline manifests.
type ObjectChange struct {
	// Object is the kind and the name, such as "DaemonSet kube-system/cilium".
	Object string `json:"object"`
	Type   Type   `json:"type"`

	// Fields are listed for a modified object.
	Fields []FieldChange `json:"fields,omitempty"`
}

// FieldChange is the change of one field of an object. It has no values if they may be secret.
type FieldChange struct {
	Path string `json:"path"`
	From any    `json:"from,omitempty"`
	To   any    `json:"to,omitempty"`
}

// HoldsInlineManifests reports whether the changed field or document has inline manifests.
func (c Change) HoldsInlineManifests() bool {
	return c.under("/cluster/inlineManifests", "KubeInlineManifestConfig")
}

// ChangedObjects compares the objects of two configs' inline manifests. It leaves out the values of each Secret, and of
// all objects in a manifest that contains one of the secrets.
func ChangedObjects(running, desired Config, talos version.Talos, secrets []string) []ObjectChange {
	var old, current []Manifest
	for _, change := range ChangedManifests(running, desired, talos) {
		old = append(old, change.Before)
		current = append(current, change.After)
	}

	before, after := objectsByName(old...), objectsByName(current...)
	confidential := objectsByName(slices.DeleteFunc(slices.Concat(old, current), func(m Manifest) bool { return !m.containsAny(secrets) })...)

	var changes []ObjectChange

	for _, name := range keysOfBoth(before, after) {
		switch from, to := before[name], after[name]; {
		case from == nil:
			changes = append(changes, ObjectChange{Object: name, Type: Added})
		case to == nil:
			changes = append(changes, ObjectChange{Object: name, Type: Removed})
		case !reflect.DeepEqual(from, to):
			fields := changedFields("", from, to)
			if to["kind"] == "Secret" || confidential[name] != nil {
				fields = xslices.Map(fields, func(field FieldChange) FieldChange { return FieldChange{Path: field.Path} })
			}

			changes = append(changes, ObjectChange{Object: name, Type: Modified, Fields: fields})
		}
	}

	return changes
}

func (m Manifest) containsAny(secrets []string) bool {
	return slices.ContainsFunc(secrets, func(secret string) bool {
		secret = strings.TrimSpace(secret)

		return secret != "" && strings.Contains(m.content, secret)
	})
}

func keysOfBoth[V any](a, b map[string]V) []string {
	return sets.List(sets.KeySet(a).Union(sets.KeySet(b)))
}

// changedFields lists the differing fields below path. It descends into maps, and into lists that keep their length.
func changedFields(path string, from, to any) []FieldChange {
	fromMap, _ := from.(map[string]any)
	toMap, _ := to.(map[string]any)
	fromList, _ := from.([]any)
	toList, _ := to.([]any)

	var fields []FieldChange

	switch {
	case reflect.DeepEqual(from, to):
	case fromMap != nil && toMap != nil:
		for _, key := range keysOfBoth(fromMap, toMap) {
			fields = append(fields, changedFields(path+"."+key, fromMap[key], toMap[key])...)
		}
	case len(fromList) > 0 && len(fromList) == len(toList):
		for i := range fromList {
			fields = append(fields, changedFields(fmt.Sprintf("%s[%d]", path, i), fromList[i], toList[i])...)
		}
	default:
		fields = []FieldChange{{Path: strings.TrimPrefix(path, "."), From: from, To: to}}
	}

	return fields
}
