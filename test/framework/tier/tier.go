// SPDX-License-Identifier: Apache-2.0

// Package tier tells a test its tier and its clock. Any test may import it.
package tier

import (
	"flag"
	"strings"
	"sync"
	"testing"
)

var allReal = flag.Bool("real", false, "also run the scenarios of virtual time on the real clock, with real servers")

// named reports whether the tests were selected by name. They then run in any tier, and on any clock that they support.
func named() bool { return flag.Lookup("test.run").Value.String() != "" }

// OnlyLong leaves a test to the long tier.
func OnlyLong(t *testing.T) {
	t.Helper()

	if !Long && !named() {
		t.Skip("long test: run make test-long, or select it by name")
	}
}

// Pick returns one of two values, such as a number of seeds, depending on whether the long tier runs.
func Pick[T any](short, long T) T {
	if Long {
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
		t.Skip("needs real servers: run make test-one CLOCK=real NAME=" + t.Name())
	}

	AlsoReal(t)
}

// AlsoReal makes a scenario run on real servers in CI. The long tier runs it on both clocks. Call it before the scenario starts.
func AlsoReal(t *testing.T) {
	t.Helper()

	if Virtual && !Long && !named() {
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

// PreferVirtual declares in TestMain that the package's scenarios run in virtual time. On the real clock, only those
// that call AlsoReal or OnlyReal then run, unless -real is given.
func PreferVirtual() { virtualPreferred = true }

// Select skips a scenario that PreferVirtual leaves to virtual time.
func Select(t *testing.T) {
	t.Helper()

	if Virtual || !virtualPreferred || *allReal || named() {
		return
	}

	if _, onReal := onRealServers.Load(topLevel(t)); !onReal {
		t.Skip("runs in virtual time: run make test-integration, or select it by name")
	}
}
