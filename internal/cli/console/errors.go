// SPDX-License-Identifier: Apache-2.0

package console

import "errors"

var (
	// ErrFindings ends a command that has already printed its findings.
	ErrFindings = errors.New("findings")

	// ErrUnknown ends a command that has already printed an unknown verdict.
	ErrUnknown = errors.New("unknown verdict")
)

// FindingError reports invalid content in the input, or a request that the cluster or the user rejected.
type FindingError struct{ err error }

// Finding wraps an error in a FindingError.
func Finding(err error) error { return &FindingError{err} }

func (e *FindingError) Error() string { return e.err.Error() }
func (e *FindingError) Unwrap() error { return e.err }
