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

// Holder is an entry of the disruption lease.
type Holder struct {
	Node         string
	ControlPlane bool

	// Evacuating is true for the entry of an evacuation. It counts against the budget even when its node is empty.
	Evacuating bool
}

// StepAction is what the evacuation controller does next for one Machine.
type StepAction string

// The actions of a Step.
const (
	// StepWait changes nothing.
	StepWait StepAction = "Wait"

	// StepEvict asks Longhorn to evict the node.
	StepEvict StepAction = "Evict"

	// StepYield restores the Longhorn node and releases the lease entry, so that a blocked deletion delays nothing else.
	StepYield StepAction = "Yield"

	// StepAllowDrain disables scheduling and removes the pre-drain hook.
	StepAllowDrain StepAction = "AllowDrain"

	// StepAllowTermination disables scheduling and removes both hooks.
	StepAllowTermination StepAction = "AllowTermination"
)

// Step is the decision for one Deletion.
type Step struct {
	Action StepAction

	// Acquire is true if the Machine must hold a lease entry before the action.
	Acquire bool

	// NeedsFreshState is true if the step starts or undoes an evacuation or removes a hook, and was decided from a cached
	// state. Plan again with a fresh one.
	NeedsFreshState bool

	// SkipInstanceManagers is true if the drain may proceed but Longhorn will not release the node's instance manager pods.
	SkipInstanceManagers bool

	// Reason and Message are those of the Machine's StorageEvacuated condition.
	Reason, Message string

	// Progress changes whenever the evacuation advances.
	Progress [2]int
}

// PlanDeletions returns one step for each deletion. Deletions get the lease in the order given, and a blocked one lets
// later ones pass. Holders are keyed by Machine name.
func (c Cluster) PlanDeletions(deletions []Deletion, holders map[string]Holder) []Step {
	q := &deletionQueue{Cluster: c, holders: map[string]Holder{}}
	maps.Copy(q.holders, holders)

	steps := make([]Step, len(deletions))

	for i, d := range deletions {
		steps[i] = q.next(d)
		steps[i].NeedsFreshState = c.Cached && q.advances(d, steps[i].Action)

		if steps[i].Acquire {
			q.holders[d.Machine] = Holder{Node: d.Request.Node, ControlPlane: d.ControlPlane, Evacuating: true}
		}
	}

	return steps
}

type deletionQueue struct {
	Cluster

	holders map[string]Holder
	waiting int
}

func (q *deletionQueue) guards(d Deletion) Systems { return q.Guards(d.Request.Policy) }

func (q *deletionQueue) next(d Deletion) Step {
	if why := q.exemption(d); why != "" {
		return Step{Action: StepAllowTermination, Reason: controlplanev1.StorageEvacuatedReason, Message: why}
	}

	joint := d.Request
	for _, holder := range q.holders {
		joint.Disrupted = append(joint.Disrupted, holder.Node)
	}

	verdict := q.guards(d).Delete(joint)
	own, held := q.holders[d.Machine]

	switch {
	case verdict.Result == ResultUnknown:
		return Step{Action: StepWait, Reason: controlplanev1.StorageUnknownReason, Message: verdict.Message()}
	case verdict.Eviction == EvictionInfeasible:
		step := q.blocked(d)
		if own.Evacuating && !d.Request.Drained {
			step.Action = StepYield
		}

		return step
	case !held && verdict.OK() && !q.disrupts(d):
		return q.proceed(d, verdict)
	case !held && q.exhausted(d):
		return q.enqueue(d)
	}

	step := q.proceed(d, verdict)
	step.Acquire = true

	return step
}

// advances is false for an action that waits, or that repeats one that has already taken effect.
func (q *deletionQueue) advances(d Deletion, action StepAction) bool {
	switch action {
	case StepWait:
		return false
	case StepEvict:
		return !q.holders[d.Machine].Evacuating
	case StepAllowDrain:
		return !d.Request.Drained
	default:
		return true
	}
}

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

// disrupts is false for a node that is already down and for a worker without data. Those do not queue.
func (q *deletionQueue) disrupts(d Deletion) bool {
	return q.reachable(d.Request.Node) && (d.ControlPlane || q.guards(d).HoldsData(d.Request.Node))
}

// exhausted reports whether the lease has no capacity left for the deletion.
func (q *deletionQueue) exhausted(d Deletion) bool {
	used := 0

	for _, holder := range q.holders {
		if holder.ControlPlane && d.ControlPlane {
			return true
		}

		if holder.Evacuating || q.guards(d).HoldsData(holder.Node) {
			used++
		}
	}

	return used >= d.Request.Policy.MaxConcurrentDisruptions && (!d.ControlPlane || q.guards(d).HoldsData(d.Request.Node))
}

// blocked evaluates the deletion without the lease holders, to tell a real obstacle from one that ends with their disruptions.
func (q *deletionQueue) blocked(d Deletion) Step {
	switch alone := q.guards(d).Delete(d.Request); {
	case alone.Eviction != EvictionInfeasible, q.awaitsEvacuation(d, alone):
		return q.enqueue(d)
	case alone.NeedsNode():
		message := alone.Message()
		if !d.ControlPlane {
			message += ". " + addWorkerAdvice
		}

		return Step{Action: StepWait, Reason: controlplanev1.StorageWaitingForCapacityReason, Message: message}
	case alone.Transient():
		return Step{Action: StepWait, Reason: controlplanev1.StorageUnsafeReason, Message: alone.Message()}
	default:
		return Step{Action: StepWait, Reason: controlplanev1.StorageEvacuationBlockedReason, Message: alone.Message()}
	}
}

// awaitsEvacuation reports whether the only obstacle is another Machine's evacuation, as when that copies a replica to this node.
func (q *deletionQueue) awaitsEvacuation(d Deletion, verdict Verdict) bool {
	for machine, holder := range q.holders {
		if holder.Evacuating && machine != d.Machine {
			return !slices.ContainsFunc(verdict.Blocking(), func(v VolumeVerdict) bool { return v.Reason != ReasonReplicaEvicting })
		}
	}

	return false
}

func (q *deletionQueue) enqueue(d Deletion) Step {
	q.waiting++
	others := slices.DeleteFunc(slices.Collect(maps.Keys(q.holders)), func(machine string) bool { return machine == d.Machine })

	return Step{
		Action: StepWait, Reason: controlplanev1.StorageWaitingForLeaseReason,
		Message: fmt.Sprintf("Waiting for the disruption lease held by %s (position %d in the queue)", prose.Names(others), q.waiting),
	}
}

func (q *deletionQueue) proceed(d Deletion, verdict Verdict) Step {
	if !verdict.OK() {
		return Step{
			Action: StepEvict, Reason: controlplanev1.StorageEvacuatingReason, Message: verdict.Message(),
			Progress: [2]int{len(verdict.Blocking()), verdict.Progress},
		}
	}

	step := Step{
		Action: StepAllowDrain, Reason: controlplanev1.StorageEvacuatedReason,
		Message:              prose.InOrder(append([]string{verdict.Message()}, verdict.Warnings...)),
		SkipInstanceManagers: verdict.KeepsPods,
	}
	if d.Terminating {
		step.Action = StepAllowTermination
	}

	return step
}

// Hold returns the StorageEvacuated condition of a deleted Machine that storage holds, or nil. The condition alone does
// not show that, because it keeps its last value once the hooks are removed by hand, or the checks are turned off.
func Hold(machine *clusterv1.Machine) *metav1.Condition {
	c := meta.FindStatusCondition(machine.Status.Conditions, controlplanev1.MachineStorageEvacuatedCondition)
	if c == nil || c.Status == metav1.ConditionTrue || !metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.StoragePreTerminateHookAnnotation) {
		return nil
	}

	return c
}
