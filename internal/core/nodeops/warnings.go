// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Awaited is a workload that is checked between operations.
type Awaited struct {
	Workload

	// Cause is the first that was found. It is empty until a new workload has had time to start.
	Cause string `json:"cause,omitempty"`
}

// Awaiting adds the workloads of some outages to those that are checked between operations.
func (s State) Awaiting(outages Outages) State {
	for _, outage := range outages {
		if !slices.ContainsFunc(s.History.Awaited, func(a Awaited) bool { return a.String() == outage.Workload.String() }) {
			s.History.Awaited = append(slices.Clip(s.History.Awaited), Awaited{outage.Workload, prose.Shorten(outage.Cause)})
		}
	}

	return s
}

// Warnings returns what operations could not verify, and the workloads that are still unavailable.
func (h *History) Warnings() string {
	var unavailable []string

	for _, awaited := range h.Awaited {
		if awaited.Cause != "" {
			unavailable = append(unavailable, awaited.String()+" is not available: "+awaited.Cause)
		}
	}

	return prose.JoinNonEmpty("; ", h.Warning, prose.Named(unavailable))
}

// unverifiedPeriod is how long a node runs with a change before it no longer matters what the operation could not verify.
const unverifiedPeriod = 24 * time.Hour

// WarningExpired reports whether the Warning has outlasted that period.
func (h *History) WarningExpired(now time.Time) bool {
	return !h.Warned.IsZero() && now.Sub(h.Warned) > unverifiedPeriod
}
