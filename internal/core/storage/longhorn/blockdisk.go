// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The V2 instance manager opens a block disk by its recorded UUID, so it fails on any other disk, and does not retry
// until it restarts. Longhorn reports NoDiskInfo for that, but also while the instance manager is down or still opens
// the disk (longhorn-manager, controller/monitor/disk_monitor.go; longhorn-spdk-engine, Server.DiskCreate).

// blockDiskOpening is how long a ready V2 instance manager may take to open its disks.
const blockDiskOpening = 5 * time.Minute

func (d *disk) block() bool { return d.Type == storage.LonghornBlockDisk }

// indexBlockDisks marks the block disks that a V2 instance manager has had time to open, and has not, as unopenable.
func indexBlockDisks(s *State, o *Objects) {
	now := cmp.Or(o.ReadAt, o.CachedAt)

	for _, d := range s.disks.all {
		m := d.host.runningManager(dataEngineV2)
		if m == nil || !d.block() || d.Conditions.get("Ready").Reason != "NoDiskInfo" {
			continue
		}

		d.unopenable = s.lacksPods || slices.ContainsFunc(d.host.pods, func(pod *Pod) bool {
			return pod.Name == m.Name && pod.Status.Conditions.readyFor(blockDiskOpening, now)
		})
	}
}

// forgetBlockDisks plans to clear the UUIDs of a reinstalled node's block disks before the node is ready, so that its
// first instance manager accepts an empty disk. A disk that kept its data gets its UUID back.
func (g guard) forgetBlockDisks(h *host, recovery *Recovery) {
	for _, d := range h.disks {
		awaited := d.block() && !d.Conditions.ready() && slices.Contains(h.previousDisks(), d.UUID)

		if awaited && !g.holdsLastReplica(d) {
			recovery.Disks = append(recovery.Disks, NodeDisk{Node: h.name, Disk: d.name})
		}
	}
}

func (g guard) holdsLastReplica(d *disk) bool {
	return slices.ContainsFunc(d.host.volumes, func(v *volumeState) bool {
		stored := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.DiskID == d.UUID })

		return stored && g.check(v, loss{diskUUID: d.UUID}).Result != storage.ResultOK
	})
}

// reopenAdvice is the remedy for an unopenable disk that has no recorded UUID.
func (c commands) reopenAdvice(d *disk) string {
	return fmt.Sprintf("check that block disk %s exists on node %s, and have Longhorn open it again with: %s", d.Path, d.host.name, c.reopenCommand(d))
}

// reopenCommand returns the command that restarts the V2 instance manager: a drain if it serves volumes, else a delete.
func (c commands) reopenCommand(d *disk) string {
	if !d.host.usesV2() {
		return prose.ShellWords("kubectl", "-n", c.namespace, "delete", "pod", d.host.runningManager(dataEngineV2).Name)
	}

	return prose.ShellWords("kubectl", "drain", d.host.name, "--ignore-daemonsets", "--delete-emptydir-data") + " && " + prose.ShellWords("kubectl", "uncordon", d.host.name)
}

// usesV2 reports whether an engine or a replica runs in the node's V2 instance manager.
func (h *host) usesV2() bool {
	return slices.ContainsFunc(h.volumes, func(v *volumeState) bool {
		serves := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID == h.name && r.Status.CurrentState == stateRunning })

		return v.Spec.DataEngine == dataEngineV2 && (v.runsOn(h.name) || serves || v.sharded())
	})
}

// unidentifiedBlockDisk returns an unopenable disk without a recorded UUID, or nil.
func (disks diskIndex) unidentifiedBlockDisk() *disk {
	return lists.First(disks.all, func(d *disk) bool { return d.unopenable && d.UUID == "" })
}
