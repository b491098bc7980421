// SPDX-License-Identifier: Apache-2.0

// Package phases is how a value that all nodes share, such as a CA or the endpoint, is replaced on a running cluster.
// Each phase reaches every node before the next begins, so any two nodes can always talk to each other.
package phases

import (
	"slices"
	"time"
)

// Phase is empty while nothing is being replaced.
type Phase string

// The phases, in order. They are stored: never rename one.
const (
	// Accept uses the old value, and also accepts the new one.
	Accept Phase = "Accept"

	// Issue uses the new value, and also accepts the old one.
	Issue Phase = "Issue"

	// Drop accepts only the new value.
	Drop Phase = "Drop"
)

var following = map[Phase]Phase{"": Accept, Accept: Issue, Issue: Drop, Drop: ""}

// Task is something to do once all nodes have a phase. Its name is stored.
type Task string

// Progress is the stored state of a replacement.
type Progress struct {
	Phase Phase `json:"phase,omitempty"`

	// Since is when the phase began, and Done lists its finished tasks.
	Since time.Time `json:"since,omitzero"`
	Done  []Task    `json:"done,omitempty"`

	// Tokens is set during Issue, if the pods need new service account tokens.
	Tokens Renewal `json:"tokens,omitzero"`
}

// Renewal is the period in which the kubelets replace the tokens of running pods.
type Renewal struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// Running reports whether a replacement has started and not finished.
func (p Progress) Running() bool { return p.Phase != "" }

// Valid reports whether the phase is known.
func (p Progress) Valid() bool {
	_, known := following[p.Phase]

	return known
}

// Enter returns the progress at the beginning of a phase.
func Enter(phase Phase, now time.Time) Progress {
	if phase == "" {
		return Progress{}
	}

	return Progress{Phase: phase, Since: now.UTC().Truncate(time.Second)}
}

// Next returns the progress at the beginning of the following phase.
func (p Progress) Next(now time.Time) Progress { return Enter(following[p.Phase], now) }

// After returns the progress with a task done.
func (p Progress) After(task Task) Progress {
	p.Done = append(slices.Clip(p.Done), task)

	return p
}
