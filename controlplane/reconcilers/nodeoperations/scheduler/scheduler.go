// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/promotion"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/rotator"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/snapshots"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/announce"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// delayPerMachine sets the delay between two full passes of the scheduler. They read all Machines, so a delay that
// grows with their number keeps their share of the CPU constant, however many Machines change.
const delayPerMachine = 250 * time.Microsecond

// Dependencies are what the Scheduler needs besides a Cluster's scope.
type Dependencies struct {
	// Metadata caches the metadata of all Secrets and ConfigMaps.
	Metadata cache.Cache
	Secrets  *clustersecrets.Keeper
	Pool     *talos.Pool

	// LeaderLease is NAMESPACE/NAME of the manager's Lease, if any. It shows readers of a plan that the manager runs.
	LeaderLease string

	// SnapshotRoot is the directory that etcd snapshots may be stored in. Empty: none.
	SnapshotRoot string

	inputs *inputs.Reader
	tasks  *scope.Tasks
	fleet  *promotion.Fleet
}

// Scheduler reconciles Clusters.
type Scheduler struct {
	manager *scope.Manager
	deps    Dependencies

	// memories holds the *memory of each Cluster.
	memories sync.Map
}

// New returns a Scheduler.
func New(manager *scope.Manager, deps Dependencies, inputs *inputs.Reader, tasks *scope.Tasks) *Scheduler {
	deps.inputs = inputs
	deps.tasks = tasks
	deps.fleet = &promotion.Fleet{Cache: manager.Client, WatchFilter: manager.WatchFilter}

	return &Scheduler{manager: manager, deps: deps}
}

// memory is what the scheduler remembers about a Cluster between reconciles, and does not share with the executors.
type memory struct {
	pass                *keptPass
	collector           collector
	published, nextPass time.Time
	lastNoResponse      time.Time
	managerNode         *string
	vitals              timedVitals
	storageWarnings     storageWarnings
	rollout             *announce.Rollout

	// writeTime is how long the last write of the plan's summary took.
	writeTime time.Duration

	// copied belongs to the Promoter.
	copied string

	// unpublished is true if the last pass has left TalosNodes to write, which nothing else delays.
	unpublished bool
}

// pass is one Cluster during one reconcile.
type pass struct {
	*scope.Scope

	deps       Dependencies
	remembered *memory

	watcher   watcher
	reporter  reporter
	snapshots *snapshots.Taker
}

func newPass(s *scope.Scope, deps Dependencies, own *memory) *pass {
	return &pass{s, deps, own, watcher{s, own}, reporter{s, own, deps.LeaderLease, deps.fleet}, snapshots.New(s, deps.tasks, deps.SnapshotRoot)}
}

// Reconcile decides which Machines of a Cluster start their work now, and publishes the plan.
func (r *Scheduler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	s, err := r.manager.ScopeOf(ctx, r.manager.Client, req.NamespacedName)

	switch {
	case err != nil:
		return ctrl.Result{}, err
	case s == nil:
		r.forget(req.NamespacedName)

		return ctrl.Result{}, nil
	case s.Paused():
		r.deps.fleet.Forget(s.Key) // its nodes must be checked again before a later stage relies on them

		return ctrl.Result{}, nodeWriter{s}.reportUnrefreshed(ctx)
	}

	stored, _ := r.memories.LoadOrStore(s.Key, &memory{})
	remembered, _ := stored.(*memory)
	pass := newPass(s, r.deps, remembered)

	defer remembered.collector.store(ctx, s)

	if wait := pass.continuePass(ctx); wait > 0 { // no full pass is needed yet
		return ctrl.Result{RequeueAfter: wait}, nil
	}

	if wait := time.Until(remembered.nextPass); wait > 0 { // full passes are rate-limited
		return ctrl.Result{RequeueAfter: wait}, nil
	}

	return retry.OnConflict(pass.schedule(ctx))
}

func (r *Scheduler) forget(cluster client.ObjectKey) {
	r.manager.Memories.Forget(cluster)
	r.memories.Delete(cluster)
	r.deps.Pool.Forget(cluster)
	r.deps.fleet.Forget(cluster)
	deleteSeries(cluster, nodesGauge)
	deleteSeries(cluster, endpointGauge)
	deleteSeries(cluster, rolloutGauge)
	snapshots.DeleteMetrics(cluster)
}

// schedule runs a full pass: it reads all Machines, evaluates the rollouts, grants lease entries, and publishes the
// plan. While an executor's result is stale, it grants and publishes nothing; that executor triggers the next pass.
func (s *pass) schedule(ctx context.Context) (ctrl.Result, error) {
	poll := ctrl.Result{RequeueAfter: s.PollInterval}

	s.Memory.TakeChanges() // discarded, because this pass reads everything

	v, err := s.observeCluster(ctx)
	if err != nil {
		return poll, err
	}

	defer func() { s.remembered.nextPass = time.Now().Add(time.Duration(len(v.allMachines)) * delayPerMachine) }()

	if err := holdDeletions(ctx, s.Scope, v); err != nil {
		return poll, err
	}

	if s.Deleting() {
		return poll, errors.Join(dropAfterRebootHooks(ctx, s.Client, v.allMachines), nodeWriter{s.Scope}.reportUnrefreshed(ctx))
	}

	if err := s.watchRunningCluster(ctx, v); err != nil {
		return ctrl.Result{RequeueAfter: s.watcher.watchInterval()}, err
	}

	if next, err := s.shutDown(ctx, v); err != nil || !next.IsZero() {
		return next, err
	}

	if changed, err := s.promote(ctx, v); err != nil || changed { // that write triggers the next pass
		return poll, err
	}

	return s.grantAndPublish(ctx, v)
}

// watchRunningCluster takes a snapshot that is due, evaluates the rollouts, and wakes the executors that have new inputs.
// A cluster that is shut down gets none of that, so that no change is blamed for its outage.
func (s *pass) watchRunningCluster(ctx context.Context, v *clusterView) (err error) {
	if power.Suspends(s.TCP) {
		return nil
	}

	s.snapshots.TakeIfDue(ctx)

	if v.problem == nil && !v.stale {
		err = s.watcher.watch(ctx, v)
	}

	for _, machine := range v.wake {
		s.WakeExecutor(machine, 0)
	}

	return err
}

func (s *pass) grantAndPublish(ctx context.Context, v *clusterView) (_ ctrl.Result, err error) {
	poll := ctrl.Result{RequeueAfter: s.watcher.watchInterval()}

	admissions, admitErr := s.admit(ctx, v)
	noteDelays(s.Memory, admissions)

	if s.mustYield(ctx, admissions) {
		return poll, nil
	}

	if err := cmp.Or(v.lease.Replace(ctx, s.Client, v.finished, grantsOf(admissions)), admitErr); err != nil {
		return poll, err
	}

	s.orderPulls(admissions)

	if err := s.updateTaints(ctx, v, admissions); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to update the taints of Nodes that await a reboot; retrying")
	}

	switch {
	case v.problem != nil:
		return poll, s.reporter.reportProblem(ctx, v)
	case v.stale:
		return poll, nil
	default:
		s.keepPass(v)

		plan := schedule.NewPlan(admissions).WithHealth(&v.Input)
		v.unblocked, err = s.unblockWorkers(ctx, v.promoted, plan.Nodes)

		return poll, cmp.Or(s.rotateAndReport(ctx, v, plan), err)
	}
}

// mustYield reports whether the admitted work must not start, because the Cluster may be paused, or another management
// cluster has taken it over.
func (s *pass) mustYield(ctx context.Context, admissions []schedule.Admission) bool {
	starts := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted })
	if starts && s.RequireUnpaused(ctx, s.APIReader) != nil {
		return true
	}

	// Urgent work undoes this manager's own change, so it must not wait for this query of the workload cluster.
	startsNewWork := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted && !a.Machine.Work().Urgent() })

	return startsNewWork && workload.HeldElsewhere(ctx, s.Client, s.ClusterCache, s.Cluster)
}

// admit decides which Machines start now. The gates, the safety rules and the etcd snapshot are costly to check. So it
// first decides without them, and only if some Machine would start does it check them and decide again.
func (s *pass) admit(ctx context.Context, v *clusterView) ([]schedule.Admission, error) {
	// Nothing starts until all Machines are assessed, or a worker could overtake the control plane.
	if v.stale || v.problem != nil {
		return nil, nil //nolint:nilerr // The plan reports the problem.
	}

	config, err := talos.ClusterConfig(ctx, s.Client, s.Cluster)
	if err != nil {
		return nil, err
	}

	v.Checks.Schematics = schedule.CheckSchematics(config)

	v.GatesOpenAt = gatesOpenAt(s.TCP)
	s.locateManager(ctx, v)

	v.Checks.Safety = schedule.AssumeSafe
	admissions := v.admit()
	v.Checks.Safety = nil
	starts := slices.ContainsFunc(admissions, func(a schedule.Admission) bool { return a.Granted })

	if starts || v.AwaitsOpenGates() {
		if err := s.readGates(ctx, v); err != nil {
			return nil, err
		}
	}

	if !starts {
		return admissions, nil
	}

	read, err := s.readFacts(ctx, v)
	if err != nil {
		return nil, err
	}

	v.Checks.Safety = func(m *nodeops.Machine, disrupted []string) nodeops.Blocker {
		return read.DisruptionOf(s.Scope, v.machineByName[m.Name], m.Work(), disrupted).Check()
	}

	admissions = v.admit()

	if i := slices.IndexFunc(admissions, func(a schedule.Admission) bool { return a.Granted && a.Machine.NeedsSnapshot() }); i >= 0 {
		v.Checks.Snapshot = s.snapshots.Check(ctx, admissions[i].Machine)
		admissions = v.admit()
	}

	return admissions, nil
}

// readFacts reads the facts that safety.Rules need for the pending work of Machines without the lease. If the rules
// need the control plane's state, it also marks the holders of a virtual IP in v, which affects the order of the work.
func (s *pass) readFacts(ctx context.Context, v *clusterView) (*scope.Safety, error) {
	facts := &scope.Safety{Lease: v.lease, NeverServed: v.NeverServed}
	needed := sets.New[safety.Fact]()

	for i := range v.Machines {
		if m := &v.Machines[i]; m.Work().Pending() && !m.Leased {
			needed.Insert(safety.Needs(m.ControlPlane, m.Work())...)

			// Any one Machine suffices, because it only leads to the namespace of the cluster's Longhorn.
			if facts.Machine == nil && m.Work().Reboots() {
				facts.Machine = v.machineByName[m.Name]
			}
		}
	}

	if needed.Has(safety.FactControlPlane) {
		s.markVIPHolders(ctx, v)
	}

	return facts, facts.Read(ctx, s.Scope, needed.UnsortedList()...)
}

// grantsOf returns the new lease entries of the admitted Machines, by Machine name.
func grantsOf(admissions []schedule.Admission) map[string]disruption.Entry {
	entries := map[string]disruption.Entry{}

	for _, admission := range admissions {
		if m := admission.Machine; admission.Granted {
			entries[m.Name] = disruption.Entry{Operation: nodeops.OperationID(*m.Work(), m.State.History), Node: m.NodeName, ControlPlane: m.ControlPlane}
		}
	}

	return entries
}

// orderPulls wakes the executors of the Machines whose turn it has become to pull ahead.
func (s *pass) orderPulls(admissions []schedule.Admission) {
	if admissions == nil { // nothing was decided
		return
	}

	next := schedule.PullAhead(admissions)
	before := ptr.Deref(s.Memory.PullAhead.Swap(&next), nil)

	for _, machine := range nodeops.Without(next, before) {
		s.WakeExecutor(machine, 0)
	}
}

// updateTaints taints the Nodes that await a reboot, to keep evicted pods off them. The next pass resumes on timeout.
func (s *pass) updateTaints(ctx context.Context, v *clusterView, admissions []schedule.Admission) error {
	changes := schedule.TaintChanges(admissions, v.tainted)
	if len(changes) == 0 || v.Verdict.EndpointFails {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	for node, pending := range changes {
		if ctx.Err() == nil {
			err = errors.Join(err, workload.SetRebootPending(ctx, live, node, pending))
		}
	}

	return err
}

// rotateAndReport advances a rotation if it is due, and publishes the plan.
func (s *pass) rotateAndReport(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	decision, err := (&rotator.Rotator{Scope: s.Scope, Keeper: s.deps.Secrets, Snapshots: s.snapshots, Machines: v.allMachines}).Advance(ctx, &v.Input)

	switch {
	case apierrors.IsConflict(err):
		return err
	case err != nil:
		decision.Blocker = nodeops.Blocked(controlplanev1.CARotationBlockedReason, "Failed to advance a rotation or to record the endpoint; retrying: %v", err)
	}

	return errors.Join(err, s.reporter.report(ctx, v, rotation.AddToPlan(plan, &v.Input, decision)))
}

// markVIPHolders marks the control-plane nodes whose change would move a virtual IP. They go last, so it moves once.
func (s *pass) markVIPHolders(ctx context.Context, v *clusterView) {
	for i := range v.Machines {
		m := &v.Machines[i]
		work := m.Work()
		interruptsLive := work.Pending() && work.InterruptsAPIServer() && !work.Reboots()

		if m.ControlPlane && !m.Unavailable && interruptsLive {
			vips, _ := s.Talos.VIPs(ctx, m.Name) // an error only affects the order
			m.HoldsVIP = len(vips.Held) > 0
		}
	}
}
