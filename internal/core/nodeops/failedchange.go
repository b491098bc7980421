// SPDX-License-Identifier: Apache-2.0

package nodeops

import "slices"

// FailedChange is an image or a config that has failed on a Machine. It is stored outside that Machine, so that it outlives it.
type FailedChange struct {
	Failure Failure `json:"failure"`

	// Stuck is true if the Machine has no Failure of its own, because its operation was still waiting for the node.
	Stuck bool `json:"stuck,omitempty"`

	// Target is the image of an upgrade.
	Target System `json:"target,omitzero"`

	// Goals are those of all Machines for the failure's kind of work, when the change was last known to be desired.
	// Revision is the cluster's at that time. A Machine with another goal has had an edit since.
	Goals    []Goal   `json:"goals"`
	Revision Revision `json:"revision"`

	// MachineDeleted is true once the Machine is being deleted or gone, and HandedOver once another Machine has the failure.
	MachineDeleted bool `json:"departed,omitempty"`
	HandedOver     bool `json:"handedOver,omitempty"`

	// Unreadable is the stored text if that could not be parsed. Such a copy counts as one of a deleted Machine.
	Unreadable string `json:"-"`
}

// FailedChanges holds each FailedChange by the name of its Machine.
type FailedChanges map[string]FailedChange

// Covers reports whether a kind of work and a goal are those of this failed change, on any Machine. Goals is sorted.
func (f *FailedChange) Covers(kind Kind, goal Goal) bool {
	_, found := slices.BinarySearch(f.Goals, goal)

	return kind == f.Failure.Kind && found
}

// RecordedOnAny reports whether a Machine that is not being deleted stores a failure of this change, and so stops it.
func (f *FailedChange) RecordedOnAny(machines []Machine) bool {
	return slices.ContainsFunc(machines, func(m Machine) bool {
		own := &m.State.Failure
		sameRollout := own.Rollout != "" && own.Rollout == f.Failure.Rollout

		return !m.Deleting && (sameRollout || f.Covers(own.Kind, own.Goal))
	})
}
