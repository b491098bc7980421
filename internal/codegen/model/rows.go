// SPDX-License-Identifier: Apache-2.0

package model

import (
	"cmp"
	"errors"
	"fmt"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// rowIndex finds rows by machinery's names and remembers which were used.
type rowIndex struct {
	tables Tables
	rows   map[string]any
	used   map[string]bool
}

// Table names, as used in errors.
const (
	inOffered    = "offered kind "
	inDenied     = "denied kind "
	inLater      = "later kind "
	inIdentity   = "identity "
	inScalars    = "substitution of "
	inLists      = "list "
	inMaps       = "map "
	inRefusals   = "refusal of "
	inOverrides  = "override of "
	inNotes      = "note on "
	inLimits     = "limit of "
	inHarmless   = "harmless "
	inSecrets    = "secret "
	inReferences = "reference for "
	inUpstream   = "upstream package "
	inTypeMetas  = "apiVersion and kind of "
	inObjects    = "object "
	inMerged     = "merged "
)

func indexTables(tables Tables) (*rowIndex, error) {
	x := &rowIndex{tables: tables, rows: map[string]any{}, used: map[string]bool{}}

	// Every row needs a reason. Offered kinds use their Doc, and refusals their Message.
	err := errors.Join(
		index(x, inOffered, tables.Offered, func(r OfferedKind) (string, string) { return r.Kind, r.Doc }),
		index(x, inDenied, tables.Denied, func(r DecidedKind) (string, string) { return r.Kind, r.Reason }),
		index(x, inLater, tables.Later, func(r DecidedKind) (string, string) { return r.Kind, r.Reason }),
		index(x, inIdentity, tables.Identity, func(r IdentityRow) (string, string) { return r.Go, r.Reason }),
		index(x, inScalars, tables.Scalars, func(r ScalarRow) (string, string) { return r.Go, r.Reason }),
		index(x, inLists, tables.Lists, func(r ListRow) (string, string) { return r.Go, r.Reason }),
		index(x, inMaps, tables.Maps, func(r MapRow) (string, string) { return r.Go, r.Reason }),
		index(x, inRefusals, tables.Refusals, func(r Refusal) (string, string) { return r.Go, r.Message }),
		index(x, inOverrides, tables.Overrides, func(r Override) (string, string) { return r.Go, r.Reason }),
		index(x, inLimits, tables.Limits, func(r Limit) (string, string) { return r.Go, r.Reason }),
		index(x, inNotes, tables.Notes, func(r Note) (string, string) { return r.Go, r.Text }),
		index(x, inObjects, tables.Objects, func(r ObjectRow) (string, string) { return r.Go, r.Reason }),
		index(x, inHarmless, tables.Harmless, func(r HarmlessRow) (string, string) { return r.Go, r.Reason }),
		index(x, inSecrets, tables.Secrets, func(r SecretRow) (string, string) { return r.Go, r.Reason }),
		index(x, inReferences, tables.References, func(r ReferenceRow) (string, string) { return r.Go, r.Reason }),
		index(x, inUpstream, tables.Upstream, func(r UpstreamPackage) (string, string) { return r.Path, r.As }),
		index(x, inTypeMetas, tables.TypeMetas, func(r TypeMetaRow) (string, string) { return r.Go, cmp.Or(r.Refused, r.Reason) }),
		index(x, inMerged, tables.Merged, func(r MergedRow) (string, string) { return r.Name, r.Message }),
		checkNoteLengths(tables),
		checkKindsUnique(tables),
		checkOwners(tables),
	)

	return x, err
}

// index adds a table's rows. The name function returns each row's key and reason.
func index[R any](x *rowIndex, table string, rows []R, name func(R) (name, reason string)) error {
	var errs []error

	for _, row := range rows {
		key, reason := name(row)

		if _, dup := x.rows[table+key]; dup {
			errs = append(errs, fmt.Errorf("%s%s: duplicate row", table, key))
		}

		if reason == "" {
			errs = append(errs, fmt.Errorf("%s%s: the row has no Reason", table, key))
		}

		x.rows[table+key] = row
	}

	return errors.Join(errs...)
}

func checkNoteLengths(tables Tables) error {
	var errs []error

	for _, r := range tables.Notes {
		if first, newer := tables.Since[r.Go]; newer {
			r.Text += sinceSentence(first)
		}

		if len(r.Text) > tables.Bounds.MaxNote {
			errs = append(errs, fmt.Errorf("%s%s: %d bytes, at most %d fit the schema", inNotes, r.Go, len(r.Text), tables.Bounds.MaxNote))
		}
	}

	return errors.Join(errs...)
}

func checkKindsUnique(tables Tables) error {
	var errs []error

	where := map[string]string{}

	decide := func(kind, table string) {
		if first, dup := where[kind]; dup && first != table {
			errs = append(errs, fmt.Errorf("kind %s: both %s and %s", kind, first, table))
		}

		where[kind] = table
	}

	for _, r := range tables.Offered {
		decide(r.Kind, "offered")
	}

	for _, r := range tables.Denied {
		decide(r.Kind, "denied")
	}

	for _, r := range tables.Later {
		decide(r.Kind, "later")
	}

	return errors.Join(errs...)
}

// lookup returns a row, or the zero value, and marks the row as used.
func lookup[R any](x *rowIndex, table, name string) (R, bool) {
	row, _ := x.rows[table+name].(R)

	return row, x.has(table, name)
}

// has reports whether a table has a row, and marks the row as used.
func (x *rowIndex) has(table, name string) bool {
	x.used[table+name] = true

	return x.rows[table+name] != nil
}

// identity reports whether a field, or its type, only identifies the document, and so is not mirrored.
func (x *rowIndex) identity(t types.Type, field string) bool {
	named, isNamed := types.Unalias(t).(*types.Named)

	return x.has(inIdentity, field) || (isNamed && x.has(inIdentity, x.shortType(named)))
}

// note returns a field's description, including its first Talos version.
func (x *rowIndex) note(field string) string {
	row, _ := lookup[Note](x, inNotes, field)

	if minor, newer := x.tables.Since[field]; newer {
		row.Text = strings.TrimSpace(row.Text + sinceSentence(minor))
	}

	return row.Text
}

func sinceSentence(minor int) string { return fmt.Sprintf(" Since Talos 1.%d.", minor) }

// unused lists the rows that matched nothing, sorted.
func (x *rowIndex) unused() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(x.rows)), func(key string) bool { return x.used[key] })
}

func (x *rowIndex) shortType(named *types.Named) string {
	if named.Obj().Pkg() == nil {
		return named.Obj().Name()
	}

	return strings.TrimPrefix(named.Obj().Pkg().Path(), x.tables.Prefix) + "." + named.Obj().Name()
}

func (x *rowIndex) shortName(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string { return strings.TrimPrefix(p.Path(), x.tables.Prefix) })
}

// checkScalar verifies that a scalar's pattern compiles, that it has examples, and that they satisfy its rules.
func checkScalar(s *Scalar, bounds Bounds) error {
	switch {
	case len(s.Doc) > bounds.MaxNote:
		return fmt.Errorf("the text has %d bytes, at most %d fit the schema", len(s.Doc), bounds.MaxNote)
	case len(s.Enum) > 0:
		return nil
	case len(s.Examples) == 0:
		return errors.New("the row has no example")
	}

	pattern, err := regexp.Compile(s.Pattern)
	if err != nil {
		return fmt.Errorf("pattern: %w", err)
	}

	if (s.Rule == "") != (s.Message == "") {
		return errors.New("the row must set Rule and Message together")
	}

	for _, example := range s.Examples {
		if !pattern.MatchString(example) {
			return fmt.Errorf("the example %q does not match the row's own pattern", example)
		}
	}

	return nil
}
