// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// shortestInterval is the delay between the first polls of a step.
const shortestInterval = 250 * time.Millisecond

// operation is one Machine during one reconcile of the executor.
type operation struct {
	*scope
	steps.Operation

	machine *clusterv1.Machine
	config  *bootstrapv1.TalosConfig
	lease   *disruption.Lease

	// polled is when the poll of the node began.
	polled time.Time

	// lastKnown is the value that the Machine's LastKnownNodeAnnotation is to get, if any.
	lastKnown string

	result  result
	safety  safetyReading
	drain   *workload.Drain
	pending workload.Pending

	canaryRun       workload.CanaryRun
	revertedObjects nodeops.RevertedObjects
}

// operate reconciles one Machine.
func (r *Reconciler) operate(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	// Checked before the Machine is read, because a task writes to it as it ends.
	cancelTask := r.tasks.running(req.NamespacedName)

	o, err := r.operationOf(ctx, req.NamespacedName)
	if err != nil || o == nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if o.connection == nil || o.paused() {
		return ctrl.Result{RequeueAfter: r.PollInterval}, nil
	}

	if o.hasLightWork() {
		shared := *o.connection
		nodes, stop := shared.nodes.Sharing()
		shared.nodes, o.connection = nodes, &shared

		defer stop()
	}

	if err := o.observe(ctx); err != nil {
		return ctrl.Result{}, err
	}

	decision, err := o.decide(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}

	result := ctrl.Result{RequeueAfter: o.interval()}

	switch {
	case annotations.HasPaused(o.machine):
		return result, nil
	case cancelTask == nil:
		return retry.OnConflict(result, client.IgnoreNotFound(o.execute(ctx, decision)))
	case o.Interrupts(decision):
		cancelTask()
	}

	return result, nil
}

// hasLightWork reports whether the operation that runs, or else the one that is granted, interrupts nothing on the node.
func (o *operation) hasLightWork() bool {
	if o.State.Running() {
		return o.State.Record.Work.Light()
	}

	return o.Granted != "" && o.shared.result(o.machine.Name).Work.Light()
}

// operationOf returns nil if node operations do not apply to the Machine.
func (r *Reconciler) operationOf(ctx context.Context, key client.ObjectKey) (_ *operation, err error) {
	o := &operation{machine: &clusterv1.Machine{}}
	if err := r.Client.Get(ctx, key, o.machine); err != nil {
		return nil, err
	}

	if !covered(o.machine) {
		return nil, nil
	}

	o.scope, err = r.scopeOf(ctx, r.Client, client.ObjectKey{Namespace: key.Namespace, Name: o.machine.Spec.ClusterName})
	if err != nil || o.scope == nil || o.deleting() {
		return nil, err
	}

	if err := o.readState(ctx, r.Client); err != nil {
		return nil, err
	}

	// A stale cache must neither drain a node, nor cancel an operation, nor repeat a run of the canary.
	lightAndGranted := o.State.Record.Work.Light() && o.Granted == o.State.Record.ID && !o.Reads().Has(steps.ReadsCanary)
	if !o.State.Running() || lightAndGranted {
		return o, nil
	}

	o.machine = &clusterv1.Machine{}
	if err := r.APIReader.Get(ctx, key, o.machine); err != nil {
		return nil, err
	}

	return o, o.readState(ctx, r.APIReader)
}

func (o *operation) readState(ctx context.Context, reader client.Reader) (err error) {
	o.lease, err = disruption.Read(ctx, reader, o.cluster)
	if err != nil {
		return err
	}

	o.Granted = o.lease.Entries[o.machine.Name].Operation
	if o.Granted == disruption.Deletion {
		o.Granted = ""
	}

	o.Deleting = !o.machine.DeletionTimestamp.IsZero()
	o.State, err = nodeops.StateOf(o.machine)

	return err
}

// interval is when to poll again. A step is polled quickly at first, and less often the longer it takes.
func (o *operation) interval() time.Duration {
	record := &o.State.Record
	longest := o.PollInterval

	// A node that is on trial is sampled several times in each period that it must stay healthy for.
	if record.Step == nodeops.StepTry || !record.Healthy.Since.IsZero() {
		longest = min(longest, o.Timing.Settle/4)
	}

	switch {
	case o.State.Running():
		return max(min(o.Now.Sub(record.Since)/4, longest), shortestInterval)
	case !o.result.ready, o.State.History.Sync.Pending(), o.State.History.DeferredCleanup != nil:
		return min(o.PollInterval, o.HealthInterval)
	default:
		return o.HealthInterval
	}
}
