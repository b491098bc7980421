// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/workload"
)

// workloadsTimeout limits the requests for all workloads of a node.
const workloadsTimeout = 30 * time.Second

// observeCanary reads the current run. Before the change, it first finds out whether there can be one, and with which volume.
func (o *operation) observeCanary(ctx context.Context) (err error) {
	if !o.machine.Status.NodeRef.IsDefined() {
		return errors.New("the Machine has no Node")
	}

	ctx, cancel := context.WithTimeout(ctx, 2*kubernetesTimeout)
	defer cancel()

	record, settings := &o.State.Record, o.Settings.Canary
	run := &o.canaryRun

	*run = workload.CanaryRun{
		Name: record.CanaryName(o.machine.Name), Namespace: settings.Namespace, Image: settings.Image, Node: o.nodeName(o.machine),
		Timeout: o.CanaryTimeout(), StorageClass: record.Canary.StorageClass,
	}

	run.Client, err = o.clientset(ctx)
	if err == nil && record.Step == nodeops.StepCanaryBefore {
		err = workload.CheckCanaryCanRun(ctx, run.Client, run.Node)
	}

	if err == nil && record.Step == nodeops.StepCanaryBefore && record.Work.Kind == nodeops.KindUpgrade {
		run.StorageClass, err = workload.CanaryStorageClass(ctx, run.Client, run.Node, settings.StorageClass)
	}

	if err == nil {
		o.Canary, err = run.Observe(ctx)
	}

	return err
}

func (o *operation) startCanary(ctx context.Context, action steps.StartCanary) error {
	if action.WithoutPeer {
		return o.canaryRun.Start(ctx, "")
	}

	nodes, err := o.workloadNodes(ctx)
	if err != nil {
		return err
	}

	return o.canaryRun.Start(ctx, workload.PeerNode(nodes, o.canaryRun.Node))
}

// observeWorkloads finds the node's workloads before the drain, and afterwards those that have yet to recover.
func (o *operation) observeWorkloads(ctx context.Context) {
	o.Workloads = o.State.Record.Workloads

	if o.Settings.WorkloadsTimeout == 0 || !o.machine.Status.NodeRef.IsDefined() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	switch clientset, err := o.clientset(ctx); {
	case err != nil: // the drain reports it, and the wait goes on
	case o.State.Record.Step == nodeops.StepWorkloads:
		o.Workloads = workload.Unavailable(ctx, clientset, o.Workloads)
	default:
		if o.Workloads, err = workload.AvailableOn(ctx, clientset, o.nodeName(o.machine)); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's workloads; the next node will not wait for them")
		}
	}
}
