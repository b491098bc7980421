// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"maps"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Delete checks that the node's disks may be lost, under the policy's delete strategy. If the verdict is blocked, its
// Eviction reports whether requesting eviction resolves that.
func (s *State) Delete(request storage.Request) storage.Verdict {
	if request.Policy.Delete.Strategy == bootstrapv1.StorageStrategyNone {
		return storage.Permit(request.Node)
	}

	verdict := s.removal(&request, request.Policy.Delete.Strategy != bootstrapv1.StorageStrategyWaitHealthy, "delete")
	losesData := slices.ContainsFunc(verdict.Volumes, func(v storage.VolumeVerdict) bool { return v.Reason == storage.ReasonDataLossAccepted })
	verdict.KeepsPods = losesData || !s.Reachable(request.Node) || s.KeptBudget(request) != ""

	return verdict
}

// Evacuation is the check for reboot strategy Evict. It passes once no volume needs the node, and accepts no data loss.
func (s *State) Evacuation(request storage.Request) storage.Verdict {
	request.AcceptedLosses = nil

	return s.removal(&request, true, "reboot")
}

// removal evaluates the loss of one node's disks.
type removal struct {
	state      *State
	redundancy redundancy
	request    *storage.Request
	host       *host

	// operation is the TalosStorage field that holds the strategy.
	operation string

	// scheduler is nil if nothing is evicted.
	scheduler *scheduler
}

// removal evaluates losing the node's disks in the operation "delete" or "reboot". With evict, replicas must move.
func (s *State) removal(request *storage.Request, evict bool, operation string) storage.Verdict {
	r := removal{state: s, redundancy: redundancy{s, request}, request: request, host: s.hosts.get(request.Node), operation: operation}

	// Longhorn cancels the eviction of a node that is down.
	if evict && r.host.reachable() {
		r.scheduler = newScheduler(s, request)
	}

	volumes := r.host.volumes
	if operation == "delete" {
		volumes = volumesAtRisk(s, request)
	}

	verdict := s.evaluateVolumes(request.Node, volumes, r.check)

	if verdict.Result != storage.ResultUnknown {
		r.addBackingImages(&verdict)
	}

	switch {
	case verdict.OK():
	case r.scheduler == nil, verdict.Result == storage.ResultUnknown,
		slices.ContainsFunc(verdict.Volumes, func(v storage.VolumeVerdict) bool { return v.Result != storage.ResultOK && !v.Evictable }):
		verdict.Eviction = storage.EvictionInfeasible
	default:
		verdict.Eviction = storage.EvictionFeasible
	}

	return verdict
}

// check evaluates a volume under the strategy. A deletion also needs the volume detached, and a copy that survives.
func (r *removal) check(v *volumeState) storage.VolumeVerdict {
	result := r.state.hosts.ifCurrent(r.volume)(v)

	// Report an attachment that only the user can undo now, rather than after the eviction.
	if engine := checkEngine(r.state, v, r.host.name); r.operation == "delete" && engine != pass() {
		if result.Result == storage.ResultOK || (result.Evictable && engine.NeedsUser) {
			result = engine
		}
	}

	result = r.acceptLoss(v.Name, result)
	result.Evictable = result.Evictable && r.scheduler != nil

	if result.Result != storage.ResultOK || r.operation != "delete" {
		return result
	}

	if guarded := r.state.guard().erase(v, r.request); guarded != pass() {
		return guarded
	}

	return result
}

// acceptLoss lets the user override a result that eviction cannot resolve.
func (r *removal) acceptLoss(name string, result storage.VolumeVerdict) storage.VolumeVerdict {
	switch {
	case result.Result == storage.ResultOK || result.Evictable:
	case slices.Contains(r.request.AcceptedLosses, name), slices.Contains(r.request.AcceptedLosses, storage.OneReplica(name)):
		return storage.LossAccepted()
	case !r.host.reachable() && r.operation == "delete":
		result.Detail += ", or accept the loss"
	}

	return result
}

// volume evaluates one volume. Even empty replicas must move: a volume faults on attach if all their nodes are gone.
func (r *removal) volume(v *volumeState) storage.VolumeVerdict {
	losesReplica := r.operation == "delete" && v.hasReplicaOn(r.host.name)

	switch {
	case losesReplica && r.evictsEmpty(v):
		return r.evict(v, copies{})
	case v.used():
		return r.usedVolume(v)
	case losesReplica:
		return warn("was never attached and loses an empty replica, so recreate it if it fails to attach")
	}

	return pass()
}

// evictsEmpty reports whether Longhorn can evict a volume that has no data. Longhorn must attach it for that, so all
// replicas must be able to start. The result stays true during that attachment, until the replicas are marked healthy.
func (r *removal) evictsEmpty(v *volumeState) bool {
	if r.scheduler == nil || v.strictLocal() || v.faulted() {
		return false
	}

	for _, replica := range v.replicas {
		if !replica.empty() || !r.state.disks.canStart(v, replica) {
			return false
		}
	}

	return v.operation().Result == storage.ResultOK
}

// usedVolume evaluates a volume that has been attached before, and so may hold data.
func (r *removal) usedVolume(v *volumeState) storage.VolumeVerdict {
	stored := v.storedOn(r.host.name)
	activity := r.state.hosts.activity(v, r.host.name)

	switch {
	case !stored && (v.faulted() || !r.host.reachable()):
		return pass()
	case !stored:
		return activity
	case !r.host.reachable():
		return r.unreachable(v)
	case v.faulted():
		return v.denyFaulted()
	}

	result := r.reachable(v)
	if activity.Result != storage.ResultOK && (result.Result == storage.ResultOK || result.Evictable) {
		return activity
	}

	return result
}

// unreachable evaluates a volume on a node that is down. One other copy suffices, since waiting would add none.
func (r *removal) unreachable(v *volumeState) storage.VolumeVerdict {
	if v.sharded() {
		return r.state.hosts.tolerates(v, r.request)
	}

	c := r.redundancy.copies(v)
	if c.elsewhere == 0 && c.unusable.Reason == "" {
		return needUser(storage.ReasonNoHealthyReplicaElsewhere, "has no healthy replica on another node and this node is unreachable, so bring the node back")
	}

	return r.redundancy.require(v, c, 1)
}

// reachable evaluates a volume with data on a reachable node. A nil scheduler means that nothing is evicted.
func (r *removal) reachable(v *volumeState) storage.VolumeVerdict {
	c := r.redundancy.copies(v)

	switch {
	case v.strictLocal():
		return needUser(storage.ReasonStrictLocal, "is strict-local and cannot be moved, so delete it, or %s", r.state.commands.localityAdvice(v))
	case r.scheduler == nil && v.sharded():
		return r.state.hosts.tolerates(v, r.request)
	case r.scheduler == nil:
		return r.redundancy.require(v, c, max(1, r.redundancy.required(v)))
	case v.sharded() || c.here > 0:
		return r.evict(v, c)
	case c.elsewhere == 0 || c.elsewhere >= v.Spec.NumberOfReplicas || v.Status.Robustness == "healthy":
		return r.redundancy.require(v, c, 1)
	}

	// The replica on this node has failed, as after a drain. Wait for its replacement if there can be one.
	if result := r.evict(v, c); result.Evictable {
		return pending(storage.ReasonWaitingForRebuild, "waiting for a replica to be rebuilt on another node"+v.progressSuffix())
	}

	return warn("stays degraded: its replica on this node is not healthy and cannot be replaced yet")
}

// evict checks that Longhorn can move the volume's data off the node, and reserves space for it.
func (r *removal) evict(v *volumeState, c copies) storage.VolumeVerdict {
	alternative := "set TalosStorage spec." + r.operation + ".strategy: WaitHealthy"

	lost := r.state.disks.lostReplicaOn(r.host.name, v)

	switch reason := r.host.longhorn.Status.Conditions.get("Ready").Reason; {
	case reason == "ManagerPodDown" || reason == "ManagerPodMissing":
		return deny(storage.ReasonStorageNotReady, "cannot be moved while longhorn-manager is down on this node, so repair its pod or %s", alternative)
	case r.host.manager != managerCurrent:
		return r.host.checkManager().Because("must move to another node")
	case lost != nil:
		return denyLost(r.state, lost).Because("has a replica on a disk that this node no longer has")
	case c.here > 0 && c.elsewhere == 0 && !r.host.runs(v.Spec.DataEngine):
		return deny(storage.ReasonReplicaStranded, "has its only usable replica on this node, where no instance manager runs, so uncordon node %s and check that one starts", r.host.name)
	case v.rebuildsDisabled():
		return needUser(storage.ReasonRebuildLimitZero, "cannot be moved, so %s", r.state.commands.rebuildLimitAdvice())
	case slices.ContainsFunc(v.replicas, func(replica *Replica) bool {
		return replica.Spec.NodeID == r.host.name && r.state.cloneSources[replica.Name]
	}):
		return needUser(storage.ReasonLinkedCloneSource, "cannot be moved while linked clones read from its replica, so delete the clones")
	}

	if result := r.evictionStarts(v, c); result.Result != storage.ResultOK {
		return result
	}

	if obstacle := r.scheduler.place(v); obstacle != nil {
		result := deny(obstacle.reason, "%s", obstacle.detail)
		if v.Spec.NumberOfReplicas > 1 {
			result.Detail += ", lower its numberOfReplicas, or " + alternative
		}

		// A rollout can add a node for a deletion, but not for a reboot.
		result.NeedsUser = r.operation == "reboot" && r.scheduler.usesAllNodes()

		return result
	}

	return pending(storage.ReasonReplicaOnNode, "its data must move to another node"+v.progressSuffix())
}

// evictionStarts blocks in the states in which Longhorn would accept an eviction but never create the new replica.
func (r *removal) evictionStarts(v *volumeState, c copies) storage.VolumeVerdict {
	// Longhorn attaches a detached volume to its owner. Ownership leaves a node that is down, but not a cordoned one.
	switch owner := r.state.hosts.get(v.Status.OwnerID); {
	case v.attached() || !owner.reachable():
	case owner.manager == managerDown:
		return owner.checkManager().Because("can be moved only by the manager of its owner node")
	case !owner.runs(v.Spec.DataEngine):
		return deny(storage.ReasonReplicaStranded, "can be moved only by attaching it to its owner node, where no instance manager runs, so uncordon node %s and check that one starts", owner.name)
	}

	// Longhorn's EvictReplicas counts any empty replica as the replacement, even one that cannot be scheduled.
	needsReplacement := c.here > 0 && !c.rebuildingElsewhere && c.elsewhere < v.Spec.NumberOfReplicas
	if needsReplacement && slices.ContainsFunc(v.replicas, (*Replica).awaitsLocalDisk) {
		return needUser(storage.ReasonLocalReplicaUnscheduled, "cannot be moved while its local replica cannot be scheduled on its pod's node, "+
			"so move the pod, or set dataLocality to disabled %s", r.state.commands.specAdvice(v, "dataLocality", "disabled"))
	}

	return pass()
}

// addBackingImages blocks on each backing image that has no ready copy on another node.
func (r *removal) addBackingImages(verdict *storage.Verdict) {
	names := map[string]int64{}

	for _, d := range r.host.disks {
		maps.Copy(names, d.ScheduledBackingImage)

		for name, image := range r.state.images {
			if image.Status.Files[d.UUID].State == "ready" {
				names[name] = d.ScheduledBackingImage[name]
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(names)) {
		if r.hasOtherCopy(r.state.images[name]) {
			continue
		}

		result := deny(storage.ReasonBackingImageOnNode, "is a backing image with no ready copy on another node, so copy or delete it")
		if r.scheduler != nil && r.scheduler.hasSpace(names[name]) {
			result = pending(storage.ReasonBackingImageOnNode, "is a backing image that must be copied to another node")
		}

		result = r.acceptLoss(name, result)
		result.Name = name
		verdict.Add(result)
	}
}

func (r *removal) hasOtherCopy(image *BackingImage) bool {
	if image == nil {
		return false
	}

	for uuid, file := range image.Status.Files {
		d := r.state.disks.byID[uuid]
		if file.State != "ready" || d == nil {
			continue
		}

		hostStays := d.host != r.host && !slices.Contains(r.request.Disrupted, d.host.name)
		if hostStays && d.verified() {
			return true
		}
	}

	return false
}
