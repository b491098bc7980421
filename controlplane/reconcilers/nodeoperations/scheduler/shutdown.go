// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/shutdown"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/snapshots"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// shutdownInterval is the delay between two attempts at a step that does not wait for the user.
const shutdownInterval = time.Second

// shutDown advances a shutdown or a start, and publishes that instead of the plan. It returns the zero result if the
// cluster is in service, and then adds a rejection to v.
func (s *pass) shutDown(ctx context.Context, v *clusterView) (ctrl.Result, error) {
	if record := power.RecordOf(s.TCP); v.problem != nil || (!record.Active() && !record.Due(s.TCP.Spec.Shutdown, v.Now)) {
		return ctrl.Result{}, nil //nolint:nilerr // The plan reports the problem.
	}

	s.locateManager(ctx, v)

	runner := shutdown.Runner{
		Scope: s.Scope, Snapshots: s.snapshots, Objects: v.allMachines, Machines: v.Machines,
		ManagerUnknown: s.Pod.UID != "" && s.remembered.managerNode == nil,
	}

	if s.remembered.managerNode != nil {
		runner.ManagerNode = *s.remembered.managerNode
	}

	result, err := runner.Run(ctx)

	switch {
	case err != nil:
		return ctrl.Result{}, err
	case result.Status.Blocks() && result.Step == "":
		v.rejectedShutdown = result.Status

		return ctrl.Result{}, nil
	case result.Step == "":
		s.reassessAll(v)

		return ctrl.Result{RequeueAfter: shutdownInterval}, nil
	}

	deleteSeries(s.Key, endpointGauge)
	snapshots.DeleteMetrics(s.Key)

	next := ctrl.Result{RequeueAfter: min(shutdownInterval, s.PollInterval)}
	if result.Step == power.StepOff || result.Step == power.StepAwaitNodes {
		next.RequeueAfter = s.PollInterval
	}

	if err := v.lease.Release(ctx, s.Client, v.finished...); err != nil {
		return next, err
	}

	return next, s.reporter.publish(ctx, v, s.shutdownPlan(result))
}

// reassessAll drops what was known before the shutdown, so that nothing starts until each node has been polled again.
func (s *pass) reassessAll(v *clusterView) {
	s.Memory.LastVerdict.Store(nil)

	for i := range v.Machines {
		s.Memory.Remember(v.Machines[i].Name, scope.Result{})
	}
}

func (s *pass) shutdownPlan(result shutdown.Result) schedule.Plan {
	plan := schedule.Plan{Summary: schedule.Summary{
		Reason: result.Status.Reason, Message: result.Status.Message, TalosVersion: s.TCP.Status.NodeOperations.TalosVersion, Settings: s.SettingsRevision,
	}}

	for i := range result.Machines {
		if m := &result.Machines[i]; m.Covered {
			known := s.Memory.Result(m.Name)

			plan.Nodes = append(plan.Nodes, schedule.Row{
				Machine: m.Name, Node: m.NodeName, ControlPlane: m.ControlPlane, Current: known.Current, Target: known.Target,
				Blocker: nodeops.Blocker{Reason: plan.Reason, Message: m.Describe()},
			})
		}
	}

	plan.Total = len(plan.Nodes)

	return plan
}
