// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"
	"time"
)

// Operation is everything that Next decides from.
type Operation struct {
	Now      time.Time
	Timing   Timing
	Settings Settings
	State    State

	// Granted is the operation ID of the Machine's lease entry, or empty.
	Granted string

	// Deleting is true if this Machine is being deleted, and DeletionWaits if another one needs the lease.
	Deleting, DeletionWaits bool

	// Proven is true if another node is healthy with the same change.
	Proven bool

	// Unreachable is why the node could not be probed. Node and Assessment are then empty.
	Unreachable string
	Node        Node

	// Unassessed is why the desired state could not be read. Assessment is then empty.
	Unassessed string
	Assessment Assessment

	// The remaining fields are filled according to the step's Reads.

	Disruption Disruption

	// EtcdStorage is the storage version of a control-plane node's etcd, or empty if it is unknown.
	EtcdStorage string

	// Undrained describes the pods and volumes that the drain waits for.
	Undrained  string
	Uncordoned bool

	// Installing is true until the installer is known to have ended.
	Installing bool

	// Health holds the checks beyond Talos' own readiness and /readyz, which come from Node and Disruption.
	Health Health

	// HoldsVIP is true if the node may hold a virtual IP that another node can take.
	HoldsVIP bool
}

// Decision is the next step of an operation.
type Decision struct {
	// State is to be stored on the Machine. See Action for when.
	State State

	// Action is nil if there is nothing else to do.
	Action Action
}

func store(state State) Decision { return Decision{State: state} }

// RulesOf returns the rules of a step, or the zero value for an unknown one.
func RulesOf(step Step) Rules {
	if i := slices.IndexFunc(Steps, func(rules Rules) bool { return rules.Step == step }); i >= 0 {
		return Steps[i]
	}

	return Rules{}
}

// Next decides the next step for one Machine.
func Next(o Operation) Decision {
	rules := RulesOf(o.State.Record.Step)

	switch {
	case !o.State.Running():
		return o.idle()
	case o.State.Abort:
		return store(o.abort())
	case o.Deleting && rules.Step != StepRestore:
		return store(o.State.abandon(o.Now)) // Longhorn cannot evict replicas from a drained node
	case rules.run == nil:
		return store(o.State.stuck("this release of Ichor does not know the step; restore the release that started the operation"))
	case rules.Cancelable && o.canceled():
		return store(o.State.abandon(o.Now))
	default:
		return o.enforceDeadline(rules.run(&o))
	}
}

// enforceDeadline replaces a decision to keep waiting with the consequence of the step's deadline, once that has passed.
func (o *Operation) enforceDeadline(d Decision) Decision {
	before, after := &o.State.Record, &d.State.Record
	if after.Step != before.Step || !after.Since.Equal(before.Since) {
		return d
	}

	rules := RulesOf(after.Step)
	waitingSince := cmp.Or(after.Progress.Time, after.Since)

	if o.Now.Sub(waitingSince) <= rules.Deadline.of(o) || o.finishing(d) {
		after.Stuck = false

		return d
	}

	o.State = d.State

	overdue := rules.Overdue.apply(o, after.Message)

	switch overdue.Record.Step {
	case after.Step:
		return Decision{overdue, d.Action}
	case StepRollback:
		return Decision{overdue, Rollback{}}
	default:
		return store(overdue)
	}
}

// finishing reports whether a node is healthy and only has to stay so. It gets one more period for that, except in try mode.
func (o *Operation) finishing(d Decision) bool {
	record := &d.State.Record
	if record.Step == StepTry || record.Healthy.Since.IsZero() {
		return false
	}

	return record.Healthy.Since.Sub(record.Since) <= RulesOf(record.Step).Deadline.of(o)
}

// idle keeps the failure current, and starts or declines a granted operation.
func (o *Operation) idle() Decision {
	s, work := o.State, o.Assessment.Work
	s.Abort = false

	if o.Assessment.Supersedes(s.Failure.Kind, s.Failure.Goal) {
		s.Failure = Failure{}
	}

	if o.rolledBackLater() {
		s.Failure = Failure{KindUpgrade, s.History.Upgraded, "the node was upgraded to " + o.Assessment.Target.String() + " but now runs " + o.Node.String()}
		s.History.Upgraded = ""
	}

	if o.Granted == "" || o.Granted == s.History.Last {
		return store(s)
	}

	grantedForOtherWork := o.Granted != OperationID(work, s.History)
	if o.Deleting || grantedForOtherWork || s.Failure.Kind == work.Kind {
		s.History.Last = o.Granted

		return store(s)
	}

	o.State = o.start(s, work)

	// StepApply would read nothing for such a change, and skipping it saves a write on every node of a large fleet.
	if o.State.Record.Step == StepApply && o.NeedsOnlyProbe(work) {
		return o.enforceDeadline(o.apply())
	}

	return store(o.State)
}

// NeedsOnlyProbe reports whether Talos' own readiness is all that the health check of some work needs.
func (o *Operation) NeedsOnlyProbe(work Work) bool { return work.Light && !o.Disruption.ControlPlane }

func (o *Operation) rolledBackLater() bool {
	goal := o.State.History.Upgraded

	return goal != "" && goal == o.Assessment.Goals[KindUpgrade] && o.Assessment.Outdated()
}

func (o *Operation) start(s State, work Work) State {
	s.Record = Record{ID: o.Granted, Work: work, Before: Before{System: o.Node.System, BootID: o.Node.BootID, Ready: o.Node.NotReady == ""}}
	s.History.Postponed = nil

	if !o.armed() {
		s.History.Armed = nil
	}

	if work.Kind == KindUpgrade {
		s.History.Upgraded = ""
	}

	needsInstaller := work.Installer != "" && !o.armed()
	if needsInstaller || len(work.Images) > 0 {
		return s.At(StepPull, o.Now)
	}

	return s.At(afterPull(work), o.Now)
}

func afterPull(work Work) Step {
	if work.Reboot {
		return StepPrepare
	}

	return StepApply
}

func (o *Operation) pull() Decision { return Decision{o.State, Pull{}} }

// canceled reports whether the work is no longer wanted or allowed, and has not happened by other means.
func (o *Operation) canceled() bool {
	record := &o.State.Record

	switch {
	case record.Step == StepRecheck && o.rebooted(), !record.Work.Reboot && o.applied():
		return false
	case o.Granted != record.ID, o.Settings.Hold.Blocks():
		return true
	default:
		return o.unknown() == "" && o.Assessment.Work.Key != record.Work.Key
	}
}

// restoreGrace is how long step Restore runs before an abort skips it.
const restoreGrace = 30 * time.Second

// abort ends the operation at the user's request, and stops the rollout so that it does not start again. It still takes back a
// tried config and the cordon, unless that is the step that hangs.
func (o *Operation) abort() State {
	s := o.State.failed("the operation was aborted at step %s", o.State.Record.Step)
	s.Abort, s.Record.Verified = false, false

	switch s.Record.Step {
	case StepTry:
		return s.At(StepUndo, o.Now)
	case StepRestore:
		if o.elapsed() < restoreGrace {
			s.Record.Storage = nil

			return s
		}

		return s.end()
	case StepHeal:
		return s.end()
	case StepInstall:
		return s.installed(o.Now, false).abandon(o.Now) // the installer may still arm the next boot
	default:
		return s.abandon(o.Now)
	}
}

// unknown is why the node or its desired state could not be read.
func (o *Operation) unknown() string { return cmp.Or(o.Unreachable, o.Unassessed) }

// unsafe is what speaks against disrupting the node now.
func (o *Operation) unsafe() string {
	if o.Node.GoingDown {
		return "the node is installing, rebooting or shutting down"
	}

	return cmp.Or(o.unknown(), o.Disruption.Check().Message)
}

func (o *Operation) elapsed() time.Duration { return o.Now.Sub(o.State.Record.Since) }

func (o *Operation) superseded() bool {
	return o.Assessment.Supersedes(o.State.Record.Work.Kind, o.State.Record.Work.Goal)
}

func (o *Operation) wait(format string, args ...any) Decision {
	return store(o.State.waiting(format, args...))
}

func (o *Operation) postpone(format string, args ...any) State {
	return o.State.postpone(o.Now, o.Timing.Backoff, format, args...)
}
