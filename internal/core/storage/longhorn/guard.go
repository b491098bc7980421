// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// loss is data that is about to be destroyed: all of one node, or all of one disk.
type loss struct {
	node, diskUUID string

	// disrupted are the other nodes that may go too, and accepted the volumes whose loss the user has accepted.
	disrupted, accepted []string
}

// guard is what every deletion of data passes: the replicas that Ichor deletes or advises to delete, and the deletion
// or reset of a machine.
type guard struct {
	hosts hostIndex
	disks diskIndex
}

func (s *State) guard() guard { return guard{s.hosts, s.disks} }

// check requires a complete copy of the volume on another physical disk, unless the user has accepted the loss.
func (g guard) check(v *volumeState, l loss) storage.VolumeVerdict {
	result := g.hosts.checkStatus(v)
	if result.Result == storage.ResultOK {
		result = g.otherCopy(v, l)
	}

	if result.Result != storage.ResultOK && slices.Contains(l.accepted, v.Name) {
		return storage.LossAccepted()
	}

	return result
}

// otherCopy checks that a volume has a complete replica on a ready disk that is not about to be lost.
func (g guard) otherCopy(v *volumeState, l loss) storage.VolumeVerdict {
	if v.sharded() {
		return g.hosts.tolerates(v, &storage.Request{Node: l.node, Disrupted: l.disrupted})
	}

	result := needUser(storage.ReasonNoHealthyReplicaElsewhere, "has no complete replica on another ready disk, so restore one")

	for _, r := range v.replicas {
		d := g.disks.readyDiskOf(r)
		if d == nil || !v.complete(r) || l.includes(d) {
			continue
		}

		if result = d.host.checkDisks().Because("has a replica on a disk whose status may be outdated"); result.Result == storage.ResultOK {
			break
		}
	}

	return result
}

func (l loss) includes(d *disk) bool {
	return d.UUID == l.diskUUID || d.host.name == l.node || slices.Contains(l.disrupted, d.host.name)
}

// Erase checks that no volume loses its last copy with the node's disks. Unlike Delete it applies no policy.
// Only a fresh state may permit a reset.
func (s *State) Erase(request storage.Request) storage.Verdict {
	return s.evaluateVolumes(request.Node, volumesAtRisk(s, &request), func(v *volumeState) storage.VolumeVerdict { return s.guard().erase(v, &request) })
}

// erase checks that the volume keeps a copy if the node is erased. A replica may also be on an unidentified disk there.
func (g guard) erase(v *volumeState, request *storage.Request) storage.VolumeVerdict {
	stored := v.storedOn(request.Node)
	mayHaveMovedHere := g.hosts.get(request.Node).hasUnknownDisk() && slices.ContainsFunc(v.replicas, g.disks.onMissingDisk)

	if !v.used() || (!stored && !mayHaveMovedHere) {
		return pass()
	}

	result := g.check(v, loss{node: request.Node, disrupted: request.Disrupted, accepted: request.AcceptedLosses})
	if stored || result.Result != storage.ResultBlocked {
		return result
	}

	return needUser(storage.ReasonDiskChanged, "may have its last replica on a disk of this node that Longhorn has not identified, so restore a replica, or accept the loss")
}

// volumesAtRisk returns the volumes that use the node, and those whose last replica may be on a disk moved there.
func volumesAtRisk(s *State, request *storage.Request) []*volumeState {
	h := s.hosts.get(request.Node)
	if !h.hasUnknownDisk() {
		return h.volumes
	}

	var volumes []*volumeState

	// h.volumes is sorted like s.volumes, so one pass finds its members by comparing with the next one only.
	usesNode := h.volumes

	for i := range s.volumes {
		switch v := &s.volumes[i]; {
		case len(usesNode) > 0 && usesNode[0] == v:
			volumes = append(volumes, v)
			usesNode = usesNode[1:]
		case s.guard().erase(v, request) != pass():
			volumes = append(volumes, v)
		}
	}

	return volumes
}

// hasUnknownDisk reports whether the node has a file system that Longhorn has not identified. It may be another node's.
func (h *host) hasUnknownDisk() bool {
	return slices.ContainsFunc(h.disks, func(d *disk) bool { return d.UUID == "" || d.changed() })
}
