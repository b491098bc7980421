// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// diskIndex holds Longhorn's records of disks. byID and lost are by UUID.
type diskIndex struct {
	all  []*disk
	byID map[string]*disk
	lost map[string]*lostDisk
}

type disk struct {
	DiskSpec
	DiskStatus

	name string
	host *host

	// unopenable is true for a block disk that the node's V2 instance manager has failed to open.
	unopenable bool
}

func (d *disk) ready() bool { return d.Conditions.ready() && d.host.ready() }

// verified reports whether the disk is ready, and its node's longhorn-manager has sampled it since the node started.
func (d *disk) verified() bool { return d.ready() && d.host.checkDisks().Result == storage.ResultOK }

func (d *disk) evicting() bool { return d.EvictionRequested || d.host.longhorn.Spec.EvictionRequested }

func (d *disk) enabled() bool {
	return d.AllowScheduling && d.host.longhorn.Spec.AllowScheduling && !d.evicting()
}

// readyDiskOf returns the disk of a replica if that is reported as ready on the replica's node, or nil.
func (disks diskIndex) readyDiskOf(r *Replica) *disk {
	if d := disks.byID[r.Spec.DiskID]; d != nil && d.ready() && d.host.name == r.Spec.NodeID {
		return d
	}

	return nil
}

func (disks diskIndex) onMissingDisk(r *Replica) bool {
	d := disks.readyDiskOf(r)

	return r.Spec.NodeID != "" && (d == nil || !d.verified())
}

// onWorkingDisk reports whether a running manager reports the replica's disk as ready.
func (disks diskIndex) onWorkingDisk(r *Replica) bool {
	d := disks.readyDiskOf(r)

	return d != nil && d.host.manager == managerCurrent
}

func (disks diskIndex) intactReplicas(v *volumeState) int {
	return lists.Count(v.replicas, func(r *Replica) bool { return v.complete(r) && disks.onWorkingDisk(r) })
}

// canStart reports whether the replica is on a ready disk of a ready node that runs the volume's data engine.
func (disks diskIndex) canStart(v *volumeState, replica *Replica) bool {
	d := disks.byID[replica.Spec.DiskID]

	return replica.Spec.NodeID != "" && d != nil && d.ready() && d.host.runs(v.Spec.DataEngine)
}
