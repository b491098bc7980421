// SPDX-License-Identifier: Apache-2.0

package up

import (
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// changesPower reports whether the cluster is about to be shut down, or has yet to return from that.
func (s snapshot) changesPower(now time.Time) bool {
	record := power.RecordOf(&s.controlPlane)

	return record.Active() || record.Due(s.controlPlane.Spec.Shutdown, now)
}

// powerProgress replaces the usual lines during a shutdown or a start. A run ends once it has shut the cluster down,
// and a run that finds it off waits for its machines.
func (s snapshot) powerProgress() progress {
	cluster := line{name: s.cluster.Name, step: "Checking the nodes", pool: true, factual: true, activity: working}
	if !power.IsReason(s.plan.Reason) {
		return progress{cluster}
	}

	cluster.step = s.plan.Message
	if s.plan.Reason == controlplanev1.ShutDownReason && !s.beganOff {
		cluster.activity = done
	}

	var lines progress

	for i := range s.machines {
		if row := s.row(&s.machines[i]); power.IsReason(row.Reason) {
			lines = append(lines, line{name: consent.HostOf(&s.machines[i]), step: row.Message})
		}
	}

	slices.SortFunc(lines, byName)

	return s.withHostNames(append(lines, cluster))
}

// maintenanceStatus returns the line of a node that is out of service. It keeps a run from succeeding only if it is
// overdue, or if other nodes have work that may be waiting for it.
func (s snapshot) maintenanceStatus(row schedule.Row) line {
	status := line{step: "In maintenance", detail: row.Wait(time.Local), factual: true}
	waits := func(other schedule.Row) bool { return other.Operation != "" && other.Step == "" }

	if row.Reason == controlplanev1.MaintenanceOverdueReason || slices.ContainsFunc(s.plan.Nodes, waits) {
		status.activity = blocked
	}

	return status
}

// closingLine is the last line of a run that has nothing left to do.
func (s snapshot) closingLine() string {
	switch s.plan.Reason {
	case controlplanev1.ShutDownReason:
		return "All nodes are off. After you have switched them on, run this command again"
	case controlplanev1.InMaintenanceReason:
		return "All nodes are up to date or in maintenance"
	default:
		return "All nodes are up to date"
	}
}
