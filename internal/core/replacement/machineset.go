// SPDX-License-Identifier: Apache-2.0

package replacement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
)

// decideOnSet decides on the Machines that a MachineSet wants to remediate, and chooses those that it has too many of.
func (p *planner) decideOnSet(set *clusterv1.MachineSet, machines []*clusterv1.Machine) {
	candidates := xslices.Filter(machines, func(m *clusterv1.Machine) bool { return !isDeleted(m) })
	wanted := surplusOf(set, machines) - (len(machines) - len(candidates))
	wanted -= p.cancelScaleDown(set, wanted)
	shrinks := wanted > 0

	if !shrinks && !slices.ContainsFunc(candidates, awaitsRemediation) {
		return
	}

	slices.SortFunc(candidates, func(a, b *clusterv1.Machine) int { return inDeletionOrder(set, a, b) })

	holds := map[*clusterv1.Machine]admission.Blocker{}

	var passedOver []*clusterv1.Machine

	for _, m := range candidates {
		if asked := awaitsRemediation(m) || (shrinks && isRequested(m)); wanted <= 0 && !asked {
			continue
		}

		decision := p.decideOnMember(set, m, wanted > 0)

		// No other Machine takes the place of one that the user has chosen, or that is about to leave the MachineSet anyway.
		if !decision.Hold.Blocks() || isRequested(m) || (awaitsRemediation(m) && !isReady(m)) {
			wanted--
		} else if !awaitsRemediation(m) {
			holds[m] = decision.Hold
			passedOver = append(passedOver, m)

			continue
		}

		p.decisions[m.Name] = decision
	}

	// Only as many as are still wanted report why they stay.
	for _, m := range passedOver[:min(max(wanted, 0), len(passedOver))] {
		p.decisions[m.Name] = Decision{Guarded: true, Hold: holds[m]}
	}
}

// cancelScaleDown keeps up to surplus Machines of a MachineSet that is current again after a revert, and returns how many.
// Cluster API never takes a scale-down back: it would wait for those deletions, and then create the Machines again.
func (p *planner) cancelScaleDown(set *clusterv1.MachineSet, surplus int) int {
	deployment, successor := p.rolloutOf(set)
	if deployment == nil || successor != nil || surplus <= 0 || ptr.Deref(deployment.Spec.Paused, false) {
		return 0
	}

	// Unlike the cached MachineDeployment, this is never older than the MachineSet's replicas.
	desired, _ := strconv.Atoi(set.Annotations[clusterv1.DesiredReplicasAnnotation])
	replicas := ptr.Deref(set.Spec.Replicas, 1)

	kept := max(min(surplus, desired-int(replicas)), 0)
	if kept > 0 {
		p.replicas[set.Name] = replicas + int32(kept) //nolint:gosec // It is at most the number of Machines.
	}

	return kept
}

// decideOnMember decides on one deletion. surplus is true if the MachineSet has more Machines than it wants.
func (p *planner) decideOnMember(set *clusterv1.MachineSet, m *clusterv1.Machine, surplus bool) Decision {
	var hold admission.Blocker
	if isGuardable(m) {
		hold = p.admit(m, p.requestFor(set, m))
	}

	if !hold.Blocks() {
		p.staying[m.Labels[clusterv1.MachineDeploymentNameLabel]]--

		return Decision{Chosen: surplus && set.DeletionTimestamp.IsZero()}
	}

	mayReturn := hold.Reason == controlplanev1.MachineRemediationDeferredReason || p.absentOnRequest(m).Blocks()
	heldForData := awaitsRemediation(m) && !isReady(m) && !mayReturn

	return Decision{Guarded: true, Hold: hold, HeldForData: heldForData, SetAside: heldForData}
}

// surplusOf returns how many of its Machines a MachineSet deletes, including those that it has deleted already. Source:
// Cluster API, syncReplicas in machineset_controller.go.
func surplusOf(set *clusterv1.MachineSet, machines []*clusterv1.Machine) int {
	switch {
	case !set.DeletionTimestamp.IsZero():
		return len(machines)
	case set.Annotations[clusterv1.MachineSetMoveMachinesToMachineSetAnnotation] != "": // it has them updated in place
		return 0
	case set.Annotations[clusterv1.MachineSetReceiveMachinesFromMachineSetsAnnotation] != "":
		machines = xslices.Filter(machines, func(m *clusterv1.Machine) bool {
			return !metav1.HasAnnotation(m.ObjectMeta, clusterv1.PendingAcknowledgeMoveAnnotation)
		})
	}

	return len(machines) - int(ptr.Deref(set.Spec.Replicas, 1))
}

// isRequested reports whether a user or the autoscaler has chosen the Machine for the next scale-down.
func isRequested(m *clusterv1.Machine) bool {
	value, set := m.Annotations[clusterv1.DeleteMachineAnnotation]

	return set && value != Mark
}

// inDeletionOrder sorts as Cluster API does. Source: machineset_deletion_order.go.
func inDeletionOrder(set *clusterv1.MachineSet, a, b *clusterv1.Machine) int {
	byAge := 0

	switch set.Spec.Deletion.Order {
	case clusterv1.OldestMachineSetDeletionOrder:
		byAge = a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	case clusterv1.NewestMachineSetDeletionOrder:
		byAge = b.CreationTimestamp.Compare(a.CreationTimestamp.Time)
	default:
	}

	return cmp.Or(cmp.Compare(rankOf(a), rankOf(b)), byAge, strings.Compare(a.Name, b.Name))
}

// rankOf is lower for a Machine that goes first. One that Ichor has chosen stays chosen.
func rankOf(m *clusterv1.Machine) int {
	return slices.Index([]bool{
		isRequested(m),
		metav1.HasAnnotation(m.ObjectMeta, clusterv1.DeleteMachineAnnotation),
		metav1.HasAnnotation(m.ObjectMeta, clusterv1.UpdateInProgressAnnotation),
		failsHealthCheck(m) || !m.Status.NodeRef.IsDefined() || meta.IsStatusConditionFalse(m.Status.Conditions, clusterv1.MachineNodeHealthyCondition),
		true,
	}, true)
}
