// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// Limits on the request bytes processed concurrently. The API server forwards any number of requests with objects of up to 3
// MiB, and validation uses many times that, so anyone allowed to create patches could exhaust the manager's memory. Ordinary
// requests, typically a few KiB, have a separate budget and never wait behind requests that are or claim to be large.
const (
	maxOrdinary       = 64 << 10
	maxOrdinaryAtOnce = 2 << 20
	maxLargeAtOnce    = 4 << 20
)

// readTimeout limits reading the body of an admitted request. The API server sends it immediately and by default waits
// ten seconds for the response; a stalled client must not hold the budget that long.
const readTimeout = 2 * time.Second

// RequestLimiter caps the total size of the admission requests that a manager processes concurrently.
type RequestLimiter struct {
	ordinary, large *semaphore.Weighted
	readTimeout     time.Duration
}

// NewRequestLimiter returns a RequestLimiter for the webhooks of one manager.
func NewRequestLimiter() *RequestLimiter {
	return &RequestLimiter{semaphore.NewWeighted(maxOrdinaryAtOnce), semaphore.NewWeighted(maxLargeAtOnce), readTimeout}
}

// limit wraps a handler so that each request first waits for its share of the budget, and then must be read in time.
func (r *RequestLimiter) limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, request *http.Request) {
		limiter, size := r.of(request)

		if err := limiter.Acquire(request.Context(), size); err != nil {
			http.Error(out, "too many concurrent admission requests: try again", http.StatusServiceUnavailable)

			return
		}
		defer limiter.Release(size)

		if err := r.setBodyDeadline(out, request); err != nil {
			http.Error(out, "cannot set a read deadline for the request", http.StatusInternalServerError)

			return
		}

		next.ServeHTTP(out, request)
	})
}

// of returns the request's semaphore and weight. A request of unknown length takes the whole large budget.
func (r *RequestLimiter) of(request *http.Request) (*semaphore.Weighted, int64) {
	switch size := request.ContentLength; {
	case size < 0 || size > maxLargeAtOnce:
		return r.large, maxLargeAtOnce
	case size > maxOrdinary:
		return r.large, size
	default:
		return r.ordinary, size
	}
}

// setBodyDeadline sets a deadline for reading the body only. The server clears it at the end of the body, when it
// starts watching for a disconnect, and at the end of the request.
func (r *RequestLimiter) setBodyDeadline(out http.ResponseWriter, request *http.Request) error {
	if request.Body == nil || request.Body == http.NoBody {
		return nil
	}

	err := http.NewResponseController(out).SetReadDeadline(time.Now().Add(r.readTimeout))
	if errors.Is(err, http.ErrNotSupported) {
		return nil // no connection that could be slow
	}

	return err
}

// Spec size limits. A larger spec is not worth validating: a machine config must fit in a 1 MiB Secret, etcd accepts
// little more, and no machine has that many settings.
const (
	maxSpec   = 1 << 20
	maxValues = 20_000
)

// checkSize rejects an oversized spec before validation. An update may stay oversized if it does not grow, so that
// objects that predate the limit can be shrunk gradually.
func checkSize(request admission.Request) *field.Error {
	current, fault := sizeOf(request.Object.Raw)
	if fault != nil {
		return fault
	}

	limit := size{maxSpec, maxValues}

	if len(request.OldObject.Raw) > 0 && (current.bytes > limit.bytes || current.values > limit.values) {
		if before, unreadable := sizeOf(request.OldObject.Raw); unreadable == nil {
			limit = size{max(limit.bytes, before.bytes), max(limit.values, before.values)}
		}
	}

	tooLong := func(has int, what string, allowed int) *field.Error {
		return &field.Error{
			Type: field.ErrorTypeTooLong, Field: "spec", BadValue: field.OmitValueType{},
			Detail: fmt.Sprintf("has %d %s, at most %d are allowed: a larger object does not fit in a machine config", has, what, allowed),
		}
	}

	switch {
	case current.bytes > limit.bytes:
		return tooLong(current.bytes, "bytes", maxSpec)
	case current.values > limit.values:
		return tooLong(current.values, "values", maxValues)
	default:
		return nil
	}
}

type size struct{ bytes, values int }

func sizeOf(raw []byte) (size, *field.Error) {
	var object struct {
		Spec json.RawMessage `json:"spec"`
	}

	if err := json.Unmarshal(raw, &object); err != nil {
		return size{}, &field.Error{Type: field.ErrorTypeInvalid, Field: "spec", BadValue: field.OmitValueType{}, Detail: "is not valid JSON"}
	}

	return size{len(object.Spec), countValues(object.Spec)}, nil
}

// countValues counts the values of a JSON text by the commas between them.
func countValues(text []byte) int {
	values := 1
	inString := false

	for i := 0; i < len(text); i++ {
		switch {
		case inString && text[i] == '\\':
			i++
		case text[i] == '"':
			inString = !inString
		case !inString && text[i] == ',':
			values++
		}
	}

	return values
}
