// SPDX-License-Identifier: Apache-2.0

package secrets_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// An API error can quote the Secret in any form, so RedactAPIError replaces its text with want. The result must still
// satisfy the case's predicate (is), and must not contain even half of the secret value. Connection errors and timeouts
// keep their text.
func TestAPIErrorsAreStrippedOfTheirText(t *testing.T) {
	const value = "hunter2-hunter2"

	resource := schema.GroupResource{Resource: "secrets"}
	of := func(status metav1.Status) error { return &apierrors.StatusError{ErrStatus: status} }
	detailed := apierrors.NewForbidden(resource, "w-1", errors.New("it ends in "+value[7:]))
	detailed.ErrStatus.Details.Causes = []metav1.StatusCause{{Message: value}}

	tests := map[string]struct {
		err  error
		want string
		is   func(error) bool
	}{
		"a policy": {err: detailed, want: "Forbidden by a quota, an admission policy or missing RBAC permissions; the response text is omitted because it may quote the Secret", is: apierrors.IsForbidden},
		"wrapped":  {err: fmt.Errorf("%s: %w", value, detailed), want: "Forbidden by a quota, an admission policy or missing RBAC permissions; the response text is omitted because it may quote the Secret", is: apierrors.IsForbidden},
		"webhook with a custom reason": {
			err:  of(metav1.Status{Status: metav1.StatusFailure, Code: 418, Reason: value, Message: value}),
			want: "code 418; the response text is omitted because it may quote the Secret", is: func(error) bool { return true },
		},
		"a conflict": {err: apierrors.NewConflict(resource, value, errors.New(value)), want: "Conflict: it was modified concurrently", is: apierrors.IsConflict},
		"gone":       {err: apierrors.NewNotFound(resource, value), want: "NotFound: it does not exist", is: apierrors.IsNotFound},
		"retry-after": {
			err: apierrors.NewServerTimeout(resource, value, 7), want: "ServerTimeout; the response text is omitted because it may quote the Secret",
			is: func(err error) bool { seconds, ok := apierrors.SuggestsClientDelay(err); return ok && seconds == 7 },
		},
		"connection error": {
			err: &url.Error{Op: "Post", URL: "https://127.0.0.1", Err: errors.New("connection refused")}, want: `Post "https://127.0.0.1": connection refused`,
			is: func(error) bool { return true },
		},
		"timeout": {
			err: fmt.Errorf("wait: %w", context.DeadlineExceeded), want: "wait: context deadline exceeded",
			is: func(err error) bool { return errors.Is(err, context.DeadlineExceeded) },
		},
		"not an API error": {
			err: errors.New("invalid character in " + value), want: "unexpected response; the response text is omitted because it may quote the Secret",
			is: func(error) bool { return true },
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := secrets.RedactAPIError(test.err)
			check.Equal(t, test.want, got.Error())

			if !test.is(got) {
				t.Errorf("%v does not mean any more what %v does", got, test.err)
			}

			if all := fmt.Sprintf("%+v %#v", got, got); strings.Contains(all, value[7:]) {
				t.Errorf("%s quotes the value", all)
			}
		})
	}

	check.NoError(t, secrets.RedactAPIError(nil))
}

// IsRefusal is true (want) if the API server or a webhook rejected a write, whatever the code, and false for transient
// errors and conflicts. AnswerOf summarizes the response without its text. Both must give the same result after
// RedactAPIError.
func TestRejectionsAreDistinguishedFromTransientErrors(t *testing.T) {
	resource := schema.GroupResource{Resource: "secrets"}
	of := func(code int32, reason metav1.StatusReason) error {
		return fmt.Errorf("create: %w", &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: code, Reason: reason, Message: "hunter2"}})
	}

	tests := map[string]struct {
		err    error
		want   bool
		answer string
	}{
		"a quota":                                  {apierrors.NewForbidden(resource, "w-1", errors.New("hunter2")), true, "Forbidden"},
		"invalid":                                  {of(422, metav1.StatusReasonInvalid), true, "Invalid"},
		"too large":                                {of(413, metav1.StatusReasonRequestEntityTooLarge), true, "RequestEntityTooLarge"},
		"a reason alone":                           {of(0, metav1.StatusReasonForbidden), true, "Forbidden"},
		"webhook denial":                           {of(400, ""), true, "code 400"},
		"webhook denial with a reason":             {err: of(400, metav1.StatusReasonBadRequest), want: true, answer: "BadRequest"},
		"webhook with a custom reason":             {err: of(400, "hunter2"), want: true, answer: "code 400"},
		"a webhook with a code of its own":         {err: of(418, ""), want: true, answer: "code 418"},
		"a webhook that is asked for another form": {err: of(406, metav1.StatusReasonNotAcceptable), want: true, answer: "NotAcceptable"},
		"expired token":                            {of(401, metav1.StatusReasonUnauthorized), false, "Unauthorized"},
		"gone":                                     {of(404, metav1.StatusReasonNotFound), false, "NotFound"},
		"already exists":                           {of(409, metav1.StatusReasonAlreadyExists), false, "AlreadyExists"},
		"changed":                                  {of(409, metav1.StatusReasonConflict), false, "Conflict"},
		"timeout":                                  {of(408, metav1.StatusReasonTimeout), false, "Timeout"},
		"too many requests":                        {of(429, metav1.StatusReasonTooManyRequests), false, "TooManyRequests"},
		"a webhook that is down":                   {err: of(500, metav1.StatusReasonInternalError), want: false, answer: "InternalError"},
		"an API server that is down":               {err: of(503, metav1.StatusReasonServiceUnavailable), want: false, answer: "ServiceUnavailable"},
		"no response":                              {errors.New("dial: hunter2"), false, "no usable response"},
		"non-API error that wraps a status":        {err: fmt.Errorf("hunter2: %w", of(400, "")), want: true, answer: "code 400"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for what, err := range map[string]error{"whole": test.err, "text removed": secrets.RedactAPIError(test.err)} {
				check.EqualIn(t, what, test.want, secrets.IsRefusal(err))
				check.EqualIn(t, what, test.answer, secrets.AnswerOf(err))
			}
		})
	}

	if secrets.IsRefusal(nil) {
		t.Error("nothing is no refusal")
	}
}
