// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Error describes a problem at one place in a patch. It names the document, index and field, but never a secret value.
type Error struct {
	// Index is the position of the document in its patch, from 0; -1 outside a patch.
	Index int
	// ID identifies the document, if known.
	ID ID
	// Pointer is a JSON pointer within the document, "" for the document.
	Pointer string
	// Line is the line in the source, 0 when unknown.
	Line int
	// Err describes the problem and the remedy.
	Err error

	// Unnamed is the end of the field's pointer, if Pointer omits it. Never print it.
	Unnamed string
}

// FullPointer is Pointer, with any unknown key that it omits. That key may be a password.
func (e *Error) FullPointer() string { return e.Pointer + e.Unnamed }

// omitUnknownKey removes an unknown field's name from an error, unless it is close to that of a field in p.
func omitUnknownKey(err error, p *plan) {
	located, _ := errors.AsType[*Error](err)
	unknown, _ := errors.AsType[*UnknownFieldError](err)

	if located == nil || unknown == nil || unknown.Suggestion != "" {
		return
	}

	if last := strings.LastIndexByte(located.Pointer, '/'); last >= 0 && !p.hasFieldNamed(located.Pointer[last+1:]) {
		located.Unnamed = located.Pointer[last:]
		located.Pointer = located.Pointer[:last]
	}
}

// Error implements error.
func (e *Error) Error() string {
	var document []string
	if e.Index >= 0 {
		document = append(document, "document "+strconv.Itoa(e.Index))
	}

	if e.ID.Kind != "" {
		document = append(document, "("+e.ID.String()+")")
	}

	message := prose.JoinNonEmpty(": ", strings.Join(document, " "), e.Pointer, e.Err.Error())

	if e.Line > 0 {
		message += " (line " + strconv.Itoa(e.Line) + ")"
	}

	return message
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// fieldError accumulates an error's path as the recursion unwinds. Tokens are innermost first.
type fieldError struct {
	tokens []string
	line   int
	err    error
}

func (e *fieldError) Error() string { return e.pointer() + ": " + e.err.Error() }
func (e *fieldError) Unwrap() error { return e.err }

func (e *fieldError) pointer() string {
	tokens := slices.Clone(e.tokens)
	slices.Reverse(tokens)

	return JoinPointer(tokens)
}

// atField prepends a token to the path of an error's field. It returns nil for a nil error.
func atField(token string, err error) error {
	if err == nil {
		return nil
	}

	fe, ok := errors.AsType[*fieldError](err)
	if !ok {
		fe = &fieldError{err: err}
	}

	fe.tokens = append(fe.tokens, token)

	return fe
}

// inDocument converts an error within a document to an *Error.
func inDocument(index int, id ID, err error) error {
	if err == nil {
		return nil
	}

	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}

	if fe, ok := errors.AsType[*fieldError](err); ok {
		return &Error{Index: index, ID: id, Pointer: fe.pointer(), Line: fe.line, Err: fe.err}
	}

	return &Error{Index: index, ID: id, Err: err}
}

// UnknownFieldError reports a field that the document kind does not have.
type UnknownFieldError struct {
	// Suggestion is the field that was probably meant, if any.
	Suggestion string
	// Valid lists the valid fields if there is no suggestion and the list is short.
	Valid []string
}

// Error includes the suggestion or the valid fields.
func (e *UnknownFieldError) Error() string {
	switch {
	case e.Suggestion != "":
		return fmt.Sprintf("unknown field; did you mean %q?", e.Suggestion)
	case len(e.Valid) > 0:
		return "unknown field; valid fields: " + strings.Join(e.Valid, ", ")
	default:
		return "unknown field"
	}
}
