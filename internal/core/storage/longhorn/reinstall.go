// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"maps"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

const (
	// PreviousDisksAnnotation on a Longhorn node lists the UUIDs of the disks that it had before its Machine was replaced under the same
	// node name, separated by commas. Ichor had permitted their loss. A UUID is removed once nothing is left to do for it.
	PreviousDisksAnnotation = "controlplane.ichor.maesh.dev/previous-disks"

	// RebuildAnnotation on a Longhorn volume records that Ichor has enabled its offline rebuilding until it has all replicas again.
	RebuildAnnotation = "controlplane.ichor.maesh.dev/offline-rebuilding"
)

// Recovery is what returns reinstalled nodes to service. Apply its fields in order.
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

// PlanRecovery decides the next changes for the nodes that have PreviousDisksAnnotation. Only a fresh state may be used to apply them.
func (s *State) PlanRecovery() Recovery {
	recovery := Recovery{PreviousDisks: map[string]string{}, Pending: s.reason == storage.ReasonUnreadable}
	nodeReturned := false

	for _, name := range slices.Sorted(maps.Keys(s.hosts)) {
		h := s.hosts[name]
		if len(h.previousDisks()) == 0 || h.kubernetes == nil {
			continue
		}

		recovery.Pending = true

		if h.ready() && h.manager == managerCurrent {
			nodeReturned = nodeReturned || h.knowsItsDisks()

			s.recoverNode(h, &recovery)
		}
	}

	for i := range s.volumes {
		v := &s.volumes[i]

		rebuilding := v.Annotations.Rebuild != ""
		nothingToRebuild := s.intactReplicas(v) >= s.attainableReplicas(v) || v.faulted()

		switch {
		case rebuilding && nothingToRebuild:
			recovery.Rebuilt = append(recovery.Rebuilt, *v.Volume)
		case rebuilding:
			recovery.Pending = true
		case nodeReturned && s.needsOfflineRebuild(v):
			recovery.Rebuild = append(recovery.Rebuild, *v.Volume)
		}
	}

	return recovery
}

func (h *host) previousDisks() []string {
	if h.longhorn == nil || h.longhorn.Annotations.PreviousDisks == "" {
		return nil
	}

	return strings.Split(h.longhorn.Annotations.PreviousDisks, ",")
}

func (s *State) recoverNode(h *host, recovery *Recovery) {
	previous := h.previousDisks()

	for _, lost := range h.lostDisks {
		if slices.Contains(previous, lost.uuid) {
			recovery.Replicas = append(recovery.Replicas, lost.dispensable...)
		}
	}

	for _, d := range h.disks {
		if d.changed() && slices.Contains(previous, d.UUID) && s.mayForget(d) {
			recovery.Disks = append(recovery.Disks, NodeDisk{Node: h.name, Disk: d.name})
		}
	}

	remaining := slices.DeleteFunc(slices.Clone(previous), func(uuid string) bool {
		d := s.diskByID[uuid]
		expected := slices.ContainsFunc(h.disks, func(d *disk) bool { return d.UUID == uuid && d.changed() })
		survived := d != nil && d.verified() && !expected
		forgotten := d == nil && s.lostDisks[uuid] == nil && h.knowsItsDisks()

		return survived || forgotten
	})

	if len(remaining) < len(previous) {
		recovery.PreviousDisks[h.name] = strings.Join(remaining, ",")
	}
}

// mayForget reports whether a changed record may take on the new file system. Longhorn then rejects the original one at that path.
func (s *State) mayForget(d *disk) bool {
	if s.moved(d) {
		return s.diskByID[d.UUID].verified()
	}

	return !s.lostDisks[d.UUID].needed()
}

// intactReplicas counts the complete replicas on disks that a running manager reports as ready.
func (s *State) intactReplicas(v *volumeState) int {
	count := 0

	for _, r := range v.replicas {
		if d := s.readyDiskOf(r); v.complete(r) && d != nil && d.host.manager == managerCurrent {
			count++
		}
	}

	return count
}

// needsOfflineRebuild includes attached volumes, which may be detached before they are rebuilt. It respects a volume's own choice.
// Longhorn has that field since 1.9.
func (s *State) needsOfflineRebuild(v *volumeState) bool {
	followsSetting := v.Spec.OfflineRebuilding == "ignored"
	if !followsSetting || s.settings.of(v).enabled(settingOfflineRebuilding, "") || v.deleting() {
		return false
	}

	// Longhorn counts such a replica as healthy, and does not check the volume again when it is removed (longhorn-manager,
	// controller/volume_rebuilding_controller.go).
	if slices.ContainsFunc(v.replicas, s.onLostDisk) {
		return false
	}

	intact := s.intactReplicas(v)

	return intact > 0 && intact < s.attainableReplicas(v)
}

// attainableReplicas allows one replica on each storage node.
func (s *State) attainableReplicas(v *volumeState) int {
	nodes := 0

	for _, h := range s.hosts {
		if len(h.disks) > 0 && h.kubernetes != nil && nodes < v.Spec.NumberOfReplicas {
			nodes++
		}
	}

	return nodes
}
