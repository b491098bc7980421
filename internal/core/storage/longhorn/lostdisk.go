// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// lostDisk is a disk that Longhorn still has records of, but that its node no longer has. It may only be unmounted.
//
// Longhorn never marks the replicas of detached volumes on such a disk as failed. Once it has accepted a new disk in
// its place, those volumes cannot attach (longhorn-manager, controller/replica_controller.go, getDiskNameFromUUID).
type lostDisk struct {
	host *host
	uuid string

	// record is nil once the Longhorn node no longer lists the disk.
	record *disk

	// unfailed is true if Longhorn takes a replica on the disk for intact.
	unfailed bool

	// dispensable are the replicas on the disk that pass the guard. The others are last replicas, given by the names of
	// their volumes, or cannot be evaluated now, and unknown then has the reason.
	dispensable  []Metadata
	lastReplicas []string
	unknown      storage.VolumeVerdict
}

// changed reports whether Longhorn did not find the recorded disk at its path. It keeps the old UUID in the status.
func (d *disk) changed() bool {
	return d.UUID != "" && (d.unopenable || d.Conditions.get("Ready").Reason == "DiskFilesystemChanged")
}

func indexLostDisks(s *State) {
	for _, d := range s.disks.all {
		if d.changed() && !s.disks.moved(d) {
			lost := addLostDisk(s, d.host, d.UUID)
			lost.host = d.host
			lost.record = d
		}
	}

	s.forEachReplica(func(_ *volumeState, r *Replica) {
		if onLostDisk(s, r) {
			addLostDisk(s, s.hosts.get(r.Spec.NodeID), r.Spec.DiskID)
		}
	})

	s.forEachReplica(func(v *volumeState, r *Replica) {
		if lost := s.disks.lost[r.Spec.DiskID]; lost != nil {
			lost.add(r, s.guard().check(v, loss{diskUUID: lost.uuid}))
		}
	})
}

func (s *State) forEachReplica(visit func(*volumeState, *Replica)) {
	for i := range s.volumes {
		for _, r := range s.volumes[i].replicas {
			visit(&s.volumes[i], r)
		}
	}
}

// moved reports whether a changed record's disk is known under another record.
func (disks diskIndex) moved(d *disk) bool { return d.changed() && !disks.byID[d.UUID].changed() }

func addLostDisk(s *State, h *host, uuid string) *lostDisk {
	if s.disks.lost[uuid] == nil {
		s.disks.lost[uuid] = &lostDisk{host: h, uuid: uuid}
	}

	if !slices.Contains(h.lostDisks, s.disks.lost[uuid]) {
		h.lostDisks = append(h.lostDisks, s.disks.lost[uuid])
	}

	return s.disks.lost[uuid]
}

// add records a replica on the lost disk. guarded is the guard's verdict on losing that replica.
func (l *lostDisk) add(r *Replica, guarded storage.VolumeVerdict) {
	l.unfailed = l.unfailed || r.Spec.FailedAt == ""

	switch guarded.Result {
	case storage.ResultOK:
		l.dispensable = append(l.dispensable, r.Metadata)
	case storage.ResultUnknown:
		l.unknown = guarded
	case storage.ResultBlocked:
		l.lastReplicas = append(l.lastReplicas, r.Spec.VolumeName)
	}
}

// needed reports whether the disk may hold the last copy of a volume.
func (l *lostDisk) needed() bool { return len(l.lastReplicas) > 0 || l.unknown.Result != "" }

// onLostDisk reports whether a replica's disk has changed, or is missing from a node whose disks are all identified.
func onLostDisk(s *State, r *Replica) bool {
	if r.Spec.NodeID == "" || r.Spec.DiskID == "" {
		return false
	}

	if d := s.disks.byID[r.Spec.DiskID]; d != nil {
		return d.changed()
	}

	return s.hosts.get(r.Spec.NodeID).knowsItsDisks()
}

// knowsItsDisks reports whether the node is ready and all its disks have a UUID. One without could be a missing disk.
func (h *host) knowsItsDisks() bool {
	return h.ready() && !slices.ContainsFunc(h.disks, func(d *disk) bool { return d.UUID == "" })
}

// complete reports whether a scheduled replica has all data of the volume, which is none if it was never attached.
func (v *volumeState) complete(r *Replica) bool {
	hasData := slices.ContainsFunc(v.replicas, func(other *Replica) bool { return other.Spec.HealthyAt != "" })

	return r.Spec.NodeID != "" && (v.healthy(r) || (!hasData && r.empty()))
}

// harmful reports whether the lost disk needs attention: not if only failed replicas remain, which Longhorn ignores.
func (l *lostDisk) harmful() bool { return l.record != nil || l.unfailed || len(l.lastReplicas) > 0 }

// denyLost returns a verdict that blocks because of a lost disk, with the remedy as its Detail.
func denyLost(s *State, l *lostDisk) storage.VolumeVerdict {
	mount := "mount the original disk of node " + l.host.name
	if l.record != nil && l.record.block() {
		mount = "connect the original block disk of node " + l.host.name + " and reboot it"
	}

	switch {
	case len(l.lastReplicas) > 0:
		return needUser(storage.ReasonDiskChanged, "%s, restore any other storage node that is down, or accept the loss by deleting the volumes that "+
			"have their last replica on it: %s", mount, prose.Names(l.lastReplicas))
	case l.needed():
		return deny(storage.ReasonDiskChanged, "%s, or keep its replicas for now, because one of their volumes %s", mount, l.unknown.Detail)
	case slices.Contains(l.host.previousDisks(), l.uuid):
		return deny(storage.ReasonDiskChanged, "wait for Ichor to remove Longhorn's records of the previous disk of node %s", l.host.name)
	case s.cached || s.dump:
		return needUser(storage.ReasonDiskChanged, "%s, or give up the replicas on disk %s with the commands that this check of the live workload "+
			"cluster prints: %s", mount, l.uuid, prose.ShellWords("clusterctl", "ichor", "storage", "check", "--node", l.host.name, "--for", "delete"))
	}

	commands := []string{prose.ShellWords("kubectl", "-n", s.commands.namespace, "delete", "replicas.longhorn.io", "-l", "longhorndiskuuid="+l.uuid)}
	if l.record != nil {
		commands = append(commands, s.commands.forgetCommand(l.record))
	}

	return needUser(storage.ReasonDiskChanged, "%s, or give up its replicas with: %s", mount, strings.Join(commands, " && "))
}

func (c commands) forgetCommand(d *disk) string {
	command := prose.ShellWords("kubectl", "-n", c.namespace, "patch", "nodes.longhorn.io", d.host.name, "--subresource=status", "--type=merge",
		"-p", prose.Patch("", "status", "diskStatus", d.name, "diskUUID"))
	if d.unopenable {
		command += " && " + c.reopenCommand(d)
	}

	return command
}

// ChangedDisks explains each disk of the node that was wiped, replaced or moved, with its remedy.
func (s *State) ChangedDisks(node string) []string {
	var problems []string

	for _, lost := range s.hosts.get(node).lostDisks {
		if lost.harmful() {
			problems = append(problems, denyLost(s, lost).Because("a Longhorn disk was wiped or replaced").Detail)
		}
	}

	for _, d := range s.hosts.get(node).disks {
		if now := s.disks.byID[d.UUID]; s.disks.moved(d) {
			problems = append(problems, fmt.Sprintf("the Longhorn disk at %s has moved to %s on node %s, so remove disk %s from the Longhorn node, "+
				"or use its new file system with: %s", d.Path, now.Path, now.host.name, d.name, s.commands.forgetCommand(d)))
		}

		if d.unopenable && d.UUID == "" {
			problems = append(problems, "Longhorn cannot open a disk, so "+s.commands.reopenAdvice(d))
		}
	}

	return problems
}

// ForgetDiskPatch returns a merge patch for the status of a Longhorn node. It makes Longhorn accept the file system
// that it finds at the path of the disk, and keeps the disk's settings (longhorn-manager,
// controller/node_controller.go, findNotReadyAndReadyDiskMaps).
func ForgetDiskPatch(disk string) string {
	return fmt.Sprintf(`{"status":{"diskStatus":{%q:{"diskUUID":""}}}}`, disk)
}

// lostReplicaOn returns the lost disk that holds an unfailed replica of the volume on the node, or nil.
func (disks diskIndex) lostReplicaOn(node string, v *volumeState) *lostDisk {
	for _, r := range v.replicas {
		if lost := disks.lost[r.Spec.DiskID]; lost != nil && r.Spec.NodeID == node && r.Spec.FailedAt == "" {
			return lost
		}
	}

	return nil
}
