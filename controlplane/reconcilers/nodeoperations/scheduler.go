// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"slices"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/holding"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// delayPerMachine sets the delay between two full passes of the scheduler. They read all Machines, so a delay that grows with their number
// keeps their share of the CPU constant, however many Machines change.
const delayPerMachine = 250 * time.Microsecond

// schedule reconciles one Cluster.
func (r *Reconciler) schedule(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	s, err := r.scopeOf(ctx, r.Client, req.NamespacedName)

	switch {
	case err != nil:
		return ctrl.Result{}, err
	case s == nil:
		r.memory.forget(req.NamespacedName)
		r.Talos.Forget(req.NamespacedName)
		deleteSeries(req.NamespacedName, nodesGauge, endpointGauge, snapshotGauge, snapshotDueGauge)

		return ctrl.Result{}, nil
	case s.paused():
		return ctrl.Result{}, nil
	}

	if wait := s.continuePass(ctx); wait > 0 {
		return ctrl.Result{RequeueAfter: wait}, nil
	}

	if wait := time.Until(s.shared.nextPass); wait > 0 {
		return ctrl.Result{RequeueAfter: wait}, nil
	}

	return retry.OnConflict(s.schedule(ctx))
}

func (s *scope) schedule(ctx context.Context) (ctrl.Result, error) {
	poll := ctrl.Result{RequeueAfter: s.PollInterval}

	s.shared.takeChanges()

	v, err := s.observeCluster(ctx)
	if err != nil {
		return poll, err
	}

	defer func() { s.shared.nextPass = time.Now().Add(time.Duration(len(v.all)) * delayPerMachine) }()

	if err := s.holdDeletions(ctx, v); err != nil {
		return poll, err
	}

	if s.deleting() {
		return poll, s.dropAfterRebootHooks(ctx, v.all)
	}

	s.snapshotOnSchedule(ctx)

	if v.problem == nil && !v.stale {
		err = s.watch(ctx, v)
	}

	poll.RequeueAfter = s.watchInterval()

	for _, machine := range v.wake {
		s.executor.add(client.ObjectKey{Namespace: s.key.Namespace, Name: machine}, 0)
	}

	if err != nil {
		return poll, err
	}

	admissions, admitErr := s.admit(ctx, v)

	if s.mustYield(ctx, admissions) {
		return poll, nil
	}

	if err := cmp.Or(v.lease.Replace(ctx, s.Client, v.finished, grantsOf(admissions)), admitErr); err != nil {
		return poll, err
	}

	if err := s.updateTaints(ctx, v, admissions); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to update the taints of Nodes that await a reboot; retrying")
	}

	switch {
	case v.problem != nil:
		return poll, s.reportProblem(ctx, v)
	case v.stale:
		return poll, nil
	default:
		s.keepPass(v)

		return poll, s.rotateAndReport(ctx, v, schedule.NewPlan(admissions).WithHealth(&v.Input))
	}
}

// mustYield reports whether work would start although the Cluster may be paused, or another manager holds the cluster. An urgent revert
// undoes this manager's own change, and must not wait for the workload cluster's API server.
func (s *scope) mustYield(ctx context.Context, admissions []schedule.Admission) bool {
	starts := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted })
	if starts && s.requireUnpaused(ctx, s.APIReader) != nil {
		return true
	}

	startsNewWork := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted && !a.Machine.Work().Urgent() })

	return startsNewWork && holding.Lost(ctx, s.Client, s.ClusterCache, s.cluster)
}

// admit reads gates, etcd and Longhorn only if an operation would otherwise start, and takes a snapshot only if it still would.
func (s *scope) admit(ctx context.Context, v *clusterView) ([]schedule.Admission, error) {
	// Otherwise, a worker that was assessed first would overtake the control plane.
	if v.stale || v.problem != nil {
		return nil, nil //nolint:nilerr // The plan reports the problem.
	}

	config, err := talos.ClusterConfig(ctx, s.Client, s.cluster)
	if err != nil {
		return nil, err
	}

	v.Checks.Schematics = schedule.CheckSchematics(config)

	v.GatesOpenAt = s.gatesOpenAt()
	s.locateManager(ctx, v)

	admissions := v.admit()
	starts := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted })

	if starts || v.AwaitsOpenGates() {
		if err := s.readGates(ctx, v); err != nil {
			return nil, err
		}
	}

	if !starts {
		return admissions, nil
	}

	read := &safetyReading{unused: v.Unused}

	if slices.ContainsFunc(v.Machines, func(m nodeops.Machine) bool { return m.ControlPlane && m.Work().Pending() && !m.Work().Light() }) {
		s.readControlPlane(ctx, read, v.all)
		s.markVIPHolders(ctx, v)
	}

	if i := slices.IndexFunc(v.Machines, func(m nodeops.Machine) bool { return m.Work().Reboots() }); i >= 0 && !v.Unused {
		if err := s.readWorkload(ctx, read, v.objects[v.Machines[i].Name]); err != nil {
			return nil, err
		}
	}

	v.Checks.Safety = func(m *nodeops.Machine, disrupted []string) nodeops.Blocker {
		return s.disruptionOf(read, v.objects[m.Name], m.Work(), disrupted).Check()
	}

	admissions = v.admit()

	if i := slices.IndexFunc(admissions, func(a schedule.Admission) bool { return a.Granted && a.Machine.NeedsSnapshot() }); i >= 0 {
		v.Checks.Snapshot = s.checkSnapshot(ctx, admissions[i].Machine)
		admissions = v.admit()
	}

	return admissions, nil
}

func grantsOf(admissions []schedule.Admission) map[string]disruption.Entry {
	entries := map[string]disruption.Entry{}

	for _, admission := range admissions {
		if m := admission.Machine; admission.Granted {
			entries[m.Name] = disruption.Entry{Operation: nodeops.OperationID(*m.Work(), m.State.History), Node: m.NodeName, ControlPlane: m.ControlPlane}
		}
	}

	return entries
}
