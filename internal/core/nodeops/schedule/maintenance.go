// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maintenanceBlocker describes a node that is out of service, beginning with the user's reason.
func maintenanceBlocker(m *nodeops.Machine) nodeops.Blocker {
	blocker := nodeops.Blocker{
		Reason:  controlplanev1.InMaintenanceReason,
		Message: prose.JoinNonEmpty(": ", prose.InLine(m.State.Requests.Maintenance.Spec.Reason), m.State.Record.Message),
	}

	if m.State.Record.Stuck {
		blocker.Reason = controlplanev1.MaintenanceOverdueReason
	}

	return blocker
}

// problemOf returns the problem of a Machine's assessment, and says what it means for a requested maintenance.
func problemOf(m *nodeops.Machine) nodeops.Blocker {
	problem := m.Assessment.Problem
	if problem.Reason == controlplanev1.NodesUnknownReason && m.State.Requests.Maintenance.Wanted() {
		problem.Message += ". Its maintenance starts once it responds, and nothing replaces the Machine meanwhile"
	}

	return problem
}

// pausedRebuilds reports a pause of rebuilds that has outlasted its maintenance.
func pausedRebuilds(m *nodeops.Machine) nodeops.Blocker {
	pause := &m.State.History.Rebuilds
	if !pause.Pending() {
		return nodeops.Blocker{}
	}

	if pause.Problem == "" {
		return nodeops.Blocker{Reason: controlplanev1.PlanOperationRunningReason, Message: "ending the pause of rebuilds"}
	}

	return nodeops.Blocked(controlplanev1.OperationPostponedReason, "failed to end the pause of rebuilds; retrying: %s", pause.Problem)
}
