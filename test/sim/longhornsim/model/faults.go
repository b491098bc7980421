// SPDX-License-Identifier: Apache-2.0

package model

import "maps"

// Faults holds the injected faults, which last until their entries are deleted. Create it with NewFaults.
type Faults struct {
	// RebuildStalls lists the volumes whose rebuilds make no progress. "*" matches all.
	RebuildStalls map[string]bool

	// ManagerDown has the nodes whose longhorn-manager does not run.
	ManagerDown map[string]bool
	// ManagerMissing has the nodes without a longhorn-manager pod.
	ManagerMissing map[string]bool
	// NoISCSI has the nodes that lack iscsi-tools, or "*" for all. longhorn-manager checks for it only at startup, so a
	// running manager is unaffected until its node reboots.
	NoISCSI map[string]bool

	// StatusLags pauses Longhorn's controllers, so that their objects keep a stale status, as they do just after a reboot.
	StatusLags bool
	// DeletionsLinger keeps deleted replicas and nodes in the API, held by Longhorn's finalizer.
	DeletionsLinger bool
}

// NewFaults returns a Faults with empty maps and no fault injected.
func NewFaults() Faults {
	return Faults{RebuildStalls: map[string]bool{}, ManagerDown: map[string]bool{}, ManagerMissing: map[string]bool{}, NoISCSI: map[string]bool{}}
}

func (f Faults) clone() Faults {
	f.RebuildStalls, f.NoISCSI = maps.Clone(f.RebuildStalls), maps.Clone(f.NoISCSI)
	f.ManagerDown, f.ManagerMissing = maps.Clone(f.ManagerDown), maps.Clone(f.ManagerMissing)

	return f
}
