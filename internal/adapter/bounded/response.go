// SPDX-License-Identifier: Apache-2.0

// Package bounded limits what Ichor reads from the servers of a tenant, which share a manager's memory with all others.
package bounded

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// MaxResponse is the limit of one response. Kubernetes stores no object of a tenth of that size.
const MaxResponse = 16 << 20

// ErrResponseTooLarge names the limit.
var ErrResponseTooLarge = fmt.Errorf("the response exceeds the limit of %d MiB", MaxResponse>>20)

type streamedKey struct{}

// Streamed returns a context whose requests are exempt from MaxResponse, for callers that keep little of a response.
func Streamed(ctx context.Context) context.Context {
	return context.WithValue(ctx, streamedKey{}, true)
}

// IsStreamed reports whether the context comes from Streamed.
func IsStreamed(ctx context.Context) bool { return ctx.Value(streamedKey{}) != nil }

// Transport fails the read of any response that exceeds MaxResponse.
func Transport(next http.RoundTripper) http.RoundTripper { return limiter{next} }

type limiter struct{ next http.RoundTripper }

func (l limiter) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := l.next.RoundTrip(request)
	if err == nil && !IsStreamed(request.Context()) {
		response.Body = body{http.MaxBytesReader(nil, response.Body, MaxResponse)}
	}

	return response, err
}

// WrappedRoundTripper lets client-go close the connections of the transport below.
func (l limiter) WrappedRoundTripper() http.RoundTripper { return l.next }

type body struct{ io.ReadCloser }

func (b body) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return n, ErrResponseTooLarge
	}

	return n, err
}
