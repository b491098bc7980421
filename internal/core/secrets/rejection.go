// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// IsRefusal reports whether a quota, admission policy, webhook or validation rule has rejected a write permanently. A
// webhook denial may use any code and lack a reason, so every 4xx status counts except those in transientCodes.
func IsRefusal(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}

	code := status.Status().Code
	isClientError := code/100 == 4

	return !transientCodes[code] &&
		(isClientError || apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsRequestEntityTooLargeError(err))
}

// transientCodes lists the 4xx codes that a token refresh, a reread or a later retry can resolve.
var transientCodes = map[int32]bool{
	401: true, // Unauthorized
	404: true, // Not Found
	408: true, // Request Timeout
	409: true, // Conflict
	410: true, // Gone
	429: true, // Too Many Requests
}

// AnswerOf returns an error's Kubernetes status reason or code, which is stable and has no Secret data, for conditions.
func AnswerOf(err error) string {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return "no usable response"
	}

	if reason := status.Status().Reason; knownReasons[reason] {
		return string(reason)
	}

	return fmt.Sprintf("code %d", status.Status().Code)
}

// withheld replaces a redacted message.
const withheld = "the response text is omitted because it may quote the Secret"

// RedactAPIError redacts the error of a request that contained a Secret. Admission policies and webhooks may quote any
// part of it in any encoding, so the whole message is dropped. The reason and code are kept for the apierrors helpers.
// Connection errors contain no Secret data and are returned unchanged.
func RedactAPIError(err error) error {
	if err == nil {
		return nil
	}

	var status apierrors.APIStatus
	if errors.As(err, &status) {
		return &apierrors.StatusError{ErrStatus: redactStatus(status.Status())}
	}

	// Connection errors implement Timeout.
	var connection interface{ Timeout() bool }
	if errors.As(err, &connection) {
		return err
	}

	return errors.New("unexpected response; " + withheld)
}

func redactStatus(status metav1.Status) metav1.Status {
	redacted := metav1.Status{Status: status.Status, Reason: status.Reason, Code: status.Code}
	if details := status.Details; details != nil && details.RetryAfterSeconds > 0 {
		redacted.Details = &metav1.StatusDetails{RetryAfterSeconds: details.RetryAfterSeconds}
	}

	// A webhook can put arbitrary content in the reason.
	if !knownReasons[redacted.Reason] {
		redacted.Reason = metav1.StatusReasonUnknown
	}

	switch redacted.Reason {
	case metav1.StatusReasonConflict:
		redacted.Message = "Conflict: it was modified concurrently"
	case metav1.StatusReasonNotFound:
		redacted.Message = "NotFound: it does not exist"
	case metav1.StatusReasonForbidden:
		redacted.Message = "Forbidden by a quota, an admission policy or missing RBAC permissions; " + withheld
	case metav1.StatusReasonUnknown:
		redacted.Message = fmt.Sprintf("code %d; %s", redacted.Code, withheld)
	default:
		redacted.Message = fmt.Sprintf("%s; %s", redacted.Reason, withheld)
	}

	return redacted
}

// knownReasons are those that Kubernetes defines.
var knownReasons = map[metav1.StatusReason]bool{
	metav1.StatusReasonUnauthorized: true, metav1.StatusReasonForbidden: true, metav1.StatusReasonNotFound: true,
	metav1.StatusReasonAlreadyExists: true, metav1.StatusReasonConflict: true, metav1.StatusReasonGone: true,
	metav1.StatusReasonInvalid: true, metav1.StatusReasonServerTimeout: true, metav1.StatusReasonStoreReadError: true,
	metav1.StatusReasonTimeout: true, metav1.StatusReasonTooManyRequests: true, metav1.StatusReasonBadRequest: true,
	metav1.StatusReasonMethodNotAllowed: true, metav1.StatusReasonNotAcceptable: true, metav1.StatusReasonRequestEntityTooLarge: true,
	metav1.StatusReasonUnsupportedMediaType: true, metav1.StatusReasonInternalError: true, metav1.StatusReasonExpired: true,
	metav1.StatusReasonServiceUnavailable: true,
}
