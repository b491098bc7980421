// SPDX-License-Identifier: Apache-2.0

// Package tier separates the tests of make test from those of make test-long. Any test may import it.
package tier

import (
	"flag"
	"os"
	"testing"
)

var long = flag.Bool("long", os.Getenv("ICHOR_TEST_LONG") != "", "also run the long tests (or set ICHOR_TEST_LONG)")

// Long reports whether the long tier is running.
func Long() bool { return *long }

// OnlyLong skips a test outside the long tier.
func OnlyLong(t *testing.T) {
	t.Helper()

	if !Long() {
		t.Skip("long test: run make test-long, or pass -long")
	}
}

// Pick returns the value for the tier that is running, such as a number of seeds.
func Pick[T any](short, long T) T {
	if Long() {
		return long
	}

	return short
}
