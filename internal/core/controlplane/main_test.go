// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain reduces garbage collection: the interleavings allocate a lot and retain almost nothing.
func TestMain(m *testing.M) {
	debug.SetGCPercent(1_000)
	os.Exit(m.Run())
}
