// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// FormChange records that a field's format changed between minors. From and To are Field.Form values. Every change
// needs a row, and every row must match a change.
type FormChange struct {
	From, To string
	// Items is the first minor that accepts list items under the field, or zero if FirstFields needs no entry.
	Items int
	// Reason explains the consequences of the change.
	Reason string
}

// Table records the Talos minor that introduced each kind, field and value. Fields are JSON Pointers in which "*"
// matches any list index or map key.
type Table struct {
	// Releases are the compared releases, oldest first.
	Releases []*Release
	// FirstKinds has every kind of the newest release. Kinds that predate the oldest release are attributed to it.
	FirstKinds map[string]int
	// FirstFields has the fields that are newer than their kind and parent field.
	FirstFields map[string]map[string]int
	// FirstValues has the values that are newer than their field.
	FirstValues map[string]map[string]map[string]int
}

// Compare builds the table from consecutive minor releases, oldest first.
//
// It fails if a release removed a kind or field, a format changed without a FormChange, or a FormChange is unused.
func Compare(releases []*Release, changes []FormChange) (*Table, error) {
	if len(releases) == 0 {
		return nil, errors.New("no release to compare")
	}

	c := comparison{
		table: &Table{
			Releases: releases, FirstKinds: map[string]int{}, FirstFields: map[string]map[string]int{},
			FirstValues: map[string]map[string]map[string]int{},
		},
		changes: changes,
		used:    make([]bool, len(changes)),
	}

	for kind := range releases[0].Documents {
		c.table.FirstKinds[kind] = releases[0].Minor
	}

	for i, next := range releases[1:] {
		before := releases[i]
		if next.Minor != before.Minor+1 {
			return nil, fmt.Errorf("release %s does not follow %s: a minor between them is missing", next.Version, before.Version)
		}

		c.compareReleases(before, next)
	}

	for i, row := range changes {
		if !c.used[i] {
			c.fail("change from %s to %s: the row matches nothing; remove it or correct it", row.From, row.To)
		}
	}

	return c.table, errors.Join(c.errs...)
}

// Make reads the releases from their sources and compares them.
func Make(ctx context.Context, sources []Source, changes []FormChange) (*Table, error) {
	releases := make([]*Release, 0, len(sources))

	for _, from := range sources {
		release, err := Read(ctx, from)
		if err != nil {
			return nil, err
		}

		releases = append(releases, release)
	}

	return Compare(releases, changes)
}

type comparison struct {
	table   *Table
	changes []FormChange
	used    []bool
	errs    []error
}

func (c *comparison) fail(format string, args ...any) {
	c.errs = append(c.errs, fmt.Errorf(format, args...))
}

func (c *comparison) compareReleases(before, next *Release) {
	for _, kind := range slices.Sorted(maps.Keys(before.Documents)) {
		if next.Documents[kind] == nil {
			c.fail("kind %s: %s has it, but %s does not; decide what replaces it on nodes of the newer minor", kind, before.Version, next.Version)
		}
	}

	for _, kind := range slices.Sorted(maps.Keys(next.Documents)) {
		old, known := before.Documents[kind]
		if !known {
			c.table.FirstKinds[kind] = next.Minor

			continue
		}

		c.compareDocuments(kind, old, next.Documents[kind], before, next)
	}
}

// compareDocuments records the fields and values that a kind gains in the next release, and fails for any it loses.
func (c *comparison) compareDocuments(kind string, old, now Document, before, next *Release) {
	for _, pointer := range slices.Sorted(maps.Keys(old)) {
		if _, kept := now[pointer]; !kept {
			c.fail("%s, field %s: %s has it, but %s does not; decide what replaces it on nodes of the newer minor", kind, pointer, before.Version, next.Version)
		}
	}

	// Sorting visits parents before their children.
	for _, pointer := range slices.Sorted(maps.Keys(now)) {
		field := now[pointer]

		was, known := old[pointer]

		switch {
		case !known:
			// A field introduced with its parent inherits the parent's version.
			if _, parentExisted := old[path.Dir(pointer)]; parentExisted || path.Dir(pointer) == "/" {
				set(c.table.FirstFields, kind, pointer, next.Minor)
			}
		case was.Form != field.Form:
			c.applyFormChange(kind, pointer, was.Form, field.Form, next)
		default:
			c.recordNewValues(kind, pointer, was.Values, field.Values, next.Minor)
		}
	}
}

func (c *comparison) applyFormChange(kind, pointer, from, to string, next *Release) {
	i := slices.IndexFunc(c.changes, func(row FormChange) bool { return row.From == from && row.To == to })
	if i < 0 {
		c.fail("%s, field %s: %s reads %s, but the previous minor read %s; add a FormChange row", kind, pointer, next.Version, to, from)

		return
	}

	c.used[i] = true
	if c.changes[i].Items != 0 {
		set(c.table.FirstFields, kind, pointer+"/*", c.changes[i].Items)
	}
}

func (c *comparison) recordNewValues(kind, pointer string, old, now []string, minor int) {
	if len(old) == 0 { // not an enum
		return
	}

	for _, value := range now {
		if slices.Contains(old, value) {
			continue
		}

		if strings.Contains(pointer, "*") {
			c.fail("%s, field %s: the value %s is new; values in lists and maps are not supported yet, see package version", kind, pointer, value)
		}

		if c.table.FirstValues[kind] == nil {
			c.table.FirstValues[kind] = map[string]map[string]int{}
		}

		set(c.table.FirstValues[kind], pointer, value, minor)
	}
}

func set(table map[string]map[string]int, outer, inner string, minor int) {
	if table[outer] == nil {
		table[outer] = map[string]int{}
	}

	table[outer][inner] = minor
}

// Newest is the newest release.
func (t *Table) Newest() *Release { return t.Releases[len(t.Releases)-1] }

// First returns the Talos minor that introduced a field, or the kind if pointer is empty.
func (t *Table) First(kind, pointer string) int {
	first := t.FirstKinds[kind]

	for at := pointer; strings.HasPrefix(at, "/") && at != "/"; at = path.Dir(at) {
		first = max(first, t.FirstFields[kind][at])
	}

	return first
}

// Fields maps each field ("path.Type.Field") that is newer than its parent to the minor that introduced it. If that
// differs between uses of the type, the latest minor applies.
func (t *Table) Fields() map[string]int {
	since := map[string]int{}

	for kind, rows := range t.FirstFields {
		for pointer, minor := range rows {
			if field := t.Newest().Documents[kind][pointer].Go; field != "" {
				since[field] = max(since[field], minor)
			}
		}
	}

	return since
}
