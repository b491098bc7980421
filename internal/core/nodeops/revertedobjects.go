// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// RevertedObjects is what has happened to the objects that an undone change had added to the manifests.
type RevertedObjects struct {
	// Removed and Left were created by the change. The Left ones were not deleted, because they may hold data or be needed.
	Removed []ObjectRef `json:"removed,omitempty"`
	Left    []ObjectRef `json:"left,omitempty"`

	// Restored and Unrestored existed before, and were overwritten by the change. The Unrestored ones could not be put back.
	Restored   []ObjectRef `json:"restored,omitempty"`
	Unrestored []ObjectRef `json:"unrestored,omitempty"`
}

// Including merges the result of another attempt or node. An object that either has removed or restored counts as such.
func (w RevertedObjects) Including(other RevertedObjects) RevertedObjects {
	w.Removed = union(w.Removed, other.Removed)
	w.Restored = union(w.Restored, other.Restored)
	w.Left = Without(union(w.Left, other.Left), w.Removed)
	w.Unrestored = Without(union(w.Unrestored, other.Unrestored), w.Restored)

	return w
}

// Sentences returns a message for the user about each group of objects that is not empty.
func (w RevertedObjects) Sentences() []string {
	var sentences []string

	add := func(what string, objects []ObjectRef) {
		names := xslices.Map(objects, ObjectRef.String)
		if slices.Sort(names); len(names) > 0 {
			sentences = append(sentences, what+strings.Join(names, ", "))
		}
	}

	add("The take-back restored ", w.Restored)
	add("The take-back removed ", w.Removed)
	add("The API server rejects the previous version of these objects, so correct them yourself: ", w.Unrestored)

	if len(w.Left) > 0 {
		sentences = append(sentences, "The take-back left new objects that may hold data or be needed. "+
			"To delete them WITH THEIR DATA, run in the workload cluster: "+deleteCommands(w.Left))
	}

	return sentences
}

func (r ObjectRef) String() string {
	return r.Kind + " " + strings.TrimPrefix(r.Namespace+"/"+r.Name, "/")
}

// deleteCommands returns kubectl commands. Cluster-scoped objects come last: a PersistentVolume waits for its claim.
func deleteCommands(objects []ObjectRef) string {
	arguments := map[string][]string{}

	for _, object := range objects {
		resource := strings.ToLower(object.Kind)
		if group, _, found := strings.Cut(object.APIVersion, "/"); found {
			resource += "." + group
		}

		arguments[object.Namespace] = append(arguments[object.Namespace], resource+"/"+object.Name)
	}

	var commands []string

	for _, namespace := range slices.Backward(slices.Sorted(maps.Keys(arguments))) {
		words := slices.Sorted(slices.Values(arguments[namespace]))
		if namespace != "" {
			words = append([]string{"-n", namespace}, words...)
		}

		commands = append(commands, prose.ShellWords(append([]string{"kubectl", "delete"}, words...)...))
	}

	return strings.Join(commands, "; ")
}
