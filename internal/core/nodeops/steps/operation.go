// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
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

	// GrantedID is the operation ID of the Machine's lease entry, or empty.
	GrantedID string

	// Deleting is true if this Machine is being deleted, and DeletionWaits if another one needs the lease.
	Deleting, DeletionWaits bool

	// Proven is true if another node is healthy with the same change.
	Proven bool

	// ProvenInPool is true if such a node is in the same pool.
	ProvenInPool bool

	// Verdict is the rollout watch's last evaluation of the whole cluster, and Orders is what it requires of this Machine.
	Verdict rolloutwatch.Verdict
	Orders  rolloutwatch.Orders

	// RunningInputs is the Machine's running-inputs annotation.
	RunningInputs string

	Poll

	// NoRoute is true if the manager runs outside the cluster, and its computer has no route to the node.
	NoRoute bool

	// DefaultEntry is read only if ReadsDefaultEntry holds.
	DefaultEntry nodeops.DefaultEntry

	// Manifests describes the ExtraManifests of the work and of a pending sync, as the node has them now.
	Manifests nodeops.ManifestState

	StartFacts
	EtcdFacts

	// The remaining fields are filled according to the step's Reads.

	Disruption safety.Disruption
	DrainFacts
	HookFacts
	WorkloadFacts

	// Installing is true until the installer is known to have ended.
	Installing bool

	// Health holds the checks beyond Talos' own readiness and /readyz, which come from Node and Disruption.
	Health health.Checks

	// HoldsVIP is true if the node may hold a virtual IP that another node can take.
	HoldsVIP bool

	// Canary is the canary's current run.
	Canary nodeops.Canary
}

// Poll is a reading of the node, and its comparison with the desired state.
type Poll struct {
	// Unreachable is why the node could not be polled. Node and Assessment are then empty.
	Unreachable string
	Node        nodeops.Node

	// Unassessed is why the desired state could not be read. Assessment is then empty.
	Unassessed string
	Assessment nodeops.Assessment
}

// StartFacts are read only if StartsChange holds.
type StartFacts struct {
	// LastToUpgrade is true if no other control-plane node has a Kubernetes upgrade left.
	LastToUpgrade bool

	// Interruptible is true for a worker that its provider may reclaim.
	Interruptible bool

	// Stranded names the node's workloads that the pending labels and taints leave without any Node. PlacementUnknown is
	// why that could not be read.
	Stranded         []string
	PlacementUnknown string
}

// EtcdFacts are read only if VerifiesEtcdUpgrade or RecordsEtcd holds.
type EtcdFacts struct {
	// Etcd describes the member on a control-plane node, and EtcdPeers those on the others.
	Etcd      EtcdVersions
	EtcdPeers []EtcdVersions

	// EtcdWrites is whether the node's etcd has written its data in this boot.
	EtcdWrites etcd.Writes
}

// DrainFacts describe the progress of the drain.
type DrainFacts struct {
	// DrainWaitsFor describes the pods and volumes that are left, or why they could not be read.
	DrainWaitsFor string
	Uncordoned    bool

	// NodeMissing is true if the Node has been deleted. The drain then waits for the pods that are still bound to it.
	NodeMissing bool
}

// HookFacts describe the reboot hooks.
type HookFacts struct {
	// Jobs holds the Job of each hook of the record. TemplateProblem is why the hooks of the settings cannot run.
	Jobs            map[nodeops.Hook]nodeops.Job
	TemplateProblem string
}

// WorkloadFacts describe the workloads of the operation.
type WorkloadFacts struct {
	// Workloads are those that the step is about to affect. WorkloadsUnknown is true if they could not be read.
	Workloads        []nodeops.Workload
	WorkloadsUnknown bool

	// Outages are the workloads of the record that are unavailable, in any later step.
	Outages nodeops.Outages
}

// Reads returns which facts the executor must read for the running step. A config in try mode that is being taken back
// needs none, so that a health check that is slow to fail cannot delay the undo.
func (o *Operation) Reads() Reads {
	record := &o.State.Record
	reads := RulesOf(record.Step).Reads

	switch {
	case record.Step == nodeops.StepTry && o.TakesBack():
		return 0
	case record.Step == nodeops.StepTry && !o.runsCanaryDuringHold():
		return reads &^ ReadsCanary
	case record.Step == nodeops.StepPull && !record.Canary.NeedsBaseline():
		return 0
	case record.Step == nodeops.StepVerify && record.Work.Kind == nodeops.KindMaintenance:
		return reads&^ReadsOutages | ReadsStorage // another node may still fail
	case record.Step == nodeops.StepVerify && record.Work.Reboots():
		return reads &^ ReadsOutages // evicted workloads may not recover until the Node is uncordoned
	case record.Step == nodeops.StepApply && !checksWorkloads(o):
		return reads &^ ReadsWorkloads
	case record.Step == nodeops.StepRetest && !record.Canary.Wanted():
		return reads &^ ReadsCanary
	default:
		return reads
	}
}

// Needs returns the facts of the safety check that the executor must read for the given Reads.
func (o *Operation) Needs(reads Reads) (facts []safety.Fact) {
	if reads.Has(ReadsRules) {
		facts = safety.Needs(o.Disruption.ControlPlane, &o.State.Record.Work)
	}

	if reads.Has(ReadsControlPlane) && o.Disruption.ControlPlane {
		facts = append(facts, safety.FactControlPlane)
	}

	if reads.Has(ReadsStorage) {
		facts = append(facts, safety.FactStorage)
	}

	if reads.Has(ReadsManager) {
		facts = append(facts, safety.FactManager)
	}

	return facts
}

// Interrupts reports whether a call that still runs in the background must be canceled: the decision ends the
// operation, or the step that made the call has passed its deadline.
func (o *Operation) Interrupts(d Decision) bool {
	step := o.State.Record.Step
	overdue := (step == nodeops.StepInstall || step == nodeops.StepReboot) && o.elapsed() > RulesOf(step).Deadline.of(o)

	return overdue || !d.State.Running() || d.State.Record.Step == nodeops.StepRestore
}

// TimeoutOf returns how long the step of a state may wait.
//
//nolint:gocritic // It changes its own copy of o.
func (o Operation) TimeoutOf(s nodeops.State) time.Duration {
	rules := RulesOf(s.Record.Step)
	if rules.run == nil {
		return 0
	}

	o.State = s

	return max(rules.Deadline.of(&o), 0)
}

// NeedsOnlyPoll reports whether Talos' own readiness is all that the health check of some work needs.
func (o *Operation) NeedsOnlyPoll(work nodeops.Work) bool {
	return work.Light() && !o.Disruption.ControlPlane && len(work.Probes) == 0
}

// NeedsFreshStorage reports whether the decision must be made again from a live read of Longhorn: it used cached data,
// and it leaves the step or evicts pods. evictsPods is true if the drain has pods left to evict. StepDrain is exempt,
// because the steps around it check the storage.
func (o *Operation) NeedsFreshStorage(decision Decision, evictsPods bool) bool {
	step := o.State.Record.Step
	if o.Disruption.Longhorn == nil || !o.Disruption.Longhorn.Cached() || step == nodeops.StepDrain {
		return false
	}

	advances := decision.State.Record.Step != step

	return advances || (actionIs[Drain](decision.Action) && evictsPods)
}

// Disrupts reports whether the decision's action disrupts the node, so that the safety check behind it must be recent.
func (o *Operation) Disrupts(decision Decision, evictsPods bool) bool {
	switch any(decision.Action).(type) {
	case Install, Reboot, RebootAgain, PowerOff, HandOver, Rollback, Try, MoveVIP, Revert:
		return true
	case Drain:
		return evictsPods && o.State.Record.Step == nodeops.StepStopStorage // evicting Longhorn's pods takes replicas offline
	default:
		return false
	}
}

// whyUnknown returns why the node or its desired state could not be read, or "" if both are known.
func (o *Operation) whyUnknown() string { return cmp.Or(o.Unreachable, o.Unassessed) }

// whyUnsafe returns why the node must not be disrupted now, or "" if that is safe.
func (o *Operation) whyUnsafe() string {
	if o.Node.GoingDown {
		return "the node is installing, rebooting or shutting down"
	}

	if o.ReadsDefaultEntry() && o.State.Record.Work.Reboots() {
		return "the node's default boot entry could not be read"
	}

	// Disruption.Work is nil for a change that interrupts nothing on a worker. Such a change has no safety preconditions.
	if o.Disruption.Work == nil {
		return o.whyUnknown()
	}

	blocker := o.Disruption.Check()

	return cmp.Or(o.whyUnknown(), blocker.Message, blocker.Reason)
}

func (o *Operation) elapsed() time.Duration { return o.Now.Sub(o.State.Record.Since) }

// superseded reports whether the user has changed the desired state since the running work started.
func (o *Operation) superseded() bool {
	return o.Assessment.Supersedes(o.State.Record.Work.Kind, o.State.Record.Work.Goal)
}

func (o *Operation) wait(format string, args ...any) Decision {
	return storeOnly(o.State.WithMessage(format, args...))
}
