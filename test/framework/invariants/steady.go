// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/framework/harness"
)

// RequestLog returns a user's requests since the previous call. harness.RequestReader implements it.
type RequestLog interface {
	Next() ([]harness.Request, error)
}

// Quiet defines the steady state that Steady waits for.
type Quiet struct {
	// Namespace is the namespace in which nothing may be written.
	Namespace string

	// Requests holds each manager's request log, by name.
	Requests map[string]RequestLog

	// Transcript returns the machines' transcript, whose new entries count as writes. It is nil if there are no machines.
	Transcript func() string

	// For is the required period without writes, and Within is the timeout.
	For, Within time.Duration
}

// writes lists the Kubernetes API verbs that modify objects.
var writes = []string{"create", "update", "patch", "delete", "deletecollection"}

// accounts lists the resources whose writes are ignored, because they record activity rather than state.
var accounts = []string{"events", "leases"}

// IsWrite reports whether a request attempts to modify anything but an Event or Lease.
func IsWrite(request harness.Request) bool {
	return slices.Contains(writes, request.Verb) && !slices.Contains(accounts, request.Resource)
}

// Steady waits until nothing has been written for q.For. On timeout, the error lists the continuing writes. It detects
// a manager that keeps rewriting unchanged state.
func Steady(ctx context.Context, q Quiet) error {
	var (
		busy       []string
		begin      = time.Now()
		quiet      = begin
		transcript string
	)

	err := wait.PollUntilContextTimeout(ctx, samplePeriod, q.Within, true, func(context.Context) (bool, error) {
		written, err := q.next()
		if err != nil {
			return false, err
		}

		if q.Transcript != nil {
			if now := q.Transcript(); now != transcript {
				if lines := strings.Split(strings.TrimSpace(now), "\n"); transcript != "" {
					written = append(written, "machines: "+lines[len(lines)-1])
				}

				transcript = now
				quiet = time.Now()
			}
		}

		if len(written) > 0 {
			busy = written
			quiet = time.Now()
		}

		return time.Since(quiet) >= q.For, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		slices.Sort(busy)

		return fmt.Errorf("invariant steady state: in %s there were not %s without a write; the last: %s",
			time.Since(begin).Round(time.Second), q.For, strings.Join(slices.Compact(busy), "; "))
	}

	return err
}

// next returns the writes since the previous call.
func (q Quiet) next() ([]string, error) {
	var written []string

	for manager, log := range q.Requests {
		requests, err := log.Next()
		if err != nil {
			return nil, err
		}

		for _, request := range requests {
			if request.Namespace == q.Namespace && IsWrite(request) {
				written = append(written, fmt.Sprintf("%s: %s %s %s", manager, request.Verb, path.Join(request.Resource, request.Subresource), request.Name))
			}
		}
	}

	return written, nil
}
