// SPDX-License-Identifier: Apache-2.0

// Package checkout decides whether a folder is older than the one that the up command applied last.
//
// An older folder and a deliberate revert have the same files. They differ in whether the folder has ever had the
// applied version, which either its Git history or an earlier run from it can show.
package checkout

import (
	"maps"
	"slices"
)

const (
	// remembered bounds the lists of a History, which must fit in a Secret with the rest of the state.
	remembered = 20

	// absent is the digest of an object that a folder lacks.
	absent = ""
)

// Folder is one copy of a cluster's manifests.
type Folder struct {
	// ID identifies the directory and its computer.
	ID string

	// Digests has the digest of each manifest, by object.
	Digests map[string]string
}

// History is what the applied folders have specified. The zero value has no edit.
type History struct {
	// Edits counts the applied folders that differed from their predecessor.
	Edits   int                 `json:"edits"`
	Objects map[string]Versions `json:"objects"`

	// Origin is that of the last edit, and SeenBy has the IDs of the folders that were applied with it.
	Origin Origin   `json:"origin,omitzero"`
	SeenBy []string `json:"seenBy,omitempty"`
}

// Versions has the digests of one object's manifests.
type Versions struct {
	Applied string   `json:"applied"`
	Earlier []string `json:"earlier,omitempty"`

	// Edit is the number of the edit that set Applied.
	Edit int `json:"edit"`
}

// Missing names the objects whose applied version a folder lacks. It is empty for a current folder.
type Missing struct {
	// Undone is set if the folder is older.
	Undone []string

	// Conflicting objects were edited both here and elsewhere, in an unknown order.
	Conflicting []string
}

// Differing returns the objects that a folder adds, changes or removes.
func (h *History) Differing(f Folder) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(h.Objects)), maps.Keys(f.Digests))
	slices.Sort(names)

	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return h.Objects[name].Applied == f.Digests[name] })
}

// Compare returns the objects whose applied edits a folder lacks: as Undone if the folder is older, or as Conflicting
// if the order is unknown. git is how the folder's Git history relates to the last applied folder.
func (h *History) Compare(f Folder, git Relation) Missing {
	var reverted, unseen []string

	differing := h.Differing(f)
	lastSeen := h.lastEditSeenBy(f)

	for _, name := range differing {
		if slices.Contains(h.Objects[name].Earlier, f.Digests[name]) {
			reverted = append(reverted, name)
		} else if h.Objects[name].Edit > lastSeen {
			unseen = append(unseen, name)
		}
	}

	switchedBranch := git == Lacks && h.Origin.Committed
	hadLastEdit := slices.Contains(h.SeenBy, f.ID) && !switchedBranch

	switch {
	case git == Precedes:
		return Missing{Undone: differing}
	case git == Includes, hadLastEdit:
		return Missing{}
	case git == Lacks, len(reverted) > 0:
		return Missing{Undone: append(reverted, unseen...)}
	default:
		return Missing{Conflicting: unseen}
	}
}

// lastEditSeenBy returns the number of the latest recorded edit that a folder includes, which is at least 1.
func (h *History) lastEditSeenBy(f Folder) int {
	if slices.Contains(h.SeenBy, f.ID) {
		return h.Edits
	}

	last := 1

	for name, versions := range h.Objects {
		wasRevert := slices.Contains(versions.Earlier, versions.Applied)
		if versions.Applied == f.Digests[name] && !wasRevert {
			last = max(last, versions.Edit)
		}
	}

	return last
}

// Record notes that a folder is applied.
func (h *History) Record(f Folder, origin Origin) {
	differing := h.Differing(f)
	if len(differing) > 0 {
		h.Edits++
		h.Origin = origin
		h.SeenBy = nil
	}

	if h.Objects == nil {
		h.Objects = map[string]Versions{}
	}

	for _, name := range differing {
		versions := Versions{Applied: f.Digests[name], Edit: h.Edits}
		if h.Edits > 1 {
			versions.Earlier = remember(h.Objects[name].Earlier, h.Objects[name].Applied)
		}

		h.Objects[name] = versions
	}

	maps.DeleteFunc(h.Objects, func(_ string, v Versions) bool { return v.Applied == absent && h.Edits-v.Edit > remembered })

	h.SeenBy = remember(h.SeenBy, f.ID)
}

func remember(list []string, item string) []string {
	if !slices.Contains(list, item) {
		list = append(list, item)
	}

	return list[max(0, len(list)-remembered):]
}
