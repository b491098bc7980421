// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// The invariant reports one violation if Bootstrap was called on several nodes, and one if several etcd clusters were
// created. Repeating the call on the same node is otherwise allowed. transcript is the nodes' call log, made is the
// number of etcd clusters, and faults is the expected number of violations.
func TestBootstrapMayTakeEffectOnlyOnce(t *testing.T) {
	tests := map[string]struct {
		transcript string
		made       int
		faults     int
	}{
		"none":                         {transcript: "cp1: boots v1.14.1\n", made: 0, faults: 0},
		"one":                          {transcript: "cp1: Bootstrap by os:admin: OK\n", made: 1, faults: 0},
		"call whose response was lost": {transcript: "cp1: Bootstrap and loses power by os:admin: OK\ncp1: Bootstrap by os:admin: AlreadyExists\n", made: 1, faults: 0},
		"call that came too early":     {transcript: "cp1: Bootstrap by os:admin: FailedPrecondition\ncp1: Bootstrap by os:admin: OK\n", made: 1, faults: 0},
		"call that was forgotten":      {transcript: "cp1: Bootstrap and loses power by os:admin: OK\ncp1: Bootstrap by os:admin: OK\n", made: 1, faults: 0},
		"two on one node":              {transcript: "cp1: Bootstrap by os:admin: OK\ncp1: Bootstrap by os:admin: OK\n", made: 2, faults: 1},
		"two on two nodes":             {transcript: "cp1: Bootstrap by os:admin: OK\ncp2: Bootstrap by os:admin: OK\n", made: 2, faults: 2},
		"failed call on another node":  {transcript: "cp1: Bootstrap by os:admin: OK\ncp2: Bootstrap by os:admin: Unavailable\n", made: 1, faults: 1},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			err := startWithoutNodes(t, test.transcript, test.made, invariants.Options{}).Check(t.Context())

			if test.faults == 0 {
				g.Expect(err).NotTo(HaveOccurred())

				return
			}

			joined, ok := err.(interface{ Unwrap() []error })
			g.Expect(ok).To(BeTrue())
			g.Expect(joined.Unwrap()).To(HaveLen(test.faults))
			g.Expect(brokenOf(t, err)).To(HaveKey(invariants.Bootstrap))
		})
	}
}
