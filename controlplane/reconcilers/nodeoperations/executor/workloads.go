// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// workloadsTimeout limits the requests for all workloads of a node.
const workloadsTimeout = 30 * time.Second

// observeWorkloads lists the workloads that the operation may affect. In later steps, it finds those of them that have yet to recover.
func (o observer) observeWorkloads(ctx context.Context, reads steps.Reads) {
	var err error

	switch {
	case o.facts.Deleting || !o.machine.Status.NodeRef.IsDefined(): // it has no workloads to check
	case o.facts.State.Record.Work.RotatesKubernetesCA(): // pods are expected to fail, and only finishing the phase repairs them
	case reads.Has(steps.ReadsWorkloads):
		if o.facts.Workloads, err = o.affectedWorkloads(ctx); err != nil {
			o.facts.WorkloadsUnknown = true

			ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's workloads; the operation will not check them")
		}
	case reads.Has(steps.ReadsOutages):
		o.observeOutages(ctx, o.facts.State.Record.Workloads)
	}
}

func (o observer) observeOutages(ctx context.Context, workloads []nodeops.Workload) {
	if len(workloads) == 0 {
		return
	}

	var err error
	if o.facts.Outages, err = o.outages(ctx, workloads); err != nil {
		o.facts.Outages = xslices.Map(workloads, nodeops.UnreadOutage)
	}
}

func (o observer) availabilityReader(ctx context.Context) (workload.Availability, error) {
	clientset, err := o.scope.Clientset(ctx)
	active, _ := configchange.Parse(o.facts.Node.Active) // the assessment reports a config that cannot be parsed

	return workload.Availability{Client: clientset, Node: o.nodeName(), Now: o.facts.Now, StaticPods: active.StaticPods()}, err
}

// affectedWorkloads returns the workloads on the node, or in StepSync those that its manifests define.
func (o observer) affectedWorkloads(ctx context.Context) ([]nodeops.Workload, error) {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := o.availabilityReader(ctx)
	if err != nil {
		return nil, err
	}

	if o.facts.State.Record.Step != nodeops.StepSync {
		return availability.OnNode(ctx)
	}

	objects, err := o.scope.Talos.Manifests(ctx, o.machine.Name, o.facts.State.Record.Work.Manifests)
	if err != nil {
		return nil, err
	}

	extra, err := o.manifests.readManifests(ctx, o.manifests.isChanged)
	if err != nil {
		return nil, err
	}

	// Talos' own manifests are applied with every Kubernetes upgrade, so their workloads are never really new. Those marked New are left out.
	ofTalos, ownErr := availability.InManifests(ctx, objects, o.facts.Now)
	ofUser, extraErr := availability.InManifests(ctx, extra.objects, o.facts.State.History.Trial.Manifests.Since)

	return append(slices.DeleteFunc(ofTalos, func(w nodeops.Workload) bool { return w.New }), ofUser...), cmp.Or(ownErr, extraErr)
}

// outages checks the workloads, and returns the unavailable ones. In try mode, its timeout is short, so a dead endpoint cannot delay an undo.
func (o observer) outages(ctx context.Context, workloads []nodeops.Workload) (nodeops.Outages, error) {
	timeout := workloadsTimeout
	if o.facts.State.Record.Step == nodeops.StepTry || !o.facts.State.Running() {
		timeout = scope.KubernetesTimeout
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	availability, err := o.availabilityReader(ctx)
	if err != nil {
		return nil, err
	}

	return availability.Outages(ctx, workloads)
}

// observeStart reads the facts that are needed only once, just before a config change starts.
func (o observer) observeStart(ctx context.Context) {
	if !o.facts.StartsChange() || !o.machine.Status.NodeRef.IsDefined() {
		return
	}

	o.facts.Interruptible = !o.facts.Disruption.ControlPlane && o.isInterruptible(ctx)

	if o.facts.Disruption.ControlPlane && o.facts.Assessment.Work.Component != "" {
		others, _ := o.images.otherUpgrades(ctx) // An error only costs a run of the canary.
		o.facts.LastToUpgrade = len(others) == 0
	}

	if o.facts.Assessment.Placement.Pending() {
		if err := o.observePlacement(ctx); err != nil {
			o.facts.PlacementUnknown = err.Error()
		}
	}
}

// isInterruptible reads the label that Cluster API puts on the Node of a spot instance. A Node that cannot be read counts as an ordinary one.
func (o observer) isInterruptible(ctx context.Context) bool {
	node, err := o.scope.CachedNode(ctx, o.nodeName())

	return err == nil && metav1.HasLabel(node.ObjectMeta, clusterv1.InterruptibleLabel)
}

// observePlacement finds the workloads that would have no Node left after the change of the Node's labels and taints.
func (o observer) observePlacement(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := o.availabilityReader(ctx)
	if err != nil {
		return err
	}

	o.facts.Stranded, err = availability.Stranded(ctx, o.facts.Assessment.Placement, func() (map[string]configchange.PlacementChange, error) {
		machines, err := o.scope.Machines(ctx)

		pending := map[string]configchange.PlacementChange{}
		for i := range machines {
			pending[o.scope.NodeName(&machines[i])] = o.scope.Memory.Result(machines[i].Name).Placement
		}

		return pending, err
	})

	return err
}
