// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"encoding/json"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/hostile"
)

// Allocation limits for validating a worst-case patch, equal to a few tenths of a second of work. Unlike time, they do
// not depend on the host.
const (
	maxHostileBytes = allocationFactor * 120 << 20
	maxHostileCount = 1_200_000
)

// Validating a worst-case patch allocates a bounded amount of memory, because validation checks sizes and counts first
// and stops after a limited number of errors. hostile.Specs has patches that are built to be expensive.
func TestValidatingAHostilePatchStaysWithinAllocationLimits(t *testing.T) {
	specs := hostile.Specs()

	for _, name := range slices.Sorted(maps.Keys(specs)) {
		t.Run(name, func(t *testing.T) {
			patch := &bootstrapv1.TalosConfigPatch{}
			check.NoError(t, json.Unmarshal([]byte(`{"metadata":{"name":"hostile"},"spec":`+specs[name]+`}`), patch))

			var before, after runtime.MemStats

			runtime.ReadMemStats(&before)

			start := time.Now()
			report := TalosConfigPatch(patch)
			took := time.Since(start)

			runtime.ReadMemStats(&after)

			count := after.Mallocs - before.Mallocs
			bytes := after.TotalAlloc - before.TotalAlloc
			t.Logf("%d faults, %d objects, %d MiB, %v", len(report.Faults), count, bytes>>20, took.Round(time.Millisecond))

			if bytes > maxHostileBytes || count > maxHostileCount {
				t.Errorf("%d objects of %d bytes are allocated for %d faults; the limits are %d and %d",
					count, bytes, len(report.Faults), maxHostileCount, maxHostileBytes)
			}
		})
	}
}
