// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// volumeState is a volume with its active engines and the replicas or shards that are not being deleted.
type volumeState struct {
	*Volume

	settings engineSettings
	replicas []*Replica
	engines  []*Engine
	tickets  []Ticket
	group    *ShardGroup
	shards   []*Shard
}

func (v *volumeState) attached() bool    { return v.Status.State == "attached" }
func (v *volumeState) detached() bool    { return v.Status.State == "detached" }
func (v *volumeState) faulted() bool     { return v.Status.Robustness == "faulted" }
func (v *volumeState) sharded() bool     { return v.Spec.DataLayout.Type == "sharded" }
func (v *volumeState) strictLocal() bool { return v.Spec.DataLocality == "strict-local" }

// used reports whether the volume may hold data, because it is or has been attached. A sharded volume always counts.
func (v *volumeState) used() bool {
	return v.sharded() || v.attached() || slices.ContainsFunc(v.replicas, func(r *Replica) bool { return !r.empty() })
}

// missing names the objects that a verdict on the volume needs and that were not found.
func (v *volumeState) missing() string {
	switch {
	case v.sharded() && v.group == nil:
		return "shardgroups.longhorn.io"
	case v.sharded() && len(v.shards) < max(1, v.group.Spec.DataChunks+v.group.Spec.ParityChunks):
		return "shards.longhorn.io"
	case !v.sharded() && v.attached() && len(v.engines) == 0:
		return "engines.longhorn.io"
	}

	return ""
}

func (v *volumeState) hasReplicaOn(node string) bool {
	return slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID == node })
}

// storedOn reports whether the node has data of the volume, including failed replicas and those that are being rebuilt.
func (v *volumeState) storedOn(node string) bool {
	return slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID == node && (!r.empty() || v.attached()) }) ||
		slices.ContainsFunc(v.shards, func(shard *Shard) bool { return shard.Spec.NodeID == node })
}

// attaching reports whether the engine runs, but Longhorn has yet to poll its replicas. That takes 5 seconds or more.
func (v *volumeState) attaching() bool {
	if v.sharded() || v.detached() || len(v.engines) == 0 {
		return false
	}

	status := &v.engines[0].Status

	return status.CurrentState == stateRunning && len(status.ReplicaModeMap) == 0
}

// healthy reports whether the replica has all data. An engine that lists its replicas is authoritative; without one,
// only the timestamps are known.
func (v *volumeState) healthy(r *Replica) bool {
	if !r.Spec.Active || !r.intact() {
		return false
	}

	if v.detached() || len(v.engines) == 0 || len(v.engines[0].Status.ReplicaModeMap) == 0 {
		return !r.unproven()
	}

	return v.engines[0].Status.ReplicaModeMap[r.Name] == "RW"
}

// rebuildProgress returns the percentage of the running rebuild, or -1.
func (v *volumeState) rebuildProgress() int {
	progress := -1

	for _, e := range v.engines {
		for _, rebuild := range e.Status.RebuildStatus {
			if rebuild.IsRebuilding {
				progress = max(progress, rebuild.Progress)
			}
		}
	}

	return progress
}

func (v *volumeState) progressSuffix() string {
	if progress := v.rebuildProgress(); progress >= 0 {
		return fmt.Sprintf(" (%d%% copied)", progress/10*10)
	}

	return ""
}

// activity blocks the disruption of a node until a volume's transition has finished.
func (hosts hostIndex) activity(v *volumeState, node string) storage.VolumeVerdict {
	if v.attaching() {
		return pending(storage.ReasonVolumeBusy, "waiting for its attachment to finish")
	}

	// Longhorn attaches a volume to its owner for an operation. On a drained node, that waits for the disruption to end.
	if h := hosts.get(node); !v.attached() && v.Status.OwnerID == node && h.cordoned() && !h.runs(v.Spec.DataEngine) {
		return pass()
	}

	return v.operation()
}

// purge blocks a V2 volume while it purges snapshots. A reboot then can corrupt its data (longhorn#14474).
func (v *volumeState) purge() storage.VolumeVerdict {
	if v.Spec.DataEngine != dataEngineV2 || v.detached() {
		return pass()
	}

	for _, e := range v.engines {
		for _, purge := range e.Status.PurgeStatus {
			if purge.IsPurging {
				return pending(storage.ReasonVolumeBusy, "waiting for its snapshot purge to finish")
			}
		}
	}

	// In Longhorn 1.12, a V2 engine never reports a purge (longhorn-instance-manager, V2DataEngineProxyOps.SnapshotPurgeStatus). The
	// deletion of a Snapshot holds a ticket until the purge ends, and so does its creation.
	for _, t := range v.tickets {
		if t.Type == ticketSnapshot && v.attached() {
			return pending(storage.ReasonVolumeBusy, "waiting for its snapshot or snapshot purge to finish (attachment ticket "+t.ID+")")
		}
	}

	return pass()
}

// operation blocks a volume while it runs an operation that a disruption would break.
func (v *volumeState) operation() storage.VolumeVerdict {
	// A standby volume always requires a restore, so only its engine knows whether one is running.
	restoring := v.Status.RestoreRequired && !v.Spec.Standby

	for _, e := range v.engines {
		for _, restore := range e.Status.RestoreStatus {
			restoring = restoring || restore.IsRestoring
		}
	}

	switch {
	case v.Spec.MigrationNodeID != "" || v.Status.CurrentMigrationNodeID != "" || len(v.engines) > 1:
		return pending(storage.ReasonVolumeMigrating, "waiting for its live migration to finish")
	case restoring:
		return pending(storage.ReasonVolumeBusy, "waiting for its restore to finish")
	case v.Status.CloneStatus.State == "initiated":
		return pending(storage.ReasonVolumeBusy, "waiting for its clone to finish")
	case v.Status.ExpansionRequired:
		return pending(storage.ReasonVolumeBusy, "waiting for its expansion to finish")
	}

	return v.purge()
}
