// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	maintenanceDuration = Deadline{"`spec.maintenance.durationSeconds` of the TalosNode", func(o *Operation) time.Duration {
		return o.State.Requests.Maintenance.Duration()
	}}

	maintenanceOverdue = Consequence{"The reason is `MaintenanceOverdue`, and the node stays out of service", func(o *Operation, cause string) nodeops.State {
		return o.State.Stuck("the maintenance was to end at %s; %s", o.State.Record.Since.Add(maintenanceDuration.of(o)).Format(time.RFC3339), cause)
	}}
)

// maintenanceWanted reports whether the running maintenance is still the requested one.
func (o *Operation) maintenanceWanted() bool {
	request := &o.State.Requests.Maintenance

	return request.Wanted() && request.Goal == o.State.Record.Work.Goal
}

// powerOffStep waits until the node no longer responds. If it shows no sign of a shutdown, it has that requested again.
func powerOffStep(o *Operation) Decision {
	s := o.State
	callLost := o.stillUp() && o.elapsed() > o.Timing.CallGrace

	switch {
	case o.Unreachable != "", o.rebooted():
		return storeOnly(s.At(nodeops.StepOutOfService, o.Now))
	case !callLost:
		return storeOnly(s)
	case s.Record.IgnoredReboots == maxIgnoredReboots:
		return storeOnly(o.fail("%s", prose.WithCause("the node ignored repeated requests to shut down", s.Record.Message)))
	}

	s.Record.IgnoredReboots++

	return storeOnly(s.At(nodeops.StepRecheck, o.Now))
}

// outOfServiceStep waits for the user. The node may be off, run or reboot meanwhile, and is never switched off again.
func outOfServiceStep(o *Operation) Decision {
	s := o.State
	sameBoot := o.Unreachable == "" && !o.rebooted()

	switch {
	case !o.maintenanceWanted():
		return storeOnly(beginReturn(o, sameBoot))
	case s.Record.Work.PowersOff && sameBoot: // a failed poll was taken for the shutdown
		return storeOnly(s.At(nodeops.StepPowerOff, o.Now))
	}

	return storeOnly(s.WithMessage("%s", describeMaintenance(o)))
}

// beginReturn goes on to check the node. Without a reboot, Longhorn may still have its old pods there.
func beginReturn(o *Operation, sameBoot bool) nodeops.State {
	s := o.State

	if baseline := s.Record.StorageBaseline; baseline != nil && sameBoot {
		s.Record.StorageBaseline = new(*baseline)
		s.Record.StorageBaseline.Pods = nil
	}

	return s.At(nodeops.StepVerify, o.Now)
}

func describeMaintenance(o *Operation) string {
	record := &o.State.Record
	end := prose.Command("maintenance", "end", o.Disruption.Machine)

	node := "the node is drained, and runs. To return it to service, run " + end
	if o.Unreachable != "" {
		node = "the node is off or unreachable. To return it to service, switch it on, and run " + end
	}

	var rebuilds string

	switch pause := &o.State.History.Rebuilds; {
	case pause.Problem != "":
		rebuilds = "Failed to change the pause of rebuilds: " + pause.Problem
	case record.Absence.NeedsRebuild != "":
		rebuilds = "Rebuilds have resumed, because " + record.Absence.NeedsRebuild
	case pause.Pending():
		rebuilds = "Rebuilds are paused"
	}

	return prose.JoinNonEmpty(". ", node, record.Absence.AtRisk, rebuilds)
}

// withAbsence records what is at risk during a maintenance, and which storage systems are to wait for the node.
func withAbsence(o *Operation, s nodeops.State) nodeops.State {
	if s.Record.Work.Kind != nodeops.KindMaintenance {
		return s
	}

	absence := o.Disruption.Storage.Absence(o.Disruption.Request)
	s.Record.Absence = nodeops.Absence{AtRisk: prose.ShortenTo(absence.AtRisk, maxAtRisk), NeedsRebuild: absence.Failure}

	pause := &s.History.Rebuilds
	pause.Ceph = pause.Ceph || absence.HasOSD

	if absence.HasReplica {
		pause.Longhorn = cmp.Or(pause.Longhorn, s.Record.StorageNamespace)
	}

	if pause.Pending() {
		pause.Node = o.Disruption.Request.Node
	}

	return s
}

// maxAtRisk leaves space for the rest of a message.
const maxAtRisk = 400

// wantedRebuildWait returns how long storage systems are to wait for the node. Besides the duration of the maintenance,
// the node gets the time that it may need to boot. Zero means their own settings.
func wantedRebuildWait(o *Operation) time.Duration {
	record := &o.State.Record

	switch {
	case record.Work.Kind != nodeops.KindMaintenance, o.Deleting, record.Absence.NeedsRebuild != "", record.Step == nodeops.StepWorkloads:
		return 0
	case o.maintenanceWanted():
		return maintenanceDuration.of(o) + o.Settings.ReadyTimeout
	default: // Longhorn would drop the replicas of a node that is about to return.
		return o.State.History.Rebuilds.Wait
	}
}

// needsRebuild returns why storage systems must no longer wait for a node that is out of service or returning, or "".
// That lasts: with a rebuilt copy, the data would still lack the one on this node.
func needsRebuild(o *Operation) string {
	switch record := &o.State.Record; {
	case record.Absence.NeedsRebuild != "":
		return record.Absence.NeedsRebuild
	case record.Step == nodeops.StepVerify && record.Stuck:
		return "the node has not returned"
	case o.maintenanceWanted() && o.elapsed() > maintenanceDuration.of(o)+o.Settings.ReadyTimeout:
		return "the maintenance is overdue"
	default:
		return o.Disruption.Storage.Absence(o.Disruption.Request).Failure
	}
}

// updateRebuildPause returns the decision that brings the pause of rebuilds up to date, if that is due. It does not
// depend on a step, so that every end of a maintenance undoes the pause, and a failure holds no step up.
func updateRebuildPause(o *Operation) (_ Decision, due bool) {
	record := &o.State.Record
	pause := &o.State.History.Rebuilds

	if !pause.Pending() {
		return Decision{}, false
	}

	maintenance := record.Work.Kind == nodeops.KindMaintenance
	if maintenance && (record.Step == nodeops.StepOutOfService || record.Step == nodeops.StepVerify) && !o.Deleting {
		record.Absence.NeedsRebuild = needsRebuild(o)
	}

	wait := wantedRebuildWait(o)
	outdated := wait != pause.Wait || pause.Problem != "" || !maintenance

	return Decision{o.State, PauseRebuilds{wait}}, outdated && !o.Now.Before(pause.RetryAt)
}

// afterPause records what the storage systems have confirmed. After the maintenance, nothing is then left to undo.
func afterPause(d Decision) nodeops.State {
	s := d.State
	before := s.History.Rebuilds
	s.History.Rebuilds = nodeops.RebuildPause{}

	if action, _ := d.Action.(PauseRebuilds); s.Record.Work.Kind == nodeops.KindMaintenance {
		s.History.Rebuilds = nodeops.RebuildPause{Node: before.Node, Longhorn: before.Longhorn, Ceph: before.Ceph, Wait: action.Wait}
	}

	return s
}

func afterFailedPause(o *Operation, s nodeops.State, problem string) nodeops.State {
	s.History.Rebuilds.Problem = prose.ShortenTo(problem, maxAtRisk)
	s.History.Rebuilds.RetryAt = nodeops.Stamp(o.Now.Add(o.Timing.CallGrace))

	return s
}
