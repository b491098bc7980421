// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"strings"
)

// Error is a problem in a TalosStorage that only the user can fix.
type Error struct {
	// Storage is the name of the TalosStorage.
	Storage string

	// Field is the path of the invalid field, for example "spec.volume.encryption.keys[0].slot".
	Field string

	// Err describes the problem and the remedy.
	Err error
}

// Error returns a message such as "TalosStorage longhorn: spec.volume.minSize: 20GiB is more than maxSize 10GiB".
func (e *Error) Error() string {
	var parts []string

	if e.Storage != "" {
		parts = append(parts, "TalosStorage "+e.Storage)
	}

	if e.Field != "" {
		parts = append(parts, e.Field)
	}

	return strings.Join(append(parts, e.Err.Error()), ": ")
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// Errors returns the Errors in err, which may be joined, in order. Select and Prepare return no others.
func Errors(err error) []*Error {
	if err == nil {
		return nil
	}

	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var all []*Error
		for _, each := range joined.Unwrap() {
			all = append(all, Errors(each)...)
		}

		return all
	}

	if fault, ok := errors.AsType[*Error](err); ok {
		return []*Error{fault}
	}

	return []*Error{{Err: err}}
}

// fieldError returns an Error for a field. named adds the TalosStorage name later.
func fieldError(field, format string, arguments ...any) error {
	return &Error{Field: field, Err: fmt.Errorf(format, arguments...)}
}

// within puts a parent before the field of each Error in err.
func within(parent string, err error) error {
	var all []error

	for _, each := range Errors(err) {
		all = append(all, &Error{Field: parent + "." + each.Field, Err: each.Err})
	}

	return errors.Join(all...)
}

// named sets the TalosStorage name on each Error in err.
func named(name string, err error) error {
	var all []error

	for _, each := range Errors(err) {
		all = append(all, &Error{Storage: name, Field: each.Field, Err: each.Err})
	}

	return errors.Join(all...)
}
