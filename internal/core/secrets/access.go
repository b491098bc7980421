// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// ReadError is a failed API server read. Object comes from the request, never from the response.
type ReadError struct {
	// Object describes the target, such as "Secret registry" or "Secrets".
	Object string

	Err error
}

func (e *ReadError) Error() string { return e.Object + ": read: " + e.Err.Error() }

func (e *ReadError) Unwrap() error { return e.Err }

// Denied returns a stable message, free of the API server's text, for a missing RBAC permission, and otherwise "".
func Denied(err error) string {
	if !apierrors.IsForbidden(err) {
		return ""
	}

	what := "send a required request"
	if read, ok := errors.AsType[*ReadError](err); ok {
		what = "read " + read.Object
	}

	return fmt.Sprintf("the controller is not allowed to %s (Forbidden): restore the RBAC permissions of its ServiceAccount", what)
}
