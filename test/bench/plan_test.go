// SPDX-License-Identifier: Apache-2.0

package main

import "testing"

// The plan benchmark must run and return its two results, so that it does not break unnoticed. Only make bench checks
// the times.
func TestPlanBenchmarkRunsAtASmallSize(t *testing.T) {
	t.Parallel()

	results, err := measurePlan(t.Context(), small)
	if err != nil || len(results) != 2 || results[0].measured <= 0 {
		t.Errorf("got %+v, %v", results, err)
	}
}
