// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// MachineDiff is what a change does to one machine.
type MachineDiff struct {
	Object manifest.Ref `json:"object"`

	// Effect is the changes' strongest one, or Unchanged, NewMachinesOnly, Created, Deleted, Replaced, Reset or Unknown.
	Effect string `json:"effect"`
	Reboot bool   `json:"reboot"`

	// Replaced and Deleted count the Machines that a group loses. They are omitted for a TalosHost, or without replicas.
	Replaced int `json:"replaced,omitempty"`
	Deleted  int `json:"deleted,omitempty"`

	// NewTemplate is true if the machine template changes, which can replace the Machine.
	NewTemplate bool `json:"-"`

	// InterruptsAPIServer is that of assess.Forecast.
	InterruptsAPIServer bool `json:"-"`

	// NotReady is true if Talos reports that the running node is not ready.
	NotReady bool `json:"-"`

	Current nodeops.System `json:"current,omitzero"`
	Target  nodeops.System `json:"target,omitzero"`

	// Path is the Cluster's upgrade path, if the machine takes part in it.
	Path upgradepath.Route `json:"path,omitzero"`

	Changes []FieldDiff `json:"changes,omitempty"`
	Notes   []string    `json:"notes,omitempty"`

	// Objects are those of the inline manifests that change.
	Objects []configchange.ObjectChange `json:"objects,omitempty"`

	// running has the node's value for each changed path, if the diff is from CompareWithNodes. It may hold secrets.
	running map[string]any

	// storage is the node's, if the diff is from CompareWithNodes.
	storage *nodeStorage
}

// FieldDiff is the change of one field or document.
type FieldDiff struct {
	Path   string            `json:"path"`
	Type   configchange.Type `json:"type"`
	Effect string            `json:"effect"`

	// From and To have their secrets masked.
	From any `json:"from,omitempty"`
	To   any `json:"to,omitempty"`

	// desired is To without masks.
	desired any

	holdsManifests bool
}

// Effects in addition to those of package configchange.
const (
	EffectUnchanged = "Unchanged"
	EffectCreated   = "Created"
	EffectDeleted   = "Deleted"

	// EffectReplaced is the effect of a rollout that deletes Machines and creates others.
	EffectReplaced = "Replaced"

	// EffectReset is the effect of deleting a Machine on a TalosHost.
	EffectReset = "Reset"

	// EffectUnknown is the effect of a change that only touches what the input lacks.
	EffectUnknown = "Unknown"

	// EffectNewMachinesOnly is the effect of a change that reaches no running node, such as an installer image.
	EffectNewMachinesOnly = "NewMachinesOnly"
)

// EffectImpossible is the effect of a change that Ichor rejects.
var EffectImpossible = configchange.Impossible.String()

// EffectOrder lists the effects that most need a review first.
var EffectOrder = []string{
	EffectImpossible, EffectReset, EffectReplaced, EffectDeleted, EffectUnknown,
	configchange.Reinstall.String(), configchange.Reboot.String(), configchange.Try.String(),
	configchange.Restart.String(), configchange.Immediate.String(), EffectNewMachinesOnly, EffectCreated, EffectUnchanged,
}

// EffectText returns an effect's display name. Reinstall is shown as Upgrade, because it would suggest data loss.
func EffectText(effect string) string {
	if effect == configchange.Reinstall.String() {
		return "Upgrade"
	}

	return effect
}

// ChangeLines describes the Talos upgrade and each changed field.
func (m MachineDiff) ChangeLines() []string {
	var lines []string

	if m.Current != m.Target {
		lines = append(lines, fmt.Sprintf("Talos %s -> %s", m.Current, m.Target))
	}

	if path := m.Path.String(); path != "" {
		lines = append(lines, "Upgrade path: "+path)
	}

	for _, change := range m.Changes {
		lines = append(lines, fmt.Sprintf("%s %s (%s)", cmp.Or(change.Type, configchange.Modified), prose.InLine(change.Path), EffectText(change.Effect)))

		if shownAsObjects := change.holdsManifests && len(m.Objects) > 0; !shownAsObjects {
			lines = append(lines, indented(change.yamlDiffLines())...)
		}
	}

	return append(lines, m.objectLines()...)
}

// Lines describes the machine's effect, changes and notes.
func (m MachineDiff) Lines() []string { return m.LinesFor(m.Object.String()) }

// LinesFor is like Lines, but its heading is names, which lists the machines that share the diff.
func (m MachineDiff) LinesFor(names string) []string {
	changes := indented(m.ChangeLines())
	notes := xslices.Map(m.Notes, func(note string) string { return "  Note: " + note })

	return slices.Concat([]string{fmt.Sprintf("%s: %s", names, EffectText(m.Effect))}, changes, notes)
}

// Summary returns one line that counts the machines that change, reboot, are replaced and are deleted.
func Summary(machines []MachineDiff) string {
	changed, reboots := CountChanges(machines)
	summary := fmt.Sprintf("%d of %d change, %d with a reboot", changed, len(machines), reboots)

	var replaced, deleted int

	for _, m := range machines {
		replaced += m.Replaced
		deleted += m.Deleted
	}

	if replaced > 0 {
		summary += "; " + prose.Plural(replaced, "Machine") + " replaced"
	}

	if deleted > 0 {
		summary += "; " + prose.Plural(deleted, "Machine") + " deleted"
	}

	return summary
}

// CountChanges returns the number of machines that change, and the number that reboot.
func CountChanges(machines []MachineDiff) (changed, reboots int) {
	changed = lists.Count(machines, func(m MachineDiff) bool { return m.Effect != EffectUnchanged })

	return changed, lists.Count(machines, func(m MachineDiff) bool { return m.Reboot })
}

// GroupDiffs groups the machines that have the same effect, changes and notes. The groups are in EffectOrder.
func GroupDiffs(diffs []MachineDiff) [][]MachineDiff {
	var groups [][]MachineDiff

	index := map[string]int{}

	for _, diff := range diffs {
		key := fmt.Sprintf("%s %q %q", diff.Effect, diff.ChangeLines(), diff.Notes)
		if _, known := index[key]; !known {
			index[key] = len(groups)
			groups = append(groups, nil)
		}

		groups[index[key]] = append(groups[index[key]], diff)
	}

	slices.SortStableFunc(groups, func(a, b []MachineDiff) int {
		return cmp.Compare(slices.Index(EffectOrder, a[0].Effect), slices.Index(EffectOrder, b[0].Effect))
	})

	return groups
}
