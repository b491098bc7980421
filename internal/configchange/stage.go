// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"maps"
	"slices"
)

// NextStage returns the changes to apply first and the config that has only those. The stages are:
//
//  1. Try changes, if a reboot follows, because Talos cannot undo what it reads at boot.
//  2. All changes that are not in a later stage. They go together, because one may refer to a file that another creates.
//  3. The image of each Kubernetes component, in upgrade order, with the settings of that component.
//  4. Reinstall changes.
func NextStage(running, desired Config, changes Changes) (Changes, []byte, error) {
	var now, later Changes

	due := firstStage(changes)

	for _, change := range changes {
		if due(change) {
			now = append(now, change)
		} else {
			later = append(later, change)
		}
	}

	if len(later) == 0 {
		return now, desired.source, nil
	}

	staged := Config{documents: slices.Clone(desired.documents)}

	for _, change := range later {
		before, i := running.fields(change.Kind, change.Name), staged.index(change.Kind, change.Name)

		switch {
		case len(change.Path) > 0:
			staged.documents[i].fields = revert(staged.documents[i].fields, before, change.Path)
		case change.Type == Added:
			staged.documents = slices.Delete(staged.documents, i, i+1)
		case change.Type == Removed:
			staged.documents = append(staged.documents, document{change.Kind, change.Name, before})
		}
	}

	encoded, err := staged.encode()

	return now, encoded, err
}

func firstStage(changes Changes) func(Change) bool {
	independent := func(c Change) bool { return c.Effect <= Reboot && changes.upgradedWith(c) == NoComponent }

	switch component := changes.NextComponent(); {
	case len(changes.With(Try)) > 0 && len(changes.With(Reboot)) > 0:
		return func(c Change) bool { return c.Effect == Try }
	case slices.ContainsFunc(changes, independent):
		return independent
	case component != NoComponent:
		return func(c Change) bool { return changes.upgradedWith(c) == component }
	default:
		return func(Change) bool { return true }
	}
}

// revert returns a copy of fields in which a path has the value that it has in before.
func revert(fields, before map[string]any, path []string) map[string]any {
	key, result := path[0], map[string]any{}
	maps.Copy(result, fields)

	value := before[key]

	if len(path) > 1 {
		inner, _ := fields[key].(map[string]any)
		innerBefore, _ := value.(map[string]any)

		if inner = revert(inner, innerBefore, path[1:]); len(inner) > 0 {
			value = inner
		}
	}

	if value == nil {
		delete(result, key)
	} else {
		result[key] = value
	}

	return result
}
