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

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

const workloadsTimeout = 30 * time.Second

// readWorkloads lists the workloads that the step is about to affect, or after the change, those that are unavailable.
func readWorkloads(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation) steps.WorkloadFacts {
	reader := newWorkloadReader(s, machine, facts)

	switch reads := facts.Reads(); {
	case facts.Deleting || !machine.Status.NodeRef.IsDefined(): // it has no workloads to check
	case facts.State.Record.Work.RotatesKubernetesCA(): // pods lose the API until the rotation restarts them, so check none
	case reads.Has(steps.ReadsWorkloads):
		affected, err := reader.affected(ctx)
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to read the node's workloads; the operation will not check them")
		}

		return steps.WorkloadFacts{Workloads: affected, WorkloadsUnknown: err != nil}
	case reads.Has(steps.ReadsOutages):
		return steps.WorkloadFacts{Outages: reader.outages(ctx, facts.State.Record.Workloads)}
	}

	return steps.WorkloadFacts{}
}

type workloadReader struct {
	scope   *scope.Scope
	machine *clusterv1.Machine
	state   *nodeops.State
	polled  *steps.Poll
	now     time.Time
}

func newWorkloadReader(s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation) workloadReader {
	return workloadReader{scope: s, machine: machine, state: &facts.State, polled: &facts.Poll, now: facts.Now}
}

// availability returns the adapter that checks the workloads of this node, including its static pods.
func (r workloadReader) availability(ctx context.Context) (workload.Availability, error) {
	clientset, err := r.scope.Clientset(ctx)
	active, _ := configchange.Parse(r.polled.Node.Active) // the assessment reports a config that cannot be parsed

	return workload.Availability{Client: clientset, Node: r.scope.NodeName(r.machine), Now: r.now, StaticPods: active.StaticPods()}, err
}

// affected returns the workloads on the node, or in StepSync those that its manifests define.
func (r workloadReader) affected(ctx context.Context) ([]nodeops.Workload, error) {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := r.availability(ctx)
	if err != nil {
		return nil, err
	}

	if r.state.Record.Step != nodeops.StepSync {
		return availability.OnNode(ctx)
	}

	objects, err := r.scope.Talos.Manifests(ctx, r.machine.Name, r.state.Record.Work.Manifests)
	if err != nil {
		return nil, err
	}

	extra, err := manifestReader{r.scope.Talos, r.machine.Name, r.polled}.readChanged(ctx, r.state)
	if err != nil {
		return nil, err
	}

	// Omit Talos' own workloads that have no available pod (New). Their manifests are applied at every Kubernetes upgrade,
	// so such a workload was already broken or unused.
	ofTalos, ownErr := availability.InManifests(ctx, objects, r.now)
	ofUser, extraErr := availability.InManifests(ctx, extra.objects, r.state.History.Trial.Manifests.Since)

	return append(slices.DeleteFunc(ofTalos, func(w nodeops.Workload) bool { return w.New }), ofUser...), cmp.Or(ownErr, extraErr)
}

// outages returns those of the workloads that are unavailable or could not be read. In try mode and between operations,
// its timeout is short, so that a dead endpoint cannot delay an undo.
func (r workloadReader) outages(ctx context.Context, workloads []nodeops.Workload) (outages nodeops.Outages) {
	if len(workloads) == 0 {
		return nil
	}

	timeout := workloadsTimeout
	if r.state.Record.Step == nodeops.StepTry || !r.state.Running() {
		timeout = scope.KubernetesTimeout
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	availability, err := r.availability(ctx)
	if err == nil {
		outages, err = availability.Outages(ctx, workloads)
	}

	if err != nil {
		return xslices.Map(workloads, nodeops.UnreadOutage)
	}

	return outages
}

// stranded names the workloads that no Node could run once all nodes have their pending labels and taints.
func (r workloadReader) stranded(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := r.availability(ctx)
	if err != nil {
		return nil, err
	}

	return availability.Stranded(ctx, r.polled.Assessment.Placement, func() (map[string]configchange.PlacementChange, error) {
		machines, err := r.scope.Machines(ctx)

		pending := map[string]configchange.PlacementChange{}
		for i := range machines {
			pending[r.scope.NodeName(&machines[i])] = r.scope.Memory.Result(machines[i].Name).Placement
		}

		return pending, err
	})
}

// readStartFacts reads the facts that are needed only to start a config change. They are empty at any other time.
func readStartFacts(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation) (start steps.StartFacts) {
	if !facts.StartsChange() || !machine.Status.NodeRef.IsDefined() {
		return start
	}

	if !facts.Disruption.ControlPlane {
		// Cluster API puts this label on the Node of a spot instance. A Node that cannot be read counts as an ordinary one.
		node, _ := s.CachedNode(ctx, s.NodeName(machine))
		start.Interruptible = metav1.HasLabel(node.ObjectMeta, clusterv1.InterruptibleLabel)
	} else if facts.Assessment.Work.Component != "" {
		others, _ := otherUpgrades(ctx, s, machine.Name) // after an error, the node merely runs a needless canary pod
		start.LastToUpgrade = len(others) == 0
	}

	if facts.Assessment.Placement.Pending() {
		var err error
		if start.Stranded, err = newWorkloadReader(s, machine, facts).stranded(ctx); err != nil {
			start.PlacementUnknown = err.Error()
		}
	}

	return start
}
