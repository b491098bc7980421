// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
)

// Operation is everything that Next decides from.
type Operation struct {
	Now      time.Time
	Timing   nodeops.Timing
	Settings nodeops.Settings

	// ExternalManager is true if the manager does not depend on the cluster, so that no change can have stopped it.
	ExternalManager bool
	State           nodeops.State

	// Granted is the operation ID of the Machine's lease entry, or empty.
	Granted string

	// Deleting is true if this Machine is being deleted, and DeletionWaits if another one needs the lease.
	Deleting, DeletionWaits bool

	// Proven is true if another node is healthy with the same change.
	Proven bool

	// ProvenInPool is true if such a node is in the same pool.
	ProvenInPool bool

	// LastToUpgrade is true if no other control-plane node has a Kubernetes upgrade left. It is set only if StartsChange holds.
	LastToUpgrade bool

	// Verdict is the last result of Watch, and Orders its part for this Machine.
	Verdict rolloutwatch.Verdict
	Orders  rolloutwatch.Orders

	// RunningInputs is the Machine's running-inputs annotation.
	RunningInputs string

	// Unreachable is why the node could not be polled. Node and Assessment are then empty.
	Unreachable string
	Node        nodeops.Node

	// NoRoute is true if the manager runs outside the cluster, and its computer has no route to the node.
	NoRoute bool

	// Unassessed is why the desired state could not be read. Assessment is then empty.
	Unassessed string
	Assessment nodeops.Assessment

	// Interruptible is true for a worker that its provider may reclaim. Stranded names the node's workloads that the pending labels and
	// taints leave without any Node, and PlacementUnknown is why that could not be read. All are set only if StartsChange holds.
	Interruptible    bool
	Stranded         []string
	PlacementUnknown string

	// The remaining fields are filled according to the step's Reads.

	Disruption safety.Disruption

	// Etcd describes the member on a control-plane node, and EtcdPeers those on the others.
	Etcd      EtcdVersions
	EtcdPeers []EtcdVersions

	// EtcdWrites is whether the node's etcd has written its data in this boot. All three are read only if VerifiesEtcdUpgrade holds.
	EtcdWrites etcd.Writes

	// DefaultEntry is read only if ReadsDefaultEntry holds.
	DefaultEntry nodeops.DefaultEntry

	// Undrained describes the pods and volumes that the drain waits for.
	Undrained  string
	Uncordoned bool

	// Installing is true until the installer is known to have ended.
	Installing bool

	// Health holds the checks beyond Talos' own readiness and /readyz, which come from Node and Disruption.
	Health health.Checks

	// HoldsVIP is true if the node may hold a virtual IP that another node can take.
	HoldsVIP bool

	// Jobs holds the Job of each hook of the record. TemplateProblem is why the hooks of the settings cannot run.
	Jobs            map[nodeops.Hook]nodeops.Job
	TemplateProblem string

	// Canary is the canary's current run.
	Canary nodeops.Canary

	// Workloads are those that the step is about to affect. Outages are those of the record that are unavailable, in any later step.
	Workloads []nodeops.Workload
	Outages   nodeops.Outages

	// WorkloadsUnknown is true if Workloads could not be read.
	WorkloadsUnknown bool

	// Manifests describes the ExtraManifests of the work and of a pending sync, as the node has them now.
	Manifests nodeops.ManifestState
}

// Decision is the next step of an operation.
type Decision struct {
	// State is to be stored on the Machine. See Action for when.
	State nodeops.State

	// Action is nil if there is nothing else to do.
	Action Action
}

func store(state nodeops.State) Decision { return Decision{State: state} }

// RulesOf returns the rules of a step, or the zero value for an unknown one.
func RulesOf(step nodeops.Step) Rules {
	if i := slices.IndexFunc(All, func(rules Rules) bool { return rules.Step == step }); i >= 0 {
		return All[i]
	}

	return Rules{}
}

// Reads returns what the running step has to read now. Undoing a change waits for no health check, which may be slow to fail.
func (o *Operation) Reads() Reads {
	record := &o.State.Record
	reads := RulesOf(record.Step).Reads

	switch {
	case record.Step == nodeops.StepTry && o.TakesBack():
		return 0
	case record.Step == nodeops.StepRevert && !record.Work.Reboots():
		return reads &^ ReadsStorage
	case record.Step == nodeops.StepVerify && record.Work.Reboots():
		return reads &^ ReadsOutages // they may need the node back in service
	case record.Step == nodeops.StepApply && !checksWorkloads(o):
		return reads &^ ReadsWorkloads
	case record.Step == nodeops.StepRetest && !record.Canary.Wanted():
		return reads &^ ReadsCanary
	default:
		return reads
	}
}

// Interrupts reports whether a call that still runs in the background must be canceled: the decision ends the operation, or the step
// that made the call has passed its deadline.
func (o *Operation) Interrupts(d Decision) bool {
	step := o.State.Record.Step
	overdue := (step == nodeops.StepInstall || step == nodeops.StepReboot) && o.elapsed() > RulesOf(step).Deadline.of(o)

	return overdue || !d.State.Running() || d.State.Record.Step == nodeops.StepRestore
}

// Next decides the next step for one Machine.
func Next(o Operation) Decision {
	previous := o.State.Record

	o.State.History.Replaced = currentReplaced(&o)

	o.State = withPendingSync(&o)
	if syncDue(&o) {
		return attemptSync(&o, o.State)
	}

	d := decide(&o)
	d.State = completeIfEnded(&o, &previous, d.State)

	return d
}

// completeIfEnded completes the state if it ends an operation. Work that must not be reversed passes a stopped rollout, so only a growing delay
// keeps it from looping if it has no effect.
func completeIfEnded(o *Operation, previous *nodeops.Record, s nodeops.State) nodeops.State {
	s.History.Repull = s.History.Repull || s.Failure.PulledImages()

	if previous.ID == "" || s.Running() {
		return s
	}

	work := previous.Work
	s = s.WatchedFrom(o.Now, work)

	if s.History.Warning != "" {
		s.History.Warned = nodeops.Stamp(o.Now)
	}

	// A live revert passes the gates anyway, and must not open them for a later stage with a reboot.
	reachedNode := previous.Trial != nil && s.History.Applied == work.ConfigHash
	if reachedNode && (!work.Reverts() || work.Reboots()) {
		s.History.Changed = nodeops.Stamp(o.Now)
	}

	// If only a later stage was reverted, the node runs the config of the stage before it, which is no drift.
	if before := previous.Before.ConfigHash; reachedNode && before != previous.Trial.Previous && before == nodeops.Hash(o.Node.Active) {
		s.History.Applied = before
	}

	ineffective := nodeops.Hash(o.Node.Active) != work.ConfigHash && s.History.Postponed == nil
	if previous.Final() && ineffective {
		s = s.WithRetry(work)
		s.History.Postponed = postponement(work, o.Now.Add(s.History.Retries.Delay(o.Timing.Grace)), "the node does not run the previous config")
	}

	return s
}

func decide(o *Operation) Decision {
	rules := RulesOf(o.State.Record.Step)

	switch {
	case !o.State.Running():
		return decideWhileIdle(o)
	case o.State.Abort:
		return store(abort(o))
	case o.Deleting && rules.Step != nodeops.StepRestore && rules.Step != nodeops.StepAfterHook:
		return store(o.abandon(o.State)) // Longhorn cannot evict replicas from a drained node
	case rules.run == nil:
		return store(o.State.Stuck("this release of Ichor does not know the step; restore the release that started the operation"))
	case rules.Cancelable && isCanceled(o):
		return store(o.abandon(o.State))
	case managerIsOffline(o):
		return waitForNetwork(o)
	case mustGoBack(o):
		return store(goBack(o, o.State))
	case mustDeferCleanup(o):
		return store(deferCleanup(o))
	default:
		return restoreDefaultFirst(o, rebootIfRequested(o, enforceDeadline(o, rules.run(o))))
	}
}

// managerIsOffline reports whether the manager's own network explains why the node is unreachable.
func managerIsOffline(o *Operation) bool {
	return o.Unreachable != "" && (o.NoRoute || o.Verdict.Offline)
}

// waitForNetwork enforces no deadline, and forgets any harm that the start of the outage explains.
func waitForNetwork(o *Operation) Decision {
	if o.State.Record.Harm.Severity < health.Restarting {
		o.State.Record.Harm = nodeops.Harm{}
	}

	o.State.Record.Healthy, o.State.Record.ProbeFailed = nodeops.Healthy{}, time.Time{}

	return o.wait("the manager reaches no node; check the network of its computer")
}

// enforceDeadline replaces a decision to keep waiting with the consequence of the step's deadline, once that has passed.
func enforceDeadline(o *Operation, d Decision) Decision {
	before, after := &o.State.Record, &d.State.Record
	if after.Step != before.Step || !after.Since.Equal(before.Since) {
		return d
	}

	rules := RulesOf(after.Step)
	waitingSince := cmp.Or(after.Progress.Time, after.Since)

	if o.Now.Sub(waitingSince) <= rules.Deadline.of(o) || onlyNeedsToStayHealthy(o, d) {
		after.Stuck = false

		return d
	}

	o.State = d.State

	overdue := rules.Overdue.apply(o, after.Message)

	switch overdue.Record.Step {
	case after.Step:
		return Decision{overdue, d.Action}
	case nodeops.StepRollback:
		return Decision{overdue, Rollback{}}
	default:
		return store(overdue)
	}
}

// TimeoutOf returns how long the step of a state may wait.
func (o Operation) TimeoutOf(s nodeops.State) time.Duration {
	rules := RulesOf(s.Record.Step)
	if o.State = s; rules.run == nil {
		return 0
	}

	return max(rules.Deadline.of(&o), 0)
}

// onlyNeedsToStayHealthy reports whether a node is healthy and only has to stay so. It gets one more period for that, except in try mode.
func onlyNeedsToStayHealthy(o *Operation, d Decision) bool {
	record := &d.State.Record
	if record.Step == nodeops.StepTry || record.Healthy.Since.IsZero() {
		return false
	}

	return record.Healthy.Since.Sub(record.Since) <= RulesOf(record.Step).Deadline.of(o)
}

// refreshedState returns the state of an idle Machine, with its failure and its trial brought up to date.
func refreshedState(o *Operation) nodeops.State {
	s := o.State
	s.Abort = false

	overruled := s.Failure.Rollout != "" && o.Verdict.Insisted
	if overruled || o.Assessment.Supersedes(s.Failure.Kind, s.Failure.Goal) {
		s.Failure = nodeops.Failure{}
	}

	if rolledBackLater(o) {
		message := "the node was upgraded to " + o.Assessment.Target.String() + " but now runs " + o.Node.String()
		s.Failure = nodeops.Failure{Kind: nodeops.KindUpgrade, Goal: s.History.Upgraded, Message: message}
		s.History.Upgraded = ""
	}

	if o.Node.BootID != "" && !o.upgradeInstalled() {
		s.History.InstalledUpgrade = nil
	}

	s = withCurrentWarnings(o, withCurrentInvestigation(o, withCarriedTrial(o, s)))

	if o.Assessment.TakenBack {
		s = withTrialTakenBack(o, s)
	}

	return s
}

// decideWhileIdle decides for a Machine on which no operation runs.
func decideWhileIdle(o *Operation) Decision {
	// The assessment is for the later trial, so nothing else is decided from it.
	if trial, failed := o.Verdict.FailedEarlier(&o.State.History.Trial); failed && o.Orders.TakeBack {
		o.State.History.Trial = trial

		return store(o.State)
	}

	s := refreshedState(o)

	if o.Granted == "" || o.Granted == s.History.Last {
		return store(resumeCleanup(o, s))
	}

	return takeGrant(o, s)
}

// takeGrant starts or declines a granted operation.
func takeGrant(o *Operation, s nodeops.State) Decision {
	work := o.Assessment.Work

	// The scheduler decides whether work is urgent, and the ID of its grant tells.
	work.SetUrgent(o.Granted != nodeops.OperationID(work, s.History))

	finalRevert := work.Reverts() && (work.Urgent() || o.Verdict.Repairing)
	if finalRevert && s.Failure.Kind == nodeops.KindConfig {
		s.Failure = nodeops.Failure{}
	}

	grantedForOtherWork := o.Granted != nodeops.OperationID(work, s.History)
	stopped := s.Failure.Kind == work.Kind && !work.TakesBack()

	if o.Deleting || grantedForOtherWork || stopped {
		s = refreshedState(o)
		s.History.Last = o.Granted

		return store(s)
	}

	o.State = startOperation(o, s, work)
	o.State = checkPlacement(o)

	// StepApply would read nothing for such a change, and skipping it saves a write on every node of a large fleet.
	checksWorkloads := checksWorkloads(o) && (!o.Proven || o.isSecondAttempt())
	if o.State.Record.Step == nodeops.StepApply && o.NeedsOnlyPoll(o.State.Record.Work) && !checksWorkloads {
		o.Disruption.Work = &o.State.Record.Work

		return enforceDeadline(o, applyStep(o))
	}

	return store(o.State)
}

// NeedsOnlyPoll reports whether Talos' own readiness is all that the health check of some work needs.
func (o *Operation) NeedsOnlyPoll(work nodeops.Work) bool {
	return work.Light() && !o.Disruption.ControlPlane && len(work.Probes) == 0
}

func rolledBackLater(o *Operation) bool {
	goal := o.State.History.Upgraded

	return goal != "" && goal == o.Assessment.Goals[nodeops.KindUpgrade] && o.Assessment.Outdated()
}

func startOperation(o *Operation, s nodeops.State, work nodeops.Work) nodeops.State {
	provenHarmless := work.Light() && o.Proven
	if work.Urgent() || provenHarmless || o.Verdict.Insisted {
		work.Probes = nil
	}

	// A pull from every node could exhaust a registry's rate limit.
	if o.Proven {
		work.Probes = slices.DeleteFunc(slices.Clone(work.Probes), func(name string) bool { return name == health.ProbeImagePull })
	}

	s.Record = nodeops.Record{
		ID: o.Granted, Work: work, Trial: trialOf(o, work),
		Before: nodeops.Before{System: o.Node.System, BootID: o.Node.BootID, Ready: o.Node.NotReady == ""},
	}
	s.History.Postponed = nil
	s.History.Warning, s.History.Warned = "", time.Time{}

	if needsCanary(o, &work) {
		s.Record.Canary.Started = nodeops.Stamp(o.Now)
	}

	if work.Kind == nodeops.KindUpgrade {
		s.History.Upgraded = ""
	}

	if work.Urgent() {
		return s.At(nodeops.StepRevert, o.Now)
	}

	if work.Installer != "" || len(work.Images) > 0 {
		return s.At(nodeops.StepPull, o.Now)
	}

	return s.At(stepAfterPull(o, &s.Record), o.Now)
}

func stepAfterPull(o *Operation, record *nodeops.Record) nodeops.Step {
	if record.Canary.Wanted() {
		return nodeops.StepCanaryBefore
	}

	return stepAfterCanary(o, record.Work)
}

func stepAfterCanary(o *Operation, work nodeops.Work) nodeops.Step {
	switch {
	case !work.Reboots():
		return nodeops.StepApply
	case o.Settings.HasHooks():
		return nodeops.StepBeforeHook
	default:
		return nodeops.StepPrepare
	}
}

func pullStep(o *Operation) Decision { return Decision{o.State, Pull{Afresh: o.State.History.Repull}} }

// isCanceled reports whether the work is no longer wanted or allowed, and has not happened by other means.
func isCanceled(o *Operation) bool {
	record := &o.State.Record

	switch {
	case record.Step == nodeops.StepRecheck && o.rebooted(), !record.Work.Reboots() && o.keepsNewConfig():
		return false
	case o.Granted != record.ID, o.Settings.Hold.Blocks():
		return true
	case record.Work.Urgent():
	case o.Orders.Urgent, record.Trial != nil && o.Verdict.FailedRollouts[record.Trial.Rollout]:
		return true
	}

	return o.whyUnknown() == "" && o.Assessment.Work.Key != record.Work.Key
}

// whyUnknown is why the node or its desired state could not be read.
func (o *Operation) whyUnknown() string { return cmp.Or(o.Unreachable, o.Unassessed) }

// whyUnsafe is what speaks against disrupting the node now.
func (o *Operation) whyUnsafe() string {
	if o.Node.GoingDown {
		return "the node is installing, rebooting or shutting down"
	}

	if o.ReadsDefaultEntry() && o.State.Record.Work.Reboots() {
		return "its default boot entry could not be read"
	}

	// No Disruption is read for a light change on a worker, which endangers nothing.
	if o.Disruption.Work == nil {
		return o.whyUnknown()
	}

	return cmp.Or(o.whyUnknown(), o.Disruption.Check().Message)
}

func (o *Operation) elapsed() time.Duration { return o.Now.Sub(o.State.Record.Since) }

func (o *Operation) superseded() bool {
	return o.Assessment.Supersedes(o.State.Record.Work.Kind, o.State.Record.Work.Goal)
}

func (o *Operation) wait(format string, args ...any) Decision {
	return store(o.State.WithMessage(format, args...))
}

// NeedsFreshStorage reports whether a decision relies on a cached storage state for more than waiting. evictsPods is true if the drain
// has pods left to evict. Draining the workloads needs no verdict, because the step before and the step after it have one.
func (o *Operation) NeedsFreshStorage(decision Decision, evictsPods bool) bool {
	step := o.State.Record.Step
	if o.Disruption.Longhorn == nil || !o.Disruption.Longhorn.Cached() || step == nodeops.StepDrain {
		return false
	}

	return decision.State.Record.Step != step || actionIs[Drain](decision.Action) && evictsPods
}
