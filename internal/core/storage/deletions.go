// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// addWorkerAdvice is needed because Cluster API counts a Machine as a replica until its deletion has finished.
const addWorkerAdvice = "A free host does not count as a node, and nothing replaces this Machine while it is being deleted: " +
	"to use the host, raise the replicas of a MachineDeployment above its current number of Machines"

// Deletion is a deleted Machine that still has a storage hook.
type Deletion struct {
	Machine string

	// Request has no Node if none of the state's Nodes matches any identity of the Machine. Request.Drained is true once
	// the pre-drain hook is removed.
	Request Request

	// MayHaveNode is true if the Machine may have started a kubelet. Only a readable state then shows that it has no Node.
	MayHaveNode bool

	// ControlPlane is true if the deletion needs the lease's one control-plane entry.
	ControlPlane bool

	// Terminating is true when Cluster API waits for pre-terminate hooks.
	Terminating bool
}

// LeaseEntry is an entry of the disruption lease.
type LeaseEntry struct {
	Node         string
	ControlPlane bool

	// Evacuating is true for the entry of an evacuation. It counts against the budget even when its node is empty.
	Evacuating bool
}

// DeletionAction is what the evacuation controller does next for one Machine.
type DeletionAction string

// The actions of a DeletionDecision.
const (
	// ActionWait changes nothing.
	ActionWait DeletionAction = "Wait"

	// ActionEvict asks Longhorn to evict the node.
	ActionEvict DeletionAction = "Evict"

	// ActionYield restores the Longhorn node and releases the lease entry, so that a blocked deletion delays nothing else.
	ActionYield DeletionAction = "Yield"

	// ActionAllowDrain disables scheduling and removes the pre-drain hook.
	ActionAllowDrain DeletionAction = "AllowDrain"

	// ActionAllowTermination disables scheduling and removes both hooks.
	ActionAllowTermination DeletionAction = "AllowTermination"
)

// DeletionDecision is the decision for one Deletion.
type DeletionDecision struct {
	Action DeletionAction

	// Acquire is true if the Machine must hold a lease entry before the action.
	Acquire bool

	// NeedsFreshState is true if the decision starts or undoes an evacuation or removes a hook, and was decided from a cached
	// state. Plan again with a fresh one.
	NeedsFreshState bool

	// SkipInstanceManagers is true if the drain may proceed but Longhorn will hold the node's instance manager pods.
	SkipInstanceManagers bool

	// Reason and Message are those of the Machine's StorageEvacuated condition.
	Reason, Message string

	// Progress changes whenever the evacuation advances.
	Progress [2]int
}

// PlanDeletions returns one decision for each deletion. Deletions get the lease in the order given, and a blocked one lets
// later ones pass. Entries are keyed by Machine name.
func (c Cluster) PlanDeletions(deletions []Deletion, entries map[string]LeaseEntry) []DeletionDecision {
	q := &deletionQueue{Cluster: c, entries: map[string]LeaseEntry{}}
	maps.Copy(q.entries, entries)

	decisions := make([]DeletionDecision, len(deletions))

	for i, d := range deletions {
		decisions[i] = q.next(d)
		decisions[i].NeedsFreshState = c.Cached && q.advances(d, decisions[i].Action)

		if decisions[i].Acquire {
			q.entries[d.Machine] = LeaseEntry{Node: d.Request.Node, ControlPlane: d.ControlPlane, Evacuating: true}
		}
	}

	return decisions
}

type deletionQueue struct {
	Cluster

	entries map[string]LeaseEntry
	waiting int
}

func (q *deletionQueue) guards(d Deletion) Systems { return q.Guards(d.Request.Policy) }

// next decides on one deletion, given the lease entries that it and the earlier deletions hold.
func (q *deletionQueue) next(d Deletion) DeletionDecision {
	if why := q.exemption(d); why != "" {
		return DeletionDecision{Action: ActionAllowTermination, Reason: controlplanev1.StorageEvacuatedReason, Message: why}
	}

	withDisrupted := d.Request
	for _, entry := range q.entries {
		withDisrupted.Disrupted = append(withDisrupted.Disrupted, entry.Node)
	}

	verdict := q.guards(d).Delete(withDisrupted)
	leaseEntry, holdsLease := q.entries[d.Machine]

	switch {
	case verdict.Result == ResultUnknown:
		return DeletionDecision{Action: ActionWait, Reason: controlplanev1.StorageUnknownReason, Message: verdict.Message()}
	case verdict.Eviction == EvictionInfeasible:
		decision := q.blocked(d)
		if leaseEntry.Evacuating && !d.Request.Drained {
			decision.Action = ActionYield
		}

		return decision
	case !holdsLease && verdict.OK() && !q.disrupts(d):
		return q.proceed(d, verdict)
	case !holdsLease && q.exhausted(d):
		return q.enqueue(d)
	}

	decision := q.proceed(d, verdict)
	decision.Acquire = true

	return decision
}

// advances reports whether an action is a new step, rather than a wait or the repeat of one that has taken effect.
func (q *deletionQueue) advances(d Deletion, action DeletionAction) bool {
	switch action {
	case ActionWait:
		return false
	case ActionEvict:
		return !q.entries[d.Machine].Evacuating
	case ActionAllowDrain:
		return !d.Request.Drained
	default:
		return true
	}
}

// exemption returns why a deletion needs no storage check, or "" if it needs one.
func (q *deletionQueue) exemption(d Deletion) string {
	switch {
	case d.Request.Node == "" && (!d.MayHaveNode || q.NodesKnown):
		return "The Machine never had a Node"
	case len(q.guards(d)) > 0:
		return ""
	case d.Request.Policy.Delete.Strategy == bootstrapv1.StorageStrategyNone:
		return "TalosStorage spec.delete.strategy is None"
	}

	return "Longhorn is not installed"
}

// disrupts reports whether a deletion needs the lease: its node is up, and is a control-plane node or has data.
func (q *deletionQueue) disrupts(d Deletion) bool {
	return q.reachable(d.Request.Node) && (d.ControlPlane || q.guards(d).HoldsData(d.Request.Node))
}

// exhausted reports whether the admission makes d wait for the disruptions that have a lease entry. A control-plane node
// without data is exempt from the policy's limit of disrupted storage nodes.
func (q *deletionQueue) exhausted(d Deletion) bool {
	var running admission.Cluster
	for machine, entry := range q.entries {
		running.Add(admission.Disruption{Machine: machine, ControlPlane: entry.ControlPlane, HasData: entry.Evacuating || q.guards(d).HoldsData(entry.Node)})
	}

	request := admission.Request{Machine: d.Machine, ControlPlane: d.ControlPlane, Safety: admission.CheckedNext}
	if !d.ControlPlane || q.guards(d).HoldsData(d.Request.Node) {
		request.StorageLimit = d.Request.Policy.MaxConcurrentDisruptions
	}

	return running.Admit(&request).Blocks()
}

// blocked decides on a deletion whose data cannot be moved. It queues the deletion if only other disruptions are the
// cause, and otherwise reports the obstacle.
func (q *deletionQueue) blocked(d Deletion) DeletionDecision {
	alone := q.guards(d).Delete(d.Request)
	if alone.Eviction != EvictionInfeasible || q.awaitsEvacuation(d, alone) {
		return q.enqueue(d)
	}

	decision := DeletionDecision{Action: ActionWait, Reason: alone.DeletionReason(), Message: alone.Message()}
	if alone.NeedsNode() && !d.ControlPlane && q.reachable(d.Request.Node) { // a node that is down is replaced at once
		decision.Message += ". " + addWorkerAdvice
	}

	return decision
}

// DeletionReason returns the condition reason of a deletion that the verdict does not let start.
func (v Verdict) DeletionReason() string {
	switch {
	case v.Result == ResultUnknown:
		return controlplanev1.StorageUnknownReason
	case v.NeedsNode():
		return controlplanev1.StorageWaitingForCapacityReason
	case v.Transient():
		return controlplanev1.StorageUnsafeReason
	default:
		return controlplanev1.StorageEvacuationBlockedReason
	}
}

// awaitsEvacuation reports whether the only obstacle is another Machine's evacuation, such as one to this node.
func (q *deletionQueue) awaitsEvacuation(d Deletion, verdict Verdict) bool {
	for machine, entry := range q.entries {
		if entry.Evacuating && machine != d.Machine {
			return !slices.ContainsFunc(verdict.Blocking(), func(v VolumeVerdict) bool { return v.Reason != ReasonReplicaEvicting })
		}
	}

	return false
}

func (q *deletionQueue) enqueue(d Deletion) DeletionDecision {
	q.waiting++
	others := slices.DeleteFunc(slices.Collect(maps.Keys(q.entries)), func(machine string) bool { return machine == d.Machine })

	return DeletionDecision{
		Action: ActionWait, Reason: controlplanev1.StorageWaitingForLeaseReason,
		Message: fmt.Sprintf("Waiting for the disruption lease held by %s (position %d in the queue)", prose.Names(others), q.waiting),
	}
}

func (q *deletionQueue) proceed(d Deletion, verdict Verdict) DeletionDecision {
	if !verdict.OK() {
		return DeletionDecision{
			Action: ActionEvict, Reason: controlplanev1.StorageEvacuatingReason, Message: verdict.Message(),
			Progress: [2]int{len(verdict.Blocking()), verdict.Progress},
		}
	}

	decision := DeletionDecision{
		Action: ActionAllowDrain, Reason: controlplanev1.StorageEvacuatedReason,
		Message:              prose.InOrder(append([]string{verdict.Message()}, verdict.Warnings...)),
		SkipInstanceManagers: verdict.KeepsPods,
	}
	if d.Terminating {
		decision.Action = ActionAllowTermination
	}

	return decision
}

// Hold returns the StorageEvacuated condition if storage blocks the Machine's deletion, or nil. It also requires the
// hook, because the condition keeps its last value after the hooks are removed by hand or the checks are turned off.
func Hold(machine *clusterv1.Machine) *metav1.Condition {
	c := meta.FindStatusCondition(machine.Status.Conditions, controlplanev1.MachineStorageEvacuatedCondition)
	if c == nil || c.Status == metav1.ConditionTrue || !metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.StoragePreTerminateHookAnnotation) {
		return nil
	}

	return c
}
