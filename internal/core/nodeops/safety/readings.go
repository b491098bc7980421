// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// State is how much is known about a Fact.
type State int

const (
	// Unread means that no read was tried, or that it failed. It blocks every rule that needs the fact.
	Unread State = iota

	// Off means that the user has turned the fact's rules off.
	Off

	// Read means that the fact's value in Facts is valid.
	Read
)

// Reading is the result of reading one Fact.
type Reading struct {
	State State

	// The value includes every change before Time, unless Cached is true.
	Time   time.Time
	Cached bool

	// Problem is why the read failed.
	Problem string
}

// Readings holds the Reading of each Fact. A missing one is Unread.
type Readings map[Fact]Reading

// Oldest returns the time of the oldest fact that is read, or zero if none is.
func (r Readings) Oldest() (oldest time.Time) {
	for _, reading := range r {
		if reading.State == Read {
			oldest = nodeops.Earliest(oldest, reading.Time)
		}
	}

	return oldest
}
