// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// log is a fake request log that returns the same requests on each of a given number of calls.
type log struct {
	requests []harness.Request
	times    int
}

func (l *log) Next() ([]harness.Request, error) {
	if l.times--; l.times < 0 {
		return nil, nil
	}

	return l.requests, nil
}

const forever = 1 << 30

// Steady passes once the managers and nodes have been quiet for 400 ms, and fails if that does not happen within 2 s.
// Reads, leases, events and other namespaces do not count. Each case repeats a request of the manager "m", or a call to
// a node, a number of times or forever. fault is the expected error, if any.
func TestRepeatedWritesFailTheSteadyStateCheck(t *testing.T) {
	request := func(verb, resource, subresource string) []harness.Request {
		return []harness.Request{{Verb: verb, Resource: resource, Subresource: subresource, Namespace: "ns", Name: "x"}}
	}

	tests := map[string]struct {
		log        *log
		transcript func() string
		fault      string
	}{
		"nothing":            {log: &log{}},
		"reads":              {log: &log{requests: request("get", "secrets", ""), times: forever}},
		"a lease":            {log: &log{requests: request("update", "leases", ""), times: forever}},
		"events":             {log: &log{requests: request("create", "events", ""), times: forever}},
		"a write that ends":  {log: &log{requests: request("patch", "machines", ""), times: 3}},
		"elsewhere":          {log: &log{requests: []harness.Request{{Verb: "patch", Resource: "machines", Namespace: "other"}}, times: forever}},
		"writes":             {log: &log{requests: request("patch", "machines", "status"), times: forever}, fault: "m: patch machines/status x"},
		"deletions":          {log: &log{requests: request("delete", "secrets", ""), times: forever}, fault: "m: delete secrets x"},
		"calls of the nodes": {log: &log{}, transcript: counting(forever), fault: "machines: cp1: Reboot"},
		"calls that end":     {log: &log{}, transcript: counting(3)},
		"idle transcript":    {log: &log{}, transcript: func() string { return "cp1: boots\n" }},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			err := invariants.Steady(t.Context(), invariants.Quiet{
				Namespace: "ns", Requests: map[string]invariants.RequestLog{"m": test.log}, Transcript: test.transcript,
				For: 400 * time.Millisecond, Within: 2 * time.Second,
			})
			check.ErrorContains(t, err, test.fault)
		})
	}
}

// counting returns a fake log of node events that grows the given number of times.
func counting(times int) func() string {
	seen := 0

	return func() string {
		seen++

		return fmt.Sprintf("cp1: boots\ncp1: Reboot %d\n", min(seen, times))
	}
}
