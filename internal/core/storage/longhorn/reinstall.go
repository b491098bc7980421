// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"maps"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// PreviousDisksAnnotation on a Longhorn node lists the UUIDs of the disks that it had before its Machine was replaced
// under the same node name, or before the user accepted new disks, separated by commas. Ichor had permitted their loss.
// A UUID is removed once nothing is left to do for it.
const PreviousDisksAnnotation = "controlplane.ichor.maesh.dev/previous-disks"

// Recovery returns reinstalled nodes to service, and degraded volumes to full redundancy. Apply its fields in order.
type Recovery struct {
	// Rebuild are the degraded volumes that need offline rebuilding, and Rebuilt those that no longer do.
	Rebuild, Rebuilt []Volume

	// Replicas are on disks that are gone. Each of them has passed the guard.
	Replicas []Metadata

	// Disks are gone, but Longhorn still expects them.
	Disks []NodeDisk

	// PreviousDisks holds the new value of PreviousDisksAnnotation for the nodes on which it changes.
	PreviousDisks map[string]string

	// Pending is true until all of that has been done and has taken effect.
	Pending bool
}

// NodeDisk names a disk of a Longhorn node.
type NodeDisk struct{ Node, Disk string }

// Empty reports whether there is nothing to change now.
func (r Recovery) Empty() bool {
	return len(r.Rebuild)+len(r.Rebuilt)+len(r.Replicas)+len(r.Disks)+len(r.PreviousDisks) == 0
}

// PlanRecovery decides the next changes for the nodes that have PreviousDisksAnnotation, and for degraded volumes. Only
// a fresh state may be used to apply them.
func (s *State) PlanRecovery() Recovery {
	recovery := Recovery{PreviousDisks: map[string]string{}, Pending: s.reason == storage.ReasonUnreadable}

	for _, name := range slices.Sorted(maps.Keys(s.hosts)) {
		h := s.hosts[name]
		if len(h.previousDisks()) == 0 || h.kubernetes == nil {
			continue
		}

		recovery.Pending = true

		s.guard().forgetBlockDisks(h, &recovery)

		if h.ready() && h.manager == managerCurrent {
			recoverNode(s, h, &recovery)
		}
	}

	rebuilds{s}.plan(&recovery)

	return recovery
}

func (h *host) previousDisks() []string {
	if h.longhorn == nil || h.longhorn.Annotations.PreviousDisks == "" {
		return nil
	}

	return strings.Split(h.longhorn.Annotations.PreviousDisks, ",")
}

// recoverNode plans to remove the records of a reinstalled node's lost disks, and updates its list of previous disks.
func recoverNode(s *State, h *host, recovery *Recovery) {
	previous := h.previousDisks()

	for _, lost := range h.lostDisks {
		if slices.Contains(previous, lost.uuid) {
			recovery.Replicas = append(recovery.Replicas, lost.dispensable...)
		}
	}

	for _, d := range h.disks {
		if d.changed() && !d.block() && slices.Contains(previous, d.UUID) && s.disks.mayForget(d) {
			recovery.Disks = append(recovery.Disks, NodeDisk{Node: h.name, Disk: d.name})
		}
	}

	remaining := slices.DeleteFunc(slices.Clone(previous), func(uuid string) bool {
		d := s.disks.byID[uuid]
		expected := slices.ContainsFunc(h.disks, func(d *disk) bool { return d.UUID == uuid && d.changed() })
		survived := d != nil && d.verified() && !expected
		forgotten := d == nil && s.disks.lost[uuid] == nil && h.knowsItsDisks()

		return survived || forgotten
	})

	if len(remaining) < len(previous) {
		recovery.PreviousDisks[h.name] = strings.Join(remaining, ",")
	}
}

// mayForget reports whether a changed disk's old UUID may be cleared, after which Longhorn rejects the old file system.
func (disks diskIndex) mayForget(d *disk) bool {
	if disks.moved(d) {
		return disks.byID[d.UUID].verified()
	}

	return !disks.lost[d.UUID].needed()
}
