// SPDX-License-Identifier: Apache-2.0

// Package announce decides when a cluster's rollout starts, needs the user, and ends. It is pure.
package announce

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// The reasons of the events on a Cluster.
const (
	Started   = "RolloutStarted"
	NeedsUser = "RolloutNeedsUser"
	Ended     = "RolloutEnded"
)

// deletion is the operation of a deleted Machine's row.
const deletion nodeops.Kind = "Delete"

// Notice is one announcement.
type Notice struct {
	// Event is Started, NeedsUser or Ended, and Type is that of a Kubernetes event.
	Event, Type string

	// Reason is that of the plan. Only NeedsUser has one.
	Reason string

	Message string
}

// Rollout is what has been announced. The zero value is a cluster without a rollout.
type Rollout struct {
	active bool

	// replaces is true once the rollout has deleted an outdated Machine. Otherwise it does not wait for such Machines,
	// because they can stay for good with OnDelete.
	replaces bool

	// blocker is the reason for which the user was called, as long as a node has it.
	blocker string
}

// Next returns the state after a new plan, and what to announce. Edits during a rollout belong to that rollout.
func (r Rollout) Next(plan *schedule.Plan) (Rollout, []Notice) {
	var notices []Notice

	r.replaces = r.replaces || replacesMachines(plan)

	if !r.active {
		message := startMessage(plan, r.replaces)
		if message == "" {
			return Rollout{}, nil
		}

		r.active = true
		notices = append(notices, Notice{Event: Started, Type: corev1.EventTypeNormal, Message: message})
	}

	switch {
	case r.isDone(plan):
		return Rollout{}, append(notices, Notice{Event: Ended, Type: corev1.EventTypeNormal, Message: plan.Message})
	case reasons.Of(plan.Reason).Class == reasons.NeedsUser && blockerOf(plan.Reason) != r.blocker:
		r.blocker = blockerOf(plan.Reason)
		notices = append(notices, Notice{Event: NeedsUser, Type: corev1.EventTypeWarning, Reason: plan.Reason, Message: plan.Message})
	case blockerOf(plan.Reason) != r.blocker && !hasReason(plan, r.blocker) && plan.Reason != controlplanev1.NodesUnknownReason:
		r.blocker = ""
	}

	return r, notices
}

// startMessage returns "" unless a rollout may begin. One that waits for a window or for its activation has not begun.
func startMessage(plan *schedule.Plan, replaces bool) string {
	switched := []string{controlplanev1.PlanOnlyReason, controlplanev1.NodeOperationsDisabledReason}
	held := reasons.Of(plan.Reason).Scheduled || slices.Contains(switched, plan.Reason)

	var pending []*schedule.Row

	for i := range plan.Nodes {
		if row := &plan.Nodes[i]; slices.Contains([]nodeops.Kind{nodeops.KindUpgrade, nodeops.KindConfig, nodeops.KindReboot}, row.Operation) {
			pending = append(pending, row)
		}
	}

	switch {
	case len(pending) > 0 && !held:
		return "Rolling out to " + prose.Plural(len(pending), "node") + ", first on Machine " + prose.WithCause(pending[0].Machine, pending[0].Description)
	case replaces:
		return "Replacing the outdated Machines"
	default:
		return ""
	}
}

// replacesMachines reports whether one Machine is being deleted while others await their replacement.
func replacesMachines(plan *schedule.Plan) bool {
	deletes := slices.ContainsFunc(plan.Nodes, func(row schedule.Row) bool { return row.Operation == deletion && row.Disrupts() })

	return deletes && hasReason(plan, controlplanev1.AwaitingRolloutReason)
}

func (r Rollout) isDone(plan *schedule.Plan) bool {
	onlyOutdatedMachines := plan.Reason == controlplanev1.AwaitingRolloutReason && !r.replaces
	upToDate := plan.Reason == controlplanev1.PlanUpToDateReason || onlyOutdatedMachines || plan.Stage.Idle

	return upToDate && len(plan.Path.Hops) == 0 && !plan.TakingBack
}

// blockerOf counts an operation that is stuck, and then fails, as one problem.
func blockerOf(reason string) string {
	if reason == controlplanev1.OperationStuckReason {
		return controlplanev1.OperationFailedReason
	}

	return reason
}

func hasReason(plan *schedule.Plan, reason string) bool {
	return slices.ContainsFunc(plan.Nodes, func(row schedule.Row) bool { return blockerOf(row.Reason) == reason })
}
