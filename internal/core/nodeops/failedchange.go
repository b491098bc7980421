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

	// Departed is true once the Machine is being deleted or gone, and HandedOver once another Machine has the failure.
	Departed   bool `json:"departed,omitempty"`
	HandedOver bool `json:"handedOver,omitempty"`
}

// FailedChanges holds each FailedChange by the name of its Machine.
type FailedChanges map[string]FailedChange

// Covers reports whether work of some kind, or its failure, is for the change.
func (f *FailedChange) Covers(kind Kind, goal Goal) bool {
	_, found := slices.BinarySearch(f.Goals, goal)

	return kind == f.Failure.Kind && found
}

// HeldIn reports whether a Machine that stays has a failure of the change, which keeps the rollout stopped.
func (f *FailedChange) HeldIn(machines []Machine) bool {
	return slices.ContainsFunc(machines, func(m Machine) bool {
		own := &m.State.Failure
		sameRollout := own.Rollout != "" && own.Rollout == f.Failure.Rollout

		return !m.Deleting && (sameRollout || f.Covers(own.Kind, own.Goal))
	})
}
