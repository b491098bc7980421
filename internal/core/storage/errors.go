// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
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
	object := ""
	if e.Storage != "" {
		object = "TalosStorage " + e.Storage
	}

	return prose.JoinNonEmpty(": ", object, e.Field, e.Err.Error())
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// Errors returns the Errors in err, which may be joined, in order. Select and Prepare return no others.
func Errors(err error) []*Error {
	if err == nil {
		return nil
	}

	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return xslices.FlatMap(joined.Unwrap(), Errors)
	}

	if fault, ok := errors.AsType[*Error](err); ok {
		return []*Error{fault}
	}

	return []*Error{{Err: err}}
}

// fieldError returns an Error for a field. withStorageName adds the name of the TalosStorage later.
func fieldError(field, format string, arguments ...any) error {
	return &Error{Field: field, Err: fmt.Errorf(format, arguments...)}
}

func underField(parent string, err error) error {
	return errors.Join(xslices.Map(Errors(err), func(each *Error) error {
		return &Error{Field: parent + "." + each.Field, Err: each.Err}
	})...)
}

func withStorageName(name string, err error) error {
	return errors.Join(xslices.Map(Errors(err), func(each *Error) error {
		return &Error{Storage: name, Field: each.Field, Err: each.Err}
	})...)
}
