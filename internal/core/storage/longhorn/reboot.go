// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Reboot checks that the node may reboot now, under the policy's reboot strategy. Every volume must keep enough healthy
// replicas if the node does not return; the health of the node itself does not matter. Strategy Evict also requires
// that the node has been evacuated, and the verdict's Eviction then reports whether that is feasible.
func (s *State) Reboot(request storage.Request) storage.Verdict {
	verdict := reboot{state: s, request: &request, redundancy: redundancy{s, &request}}.verdict()
	holdsLastReplica := slices.ContainsFunc(verdict.Volumes, func(v storage.VolumeVerdict) bool { return v.Offline })

	// Strategy None blocks only on what is known to hold up the drain, or to corrupt data.
	if request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone && verdict.Result != storage.ResultBlocked {
		verdict = storage.Permit(request.Node)
	}

	verdict.KeepsPods = holdsLastReplica || s.KeptBudget(request) != ""

	return verdict
}

// reboot evaluates the absence of one node for a while.
type reboot struct {
	state      *State
	request    *storage.Request
	redundancy redundancy
}

func (b reboot) verdict() storage.Verdict {
	if b.state.EvictsBeforeReboot(*b.request) {
		if evacuation := b.state.Evacuation(*b.request); !evacuation.OK() {
			return evacuation
		}
	}

	check := b.state.hosts.ifCurrent(b.volume)
	if b.request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		check = b.state.hosts.knownPurge
	}

	return b.state.evaluate(b.request.Node, func(v *volumeState) storage.VolumeVerdict {
		result := check(v)
		if result.Result != storage.ResultOK || b.request.Policy.Reboot.InstanceManagerPods == bootstrapv1.InstanceManagerPodsSkip {
			return result
		}

		for _, drain := range []storage.VolumeVerdict{checkEngine(b.state, v, b.request.Node), b.lastReplica(v)} {
			if drain != pass() {
				return drain
			}
		}

		return result
	})
}

// knownPurge blocks during a snapshot purge, but passes if the volume's status may be outdated, instead of waiting.
func (hosts hostIndex) knownPurge(v *volumeState) storage.VolumeVerdict {
	if hosts.checkStatus(v) != pass() {
		return pass()
	}

	return v.purge()
}

// Repair checks that an unhealthy node may reboot. Unlike Reboot it accepts degraded volumes, because the node may be
// the cause. It blocks only if an attached volume would lose the last replica that serves it, or purges snapshots.
//
// It uses the last known status even if no longhorn-manager runs: the change to be reverted may be what stopped them,
// and a reboot erases no replica.
func (s *State) Repair(request storage.Request) storage.Verdict {
	onlyNode := s.kubernetesNodes == 1 && request.AllowDowntime
	if onlyNode || request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		return storage.Permit(request.Node)
	}

	return s.evaluate(request.Node, func(v *volumeState) storage.VolumeVerdict {
		switch {
		case !v.attached() || !s.hosts.get(request.Node).runs(v.Spec.DataEngine):
			return pass()
		case s.hosts.knownPurge(v) != pass():
			return v.purge()
		case v.sharded():
			return s.hosts.tolerates(v, &request)
		}

		servesHere := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return v.healthy(r) && r.Spec.NodeID == request.Node })
		servesElsewhere := slices.ContainsFunc(v.replicas, func(r *Replica) bool {
			other := r.Spec.NodeID
			staysUp := other != request.Node && !slices.Contains(request.Disrupted, other)

			return v.healthy(r) && staysUp && s.hosts.get(other).runs(v.Spec.DataEngine)
		})

		if servesHere && !servesElsewhere {
			return deny(storage.ReasonNoHealthyReplicaElsewhere, "is attached and has its last healthy replica on this node, so stop the workload that uses it")
		}

		return pass()
	})
}

// EvictsBeforeReboot reports whether replicas leave the node before it reboots. Longhorn cannot evict an unready node.
func (s *State) EvictsBeforeReboot(request storage.Request) bool {
	return request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyEvict && s.Reachable(request.Node)
}

// SkipsInstanceManagers reports whether the drain before a reboot leaves the node's instance manager pods running. They
// stay by policy, and where Longhorn would never remove their PodDisruptionBudget although the reboot is permitted.
func (s *State) SkipsInstanceManagers(request storage.Request) bool {
	return request.Policy.Reboot.InstanceManagerPods == bootstrapv1.InstanceManagerPodsSkip || s.Reboot(request).KeepsPods
}

// volume checks that a volume stays available, or may go offline, while the node reboots.
func (b reboot) volume(v *volumeState) storage.VolumeVerdict {
	stored := v.storedOn(b.request.Node)

	switch activity := b.state.hosts.activity(v, b.request.Node); {
	case !stored && (v.faulted() || v.detached()):
		return pass()
	case v.faulted():
		return v.denyFaulted()
	case activity.Result != storage.ResultOK:
		return activity
	case b.state.kubernetesNodes == 1 && b.request.AllowDowntime:
		return b.offline(v, storage.ReasonOnlyReplicaOnNode)
	case v.sharded():
		return b.state.hosts.tolerates(v, b.request)
	}

	c := b.redundancy.copies(v)

	switch lost := b.state.disks.lostReplicaOn(b.request.Node, v); {
	case !stored:
		return b.redundancy.require(v, c, min(b.redundancy.required(v), v.Spec.NumberOfReplicas))
	case lost != nil && c.elsewhere == 0:
		return denyLost(b.state, lost).Because("has a replica on a disk that this node no longer has")
	case c.elsewhere == 0 && v.Spec.NumberOfReplicas <= 1:
		return b.onlyReplica(v)
	}

	return b.adviseOnlyNode(v, b.redundancy.require(v, c, b.redundancy.required(v)))
}

// adviseOnlyNode changes a blocked result's remedy to allowing downtime, if no other node can hold replicas.
func (b reboot) adviseOnlyNode(v *volumeState, result storage.VolumeVerdict) storage.VolumeVerdict {
	switch {
	case result.Result == storage.ResultOK:
	case b.state.kubernetesNodes == 1:
		result.NeedsUser = true
		result.Detail = "has all its replicas on the only node, so add nodes or set spec.nodeOperations.allowDowntime on the TalosControlPlane"
	case b.state.replicaNodes == 1 && result.NeedsUser:
		result.Detail += ", or set TalosStorage spec.reboot.singleReplica to AllowStopped and lower its numberOfReplicas " + b.state.commands.specAdvice(v, "numberOfReplicas", 1)
	}

	return result
}

func (b reboot) onlyReplica(v *volumeState) storage.VolumeVerdict {
	switch policy := b.request.Policy.Reboot; {
	case !v.strictLocal() && policy.SingleReplica == bootstrapv1.SingleReplicaAllowStopped:
		return b.offline(v, storage.ReasonOnlyReplicaOnNode)
	case !v.strictLocal():
		return needUser(storage.ReasonOnlyReplicaOnNode,
			"has its only replica on this node, so set TalosStorage spec.reboot.singleReplica to AllowStopped, or %s", b.state.commands.replicasAdvice(v, 2))
	case policy.StrictLocal != bootstrapv1.StrictLocalAllowWithAcknowledgement:
		return needUser(storage.ReasonStrictLocal,
			"is strict-local, so set TalosStorage spec.reboot.strictLocal to AllowWithAcknowledgement, or %s", b.state.commands.localityAdvice(v))
	case !slices.Contains(b.request.Acknowledged, v.Name):
		return needUser(storage.ReasonStrictLocal, "is strict-local, so accept its downtime")
	}

	return b.offline(v, storage.ReasonStrictLocal)
}

func (v *volumeState) denyFaulted() storage.VolumeVerdict {
	result := deny(storage.ReasonVolumeFaulted, "is faulted and may need the replica on this node, so salvage or delete it")

	// The crash of an engine also faults a volume, but fails no replica.
	allFailed := !slices.ContainsFunc(v.replicas, (*Replica).intact)
	salvagedByLonghorn := v.settings.enabled(settingAutoSalvage, "") && !v.Status.RestoreRequired
	result.NeedsUser = allFailed && !salvagedByLonghorn

	return result
}
