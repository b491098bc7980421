// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// workloadsTimeout limits the requests for all workloads of a node.
const workloadsTimeout = 30 * time.Second

// observeWorkloads finds the workloads before they are affected, and afterwards those that have yet to recover.
func (o *operation) observeWorkloads(ctx context.Context, reads steps.Reads) {
	var err error

	switch {
	case o.Deleting || !o.machine.Status.NodeRef.IsDefined():
	case o.State.Record.Work.RotatesKubernetesCA(): // pods are expected to fail, and only finishing the phase repairs them
	case reads.Has(steps.ReadsWorkloads):
		if o.Workloads, err = o.affectedWorkloads(ctx); err != nil {
			o.WorkloadsUnknown = true

			ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's workloads; the operation will not check them")
		}
	case reads.Has(steps.ReadsOutages):
		o.observeOutages(ctx, o.State.Record.Workloads)
	}
}

func (o *operation) observeOutages(ctx context.Context, workloads []nodeops.Workload) {
	if len(workloads) == 0 {
		return
	}

	var err error
	if o.Outages, err = o.outages(ctx, workloads); err != nil {
		o.Outages = xslices.Map(workloads, nodeops.UnreadOutage)
	}
}

func (o *operation) availability(ctx context.Context) (workload.Availability, error) {
	clientset, err := o.clientset(ctx)
	active, _ := configchange.Parse(o.Node.Active) // the assessment reports a config that cannot be parsed

	return workload.Availability{Client: clientset, Node: o.nodeName(o.machine), Now: o.Now, StaticPods: active.StaticPods()}, err
}

func (o *operation) affectedWorkloads(ctx context.Context) ([]nodeops.Workload, error) {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := o.availability(ctx)
	if err != nil {
		return nil, err
	}

	if o.State.Record.Step != nodeops.StepSync {
		return availability.OnNode(ctx)
	}

	objects, err := o.nodes.Manifests(ctx, o.machine.Name, o.State.Record.Work.Manifests)
	if err != nil {
		return nil, err
	}

	extra, err := o.readManifests(ctx, o.changedManifest)
	if err != nil {
		return nil, err
	}

	// Talos' own manifests are applied with every Kubernetes upgrade, so none of their workloads is new.
	ofTalos, ownErr := availability.InManifests(ctx, objects, o.Now)
	ofUser, extraErr := availability.InManifests(ctx, extra.objects, o.State.History.Trial.Manifests.Since)

	return append(slices.DeleteFunc(ofTalos, func(w nodeops.Workload) bool { return w.New }), ofUser...), cmp.Or(ownErr, extraErr)
}

// outages does not let an unreachable endpoint delay an undo.
func (o *operation) outages(ctx context.Context, workloads []nodeops.Workload) (nodeops.Outages, error) {
	timeout := workloadsTimeout
	if o.State.Record.Step == nodeops.StepTry || !o.State.Running() {
		timeout = kubernetesTimeout
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	availability, err := o.availability(ctx)
	if err != nil {
		return nil, err
	}

	return availability.Outages(ctx, workloads)
}
