// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	stateRunning = "running"
	stateError   = "error"
	dataEngineV2 = "v2"

	// maxAutoRequired caps minHealthyElsewhere: Auto. Two copies survive one more failure during the disruption.
	maxAutoRequired = 2
)

// volumeState is a volume with its active engines and the replicas or shards that are not being deleted.
type volumeState struct {
	*Volume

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

// used reports whether the volume may contain data.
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

// attaching reports whether the engine has started, but Longhorn has yet to poll it for its replicas. That takes 5 seconds or more.
func (v *volumeState) attaching() bool {
	if v.sharded() || v.detached() || len(v.engines) == 0 {
		return false
	}

	status := &v.engines[0].Status

	return status.CurrentState == stateRunning && len(status.ReplicaModeMap) == 0
}

// healthy reports whether the replica has all data. An engine that lists its replicas is authoritative; without one, only the timestamps
// are known.
func (v *volumeState) healthy(r *Replica) bool {
	if !r.Spec.Active || r.Spec.HealthyAt == "" || r.Spec.FailedAt != "" {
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
func (s *State) activity(v *volumeState, node string) storage.VolumeVerdict {
	if v.attaching() {
		return pending(storage.ReasonVolumeBusy, "waiting for its attachment to finish")
	}

	// Longhorn attaches a volume to its owner for an operation. On a drained node, that cannot start until the disruption is over.
	if h := s.host(node); !v.attached() && v.Status.OwnerID == node && h.cordoned() && !h.runs(v.Spec.DataEngine) {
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

// copies describes the replicas of a volume from the viewpoint of one node.
type copies struct {
	// here counts the healthy replicas on the node, and elsewhere the distinct usable other nodes that have one.
	here, elsewhere int

	// unprovenHere counts the salvaged replicas on the node that no engine has used since.
	unprovenHere int

	// unusable explains why a healthy replica on another node does not count.
	unusable storage.VolumeVerdict

	// changedDisk keeps Longhorn from rebuilding a failed replica on another node.
	changedDisk *lostDisk

	// deletedNode is a Node that no longer exists, but whose replica Longhorn has not marked as failed.
	deletedNode string

	colocated, rebuildingHere, rebuildingElsewhere bool
}

func (s *State) copies(v *volumeState, request *storage.Request) copies {
	var c copies

	nodes := make([]string, 0, 4)

	for _, r := range v.replicas {
		switch node := r.Spec.NodeID; {
		case node == "":
		case !v.healthy(r):
			c.addUnhealthy(v, r, node == request.Node, s.lostDisks[r.Spec.DiskID])
		case node == request.Node:
			c.here++
		case s.host(node).kubernetes == nil:
			c.deletedNode = node
		case slices.Contains(nodes, node):
			c.colocated = true
		default:
			if result := s.usable(v, r, request); result.Result == storage.ResultOK {
				nodes = append(nodes, node)
			} else if c.unusable.Result != storage.ResultUnknown {
				c.unusable = result
			}
		}
	}

	c.elsewhere = len(nodes)
	c.colocated = c.colocated || c.here > 1

	return c
}

// addUnhealthy records a replica that does not have all data. lost is its disk if that is gone.
func (c *copies) addUnhealthy(v *volumeState, r *Replica, here bool, lost *lostDisk) {
	rebuilding := r.empty() && v.attached()

	switch {
	case rebuilding && here:
		c.rebuildingHere = true
	case rebuilding:
		c.rebuildingElsewhere = true
	case here && v.detached() && r.intact() && r.unproven():
		c.unprovenHere++
	case !here && lost != nil && lost.record != nil:
		c.changedDisk = lost
	}
}

// usable checks that a healthy replica can be relied on for the duration of a disruption.
func (s *State) usable(v *volumeState, r *Replica, request *storage.Request) storage.VolumeVerdict {
	h := s.host(r.Spec.NodeID)
	d := s.diskByID[r.Spec.DiskID]

	switch {
	case slices.Contains(request.Disrupted, h.name):
		return deny(storage.ReasonReplicaNodeDisrupted, "wait for the operation on node %s to finish", h.name)
	case !h.reportedReady():
		return deny(storage.ReasonReplicaNodeNotReady, "repair node %s, which is not ready", h.name)
	case h.manager != managerCurrent:
		return h.checkManager()
	case s.lostDisks[r.Spec.DiskID] != nil:
		return s.denyLost(s.lostDisks[r.Spec.DiskID])
	case h.cordoned():
		return deny(storage.ReasonReplicaNodeUnschedulable, "uncordon node %s", h.name)
	case d == nil || !d.Conditions.ready():
		return deny(storage.ReasonReplicaNodeNotReady, "repair the Longhorn disk of node %s, which is not ready", h.name)
	case !h.runs(v.Spec.DataEngine):
		return deny(storage.ReasonReplicaNodeNotReady, "check the instance manager of node %s, which is not running", h.name)
	case v.attached() && r.Status.CurrentState == stateError:
		// The engine's list of replicas is frozen while the engine's node is down.
		return deny(storage.ReasonVolumeDegraded, "wait for Longhorn to rebuild its crashed replica on node %s", h.name)
	case r.Spec.EvictionRequested || d.evicting():
		return deny(storage.ReasonReplicaEvicting, "finish or cancel the eviction from node %s", h.name)
	}

	return pass()
}

// required returns how many other nodes must have a healthy replica.
func (s *State) required(v *volumeState, request *storage.Request) int {
	if minimum := request.Policy.Reboot.MinHealthyElsewhere; minimum != nil && minimum.Type == intstr.Int {
		return int(minimum.IntVal)
	}

	others := s.storageNodes
	if s.host(request.Node).isStorageNode() {
		others--
	}

	// A node that accepts no new replicas still counts for the volumes that it holds.
	for _, r := range v.replicas {
		if h := s.host(r.Spec.NodeID); h.name != request.Node && h.kubernetes != nil && !h.isStorageNode() {
			others++
		}
	}

	return max(1, min(maxAutoRequired, v.Spec.NumberOfReplicas-1, others))
}

// require checks that enough other nodes have a healthy replica, and names the most specific cause if not.
func (s *State) require(v *volumeState, c copies, required int) storage.VolumeVerdict {
	if c.elsewhere >= required {
		if c.rebuildingHere {
			return warn("the rebuild of its replica on this node will be interrupted")
		}

		return pass()
	}

	var result storage.VolumeVerdict

	registered := s.storageNodes - len(s.joining)

	switch {
	case c.unusable.Reason != "":
		return c.unusable.Because(c.count(required))
	case c.rebuildingElsewhere:
		result = deny(storage.ReasonRebuildInProgress, "wait for its rebuild to finish%s", v.progressSuffix())
	case c.changedDisk != nil:
		return s.denyLost(c.changedDisk).Because(c.count(required))
	case c.colocated:
		result = ask(storage.ReasonColocatedReplicas, "spread the replicas that share a node")
	case c.here+c.unprovenHere+c.elsewhere >= v.Spec.NumberOfReplicas:
		result = ask(storage.ReasonVolumeDegraded, "%s", s.replicasAdvice(v, c.here+c.unprovenHere+required))
	case len(s.joining) > 0 && registered <= required:
		result = deny(storage.ReasonVolumeDegraded, "wait for Longhorn to add a disk on %s; if this persists, check longhorn-manager there", prose.Names(s.joining))
	case c.here+c.elsewhere >= s.replicaNodes && !s.awaitsReplacementNode(v):
		result = ask(storage.ReasonVolumeDegraded, "add a storage node, because each one has a replica already")
	default:
		result = s.awaitRebuild(v, c.deletedNode)
	}

	if c.elsewhere == 0 {
		result.Reason = storage.ReasonNoHealthyReplicaElsewhere
	}

	return result.Because(c.count(required))
}

// awaitsReplacementNode reports whether the volume had a replica on a deleted Node, whose successor may be about to join.
func (s *State) awaitsReplacementNode(v *volumeState) bool {
	return slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID != "" && s.host(r.Spec.NodeID).kubernetes == nil })
}

func (c *copies) count(required int) string {
	return fmt.Sprintf("has %d of %d required healthy replicas on other nodes", c.elsewhere, required)
}

// tolerates checks that a sharded volume survives without the node. Unless the node is already lost, the group must also be healthy.
func (s *State) tolerates(v *volumeState, request *storage.Request) storage.VolumeVerdict {
	lost := 0
	failedHere := false

	for _, shard := range v.shards {
		h := s.host(shard.Spec.NodeID)
		failed := shard.Status.State != "normal"

		if h.name == request.Node {
			lost++
			failedHere = failedHere || failed
		} else if failed || !h.available(request) {
			lost++
		}
	}

	switch status := v.group.Status; {
	case lost > v.group.Spec.ParityChunks:
		return deny(storage.ReasonShardGroupNotTolerant, "would lose %d shards but tolerates the loss of %d, so restore or spread its shards", lost, v.group.Spec.ParityChunks)
	case status.RebuildInProgress || (status.State != "healthy" && !failedHere):
		return deny(storage.ReasonShardGroupNotTolerant, "waiting for its shard group to become healthy")
	}

	return pass()
}
