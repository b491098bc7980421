// SPDX-License-Identifier: Apache-2.0

// Package expiry limits the age of the facts on which Ichor disrupts a node or changes etcd's membership. It is pure.
package expiry

import (
	"fmt"
	"time"
)

// Limit is how long a verdict holds, counted from when the read of its oldest fact began. It leaves time for one read
// of etcd that waits ten seconds for a dead member, and for the write that records the call.
const Limit = 20 * time.Second

// Recent is the age up to which a fact is reused for a decision that disrupts. An older one is read again first, so
// that most of Limit remains.
const Recent = 2 * time.Second

// ErrExpired means that a call was not made, and that its caller must read the facts again.
var ErrExpired = fmt.Errorf("the safety check was more than %s old when the call was due, so Ichor checks again", Limit)

// Check returns ErrExpired if facts that were read at one time no longer permit a call now.
func Check(read, now time.Time) error {
	if Age(read, now) > Limit {
		return ErrExpired
	}

	return nil
}

// Age returns the time since a read. It also uses the wall clock, because the monotonic one stops during sleep.
func Age(read, now time.Time) time.Duration {
	return max(now.Sub(read), now.Round(0).Sub(read))
}
