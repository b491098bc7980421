// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"time"

	"github.com/maesh-dev/ichor/internal/storage"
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
	Assessment  Assessment

	// The remaining fields are read only for the steps that use them.

	// Disruption is read in all steps of work that reboots, and before try mode.
	Disruption Disruption

	// Undrained describes the pods and volumes that StepDrain or StepStopStorage waits for.
	Undrained  string
	Uncordoned bool

	// Installing is true in StepInstall until the installer is known to have ended.
	Installing bool

	// Unhealthy is what is wrong with the node in StepTry and StepVerify. Unverifiable is set if its health could not be read.
	Unhealthy, Unverifiable string

	// EtcdStorage is the storage version of a control-plane node's etcd, or empty if it is unknown.
	EtcdStorage string
}

// Decision is the next step of an operation.
type Decision struct {
	// State is to be stored on the Machine.
	State State

	// Action is nil if there is nothing else to do.
	Action Action
}

func store(state State) Decision { return Decision{State: state} }

var steps = map[Step]func(*Operation) Decision{
	StepPull: (*Operation).pull, StepPrepare: (*Operation).prepare, StepEvict: (*Operation).evict,
	StepDrain: (*Operation).drain, StepStopStorage: (*Operation).drain, StepInstall: (*Operation).install,
	StepRecheck: (*Operation).recheck, StepReboot: (*Operation).reboot, StepApply: (*Operation).apply, StepTry: (*Operation).try,
	StepVerify: (*Operation).verify, StepRollback: (*Operation).rollback, StepRestore: (*Operation).restore, StepHeal: (*Operation).heal,
}

// Next decides the next step for one Machine.
func Next(o Operation) Decision {
	step, known := steps[o.State.Record.Step]

	switch {
	case !o.State.Running():
		return store(o.idle())
	case o.Deleting && o.State.Record.Step != StepRestore:
		// Uncordon, because Longhorn cannot evict replicas from a drained node.
		return store(o.State.undo(o.Now))
	case !known:
		return o.stuck("this release of Ichor does not know the step; restore the release that started the operation")
	case o.cancelable() && o.canceled():
		return store(o.State.undo(o.Now))
	default:
		return step(&o)
	}
}

// idle keeps the failure current, and starts or declines a granted operation.
func (o *Operation) idle() State {
	s, work := o.State, o.Assessment.Work

	if o.Assessment.Supersedes(s.Failure.Kind, s.Failure.Goal) {
		s.Failure = Failure{}
	}

	if goal := s.History.Upgraded; goal != "" && goal == o.Assessment.Goals[KindUpgrade] && o.Assessment.Outdated() {
		s.History.Upgraded = ""
		s.Failure = Failure{KindUpgrade, goal, "the node was upgraded to " + o.Assessment.Target.String() + " but now runs " + o.Node.String()}
	}

	if o.Granted == "" || o.Granted == s.History.Last {
		return s
	}

	if o.Deleting || o.Granted != OperationID(work, s.History) || s.Failure.Kind == work.Kind {
		s.History.Last = o.Granted

		return s
	}

	return o.start(s, work)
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

	if work.Installer != "" && !o.armed() || len(work.Images) > 0 {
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

// cancelable reports whether the node has not been rebooted or reconfigured yet.
func (o *Operation) cancelable() bool {
	switch o.State.Record.Step {
	case StepPull, StepPrepare, StepEvict, StepDrain, StepStopStorage:
		return true
	case StepRecheck:
		return !o.rebooted()
	case StepApply:
		return o.Unreachable == "" && !o.applied()
	default:
		return false
	}
}

func (o *Operation) canceled() bool {
	record := &o.State.Record

	return o.Granted != record.ID || o.Settings.Hold.Blocks() || o.Unreachable == "" && o.Assessment.Work.Key != record.Work.Key
}

func (o *Operation) elapsed() time.Duration { return o.Now.Sub(o.State.Record.Since) }

func (o *Operation) rebooted() bool {
	return o.Unreachable == "" && o.Node.BootID != o.State.Record.Before.BootID
}

func (o *Operation) armed() bool {
	return o.State.History.Armed != nil && o.State.History.Armed.BootID == o.Node.BootID
}

func (o *Operation) superseded() bool {
	return o.Assessment.Supersedes(o.State.Record.Work.Kind, o.State.Record.Work.Goal)
}

func (o *Operation) wait(format string, args ...any) Decision {
	return store(o.State.Waiting(format, args...))
}

// stuck keeps the lease and stops the rollout until the step succeeds.
func (o *Operation) stuck(format string, args ...any) Decision {
	d := o.wait(format, args...)
	d.State.Record.Stuck = true

	return d
}

func (o *Operation) postpone(format string, args ...any) Decision {
	return store(o.State.Postpone(o.Now, o.Timing.Backoff, format, args...))
}

func (o *Operation) pull() Decision {
	return Decision{o.State.At(afterPull(o.State.Record.Work), o.Now), Pull{}}
}

func (o *Operation) restore() Decision {
	if o.State.Record.Storage == nil || o.Deleting {
		return Decision{o.State.end(), Restore{}}
	}

	return Decision{o.State.At(StepHeal, o.Now), Restore{}}
}

func (o *Operation) heal() Decision {
	if o.Disruption.Storage == nil || o.State.Record.Storage == nil {
		return store(o.State.end())
	}

	switch verdict := o.Disruption.Storage.Healed(o.Disruption.Request.Node, *o.State.Record.Storage); {
	case verdict.OK():
		return store(o.State.end())
	case verdict.Has(storage.ReasonDiskChanged):
		return store(o.State.failed("%s", verdict.Message()).end())
	case o.elapsed() > o.Timing.Backoff && verdict.Has(storage.ReasonStorageNotReady) && o.Assessment.Work.Pending(),
		o.elapsed() > o.Settings.ReadyTimeout && o.DeletionWaits:
		// Healing may depend on that work or that deletion. Each has to pass its own storage verdict.
		o.State.Record.Verified = false

		return store(o.State.failed("storage did not recover after the reboot: %s", verdict.Message()).end())
	default:
		return o.wait("waiting for storage to recover: %s", verdict.Message())
	}
}
