// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// AwaitedWorkloads returns the workloads whose Outages an idle Machine needs.
func (o *Operation) AwaitedWorkloads() []nodeops.Workload {
	granted := o.Granted != "" && o.Granted != o.State.History.Last
	if granted || o.Verdict.EndpointFails || o.Unreachable != "" {
		return nil
	}

	var due []nodeops.Workload

	for _, awaited := range o.State.History.Awaited {
		if starting := awaited.New && o.Now.Sub(time.Unix(awaited.Seen, 0)) < o.Timing.TryTimeout; !starting {
			due = append(due, awaited.Workload)
		}
	}

	return due
}

// withCurrentWarnings ends the warnings of an idle Machine whose causes have ended.
func withCurrentWarnings(o *Operation, s nodeops.State) nodeops.State {
	if s.History.WarningExpired(o.Now) {
		s.History.Warning, s.History.Warned = "", time.Time{}
	}

	var remaining []nodeops.Awaited

	read := o.AwaitedWorkloads()

	for _, awaited := range s.History.Awaited {
		i := slices.IndexFunc(o.Outages, func(outage nodeops.Outage) bool { return outage.Workload == awaited.Workload })
		if i >= 0 && !o.Outages[i].Unread {
			awaited.Cause = cmp.Or(awaited.Cause, o.Outages[i].Cause)
		}

		if i >= 0 || !slices.Contains(read, awaited.Workload) {
			remaining = append(remaining, awaited)
		}
	}

	s.History.Awaited = remaining

	return s
}
