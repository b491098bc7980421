// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Place is a location in the input.
type Place struct {
	// File is the input file name. It is empty if there is no single location.
	File string

	// Index of the document in the file, from 0.
	Index int

	// Line in the file, from 1.
	Line int

	// Document is the Talos document, if any, such as "UserVolumeConfig/longhorn". "Config" is the legacy document.
	Document string

	// Pointer is the field's JSON Pointer, or empty for the whole document.
	Pointer string
}

// String formats the place as "patch.yaml:12".
func (p Place) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Fault describes input that a patch cannot represent. It never contains a value that could be secret.
type Fault struct {
	Place

	// Message describes the problem and the remedy.
	Message string
}

// String returns a message such as "patch.yaml:12: document 0: Config: /machine/token: cluster secret; ...".
func (f Fault) String() string {
	var parts []string

	if f.File != "" {
		parts = append(parts, f.Place.String(), fmt.Sprintf("document %d", f.Index))
	}

	return prose.JoinNonEmpty(": ", append(parts, prose.InLine(f.Document), prose.InLine(f.Pointer), prose.Printable(f.Message))...)
}

// Error reports a failed conversion. It has at least one Fault, and they are in input order.
type Error struct{ Faults []Fault }

// Error returns one line per Fault.
func (e *Error) Error() string {
	return strings.Join(xslices.Map(e.Faults, Fault.String), "\n")
}

func errorf(place Place, format string, args ...any) error {
	return &Error{[]Fault{{place, fmt.Sprintf(format, args...)}}}
}
