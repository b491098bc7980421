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

// redundancy counts the replicas that volumes have apart from the node of a request.
type redundancy struct {
	state   *State
	request *storage.Request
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

// copies counts a volume's healthy replicas on the node and on other nodes, and records why the rest do not count.
func (n redundancy) copies(v *volumeState) copies {
	var c copies

	nodes := make([]string, 0, 4)

	for _, r := range v.replicas {
		switch node := r.Spec.NodeID; {
		case node == "":
		case !v.healthy(r):
			c.addUnhealthy(v, r, node == n.request.Node, n.state.disks.lost[r.Spec.DiskID])
		case node == n.request.Node:
			c.here++
		case n.state.hosts.get(node).kubernetes == nil:
			c.deletedNode = node
		case slices.Contains(nodes, node):
			c.colocated = true
		default:
			if result := n.usable(v, r); result.Result == storage.ResultOK {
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
func (n redundancy) usable(v *volumeState, r *Replica) storage.VolumeVerdict {
	h := n.state.hosts.get(r.Spec.NodeID)
	d := n.state.disks.byID[r.Spec.DiskID]

	switch {
	case slices.Contains(n.request.Disrupted, h.name):
		return deny(storage.ReasonReplicaNodeDisrupted, "wait for the operation on node %s to finish", h.name)
	case !h.reportedReady():
		return deny(storage.ReasonReplicaNodeNotReady, "repair node %s, which is not ready", h.name)
	case h.manager != managerCurrent:
		return h.checkManager()
	case n.state.disks.lost[r.Spec.DiskID] != nil:
		return denyLost(n.state, n.state.disks.lost[r.Spec.DiskID])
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

// required returns how many healthy replicas a volume must have on other nodes: the policy's number, or else as many
// as the volume and the other nodes allow, from 1 to maxAutoRequired.
func (n redundancy) required(v *volumeState) int {
	if minimum := n.request.Policy.Reboot.MinHealthyElsewhere; minimum != nil && minimum.Type == intstr.Int {
		return int(minimum.IntVal)
	}

	others := n.state.storageNodes
	if n.state.hosts.get(n.request.Node).isStorageNode() {
		others--
	}

	// A node that accepts no new replicas still counts for the volumes that it holds.
	for _, r := range v.replicas {
		if h := n.state.hosts.get(r.Spec.NodeID); h.name != n.request.Node && h.kubernetes != nil && !h.isStorageNode() {
			others++
		}
	}

	return max(1, min(maxAutoRequired, v.Spec.NumberOfReplicas-1, others))
}

// require checks that enough other nodes have a healthy replica, and names the most specific cause if not.
func (n redundancy) require(v *volumeState, c copies, required int) storage.VolumeVerdict {
	if c.elsewhere >= required {
		if c.rebuildingHere {
			return warn("the rebuild of its replica on this node will be interrupted")
		}

		return pass()
	}

	var result storage.VolumeVerdict

	registered := n.state.storageNodes - len(n.state.joining)

	switch {
	case c.unusable.Reason != "":
		return c.unusable.Because(c.count(required))
	case c.rebuildingElsewhere:
		result = deny(storage.ReasonRebuildInProgress, "wait for its rebuild to finish%s", v.progressSuffix())
	case c.changedDisk != nil:
		return denyLost(n.state, c.changedDisk).Because(c.count(required))
	case c.colocated:
		result = needUser(storage.ReasonColocatedReplicas, "spread the replicas that share a node")
	case c.here+c.unprovenHere+c.elsewhere >= v.Spec.NumberOfReplicas:
		result = needUser(storage.ReasonVolumeDegraded, "%s", n.state.commands.replicasAdvice(v, c.here+c.unprovenHere+required))
	case len(n.state.joining) > 0 && registered <= required:
		result = deny(storage.ReasonVolumeDegraded, "wait for Longhorn to add a disk on %s; if this persists, check longhorn-manager there", prose.Names(n.state.joining))
	case c.here+c.elsewhere >= n.state.replicaNodes && !n.state.hosts.awaitsReplacementNode(v):
		result = needUser(storage.ReasonVolumeDegraded, "add a storage node, because each one has a replica already")
	default:
		result = rebuilds{n.state}.await(v, c.deletedNode)
	}

	if c.elsewhere == 0 {
		result.Reason = storage.ReasonNoHealthyReplicaElsewhere
	}

	return result.Because(c.count(required))
}

// awaitsReplacementNode reports whether the volume had a replica on a deleted Node, whose successor may join soon.
func (hosts hostIndex) awaitsReplacementNode(v *volumeState) bool {
	return slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID != "" && hosts.get(r.Spec.NodeID).kubernetes == nil })
}

func (c *copies) count(required int) string {
	return fmt.Sprintf("has %d of %d required healthy replicas on other nodes", c.elsewhere, required)
}

// tolerates checks that a sharded volume survives without the node, and is healthy unless the node is already lost.
func (hosts hostIndex) tolerates(v *volumeState, request *storage.Request) storage.VolumeVerdict {
	lost := 0
	failedHere := false

	for _, shard := range v.shards {
		h := hosts.get(shard.Spec.NodeID)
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
