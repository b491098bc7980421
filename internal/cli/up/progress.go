// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// activity tells whether a node or pool gets further without the user.
type activity int

const (
	done activity = iota

	// waiting depends on something else.
	waiting

	// working is expected to get further.
	working

	// blocked needs the user.
	blocked
)

// line is the status of a node or pool.
type line struct {
	name, text string
	activity   activity
}

// progress has a line for each node, and for each pool that is not complete.
type progress []line

func (p progress) with(wanted activity) progress {
	return slices.DeleteFunc(slices.Clone(p), func(l line) bool { return l.activity != wanted })
}

func (p progress) pending() progress {
	return slices.DeleteFunc(slices.Clone(p), func(l line) bool { return l.activity == done })
}

// blockers returns nothing as long as anything else is moving.
func (p progress) blockers() progress {
	if len(p.with(working)) > 0 {
		return nil
	}

	return p.with(blocked)
}

func (p progress) String() string {
	var text strings.Builder
	for _, l := range p {
		if l.text != "" {
			fmt.Fprintf(&text, "\n  %s: %s", l.name, l.text)
		}
	}

	return text.String()
}

// blockingReasons are the reasons of plans and hosts that only the user can remove.
var blockingReasons = []string{
	controlplanev1.NodeOperationsDisabledReason, controlplanev1.PlanOnlyReason, controlplanev1.MachineLockedReason,
	controlplanev1.UpgradeUnsupportedReason, controlplanev1.ConfigInvalidReason, controlplanev1.ConfigNotApplicableReason,
	controlplanev1.OperationFailedReason, controlplanev1.OperationStuckReason, controlplanev1.OutsideWindowReason,
	controlplanev1.DowntimeNotAllowedReason,

	controlplanev1.PlanPausedReason, controlplanev1.PlanInPlaceImpossibleReason, controlplanev1.PlanOnDeleteReason,
	controlplanev1.PlanControlPlaneLostReason, controlplanev1.PlanBootstrapMachineGoneReason, controlplanev1.PlanBootstrapRecordInvalidReason,
	controlplanev1.PlanServedElsewhereReason, controlplanev1.PlanRecordInvalidReason, controlplanev1.PlanWaitingForRestoreReason,

	infrastructurev1.AlreadyConfiguredReason, infrastructurev1.IdentityMismatchReason, infrastructurev1.DuplicateAddressReason,
	infrastructurev1.InvalidRecordReason, infrastructurev1.ConfigUnsuitableReason, infrastructurev1.ConfigRejectedReason,
	infrastructurev1.ConfigLostReason, infrastructurev1.NoHostAvailableReason, infrastructurev1.HostLostReason,
}

// waitingReasons are those that follow from the state of another node.
var waitingReasons = []string{
	controlplanev1.OperationQueuedReason, controlplanev1.NodesUnavailableReason, controlplanev1.NodesUnknownReason,
	controlplanev1.EndpointDownReason, controlplanev1.PlanInPlaceReason, controlplanev1.PlanMachineUnhealthyReason,
	controlplanev1.PlanWaitingForMachineReason, controlplanev1.PlanEtcdUnknownReason, controlplanev1.CARotationInProgressReason,
	infrastructurev1.UnreachableReason, infrastructurev1.WaitingForBootstrapDataReason,
}

func activityOf(reason string) activity {
	switch {
	case slices.Contains(blockingReasons, reason):
		return blocked
	case slices.Contains(waitingReasons, reason):
		return waiting
	default:
		return working
	}
}

// assess needs a snapshot with a Cluster.
func assess(s snapshot) progress {
	var lines progress

	for i := range s.machines {
		text, state := s.machineStatus(&s.machines[i])
		lines = append(lines, line{displayName(&s.machines[i]), text, state})
	}

	for i := range s.hosts {
		if host := &s.hosts[i]; !host.DeletionTimestamp.IsZero() && s.machineOn(host.Name) == nil {
			lines = append(lines, line{host.Name, "Deleting the TalosHost", working})
		}
	}

	for i := range s.deployments {
		if text := s.deploymentStatus(&s.deployments[i]); text != "" {
			lines = append(lines, line{s.deployments[i].Name, text, waiting})
		}
	}

	if text, state := s.controlPlaneStatus(); state != done {
		lines = append(lines, line{s.controlPlane.Name, text, state})
	}

	return lines
}

func (s snapshot) machineStatus(m *clusterv1.Machine) (string, activity) {
	var row nodeops.Row
	if i := slices.IndexFunc(s.plan.Nodes, func(row nodeops.Row) bool { return row.Machine == m.Name }); i >= 0 {
		row = s.plan.Nodes[i]
	}

	_, leased := s.lease[m.Name]
	host := s.host(m.Labels[infrastructurev1.HostLabel])

	switch {
	case !m.DeletionTimestamp.IsZero():
		return join("Deleting", deletionStatus(m)), working
	case leased && row.Reason != controlplanev1.OperationStuckReason:
		return describe(row), working
	case host == nil:
		const infrastructure = clusterv1.MachineInfrastructureReadyCondition

		return join("Waiting for a host", conditions.GetMessage(m, infrastructure)), activityOf(conditions.GetReason(m, infrastructure))
	case !leased && !conditions.IsTrue(host, infrastructurev1.ReadyCondition):
		return hostStatus(host, m)
	default:
		return nodeStatus(m, row)
	}
}

func deletionStatus(m *clusterv1.Machine) string {
	if conditions.IsFalse(m, controlplanev1.MachineStorageEvacuatedCondition) {
		return conditions.GetMessage(m, controlplanev1.MachineStorageEvacuatedCondition)
	}

	return conditions.GetMessage(m, clusterv1.MachineDeletingCondition)
}

func hostStatus(host *infrastructurev1.TalosHost, m *clusterv1.Machine) (string, activity) {
	reason, message := conditions.GetReason(host, infrastructurev1.ReadyCondition), conditions.GetMessage(host, infrastructurev1.ReadyCondition)

	if reason == infrastructurev1.WaitingForBootstrapDataReason {
		message = cmp.Or(conditions.GetMessage(m, clusterv1.MachineBootstrapConfigReadyCondition), message)
	}

	return join(string(host.Status.Phase), message), activityOf(reason)
}

func nodeStatus(m *clusterv1.Machine, row nodeops.Row) (string, activity) {
	_, updating := m.Annotations[clusterv1.UpdateInProgressAnnotation]
	assessed := row.Reason != "" && row.Reason != controlplanev1.NodesUnknownReason

	switch {
	case assessed && row.Reason != controlplanev1.PlanUpToDateReason:
		return describe(row), activityOf(row.Reason)
	case !m.Status.NodeRef.IsDefined():
		return "Waiting for the node to join", waiting
	case !assessed:
		return join("Checking the node", row.Message), waiting
	case row.Message != "":
		return join("Not healthy", row.Message), waiting
	case !conditions.IsTrue(m, clusterv1.MachineNodeReadyCondition):
		return join("The Node is not ready", conditions.GetMessage(m, clusterv1.MachineNodeReadyCondition)), waiting
	case updating || conditions.IsFalse(m, clusterv1.MachineUpToDateCondition):
		return "Waiting for its update", waiting
	default:
		return "Up to date, with Talos " + row.Current.Version, done
	}
}

func describe(row nodeops.Row) string {
	if row.Machine == "" || row.Reason == controlplanev1.PlanUpToDateReason {
		return "Finishing or starting an operation"
	}

	return strings.TrimPrefix(strings.Replace(row.Sentence(), " on Machine "+row.Machine, "", 1), "Machine "+row.Machine+": ")
}

// deploymentStatus checks the Machines too, because the status of a MachineDeployment follows them with a delay.
func (s snapshot) deploymentStatus(d *clusterv1.MachineDeployment) string {
	var all, current int32

	for i := range s.machines {
		if m := &s.machines[i]; m.Labels[clusterv1.MachineDeploymentNameLabel] == d.Name {
			all++

			if m.Spec.Version == d.Spec.Template.Spec.Version && conditions.IsTrue(m, clusterv1.MachineUpToDateCondition) {
				current++
			}
		}
	}

	switch replicas := ptr.Deref(d.Spec.Replicas, 1); {
	case !d.DeletionTimestamp.IsZero():
		return "Deleting the MachineDeployment"
	case all != replicas || current != replicas || d.Status.ObservedGeneration != d.Generation:
		return fmt.Sprintf("%d of %d Machines have the current template", min(current, replicas), replicas)
	default:
		return ""
	}
}

func (s snapshot) controlPlaneStatus() (string, activity) {
	tcp := &s.controlPlane
	own, repeatsNodes := tcp.Status.Plan, tcp.Status.Plan.Reason == s.plan.Reason || tcp.Status.Plan.Reason == controlplanev1.PlanOperationRunningReason

	switch {
	case s.plan.TakingBack:
		return s.plan.Message, working
	case s.plan.Reason == controlplanev1.OperationFailedReason:
		return s.plan.Message, blocked
	case tcp.Status.ObservedGeneration != tcp.Generation:
		return "Waiting for the controller", waiting
	case own.Reason != controlplanev1.PlanUpToDateReason && !repeatsNodes:
		return own.Message, activityOf(own.Reason)
	case s.plan.EndpointDown != "":
		return s.plan.EndpointDown, waiting
	case s.plan.Total == 0 || s.plan.UpToDate == s.plan.Total && s.plan.Reason != controlplanev1.PlanUpToDateReason:
		return s.plan.Message, waiting
	case own.Reason != controlplanev1.PlanUpToDateReason || ptr.Deref(tcp.Status.ReadyReplicas, 0) != ptr.Deref(tcp.Spec.Replicas, 1):
		return "", waiting // The lines of the nodes have the cause.
	default:
		return "", done
	}
}

// lastConfigChange returns when a node last got a change that can still be taken back.
func (s snapshot) lastConfigChange() time.Time {
	var last time.Time

	for i := range s.machines {
		state, _ := nodeops.StateOf(&s.machines[i]) // The plan reports an unreadable state.

		if trial := state.History.Trial; !trial.Final && !trial.Undone && trial.Time.After(last) {
			last = trial.Time
		}
	}

	return last
}

func join(status, details string) string {
	if details == "" {
		return status
	}

	return status + ": " + strings.Join(strings.Fields(details), " ")
}
