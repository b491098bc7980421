// SPDX-License-Identifier: Apache-2.0

//go:build faketime

package tier_test

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

// This test is built with a virtual clock, which advances only when all goroutines wait. A garbage collection must take
// no time, and a timer of one second exactly one second.
func TestClockMovesOnlyToTheNextTimer(t *testing.T) {
	start := time.Now()

	runtime.GC()
	<-time.After(time.Second)

	// Round strips the monotonic reading.
	if monotonic, wall := time.Since(start), time.Since(start.Round(0)); monotonic != time.Second || wall != time.Second {
		t.Fatalf("the monotonic clock moved by %s and the wall clock by %s, want exactly 1s", monotonic, wall)
	}
}

// With the virtual clock, no time passes in a busy loop, so only the garbage collector can make it yield to other
// goroutines. That must happen, because gRPC retries a call on a closed connection in such a loop until another
// goroutine replaces the connection.
func TestBusyLoopThatAllocatesDoesNotStarveOtherGoroutines(t *testing.T) {
	// Start the collector's workers, which would yield once.
	runtime.GC()

	var (
		ran     atomic.Bool
		garbage atomic.Pointer[[512]byte]
	)

	go ran.Store(true)

	for range 1_000_000 {
		if ran.Load() {
			return
		}

		garbage.Store(new([512]byte))
	}

	t.Fatal("the other goroutine has not run; set gcstoptheworld=1 in GODEBUG")
}
