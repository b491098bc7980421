// SPDX-License-Identifier: Apache-2.0

// Package tier separates the fast tests of `make test` from the slower ones of `make test-long`. Any test may import it.
package tier

import (
	"flag"
	"os"
	"strings"
	"sync"
	"testing"
)

var (
	long    = flag.Bool("long", os.Getenv("ICHOR_TEST_LONG") != "", "also run the long tests (or set ICHOR_TEST_LONG)")
	allReal = flag.Bool("real", false, "also run the scenarios of virtual time on the real clock, with real servers")
)

// Long reports whether the slow tests are enabled, as by make test-long. In virtual time, they are unless -short is given, as in CI.
func Long() bool { return *long || Virtual && flag.Parsed() && !testing.Short() }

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

// ByClock returns one of two values, such as a polling interval, depending on whether the tests run in virtual time.
func ByClock[T any](onRealClock, inVirtualTime T) T {
	if Virtual {
		return inVirtualTime
	}

	return onRealClock
}

// OnlyReal skips a scenario in virtual time, because it needs a real etcd or API server, or runs another program.
func OnlyReal(t *testing.T) {
	t.Helper()

	if Virtual {
		t.Skip("needs real servers")
	}

	AlsoReal(t)
}

// AlsoReal makes a scenario run on real servers without -real, and only there with -short. Call it before the scenario starts.
func AlsoReal(t *testing.T) {
	t.Helper()

	if Virtual && !Long() {
		t.Skip("runs on real servers")
	}

	onRealServers.Store(topLevel(t), true)
}

// onRealServers holds the names of the tests that have called AlsoReal.
var onRealServers sync.Map

func topLevel(t *testing.T) string {
	t.Helper()

	name, _, _ := strings.Cut(t.Name(), "/")

	return name
}

var virtualPreferred bool

// PreferVirtual declares in TestMain that the package's scenarios run in virtual time. On the real clock, only those that call AlsoReal or
// OnlyReal then run, unless -real is given.
func PreferVirtual() { virtualPreferred = true }

// Select skips a scenario that PreferVirtual leaves to virtual time.
func Select(t *testing.T) {
	t.Helper()

	if Virtual || !virtualPreferred || *allReal {
		return
	}

	if _, onReal := onRealServers.Load(topLevel(t)); !onReal {
		t.Skip("runs in virtual time: run make test-virtual, or pass -real")
	}
}
