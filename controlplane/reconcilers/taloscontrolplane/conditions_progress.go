// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

func rollingOutCondition(machines []*clusterv1.Machine) metav1.Condition {
	count := 0

	var lines []string

	for _, machine := range machines {
		c := conditions.Get(machine, controlplanev1.MachineUpToDateCondition)
		if c == nil || c.Status != metav1.ConditionFalse {
			continue
		}

		count++

		if c.Message != "" {
			lines = append(lines, strings.Split(c.Message, "\n")...)
		}
	}

	if count == 0 {
		return falseCondition(controlplanev1.RollingOutCondition, controlplanev1.NotRollingOutReason, "")
	}

	// Cluster API wants the version first.
	slices.Sort(lines)

	isVersion := func(line string) bool { return strings.HasPrefix(line, "* Version") }
	versions := xslices.Filter(lines, isVersion)
	lines = append(versions, slices.DeleteFunc(lines, isVersion)...)

	message := strings.Join(append([]string{fmt.Sprintf("Rolling out %d not up-to-date replicas", count)}, slices.Compact(lines)...), "\n")

	return trueCondition(controlplanev1.RollingOutCondition, controlplanev1.RollingOutReason, message)
}

// pendingNodes describes the nodes that lack their Talos version or config, workers included, or returns "". Cluster
// API cannot see that from their Machines. A node that is only unreachable or being deleted does not count.
func (o *observation) pendingNodes() string {
	summary := o.operations
	deleting := len(xslices.Filter(o.all, func(m clusterv1.Machine) bool { return !m.DeletionTimestamp.IsZero() }))

	onlyMissing := summary.Reason == controlplanev1.NodesUnknownReason || summary.Reason == controlplanev1.PlanMachineDeletingReason
	failed := summary.Reason == controlplanev1.OperationFailedReason

	if !failed && (onlyMissing || summary.UpToDate+deleting >= summary.Total) {
		return ""
	}

	return "Not all nodes are up to date. " + controlplane.Headline(summary.Reason, summary.Message)
}

// withNodeOperations adds the pending nodes to the RollingOut condition, which Cluster API copies to the Cluster.
func withNodeOperations(rollingOut metav1.Condition, seen *observation) metav1.Condition {
	pending := seen.pendingNodes()
	if pending == "" {
		return rollingOut
	}

	return trueCondition(rollingOut.Type, controlplanev1.RollingOutReason, prose.JoinNonEmpty("\n", rollingOut.Message, pending))
}

// withRollout adds the pending nodes to a true Available condition, the only one clusterctl describe shows by default.
func withRollout(available metav1.Condition, seen *observation) metav1.Condition {
	if available.Status == metav1.ConditionTrue {
		available.Message = seen.pendingNodes()
	}

	return available
}

func (o *observation) desiredReplicas() int {
	if o.snapshot.ControlPlane.Deleting {
		return 0
	}

	return int(ptr.Deref(o.controlPlane.Spec.Replicas, 1))
}

func scalingUpCondition(seen *observation, decision controlplane.Decision) metav1.Condition {
	have := len(seen.ownedMachines())
	want := seen.desiredReplicas()

	if have >= want {
		message := ""
		if seen.template.problem != "" {
			message = "Scaling up would be blocked: " + seen.template.problem
		}

		return falseCondition(controlplanev1.ScalingUpCondition, controlplanev1.NotScalingUpReason, message)
	}

	return trueCondition(controlplanev1.ScalingUpCondition, controlplanev1.ScalingUpReason, scaling("up", have, want, decision, seen.template.problem))
}

func scalingDownCondition(seen *observation, decision controlplane.Decision) metav1.Condition {
	have := len(seen.ownedMachines())
	want := seen.desiredReplicas()
	if have <= want {
		return falseCondition(controlplanev1.ScalingDownCondition, controlplanev1.NotScalingDownReason, "")
	}

	return trueCondition(controlplanev1.ScalingDownCondition, controlplanev1.ScalingDownReason, scaling("down", have, want, decision, ""))
}

// scaling builds the progress message, including any blocker from the plan.
func scaling(direction string, have, want int, decision controlplane.Decision, templateProblem string) string {
	message := fmt.Sprintf("Scaling %s from %d to %d replicas", direction, have, want)

	var blocks []string

	if templateProblem != "" {
		blocks = append(blocks, "* "+templateProblem)
	}

	if _, waits := decision.Action.(controlplane.Wait); waits {
		blocks = append(blocks, "* "+decision.Message)
	}

	if len(blocks) == 0 {
		return message
	}

	return message + " is blocked because:\n" + strings.Join(blocks, "\n")
}

// remediatingCondition is true while an unhealthy Machine is marked for remediation by the control plane.
func remediatingCondition(machines []*clusterv1.Machine, decision controlplane.Decision) metav1.Condition {
	var waiting, unhealthy []string

	for _, machine := range machines {
		if !conditions.IsFalse(machine, clusterv1.MachineHealthCheckSucceededCondition) {
			continue
		}

		if conditions.IsFalse(machine, controlplanev1.MachineOwnerRemediatedCondition) {
			message := conditions.GetMessage(machine, controlplanev1.MachineOwnerRemediatedCondition)
			if note := decision.Remediation; note != nil && note.Machine == machine.Name {
				message = note.Message
			}

			waiting = append(waiting, prose.WithCause("Machine "+machine.Name, message))
		} else {
			unhealthy = append(unhealthy, "Machine "+machine.Name)
		}
	}

	switch {
	case len(waiting) > 0:
		return trueCondition(controlplanev1.RemediatingCondition, controlplanev1.RemediatingReason, prose.Named(waiting))
	case len(unhealthy) > 0:
		return falseCondition(controlplanev1.RemediatingCondition, controlplanev1.NotRemediatingReason,
			prose.Names(unhealthy)+": unhealthy, but not marked for remediation by the control plane")
	default:
		return falseCondition(controlplanev1.RemediatingCondition, controlplanev1.NotRemediatingReason, "")
	}
}

// withUpgradePath makes a true UpToDate condition false while the Machine waits for a later hop of the upgrade path.
// This only changes the status: it does not cause a replacement.
func (o *observation) withUpgradePath(machine *clusterv1.Machine, upToDate metav1.Condition) metav1.Condition {
	spec := &o.controlPlane.Spec

	waits := o.path.ControlPlaneSpec(spec, machine.Spec.Version).Version != spec.Version
	if !waits || upToDate.Status != metav1.ConditionTrue {
		return upToDate
	}

	first := "the earlier hops of the upgrade path"
	if o.path.AwaitsStage() {
		first = "the earlier stage"
	}

	return falseCondition(upToDate.Type, controlplanev1.MachineWaitingForUpgradePathReason,
		fmt.Sprintf("* Version %s, %s required after %s", machine.Spec.Version, spec.Version, first))
}
