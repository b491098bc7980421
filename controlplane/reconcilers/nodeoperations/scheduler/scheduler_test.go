// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/promotion"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// memories holds the scheduler's memory for each Fixture.
var memories = map[*scopetest.Fixture]*memory{}

func own(f *scopetest.Fixture) *memory {
	if memories[f] == nil {
		memories[f] = &memory{}
	}

	return memories[f]
}

func passOf(f *scopetest.Fixture) *pass {
	return newPass(f.Scope, Dependencies{fleet: &promotion.Fleet{}}, own(f))
}

// The cache may lack a recent pause, so the scheduler reads the live Cluster before it grants work. It must yield for
// light and disruptive work, on workers and control-plane nodes.
func TestNoWorkIsGrantedIfOnlyTheLiveClusterIsPaused(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	live := scopetest.New()
	live.Cluster.Spec.Paused = new(true)
	f.APIReader = live.Client

	for _, each := range []*scopetest.Fixture{f, live} {
		scopetest.Must(errors.Join(each.Client.Create(t.Context(), each.Cluster), each.Client.Create(t.Context(), each.TCP)))
	}

	for _, work := range []nodeops.Work{scopetest.LightWork, scopetest.ServiceRestart} {
		for _, controlPlane := range []bool{false, true} {
			grant := schedule.Admission{Granted: true, Machine: &nodeops.Machine{ControlPlane: controlPlane, Assessment: nodeops.Assessment{Work: work}}}
			g.Expect(passOf(f).mustYield(t.Context(), []schedule.Admission{grant})).To(BeTrue())
		}
	}
}

// If a gate holds deletions, every Machine gets a deletion hook in advance, and a deleted Machine keeps it while
// another node (w2) reboots. The hook is removed if the Machine was never provisioned, no gate holds deletions, or the
// Cluster is deleted. Want is whether the Machine has the hook afterward.
func TestGatesHoldTheDeletionOfProvisionedMachines(t *testing.T) {
	hasHookAndIsReady := scopetest.All(scopetest.Annotated(controlplanev1.GatesHookAnnotation), scopetest.HasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""))

	scopetest.Variants[bool]{
		"the hook is added in advance": {Want: true},
		"deleted while w2 reboots":     {Given: scopetest.All(hasHookAndIsReady, scopetest.Deleted), Want: true},
		"never provisioned":            {Given: scopetest.All(hasHookAndIsReady, scopetest.Deleted, func(f *scopetest.Fixture) { f.Machine.Spec.ProviderID = "" }), Want: false},
		"no gate holds deletions":      {Given: scopetest.All(hasHookAndIsReady, func(f *scopetest.Fixture) { f.TCP.Spec.NodeOperations.Gates[0].Deletions = "" }), Want: false},
		"Cluster is deleted":           {Given: scopetest.All(hasHookAndIsReady, scopetest.Deleted, func(f *scopetest.Fixture) { f.Cluster.DeletionTimestamp = f.Machine.DeletionTimestamp }), Want: false},
	}.Check(t, func(f *scopetest.Fixture) {
		f.TCP.Spec.NodeOperations.Gates = []controlplanev1.Gate{{Deletions: controlplanev1.HoldDeletions}}
	}, func(f *scopetest.Fixture) (hasHook bool) {
		hasHook = metav1.HasAnnotation(f.Machine.ObjectMeta, controlplanev1.GatesHookAnnotation)
		f.Client = interceptor.NewClient(f.Client.(client.WithWatch), interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				hasHook = !hasHook // each patch adds or removes it

				return nil
			},
		})

		rebooting := nodeops.Machine{Name: "w2", Leased: true, Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}} // unlike w3 and w4
		v := &clusterView{allMachines: []clusterv1.Machine{*f.Machine}, lease: f.Lease}
		v.Spec = f.TCP.Spec.NodeOperations
		v.Machines = []nodeops.Machine{rebooting, {Name: "w3", Leased: true}, {Name: "w4", Assessment: rebooting.Assessment}}
		scopetest.Must(holdDeletions(t.Context(), f.Scope, v))

		if hasHook && f.Facts.Deleting {
			check.Contains(t, v.heldDeletion.Message, "Machine w2 must finish first")
		}

		return hasHook
	})
}

// A Machine's deletion must wait for an entry in the disruption lease if it affects etcd or has a storage hook. A plain
// worker's does not. Leased is true once the Machine has that entry.
func TestDeletionNeedsTheLeaseForEtcdOrStorage(t *testing.T) {
	scopetest.Variants[schedule.Deletion]{
		"worker":             {Want: schedule.Deletion{}},
		"control plane":      {Given: scopetest.OnControlPlane, Want: schedule.Deletion{NeedsLease: true}},
		"has a storage hook": {Given: scopetest.Annotated(controlplanev1.StoragePreDrainHookAnnotation), Want: schedule.Deletion{NeedsLease: true}},
		"leased":             {Given: func(f *scopetest.Fixture) { f.Lease.Entries["w1"] = disruption.Entry{Operation: disruption.Deletion} }, Want: schedule.Deletion{Leased: true}},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) schedule.Deletion {
		deletion := deletionOf(f.Machine, f.Lease)

		return schedule.Deletion{NeedsLease: deletion.NeedsLease, Leased: deletion.Leased}
	})
}

// The control plane has one Machine, and counts as changing (Want) if a Machine is or may be about to be created or
// deleted. An outdated Machine does not count if it is updated in place, or waits for the next version of an upgrade
// path (a hop).
func TestControlPlaneIsChangingWhileMachinesAreToBeAddedOrRemoved(t *testing.T) {
	notUpToDate := scopetest.HasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, "")

	scopetest.Variants[bool]{
		"stable":                       {Want: false},
		"deleted":                      {Given: scopetest.Deleted, Want: true},
		"to be replaced":               {Given: notUpToDate, Want: true},
		"updated in place":             {Given: scopetest.All(notUpToDate, scopetest.AwaitsInPlaceUpdate), Want: false},
		"waits for a hop":              {Given: scopetest.HasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, controlplanev1.MachineWaitingForUpgradePathReason), Want: false},
		"scaling from one to three":    {Given: func(f *scopetest.Fixture) { f.TCP.Spec.Replicas = new(int32(3)) }, Want: true},
		"its spec is not observed yet": {Given: func(f *scopetest.Fixture) { f.TCP.Generation++ }, Want: true},
	}.Check(t, scopetest.OnControlPlane, func(f *scopetest.Fixture) bool {
		return controlPlaneChanging(f.TCP, []clusterv1.Machine{*f.Machine})
	})
}

// A Machine is unavailable if Talos is not ready or its Node is missing. Talos is ignored during a deletion, which
// stops it, and the Node is ignored if Nodes cannot be read. The field unavailable is the expected result.
func TestMachineIsUnavailableIfTalosOrKubernetesReportsIt(t *testing.T) {
	ready := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}

	for name, test := range map[string]struct {
		node                                               *corev1.Node
		talosReady, deleting, nodesUnreadable, unavailable bool
	}{
		"both are ready":                 {talosReady: true, node: ready, unavailable: false},
		"Talos is not ready":             {talosReady: false, node: ready, unavailable: true},
		"Talos is stopped by a deletion": {talosReady: false, node: ready, deleting: true, unavailable: false},
		"the Node is missing":            {talosReady: true, node: nil, unavailable: true},
		"the Node cannot be read":        {talosReady: true, nodesUnreadable: true, unavailable: false},
	} {
		t.Run(name, func(t *testing.T) {
			v := &clusterView{}
			m := nodeops.Machine{Deleting: test.deleting}
			v.Disconnected = test.nodesUnreadable
			v.addHealth(&m, scope.Result{Ready: test.talosReady}, test.node)
			check.EqualIn(t, name, test.unavailable, m.Unavailable)
		})
	}
}

// The last assessment of w1 found work. New inputs outdate it, and so does an operation that has ended since, unless
// the next one runs. The view is then stale, and the scheduler waits. It does not wait for a Machine without a Node,
// but ignores its outdated work.
func TestSchedulerSeesTheWorkOfAMachineWithATalosConfigAndWhatMayDelayIt(t *testing.T) {
	type seen struct{ hasWork, stale, leased, unjoined, isEndpoint, runsManager, skewBlocks bool }

	talosReady := func(f *scopetest.Fixture) { f.Result.Ready = true }
	newInputs := func(f *scopetest.Fixture) { f.Revision = "new" }
	operationEnded := func(f *scopetest.Fixture) { f.Facts.State.History.LastOperation = scopetest.LastID }

	scopetest.Variants[seen]{
		"assessed":                  {Want: seen{hasWork: true}},
		"inputs have changed since": {Given: newInputs, Want: seen{hasWork: true, stale: true}},
		"an operation has ended":    {Given: operationEnded, Want: seen{hasWork: true, stale: true}},
		"the next operation runs":   {Given: scopetest.All(operationEnded, scopetest.At(nodeops.StepTry, scopetest.LightWork)), Want: seen{hasWork: true, leased: true}},
		"no Node, Talos not ready":  {Given: scopetest.WithoutNode, Want: seen{hasWork: true, unjoined: true}},
		"no Node, Talos is ready":   {Given: scopetest.All(scopetest.WithoutNode, talosReady), Want: seen{hasWork: true}},
		"no Node, and new inputs":   {Given: scopetest.All(scopetest.WithoutNode, newInputs), Want: seen{unjoined: true}},
		"no Node, operation ended":  {Given: scopetest.All(scopetest.WithoutNode, operationEnded), Want: seen{unjoined: true}},
		"it is the endpoint":        {Given: func(f *scopetest.Fixture) { f.Cluster.Spec.ControlPlaneEndpoint.Host = "w1" }, Want: seen{hasWork: true, isEndpoint: true}},
		"it runs the manager":       {Given: func(f *scopetest.Fixture) { own(f).managerNode = new("w1") }, Want: seen{hasWork: true, runsManager: true}},
		"its kubelet is too new": {Given: func(f *scopetest.Fixture) {
			f.Result.Work.Component = "kubelet"
			f.Machine.Spec.Version = "v1.36.1"
		}, Want: seen{hasWork: true, skewBlocks: true}},
		"no TalosConfig: unseen": {Given: scopetest.NotTalosConfig, Want: seen{}},
		"no TalosConfig, leased": {Given: scopetest.All(scopetest.NotTalosConfig, func(f *scopetest.Fixture) { f.Lease.Entries["w1"] = disruption.Entry{Operation: "other"} }), Want: seen{hasWork: true, leased: true}},
	}.Check(t, func(f *scopetest.Fixture) {
		f.ClusterCache = scopetest.WorkloadAPI{}
		f.Result.Work = scopetest.LightWork
		f.TCP.Status.Version = "v1.35.4" // the version of the API servers
		f.Machine.Status.Addresses = clusterv1.MachineAddresses{{Address: "w1"}}
	}, func(f *scopetest.Fixture) (got seen) {
		scopetest.Must(f.Facts.State.Store(f.Machine.Annotations))

		v := &clusterView{allMachines: []clusterv1.Machine{*f.Machine}, lease: f.Lease}
		v.machineByName = map[string]*clusterv1.Machine{"w1": f.Machine}
		passOf(f).addMachines(t.Context(), v, map[string]scope.Result{"w1": f.Result})

		for _, m := range v.Machines {
			got = seen{
				hasWork: m.Assessment.Work.Pending(), stale: v.stale, leased: m.Leased, unjoined: m.Unjoined,
				isEndpoint: m.IsEndpoint, runsManager: m.RunsManager, skewBlocks: m.Skew.Blocks(),
			}
		}

		return got
	})
}

// Want is the message that the plan shows for a Machine without a Node. A problem from its last assessment is
// preferred, because it may explain why the node has not joined. Otherwise the message only notes the missing Node.
func TestMachineWithoutANodeReportsItsAssessedProblemUnlessItIsInSyncOrUnreachable(t *testing.T) {
	const isCurrent, assessedProblem, noNodeYet = true, "the assessed problem", "the Machine has no Node yet"

	problem := func(reason string) func(*scopetest.Fixture) {
		return func(f *scopetest.Fixture) { f.Result.Problem = nodeops.Blocked(reason, assessedProblem) }
	}
	unsupportedUpgrade := problem(controlplanev1.UpgradeUnsupportedReason)

	scopetest.Variants[string]{
		"no problem":            {Want: noNodeYet},
		"invalid config":        {Given: problem(controlplanev1.ConfigInvalidReason), Want: assessedProblem},
		"unsupported upgrade":   {Given: unsupportedUpgrade, Want: assessedProblem},
		"the same, but in sync": {Given: scopetest.All(unsupportedUpgrade, func(f *scopetest.Fixture) { f.Result.InSync = true }), Want: noNodeYet},
		"unreachable":           {Given: problem(controlplanev1.NodesUnknownReason), Want: noNodeYet},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) string { return assessmentWithoutNode(f.Result, isCurrent).Problem.Message })
}

// Want is the interval between samples of the cluster's health. While a config change may still be taken back, or a
// sign of harm is being evaluated, several samples must fall within the time for which a symptom is tolerated.
func TestClusterHealthIsSampledMoreOftenWhileARolloutIsWatchedOrASymptomIsUndecided(t *testing.T) {
	pollInterval := scopetest.New().PollInterval
	often := nodeops.DefaultTiming().Tolerance / samplesPerTolerance

	scopetest.Variants[time.Duration]{
		"at rest":                {Want: pollInterval},
		"watching":               {Given: func(f *scopetest.Fixture) { f.Facts.Verdict.Watching = true }, Want: often},
		"a symptom is undecided": {Given: func(f *scopetest.Fixture) { f.Facts.Verdict.Symptoms = rolloutwatch.Symptoms{{}: {}} }, Want: often},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) time.Duration {
		f.Memory.LastVerdict.Store(&f.Facts.Verdict)

		return passOf(f).watcher.watchInterval()
	})
}

func TestPlanNamesAMissingActivationAndMachinesOfOtherBootstrapProviders(t *testing.T) {
	notActivated := func(f *scopetest.Fixture) { f.TCP.Annotations = nil }
	key := client.ObjectKeyFromObject(scopetest.New().Cluster)

	scopetest.Variants[string]{
		"nothing to add":               {Want: ""},
		"not activated":                {Given: notActivated, Want: "; " + prose.ForCluster(nodeops.ActivationHint(&controlplanev1.TalosControlPlane{}), key.Namespace, key.Name)},
		"the reason states it already": {Given: scopetest.All(notActivated, func(f *scopetest.Fixture) { f.Result.Problem.Reason = controlplanev1.NodeOperationsDisabledReason }), Want: ""},
		"another bootstrap provider":   {Given: scopetest.NotTalosConfig, Want: ". Node operations do not cover Machine w1"},
		"a MachinePool's Machine":      {Given: scopetest.All(scopetest.NotTalosConfig, func(f *scopetest.Fixture) { f.Machine.Labels[clusterv1.MachinePoolNameLabel] = "pool" }), Want: ""},
	}.Check(t, scopetest.Disconnected, func(f *scopetest.Fixture) (addedToMessage string) {
		plan := schedule.Plan{Summary: schedule.Summary{Reason: f.Result.Problem.Reason}}
		scopetest.Must(f.Client.Create(t.Context(), f.TCP))

		view := &clusterView{allMachines: []clusterv1.Machine{*f.Machine}, promoter: &promotion.Promoter{Cluster: f.Cluster, ControlPlane: f.TCP}}
		scopetest.Must(passOf(f).reporter.report(t.Context(), view, plan))

		return nodeopstest.Must(disruption.ReadSummary(t.Context(), f.Client, f.Cluster)).Message
	})
}

// The plan is stored at most once per publishInterval, unless its reason changes. An Event announces a notable reason,
// such as a closed gate, once. publish sets the plan's message and returns the stored plan.
func TestPlanIsRateLimitedUnlessItsReasonChanges(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	scopetest.Must(f.Client.Create(t.Context(), f.TCP))

	v, rows := idleWorkers(2)
	plan := schedule.Plan{Summary: schedule.Summary{Reason: controlplanev1.PlanUpToDateReason}, Nodes: rows[:1]}
	publish := func(message string) (stored schedule.Plan) {
		plan.Message = message
		scopetest.Must(f.Client.Get(t.Context(), client.ObjectKeyFromObject(f.TCP), f.TCP))
		scopetest.Must(passOf(f).reporter.publish(t.Context(), v, plan))

		return nodeopstest.Must(disruption.ReadPlan(t.Context(), f.Client, f.Cluster))
	}
	announced := f.Recorder.(*events.FakeRecorder).Events
	oneRow := HaveField("Nodes", HaveLen(1))

	g.Expect(publish("first")).To(And(HaveField("Message", "first"), oneRow))
	g.Expect(announced).To(BeEmpty(), "a routine reason gets no Event")

	plan.Reason = controlplanev1.GateClosedReason
	g.Expect(publish("new reason")).To(And(HaveField("Message", "new reason"), oneRow))
	g.Expect(announced).To(HaveLen(1))
	g.Expect(publish("too soon")).To(And(HaveField("Message", "new reason"), oneRow))

	f.Clock = clocktesting.NewFakePassiveClock(scopetest.Now.Add(publishInterval))
	plan.Nodes = rows
	g.Expect(publish("new reason")).To(And(HaveField("Message", "new reason"), HaveField("Nodes", HaveLen(2))))
	g.Expect(announced).To(HaveLen(1), "the same message gets no second Event")
}

func TestPlanIsWrittenLessOftenToASlowAPIServer(t *testing.T) {
	intervals := map[time.Duration]time.Duration{10 * time.Millisecond: time.Second, 200 * time.Millisecond: 4 * time.Second, time.Minute: 15 * time.Second}

	for writeTime, interval := range intervals {
		f := scopetest.New()
		clock := clocktesting.NewFakeClock(scopetest.Now)
		f.Clock = clock
		f.Client = interceptor.NewClient(f.Client.(client.WithWatch), interceptor.Funcs{
			SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
				clock.Step(writeTime)

				return nil
			},
		})

		scopetest.Must(f.Client.Create(t.Context(), f.TCP))
		scopetest.Must(passOf(f).reporter.publishSummary(t.Context(), schedule.Summary{Reason: controlplanev1.PlanUpToDateReason}))
		NewWithT(t).Expect(passOf(f).reporter.untilPublishing(1)).To(Equal(interval))
	}
}

func needs(work nodeops.Work) func(*scopetest.Fixture) {
	return func(f *scopetest.Fixture) {
		f.Facts.Assessment.Work = work
		f.Facts.Assessment.Current = nodeopstest.Before
	}
}

// view returns the scheduler's view of the operation's Machine.
func view(f *scopetest.Fixture) *clusterView {
	v := &clusterView{allMachines: []clusterv1.Machine{*f.Machine}, machineByName: map[string]*clusterv1.Machine{"w1": f.Machine}}
	v.Now = f.Facts.Now
	v.Spec = f.TCP.Spec.NodeOperations
	v.Machines = []nodeops.Machine{{Name: "w1", ControlPlane: f.Facts.Disruption.ControlPlane, Unavailable: f.Facts.Unreachable != "", State: f.Facts.State, Assessment: f.Facts.Assessment}}

	return v
}

// Before the scheduler admits work that interrupts a control-plane node, it must query all control-plane nodes, so that
// it does not rely on old etcd health. Light work and work on a worker need no query. Want lists the nodes that were
// dialed.
func TestAdmissionQueriesNodesOnlyForDisruptiveControlPlaneWork(t *testing.T) {
	scopetest.Variants[[]string]{ // w1 is the Machine with the work
		"disruptive": {Given: scopetest.All(scopetest.OnControlPlane, needs(scopetest.ServiceRestart)), Want: []string{"cp2", "w1"}},
		"light":      {Given: scopetest.All(scopetest.OnControlPlane, needs(scopetest.LightWork)), Want: nil},
		"worker":     {Given: needs(scopetest.ServiceRestart), Want: nil},
	}.Check(t, scopetest.Disconnected, func(f *scopetest.Fixture) (queried []string) {
		other := scopetest.New()
		other.Machine.Name = "cp2"
		scopetest.OnControlPlane(other)

		// Snapshots are on, but none of this work needs one. Taking one would panic.
		f.TCP.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
		dialed := scopetest.ConnectToRefusingNodes(t, f, f.Machine, other.Machine)
		v := view(f)
		nodeopstest.Must(passOf(f).admit(t.Context(), v))

		return dialed()
	})
}

// Want is whether the scheduler dials the node to learn if it holds the virtual IP. That matters only for a reachable
// control-plane node that needs an interrupting change without a reboot, such as a service restart.
func TestVirtualIPIsLookedUpOnlyForLiveChangesThatInterruptAControlPlaneNode(t *testing.T) {
	scopetest.Variants[bool]{
		"live":        {Given: scopetest.All(scopetest.OnControlPlane, needs(scopetest.ServiceRestart)), Want: true},
		"no work":     {Given: scopetest.OnControlPlane, Want: false},
		"light":       {Given: scopetest.All(scopetest.OnControlPlane, needs(scopetest.LightWork)), Want: false},
		"reboot":      {Given: scopetest.All(scopetest.OnControlPlane, needs(nodeopstest.Upgrade)), Want: false},
		"unavailable": {Given: scopetest.All(scopetest.OnControlPlane, needs(scopetest.ServiceRestart), scopetest.Unreachable), Want: false},
		"worker":      {Given: needs(scopetest.ServiceRestart), Want: false},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (lookedUp bool) {
		dialed := scopetest.ConnectToRefusingNodes(t, f, f.Machine)
		passOf(f).markVIPHolders(t.Context(), view(f))

		return len(dialed()) > 0
	})
}

// The control plane records when its gates were first found open, and later passes keep that time. Want is the recorded
// time, or zero if nothing is recorded.
func TestOpenGatesAreRecordedAtTheirFirstUse(t *testing.T) {
	gate := func(expression string) func(*scopetest.Fixture) {
		return func(f *scopetest.Fixture) {
			object := controlplanev1.GateObject{APIVersion: "v1", Kind: "Node", Name: "w1"}
			f.TCP.Spec.NodeOperations.Gates = []controlplanev1.Gate{{Expression: expression, Object: object}}
		}
	}
	earlier := scopetest.Now.Add(-time.Hour)
	recorded := func(f *scopetest.Fixture) {
		f.TCP.Annotations[controlplanev1.GatesOpenAnnotation] = earlier.Format(time.RFC3339)
	}

	scopetest.Variants[time.Time]{
		"no gates":         {Want: time.Time{}},
		"open":             {Given: gate("true"), Want: scopetest.Now},
		"closed":           {Given: gate("false"), Want: time.Time{}},
		"recorded earlier": {Given: scopetest.All(gate("true"), recorded), Want: earlier},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (recordedOpenAt time.Time) {
		f.ClusterCache = scopetest.WorkloadWith(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1"}})
		scopetest.Must(f.Client.Create(t.Context(), f.TCP))

		v := view(f)
		v.GatesOpenAt = gatesOpenAt(f.TCP)
		scopetest.Must(errors.Join(passOf(f).readGates(t.Context(), v), f.Client.Get(t.Context(), f.Key, f.TCP)))

		return gatesOpenAt(f.TCP)
	})
}

// The scheduler triggers a Machine's reconcile (Want) when its orders change, or when the user overrules its failed
// change by insisting on the current revision. Orders are what the rollout watch has decided for the Machine, such as
// to take a change back.
func TestExecutorIsWokenByNewOrdersOrAnOverruledFailure(t *testing.T) {
	insisted := func(f *scopetest.Fixture) {
		f.TCP.Annotations[controlplanev1.InsistAnnotation] = "same" // It counts before its conversion, or a take-back would start.
		f.Revision = "same"
	}
	failed := func(f *scopetest.Fixture) { f.Facts.State.Failure.Rollout = "rollout" }
	hadOrders := func(f *scopetest.Fixture) {
		f.Memory.LastVerdict.Store(&rolloutwatch.Verdict{Orders: map[string]rolloutwatch.Orders{"w1": {TakeBack: true}}})
	}

	scopetest.Variants[bool]{
		"insisted, without a failure": {Given: insisted, Want: false},
		"failed, not insisted":        {Given: failed, Want: false},
		"overruled":                   {Given: scopetest.All(insisted, failed), Want: true},
		"its orders have ended":       {Given: hadOrders, Want: true},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (woken bool) {
		v := view(f)
		v.NeverServed = true // so that nothing is queried
		scopetest.Must(passOf(f).watcher.watch(t.Context(), v))

		return len(v.wake) > 0
	})
}

// Vitals are the health of the endpoint and, while a control-plane change is watched, of etcd and the API servers. The
// last reading, marked "last", is reused unless it is old or lacks the control plane's health when that is needed. A
// new reading sets NoResponse only if the manager runs outside the cluster and the endpoint fails, which no case does.
func TestRecentVitalsAreReusedIfTheyCoverWhatIsNeeded(t *testing.T) {
	watched := func(f *scopetest.Fixture) {
		f.Facts.State.History.Trial = nodeops.Trial{Rollout: "rollout", Time: scopetest.Now}
	}
	reused := nodeops.Vitals{Endpoint: "last"}
	readAgain := nodeops.Vitals{} // a new reading finds no problem

	scopetest.Variants[nodeops.Vitals]{
		"recent":                               {Want: reused},
		"old":                                  {Given: func(f *scopetest.Fixture) { own(f).vitals.time = time.Time{} }, Want: readAgain},
		"they cover the watched control plane": {Given: scopetest.All(scopetest.OnControlPlane, watched, func(f *scopetest.Fixture) { own(f).vitals.controlPlane = true }), Want: reused},
		"they lack the watched control plane":  {Given: scopetest.All(scopetest.OnControlPlane, watched), Want: readAgain},
		"old, and the manager is inside": {Given: func(f *scopetest.Fixture) {
			own(f).vitals.time = time.Time{}
			own(f).lastNoResponse = scopetest.Now
		}, Want: readAgain},
		"old, outside, and the endpoint responds": {Given: func(f *scopetest.Fixture) {
			own(f).vitals.time = time.Time{}
			f.RunsOutside = true
		}, Want: readAgain},
	}.Check(t, func(f *scopetest.Fixture) { own(f).vitals = timedVitals{Vitals: reused, time: scopetest.Now} }, func(f *scopetest.Fixture) nodeops.Vitals {
		scopetest.ConnectToRefusingNodes(t, f)

		v := view(f)
		v.Timing = f.Facts.Timing
		vitals := passOf(f).watcher.readVitals(t.Context(), v)

		return nodeops.Vitals{Endpoint: vitals.Endpoint, NoResponse: vitals.NoResponse}
	})
}

// When the endpoint fails, the manager checks whether it can reach any node at all. Every node refuses the connection
// here. To bound the cost in a large cluster, it dials all control-plane nodes but only two workers.
func TestManagerDialsTheControlPlaneAndTwoWorkersToConcludeThatNothingResponds(t *testing.T) {
	const endpointFails = true

	g := NewWithT(t)
	f := scopetest.New()
	v := &clusterView{}
	dialed := scopetest.ConnectToRefusingNodes(t, f, scopetest.NewMachine("w1"), scopetest.NewMachine("w2"), scopetest.NewMachine("w3"), scopetest.NewMachine("cp1"))
	v.Machines = []nodeops.Machine{{Name: "w1"}, {Name: "w2"}, {Name: "w3"}, {Name: "cp1", ControlPlane: true}}

	g.Expect(passOf(f).watcher.nothingResponds(t.Context(), v, endpointFails)).To(BeTrue())
	g.Expect(dialed()).To(ConsistOf("cp1", "w1", "w2"))
}
