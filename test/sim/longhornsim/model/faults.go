// SPDX-License-Identifier: Apache-2.0

package model

import "maps"

// Faults holds the injected faults, which last until their entries are deleted. Create it with NewFaults.
type Faults struct {
	// RebuildStalls lists the volumes whose rebuilds make no progress. "*" matches all.
	RebuildStalls map[string]bool
	// RebuildFails lists the volumes whose rebuilds fail halfway.
	RebuildFails map[string]bool
	// RebuildSlow holds a slowdown factor for each volume's rebuilds: 10 takes ten times as long.
	RebuildSlow map[string]int64
	// RebuildSlotsTaken holds, per node, how many of its concurrent rebuild slots are occupied although no rebuild runs (longhorn#8535,
	// #13629).
	RebuildSlotsTaken map[string]int64

	// EngineStuck lists the volumes whose engine does not stop, so that they never finish detaching.
	EngineStuck map[string]bool
	// OrphanEngine has the nodes with an engine that belongs to no volume (longhorn#6552).
	OrphanEngine map[string]bool
	// AttachStuck has the volumes that never finish attaching.
	AttachStuck map[string]bool
	// TicketStays lists the volumes whose eviction ticket remains after the eviction (longhorn#9781).
	TicketStays map[string]bool

	// ManagerDown has the nodes whose longhorn-manager does not run.
	ManagerDown map[string]bool
	// ManagerMissing has the nodes without a longhorn-manager pod.
	ManagerMissing map[string]bool
	// NoISCSI has the nodes that lack iscsi-tools, or "*" for all. longhorn-manager checks for it only at startup, so a running manager
	// is unaffected until its node reboots.
	NoISCSI map[string]bool
	// DisksUnsynced lists the nodes on which Longhorn never updates the disk status after a change to the disk spec (longhorn#13494,
	// #6487).
	DisksUnsynced map[string]bool
	// NoEngineImage lists the nodes on which the engine image is never deployed.
	NoEngineImage map[string]bool

	// StatusLags pauses Longhorn's controllers, so that their objects keep a stale status, as they do just after a reboot.
	StatusLags bool
	// DeletionsLinger keeps deleted replicas and nodes in the API, held by Longhorn's finalizer.
	DeletionsLinger bool
}

// NewFaults returns a Faults with empty maps and no fault injected.
func NewFaults() Faults {
	return Faults{
		RebuildStalls: map[string]bool{}, RebuildFails: map[string]bool{}, RebuildSlow: map[string]int64{},
		RebuildSlotsTaken: map[string]int64{}, EngineStuck: map[string]bool{}, OrphanEngine: map[string]bool{},
		AttachStuck: map[string]bool{}, TicketStays: map[string]bool{}, ManagerDown: map[string]bool{},
		DisksUnsynced: map[string]bool{}, NoEngineImage: map[string]bool{}, ManagerMissing: map[string]bool{},
		NoISCSI: map[string]bool{},
	}
}

func (f Faults) clone() Faults {
	return Faults{
		RebuildStalls: maps.Clone(f.RebuildStalls), RebuildFails: maps.Clone(f.RebuildFails),
		RebuildSlow: maps.Clone(f.RebuildSlow), RebuildSlotsTaken: maps.Clone(f.RebuildSlotsTaken),
		EngineStuck: maps.Clone(f.EngineStuck), OrphanEngine: maps.Clone(f.OrphanEngine),
		AttachStuck: maps.Clone(f.AttachStuck), TicketStays: maps.Clone(f.TicketStays),
		ManagerDown: maps.Clone(f.ManagerDown), DisksUnsynced: maps.Clone(f.DisksUnsynced),
		NoEngineImage: maps.Clone(f.NoEngineImage), ManagerMissing: maps.Clone(f.ManagerMissing), NoISCSI: maps.Clone(f.NoISCSI),
		StatusLags: f.StatusLags, DeletionsLinger: f.DeletionsLinger,
	}
}
