// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"slices"
	"strings"
)

// Deletion is a Machine that is being deleted while gates hold deletions.
type Deletion struct {
	Machine string

	// HasGatesHook is true while it has the gates' deletion hook, and Leased if it has a lease entry.
	HasGatesHook, Leased bool

	// NeedsLease is true if its deletion waits for a lease entry, because it has an etcd member or storage hooks.
	NeedsLease bool

	// NodeNotReady is true if its Node is not ready.
	NodeNotReady bool
}

// NextDeletion returns the deleted Machine whose gates hook is to be removed next, once the gates are open. awaited is
// a Machine whose deletion or reboot must finish first, so that the gates see one disruption at a time. rebooting names
// a Machine with a reboot in progress, if any.
func NextDeletion(deletions []Deletion, rebooting string) (next, awaited string) {
	deletions = slices.SortedFunc(slices.Values(deletions), func(a, b Deletion) int {
		return cmp.Or(trueFirst(a.HasGatesHook, b.HasGatesHook), trueFirst(a.NodeNotReady, b.NodeNotReady), trueFirst(a.Leased, b.Leased), strings.Compare(a.Machine, b.Machine))
	})

	if len(deletions) == 0 || !deletions[0].HasGatesHook {
		return "", ""
	}

	first := deletions[0]
	if first.NodeNotReady { // it waits for no other, because the others may be waiting for its removal
		return first.Machine, ""
	}

	// A deletion whose hook is already removed must finish first, unless it needs the lease that first has: the two
	// would then wait for each other.
	for _, other := range deletions {
		if waitsForFirst := first.Leased && other.NeedsLease && !other.Leased; !other.HasGatesHook && !waitsForFirst {
			return first.Machine, other.Machine
		}
	}

	return first.Machine, rebooting
}
