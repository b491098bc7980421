// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/probes"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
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
}

// New returns an Executor. It renders configs from the inputs, and runs pulls, installs and reboots as tasks.
func New(manager *scope.Manager, inputs *inputs.Reader, tasks *scope.Tasks) *Executor {
	return &Executor{manager: manager, inputs: inputs, tasks: tasks}
}

// operation is one Machine during one reconcile.
type operation struct {
	executor *Executor

	// scope does all I/O. facts is the plain data from which steps.Next decides.
	scope *scope.Scope
	facts *steps.Operation

	machine *clusterv1.Machine
	config  *bootstrapv1.TalosConfig
	lease   *disruption.Lease

	// polled is when the poll of the node began.
	polled time.Time

	// hasTask is true if a call of this manager still runs in the background.
	hasTask bool

	// lastKnown is the value that the Machine's LastKnownNodeAnnotation is to get, if any.
	lastKnown string

	// These fields pass data within one reconcile: from the observation to the action, and from the action to the next state.
	result          scope.Result
	safety          scope.Safety
	drain           *workload.Drain
	pending         workload.Pending
	canaryRun       workload.CanaryRun
	revertedObjects nodeops.RevertedObjects

	// Each job of a reconcile has its own type.
	observer  observer
	assessor  assessor
	actor     actor
	store     stateStore
	keeper    keeper
	images    imagePuller
	manifests manifestSyncer
	canary    canaryRunner
	hooks     hookRunner
}

func (e *Executor) newOperation(s *scope.Scope, machine *clusterv1.Machine) *operation {
	o := &operation{executor: e, scope: s, facts: &steps.Operation{}, machine: machine}
	o.observer, o.assessor, o.actor, o.store, o.keeper = observer{o}, assessor{o}, actor{o}, stateStore{o}, keeper{o}
	o.images, o.manifests, o.canary, o.hooks = imagePuller{o}, manifestSyncer{o}, canaryRunner{o}, hookRunner{o}

	return o
}

// Reconcile observes one Machine, decides its next step, and performs at most one action.
func (e *Executor) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	// A background task writes to the Machine as it ends. So check for a task first, or the Machine could be read from before that write.
	cancelTask := e.tasks.Running(req.NamespacedName)

	o, err := e.operationOf(ctx, req.NamespacedName)
	if apierrors.IsNotFound(err) {
		e.baselines.Forget(req.NamespacedName)
	}

	if err != nil || o == nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if o.scope.Connection == nil || o.scope.Paused() {
		return ctrl.Result{RequeueAfter: o.scope.PollInterval}, nil
	}

	o.hasTask = cancelTask != nil

	if o.hasLightWork() { // nothing interrupts the node's connections, so the calls of this reconcile can share one
		shared := *o.scope.Connection
		nodes, stop := shared.Talos.Sharing()
		shared.Talos, o.scope.Connection = nodes, &shared

		defer stop()
	}

	if err := o.observer.observe(ctx); err != nil {
		return ctrl.Result{}, err
	}

	decision, err := o.observer.decide(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}

	result := ctrl.Result{RequeueAfter: o.interval()}

	switch {
	case annotations.HasPaused(o.machine):
		return result, nil
	case cancelTask == nil: // no background task runs for the Machine
		return retry.OnConflict(result, client.IgnoreNotFound(o.actor.execute(ctx, decision)))
	case o.facts.Interrupts(decision):
		cancelTask()
	}

	return result, nil
}

// hasLightWork reports whether the operation that runs, or else the one that is granted, interrupts nothing on the node.
func (o *operation) hasLightWork() bool {
	if o.facts.State.Running() {
		return o.facts.State.Record.Work.Light()
	}

	return o.facts.Granted != "" && o.scope.Memory.Result(o.machine.Name).Work.Light()
}

// operationOf reads a Machine, its Cluster and its stored state. It returns nil if node operations do not apply to the Machine.
func (e *Executor) operationOf(ctx context.Context, key client.ObjectKey) (*operation, error) {
	machine := &clusterv1.Machine{}
	if err := e.manager.Client.Get(ctx, key, machine); err != nil || !nodeops.Covers(machine) {
		return nil, err
	}

	s, err := e.manager.ScopeOf(ctx, e.manager.Client, client.ObjectKey{Namespace: key.Namespace, Name: machine.Spec.ClusterName})
	if err != nil || s == nil || s.Deleting() {
		return nil, err
	}

	o := e.newOperation(s, machine)
	if err := o.readState(ctx, s.Client); err != nil {
		return nil, err
	}

	// A running operation is read again live, because a stale cache could drain a node, cancel the operation or repeat a run of the canary.
	lightAndGranted := o.facts.State.Record.Work.Light() && o.facts.Granted == o.facts.State.Record.ID && !o.facts.Reads().Has(steps.ReadsCanary)
	if !o.facts.State.Running() || lightAndGranted {
		return o, nil
	}

	o.machine = &clusterv1.Machine{}
	if err := s.APIReader.Get(ctx, key, o.machine); err != nil {
		return nil, err
	}

	return o, o.readState(ctx, s.APIReader)
}

func (o *operation) readState(ctx context.Context, reader client.Reader) (err error) {
	o.lease, err = disruption.Read(ctx, reader, o.scope.Cluster)
	if err != nil {
		return err
	}

	o.facts.Granted = o.lease.Entries[o.machine.Name].Operation
	if o.facts.Granted == disruption.Deletion || o.facts.Granted == disruption.Defragmentation { // other controllers use these entries
		o.facts.Granted = ""
	}

	o.facts.Deleting = !o.machine.DeletionTimestamp.IsZero()
	o.facts.State, err = nodeops.StateOf(o.machine)

	return err
}

// interval is when to poll again. A step is polled quickly at first, and less often the longer it takes.
func (o *operation) interval() time.Duration {
	record := &o.facts.State.Record
	longest := o.scope.PollInterval

	// A node that is being checked is sampled several times in each period that it must stay healthy for.
	if record.Step == nodeops.StepTry || !record.Healthy.Since.IsZero() {
		longest = min(longest, o.facts.Timing.Settle/4)
	}

	switch {
	case o.facts.State.Running():
		return max(min(o.facts.Now.Sub(record.Since)/4, longest), shortestInterval)
	case !o.result.Ready, o.facts.State.History.Sync.Pending(), o.facts.State.History.DeferredCleanup != nil:
		return min(o.scope.PollInterval, o.scope.HealthInterval)
	default:
		return o.scope.HealthInterval
	}
}

// updatesInPlace reports whether the desired config follows the TalosControlPlane's spec instead of the Machine's own.
func (o *operation) updatesInPlace() bool {
	return metav1.IsControlledBy(o.machine, o.scope.TCP) && controlplane.UpdatesInPlace(o.controlPlaneSpec(), o.machine, o.config, o.scope.Clock.Now())
}

// controlPlaneSpec returns the spec that a control-plane Machine is to follow now.
func (o *operation) controlPlaneSpec() *controlplanev1.TalosControlPlaneSpec {
	return o.scope.Path.ControlPlaneSpec(&o.scope.TCP.Spec, o.machine.Spec.Version)
}

func (o *operation) nodeName() string { return o.scope.NodeName(o.machine) }

// checked returns the time of the oldest fact of the safety check. It is zero for work that no rule applies to.
func (o *operation) checked() time.Time {
	if len(safety.Needs(o.facts.Disruption.ControlPlane, &o.facts.State.Record.Work)) == 0 {
		return time.Time{}
	}

	return o.safety.Readings.Oldest()
}
