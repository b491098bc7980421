// SPDX-License-Identifier: Apache-2.0

// Package tier separates the fast tests of `make test` from the slower ones of `make test-long`. Any test may import it.
package tier

import (
	"flag"
	"os"
	"testing"
)

var long = flag.Bool("long", os.Getenv("ICHOR_TEST_LONG") != "", "also run the long tests (or set ICHOR_TEST_LONG)")

// Long reports whether the slow tests are enabled, as by make test-long.
func Long() bool { return *long }

// OnlyLong skips a test unless the slow tests are enabled.
func OnlyLong(t *testing.T) {
	t.Helper()

	if !Long() {
		t.Skip("long test: run make test-long, or pass -long")
	}
}

// Pick returns one of two values, such as a number of seeds, depending on whether the slow tests are enabled.
func Pick[T any](short, long T) T {
	if Long() {
		return long
	}

	return short
}
