// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/probes"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// shortestInterval is the delay between the first polls of a step.
const shortestInterval = 250 * time.Millisecond

// Executor reconciles the Machines of all Clusters.
type Executor struct {
	manager   *scope.Manager
	inputs    *inputs.Reader
	tasks     *scope.Tasks
	baselines probes.Baselines

	// pulledAhead holds, by Machine, the key of the last work whose images were pulled before its turn.
	pulledAhead sync.Map
}

// New returns an Executor. It renders configs from the inputs, and runs pulls, installs and reboots as tasks.
func New(manager *scope.Manager, inputs *inputs.Reader, tasks *scope.Tasks) *Executor {
	return &Executor{manager: manager, inputs: inputs, tasks: tasks}
}

// Reconcile observes one Machine, decides its next step, and acts. Light work may take two steps in one call.
func (e *Executor) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	// A background task writes to the Machine as it ends. So check for a task first, or the Machine could be read from
	// before that write.
	cancelTask := e.tasks.Running(req.NamespacedName)

	s, stored, err := e.read(ctx, req.NamespacedName)
	if apierrors.IsNotFound(err) {
		e.baselines.Forget(req.NamespacedName)
		e.pulledAhead.Delete(req.NamespacedName)
	}

	if err != nil || s == nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if s.Paused() && cancelTask == nil {
		if err := allowMove(ctx, s.Client, stored.machine); err != nil {
			return ctrl.Result{}, err
		}
	}

	// Connection is nil until the scheduler has run.
	if s.Connection == nil || s.Paused() || power.Suspends(s.TCP) {
		return ctrl.Result{RequeueAfter: s.PollInterval}, nil
	}

	// Nothing interrupts the node's connections during light work, so the calls of this reconcile can share one.
	if stored.hasLightWork(s.Memory) {
		nodes, stop := s.Talos.Sharing()
		defer stop()

		s.Connection = new(*s.Connection) // a copy, because other reconciles share it
		s.Talos = nodes
	}

	observer := observer{scope: s, inputs: e.inputs, baselines: &e.baselines, stored: stored, hasTask: cancelTask != nil}

	seen, err := observer.observe(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}

	decision, err := observer.decide(ctx, seen)
	if err != nil {
		return ctrl.Result{}, err
	}

	result := ctrl.Result{RequeueAfter: nextPoll(s.Manager, &seen.facts, seen.poll.result.Ready)}

	switch {
	case annotations.HasPaused(stored.machine), stored.isDamaged():
		return result, nil
	case cancelTask == nil: // no background task is running
		e.pullAhead(ctx, s, req.NamespacedName, &seen.facts)

		actor := &actor{scope: s, inputs: e.inputs, tasks: e.tasks, store: &stateStore{stored, s}, observed: seen}

		return retry.OnConflict(result, client.IgnoreNotFound(actor.execute(ctx, &decision)))
	case seen.facts.Interrupts(decision): // a task is running, but is no longer wanted
		cancelTask()
	}

	return result, nil
}

// read returns the scope of a Machine's Cluster, and the Machine's stored operation, which it reads live unless the
// cache is safe to use. The scope is nil if node operations do not apply to the Machine.
func (e *Executor) read(ctx context.Context, key client.ObjectKey) (*scope.Scope, *storedOperation, error) {
	machine := &clusterv1.Machine{}
	if err := e.manager.Client.Get(ctx, key, machine); err != nil || !nodeops.Covers(machine) {
		return nil, nil, err
	}

	s, err := e.manager.ScopeOf(ctx, e.manager.Client, client.ObjectKey{Namespace: key.Namespace, Name: machine.Spec.ClusterName})
	if err != nil || s == nil || s.Deleting() {
		return nil, nil, err
	}

	stored, err := readOperation(ctx, s.Client, s.Cluster, machine)
	if err != nil || stored.mayBeCached() {
		return s, stored, err
	}

	live := &clusterv1.Machine{}
	if err := s.APIReader.Get(ctx, key, live); err != nil {
		return nil, nil, err
	}

	stored, err = readOperation(ctx, s.APIReader, s.Cluster, live)

	return s, stored, err
}

// storedOperation is what the management cluster holds about the operation of one Machine.
type storedOperation struct {
	machine *clusterv1.Machine
	state   nodeops.State
	lease   *disruption.Lease

	// grantedID is the ID of the operation that the Machine's lease entry is for, or empty.
	grantedID string
}

// readOperation reads the Cluster's lease, and combines it with the operation state in the Machine's annotations.
func readOperation(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, machine *clusterv1.Machine) (*storedOperation, error) {
	lease, err := disruption.Read(ctx, reader, cluster)
	if err != nil {
		return nil, err
	}

	granted := lease.Entries[machine.Name].Operation
	if granted == disruption.Deletion || granted == disruption.Defragmentation { // other controllers use these entries
		granted = ""
	}

	state, _ := nodeops.StateOf(machine) // the scheduler reports an unreadable state

	return &storedOperation{machine: machine, state: state, lease: lease, grantedID: granted}, nil
}

// idle reports whether no operation runs or is granted.
func (o *storedOperation) idle() bool {
	return !o.state.Running() && (o.grantedID == "" || o.grantedID == o.state.History.LastOperation)
}

// isDamaged reports whether a part of the operation is unreadable. The node is then only polled.
func (o *storedOperation) isDamaged() bool {
	return len(o.state.Unreadable) > 0 || o.grantedID == disruption.Unreadable
}

// mayBeCached reports whether it is safe to act on a Machine and a lease from the cache. For a running operation, a
// stale copy could drain a node, repeat a run of the canary pod, or cancel the operation for lack of a lease entry.
func (o *storedOperation) mayBeCached() bool {
	record := &o.state.Record
	runsCanary := (&steps.Operation{State: o.state}).Reads().Has(steps.ReadsCanary)
	lightAndGranted := record.Work.Light() && o.grantedID == record.ID && !runsCanary

	return !o.state.Running() || lightAndGranted
}

// hasLightWork reports whether the operation that runs, or else the granted one, interrupts nothing on the node.
func (o *storedOperation) hasLightWork(memory *scope.Memory) bool {
	if o.state.Running() {
		return o.state.Record.Work.Light()
	}

	return o.grantedID != "" && memory.Result(o.machine.Name).Work.Light()
}

// nextPoll returns when to poll the node again. During a step, that is an eighth of the time that the step has taken so
// far, within limits. An idle node is polled sooner if it is not ready or has something left to finish.
func nextPoll(manager *scope.Manager, facts *steps.Operation, nodeReady bool) time.Duration {
	record := &facts.State.Record
	longest := manager.PollInterval

	// While a node must stay healthy for a period, poll it at least four times in that period.
	if record.Step == nodeops.StepTry || !record.Healthy.Since.IsZero() {
		longest = min(longest, facts.Timing.Settle/4)
	}

	if remaining := facts.HoldEnds().Sub(facts.Now); remaining > 0 {
		longest = min(longest, remaining)
	}

	switch {
	case facts.State.Running():
		return max(min(facts.Now.Sub(record.Since)/8, longest), shortestInterval)
	case !nodeReady, facts.State.History.Sync.Pending(), facts.State.History.DeferredCleanup != nil, facts.State.History.Rebuilds.Pending():
		return min(manager.PollInterval, manager.HealthInterval)
	default:
		return manager.HealthInterval
	}
}
