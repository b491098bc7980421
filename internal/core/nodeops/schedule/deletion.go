// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Deletion is a Machine that is being deleted while gates hold deletions.
type Deletion struct {
	Machine string

	// HasGatesHook is true while it has the gates' deletion hook, and Leased if it has a lease entry.
	HasGatesHook, Leased bool

	// NeedsLease is true if its deletion waits for a lease entry, because it has an etcd member or storage hooks.
	NeedsLease bool

	// NodeNotReady is true if its Node is not ready, and Unhealthy if it has also failed a health check.
	NodeNotReady, Unhealthy bool
}

// FirstDeletion returns the deleted Machine whose gates hook is to be removed next, or "", and why the admission holds
// that. rebooting names a Machine with a reboot in progress, if any.
func FirstDeletion(deletions []Deletion, rebooting string, gates nodeops.Blocker) (string, admission.Decision) {
	deletions = slices.SortedFunc(slices.Values(deletions), func(a, b Deletion) int {
		return cmp.Or(
			trueFirst(a.HasGatesHook, b.HasGatesHook), trueFirst(a.Unhealthy, b.Unhealthy), trueFirst(a.NodeNotReady, b.NodeNotReady),
			trueFirst(a.Leased, b.Leased), strings.Compare(a.Machine, b.Machine),
		)
	})

	if len(deletions) == 0 || !deletions[0].HasGatesHook {
		return "", admission.Decision{}
	}

	first := deletions[0]

	var running admission.Cluster

	// A deletion whose hook is already removed is under way, unless it needs the lease that first has: the two would then
	// wait for each other.
	for _, other := range deletions {
		if waitsForFirst := first.Leased && other.NeedsLease && !other.Leased; !other.HasGatesHook && !waitsForFirst {
			running.Add(admission.Disruption{Machine: other.Machine})
		}
	}

	if rebooting != "" {
		running.Add(admission.Disruption{Machine: rebooting})
	}

	// The others may be waiting for the removal of a node that is down. The hooks of storage and etcd check its safety.
	request := admission.Request{Machine: first.Machine, Alone: !first.NodeNotReady, Gates: gates, Safety: admission.CheckedNext}
	if first.Unhealthy {
		request.Purpose = admission.Repair
	}

	return first.Machine, running.Admit(&request)
}
