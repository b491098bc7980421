// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Reboot checks that the node may reboot now, under the policy's reboot strategy. Every volume must keep enough healthy replicas if the
// node does not return; the health of the node itself does not matter. Strategy Evict also requires that the node has been evacuated,
// and the verdict's Eviction then reports whether that is feasible.
func (s *State) Reboot(request storage.Request) storage.Verdict {
	verdict := s.reboot(&request)
	holdsLastReplica := slices.ContainsFunc(verdict.Volumes, func(v storage.VolumeVerdict) bool { return v.Offline })

	// Strategy None blocks only on what is known to hold up the drain, or to corrupt data.
	if request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone && verdict.Result != storage.ResultBlocked {
		verdict = storage.Permit(request.Node)
	}

	verdict.KeepsPods = holdsLastReplica || s.KeptBudget(request) != ""

	return verdict
}

func (s *State) reboot(request *storage.Request) storage.Verdict {
	if s.EvictsBeforeReboot(*request) {
		if evacuation := s.Evacuation(*request); !evacuation.OK() {
			return evacuation
		}
	}

	check := s.ifCurrent(func(v *volumeState) storage.VolumeVerdict { return s.rebootVolume(v, request) })
	if request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		check = s.knownPurge
	}

	return s.evaluate(request.Node, func(v *volumeState) storage.VolumeVerdict {
		result := check(v)
		if result.Result != storage.ResultOK || request.Policy.Reboot.InstanceManagerPods == bootstrapv1.InstanceManagerPodsSkip {
			return result
		}

		for _, drain := range []storage.VolumeVerdict{s.checkEngine(v, request.Node), s.checkLastReplica(v, request)} {
			if drain != pass() {
				return drain
			}
		}

		return result
	})
}

// knownPurge ignores a status that may be outdated, for the checks that do not wait for a longhorn-manager.
func (s *State) knownPurge(v *volumeState) storage.VolumeVerdict {
	if s.checkStatus(v) != pass() {
		return pass()
	}

	return v.purge()
}

// Repair checks that an unhealthy node may reboot to be repaired. Unlike Reboot it accepts degraded volumes, because the node may be why
// they are degraded. It blocks only if an attached volume would lose the last replica that serves it, or purges snapshots.
//
// It uses the last known status even if no longhorn-manager runs: the change to be reverted may be what stopped them, and a reboot
// erases no replica.
func (s *State) Repair(request storage.Request) storage.Verdict {
	onlyNode := s.kubernetesNodes == 1 && request.AllowDowntime
	if onlyNode || request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		return storage.Permit(request.Node)
	}

	return s.evaluate(request.Node, func(v *volumeState) storage.VolumeVerdict {
		switch {
		case !v.attached() || !s.host(request.Node).runs(v.Spec.DataEngine):
			return pass()
		case s.knownPurge(v) != pass():
			return v.purge()
		case v.sharded():
			return s.tolerates(v, &request)
		}

		servesHere := slices.ContainsFunc(v.replicas, func(r *Replica) bool { return v.healthy(r) && r.Spec.NodeID == request.Node })
		servesElsewhere := slices.ContainsFunc(v.replicas, func(r *Replica) bool {
			other := r.Spec.NodeID
			staysUp := other != request.Node && !slices.Contains(request.Disrupted, other)

			return v.healthy(r) && staysUp && s.host(other).runs(v.Spec.DataEngine)
		})

		if servesHere && !servesElsewhere {
			return deny(storage.ReasonNoHealthyReplicaElsewhere, "is attached and has its last healthy replica on this node, so stop the workload that uses it")
		}

		return pass()
	})
}

// EvictsBeforeReboot reports whether replicas are moved off the node before it reboots. Longhorn cannot do that for an unready node.
func (s *State) EvictsBeforeReboot(request storage.Request) bool {
	return request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyEvict && s.Reachable(request.Node)
}

// SkipsInstanceManagers reports whether the drain before a reboot leaves the node's instance manager pods running. They stay by policy,
// and where Longhorn would never remove their PodDisruptionBudget although the reboot is permitted.
func (s *State) SkipsInstanceManagers(request storage.Request) bool {
	return request.Policy.Reboot.InstanceManagerPods == bootstrapv1.InstanceManagerPodsSkip || s.Reboot(request).KeepsPods
}

func (s *State) rebootVolume(v *volumeState, request *storage.Request) storage.VolumeVerdict {
	stored := v.storedOn(request.Node)

	switch activity := s.activity(v, request.Node); {
	case !stored && (v.faulted() || v.detached()):
		return pass()
	case v.faulted():
		return s.denyFaulted(v)
	case activity.Result != storage.ResultOK:
		return activity
	case s.kubernetesNodes == 1 && request.AllowDowntime:
		return s.offline(v, request, storage.ReasonOnlyReplicaOnNode)
	case v.sharded():
		return s.tolerates(v, request)
	}

	c := s.copies(v, request)

	switch lost := s.lostReplicaOn(request.Node, v); {
	case !stored:
		return s.require(v, c, min(s.required(v, request), v.Spec.NumberOfReplicas))
	case lost != nil && c.elsewhere == 0:
		return s.denyLost(lost).Because("has a replica on a disk that this node no longer has")
	case c.elsewhere == 0 && v.Spec.NumberOfReplicas <= 1:
		return s.rebootOnlyReplica(v, request)
	}

	return s.adviseOnlyNode(v, s.require(v, c, s.required(v, request)))
}

// adviseOnlyNode names the downtime that lets the only node, or the only one with disks, reboot.
func (s *State) adviseOnlyNode(v *volumeState, result storage.VolumeVerdict) storage.VolumeVerdict {
	switch {
	case result.Result == storage.ResultOK:
	case s.kubernetesNodes == 1:
		result.NeedsUser = true
		result.Detail = "has all its replicas on the only node, so add nodes or set spec.nodeOperations.allowDowntime on the TalosControlPlane"
	case s.replicaNodes == 1 && result.NeedsUser:
		result.Detail += ", or set TalosStorage spec.reboot.singleReplica to AllowStopped and lower its numberOfReplicas " + s.specAdvice(v, "numberOfReplicas", 1)
	}

	return result
}

func (s *State) rebootOnlyReplica(v *volumeState, request *storage.Request) storage.VolumeVerdict {
	switch policy := request.Policy.Reboot; {
	case !v.strictLocal() && policy.SingleReplica == bootstrapv1.SingleReplicaAllowStopped:
		return s.offline(v, request, storage.ReasonOnlyReplicaOnNode)
	case !v.strictLocal():
		return ask(storage.ReasonOnlyReplicaOnNode,
			"has its only replica on this node, so set TalosStorage spec.reboot.singleReplica to AllowStopped, or %s", s.replicasAdvice(v, 2))
	case policy.StrictLocal != bootstrapv1.StrictLocalAllowWithAcknowledgement:
		return ask(storage.ReasonStrictLocal,
			"is strict-local, so set TalosStorage spec.reboot.strictLocal to AllowWithAcknowledgement, or %s", s.localityAdvice(v))
	case !slices.Contains(request.Acknowledged, v.Name):
		return ask(storage.ReasonStrictLocal, "is strict-local, so acknowledge its downtime by adding %s to the Machine annotation %s",
			v.Name, bootstrapv1.AcknowledgeStrictLocalAnnotation)
	}

	return s.offline(v, request, storage.ReasonStrictLocal)
}

func (s *State) denyFaulted(v *volumeState) storage.VolumeVerdict {
	result := deny(storage.ReasonVolumeFaulted, "is faulted and may need the replica on this node, so salvage or delete it")

	// The crash of an engine also faults a volume, but fails no replica.
	allFailed := !slices.ContainsFunc(v.replicas, (*Replica).intact)
	salvagedByLonghorn := s.settings.of(v).enabled(settingAutoSalvage, "") && !v.Status.RestoreRequired
	result.NeedsUser = allFailed && !salvagedByLonghorn

	return result
}
