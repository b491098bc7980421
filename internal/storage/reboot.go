// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Reboot checks that every volume keeps enough healthy replicas if the node reboots and does not return. The health of the node itself
// does not matter. With strategy None the verdict is always ok; for strategy Evict, also call Evacuation.
func (s *State) Reboot(request Request) Verdict {
	if request.Policy.Reboot.Strategy == bootstrapv1.StorageStrategyNone {
		return permit(request.Node)
	}

	return s.evaluate(request.Node, func(v *volumeState) VolumeVerdict { return s.rebootVolume(v, &request) })
}

func (s *State) rebootVolume(v *volumeState, request *Request) VolumeVerdict {
	stored := v.storedOn(request.Node)

	switch activity := v.activity(); {
	case !stored && (v.faulted() || v.detached()):
		return pass()
	case v.faulted():
		return denyFaulted()
	case activity.Result != ResultOK:
		return activity
	case s.kubernetesNodes == 1 && request.AllowDowntime:
		return v.offline(request, ReasonOnlyReplicaOnNode)
	case v.sharded():
		return s.tolerates(v, request)
	}

	c := s.copies(v, request)

	switch {
	case !stored:
		return c.require(v, min(s.required(v, request), v.Spec.NumberOfReplicas))
	case c.elsewhere == 0 && v.Spec.NumberOfReplicas <= 1:
		return v.rebootOnlyReplica(request)
	}

	result := c.require(v, s.required(v, request))
	if result.Result != ResultOK && s.kubernetesNodes == 1 {
		result.Detail = "has all its replicas on the only node, so add nodes or set spec.nodeOperations.allowDowntime on the TalosControlPlane"
	}

	return result
}

func (v *volumeState) rebootOnlyReplica(request *Request) VolumeVerdict {
	switch policy := request.Policy.Reboot; {
	case !v.strictLocal() && policy.SingleReplica == bootstrapv1.SingleReplicaAllowStopped:
		return v.offline(request, ReasonOnlyReplicaOnNode)
	case !v.strictLocal():
		return deny(ReasonOnlyReplicaOnNode,
			"has its only replica on this node, so raise its numberOfReplicas or set TalosStorage spec.reboot.singleReplica to AllowStopped")
	case policy.StrictLocal != bootstrapv1.StrictLocalAllowWithAcknowledgement:
		return deny(ReasonStrictLocal,
			"is strict-local, so change its dataLocality or set TalosStorage spec.reboot.strictLocal to AllowWithAcknowledgement")
	case !slices.Contains(request.Acknowledged, v.Name):
		return deny(ReasonStrictLocal, "is strict-local, so acknowledge its downtime by adding %s to the Machine annotation %s",
			v.Name, bootstrapv1.AcknowledgeStrictLocalAnnotation)
	}

	return v.offline(request, ReasonStrictLocal)
}

// offline permits a volume to go down with the node if it is detached, or if the drain is still to detach it.
func (v *volumeState) offline(request *Request, reason Reason) VolumeVerdict {
	if v.detached() || (!request.Drained && v.Status.CurrentNodeID == request.Node) {
		result := warn("will be unavailable until the node is back")
		result.Offline = true

		return result
	}

	return deny(reason, "has no replica on another node and is still attached, so stop the workload that uses it")
}

func denyFaulted() VolumeVerdict {
	return deny(ReasonVolumeFaulted, "is faulted and may need the replica on this node, so salvage or delete it")
}
