// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"encoding/json"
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
	"sigs.k8s.io/controller-runtime/pkg/event"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestOnlyChangesThatConcernOperationsWakeAMachine(t *testing.T) {
	variants[bool]{
		"other status":       {given: func(o *operation) { o.machine.Status.Phase = "Running" }, want: false},
		"spec":               {given: func(o *operation) { o.machine.Generation++ }, want: true},
		"a label":            {given: onControlPlane, want: true},
		"annotation":         {given: annotated("other"), want: true},
		"its Node reference": {given: withoutNode, want: true},
		"address":            {given: func(o *operation) { o.machine.Status.Addresses = clusterv1.MachineAddresses{{}} }, want: true},
		"boot":               {given: func(o *operation) { o.machine.Status.NodeInfo = &corev1.NodeSystemInfo{BootID: "next"} }, want: true},
		"readiness":          {given: hasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""), want: true},
	}.check(t, idleWorker, func(o *operation) (wakes bool) {
		return machineChanged(event.UpdateEvent{ObjectOld: newMachine("w1"), ObjectNew: o.machine})
	})
}

func TestOnlyANewAssessmentOrHealthWakesTheScheduler(t *testing.T) {
	variants[bool]{
		"nothing is new": {want: false},
		"key":            {given: func(o *operation) { o.result.key = "new" }, want: true},
		"revision":       {given: func(o *operation) { o.result.revision = "new" }, want: true},
		"operation":      {given: func(o *operation) { o.result.last = "new" }, want: true},
		"readiness":      {given: func(o *operation) { o.result.ready = true }, want: true},
		"problem":        {given: func(o *operation) { o.result.problem = "new" }, want: true},
		"service error":  {given: func(o *operation) { o.result.serviceError = "new" }, want: true},
	}.check(t, idleWorker, func(o *operation) (wakes bool) { return o.shared.remember("w1", o.result) })
}

func TestOnlyMachinesWithTalosKindsAreServedWhileTheirClusterIsNotDeleted(t *testing.T) {
	variants[bool]{
		"Talos kinds":                  {want: true},
		"other control plane group":    {given: func(o *operation) { o.cluster.Spec.ControlPlaneRef.APIGroup = "other" }, want: false},
		"other control plane kind":     {given: func(o *operation) { o.cluster.Spec.ControlPlaneRef.Kind = "Other" }, want: false},
		"other bootstrap config group": {given: func(o *operation) { o.machine.Spec.Bootstrap.ConfigRef.APIGroup = "other" }, want: false},
		"Cluster is deleted":           {given: func(o *operation) { o.cluster.Finalizers = []string{"deleted"} }, want: false},
		"control plane is deleted":     {given: func(o *operation) { o.tcp.Finalizers = []string{"deleted"} }, want: false},
	}.check(t, idleWorker, func(o *operation) (served bool) {
		for _, object := range []client.Object{o.cluster, o.tcp, o.machine} {
			must(o.Client.Create(t.Context(), object))

			if len(object.GetFinalizers()) > 0 { // the cases mark what is to be deleted
				must(o.Client.Delete(t.Context(), object))
			}
		}

		return nodeopstest.Must(o.operationOf(t.Context(), client.ObjectKeyFromObject(o.machine))) != nil
	})
}

func TestGatesHoldTheDeletionOfProvisionedMachines(t *testing.T) {
	hasHookAndIsReady := all(annotated(controlplanev1.GatesHookAnnotation), hasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""))

	variants[bool]{
		"the hook is added in advance": {want: true},
		"deleted while w2 reboots":     {given: all(hasHookAndIsReady, deleted), want: true},
		"never provisioned":            {given: all(hasHookAndIsReady, deleted, func(o *operation) { o.machine.Spec.ProviderID = "" }), want: false},
		"no gate holds deletions":      {given: all(hasHookAndIsReady, func(o *operation) { o.tcp.Spec.NodeOperations.Gates[0].Deletions = "" }), want: false},
		"Cluster is deleted":           {given: all(hasHookAndIsReady, deleted, func(o *operation) { o.cluster.DeletionTimestamp = o.machine.DeletionTimestamp }), want: false},
	}.check(t, func(o *operation) {
		o.tcp.Spec.NodeOperations.Gates = []controlplanev1.Gate{{Deletions: controlplanev1.HoldDeletions}}
	}, func(o *operation) (hasHook bool) {
		hasHook = metav1.HasAnnotation(o.machine.ObjectMeta, controlplanev1.GatesHookAnnotation)
		o.Client = interceptor.NewClient(o.Client.(client.WithWatch), interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				hasHook = !hasHook // each patch adds or removes it

				return nil
			},
		})

		rebooting := nodeops.Machine{Name: "w2", Leased: true, Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}} // unlike w3 and w4
		v := &clusterView{all: []clusterv1.Machine{*o.machine}, lease: o.lease}
		v.Spec, v.Machines = o.tcp.Spec.NodeOperations, []nodeops.Machine{rebooting, {Name: "w3", Leased: true}, {Name: "w4", Assessment: rebooting.Assessment}}
		must(o.holdDeletions(t.Context(), v))

		if hasHook && o.Deleting {
			check.Contains(t, v.heldDeletion.Message, "Machine w2 must finish first")
		}

		return hasHook
	})
}

func TestDeletionNeedsTheLeaseForEtcdOrStorage(t *testing.T) {
	variants[schedule.Deletion]{
		"worker":             {want: schedule.Deletion{}},
		"control plane":      {given: onControlPlane, want: schedule.Deletion{NeedsLease: true}},
		"has a storage hook": {given: annotated(controlplanev1.StoragePreDrainHookAnnotation), want: schedule.Deletion{NeedsLease: true}},
		"leased":             {given: func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: disruption.Deletion} }, want: schedule.Deletion{Leased: true}},
	}.check(t, idleWorker, func(o *operation) schedule.Deletion {
		deletion := deletionOf(o.machine, o.lease)

		return schedule.Deletion{NeedsLease: deletion.NeedsLease, Leased: deletion.Leased}
	})
}

func TestControlPlaneIsChangingWhileMachinesAreToBeAddedOrRemoved(t *testing.T) {
	notUpToDate := hasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, "")

	variants[bool]{
		"stable":                       {want: false},
		"deleted":                      {given: deleted, want: true},
		"to be replaced":               {given: notUpToDate, want: true},
		"updated in place":             {given: all(notUpToDate, awaitsInPlaceUpdate), want: false},
		"waits for a hop":              {given: hasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, controlplanev1.MachineWaitingForUpgradePathReason), want: false},
		"scaling from one to three":    {given: func(o *operation) { o.tcp.Spec.Replicas = new(int32(3)) }, want: true},
		"its spec is not observed yet": {given: func(o *operation) { o.tcp.Generation++ }, want: true},
	}.check(t, onControlPlane, func(o *operation) bool { return o.controlPlaneChanging([]clusterv1.Machine{*o.machine}) })
}

func TestMachineIsUnavailableIfTalosOrKubernetesReportsIt(t *testing.T) {
	ready := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}

	for name, test := range map[string]struct {
		node                                            *corev1.Node
		talosReady, deleting, disconnected, unavailable bool
	}{
		"both are ready":                 {talosReady: true, node: ready, unavailable: false},
		"Talos is not ready":             {talosReady: false, node: ready, unavailable: true},
		"Talos is stopped by a deletion": {talosReady: false, node: ready, deleting: true, unavailable: false},
		"the Node is missing":            {talosReady: true, node: nil, unavailable: true},
		"the Node cannot be read":        {talosReady: true, disconnected: true, unavailable: false},
	} {
		v, m := &clusterView{}, nodeops.Machine{Deleting: test.deleting}
		v.Disconnected = test.disconnected
		v.addHealth(&m, result{ready: test.talosReady}, test.node)
		check.EqualIn(t, name, test.unavailable, m.Unavailable)
	}
}

// The last assessment of w1 found work. New inputs outdate it, and so does an operation that has ended since, unless the next one runs.
// The view is then stale, and the scheduler waits. It does not wait for a Machine without a Node, but ignores its outdated work.
func TestSchedulerSeesTheWorkOfAMachineWithATalosConfigAndWhatMayDelayIt(t *testing.T) {
	type seen struct{ hasWork, stale, leased, unjoined, isEndpoint, runsManager, skewBlocks bool }

	talosReady := func(o *operation) { o.result.ready = true }
	newInputs := func(o *operation) { o.revision = "new" }
	operationEnded := func(o *operation) { o.State.History.Last = lastID }

	variants[seen]{
		"assessed":                  {want: seen{hasWork: true}},
		"inputs have changed since": {given: newInputs, want: seen{hasWork: true, stale: true}},
		"an operation has ended":    {given: operationEnded, want: seen{hasWork: true, stale: true}},
		"the next operation runs":   {given: all(operationEnded, at(nodeops.StepTry, lightWork)), want: seen{hasWork: true, leased: true}},
		"no Node, Talos not ready":  {given: withoutNode, want: seen{hasWork: true, unjoined: true}},
		"no Node, Talos is ready":   {given: all(withoutNode, talosReady), want: seen{hasWork: true}},
		"no Node, and new inputs":   {given: all(withoutNode, newInputs), want: seen{unjoined: true}},
		"no Node, operation ended":  {given: all(withoutNode, operationEnded), want: seen{unjoined: true}},
		"it is the endpoint":        {given: func(o *operation) { o.cluster.Spec.ControlPlaneEndpoint.Host = "w1" }, want: seen{hasWork: true, isEndpoint: true}},
		"it runs the manager":       {given: func(o *operation) { o.shared.managerNode = new("w1") }, want: seen{hasWork: true, runsManager: true}},
		"its kubelet is too new":    {given: func(o *operation) { o.result.Work.Component, o.machine.Spec.Version = "kubelet", "v1.36.1" }, want: seen{hasWork: true, skewBlocks: true}},
		"no TalosConfig: unseen":    {given: notTalosConfig, want: seen{}},
		"no TalosConfig, leased":    {given: all(notTalosConfig, func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: "other"} }), want: seen{hasWork: true, leased: true}},
	}.check(t, func(o *operation) {
		o.ClusterCache, o.result.Work, o.tcp.Status.Version = workloadAPI{}, lightWork, "v1.35.4" // the version of the API servers
		o.machine.Status.Addresses = clusterv1.MachineAddresses{{Address: "w1"}}
	}, func(o *operation) (got seen) {
		must(o.State.Store(o.machine.Annotations))

		v := &clusterView{all: []clusterv1.Machine{*o.machine}, lease: o.lease}
		o.addMachines(t.Context(), v, map[string]result{"w1": o.result})

		for _, m := range v.Machines {
			got = seen{
				hasWork: m.Assessment.Work.Pending(), stale: v.stale, leased: m.Leased, unjoined: m.Unjoined,
				isEndpoint: m.IsEndpoint, runsManager: m.RunsManager, skewBlocks: m.Skew.Blocks(),
			}
		}

		return got
	})
}

func TestMachineWithoutANodeReportsItsAssessedProblemUnlessItIsInSyncOrUnreachable(t *testing.T) {
	const isCurrent, assessedProblem, noNodeYet = true, "the assessed problem", "the Machine has no Node yet"

	problem := func(reason string) func(*operation) {
		return func(o *operation) { o.result.Problem = nodeops.Blocked(reason, assessedProblem) }
	}
	unsupportedUpgrade := problem(controlplanev1.UpgradeUnsupportedReason)

	variants[string]{
		"no problem":            {want: noNodeYet},
		"invalid config":        {given: problem(controlplanev1.ConfigInvalidReason), want: assessedProblem},
		"unsupported upgrade":   {given: unsupportedUpgrade, want: assessedProblem},
		"the same, but in sync": {given: all(unsupportedUpgrade, func(o *operation) { o.result.InSync = true }), want: noNodeYet},
		"unreachable":           {given: problem(controlplanev1.NodesUnknownReason), want: noNodeYet},
	}.check(t, idleWorker, func(o *operation) string { return assessmentWithoutNode(o.result, isCurrent).Problem.Message })
}

func TestClusterHasNeverServedUnlessAnythingShowsIt(t *testing.T) {
	marked := func(key, value string) func(*operation) { return func(o *operation) { o.tcp.Annotations[key] = value } }

	variants[bool]{
		"new":              {want: true},
		"bootstrapping":    {given: marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1"}`), want: true},
		"bootstrapped":     {given: marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1", "done": true}`), want: false},
		"invalid record":   {given: marked(controlplanev1.BootstrapAnnotation, "?"), want: false},
		"served elsewhere": {given: marked(controlplanev1.ServedElsewhereAnnotation, ""), want: false},
		"initialized":      {given: func(o *operation) { o.tcp.Status.Initialization.ControlPlaneInitialized = new(true) }, want: false},
		"has a Node":       {given: func(o *operation) { o.machine.Status.NodeRef.Name = "w1" }, want: false},
	}.check(t, withoutNode, func(o *operation) (neverServed bool) { return o.neverServed([]clusterv1.Machine{*o.machine}) })
}

func TestClusterHealthIsSampledMoreOftenWhileARolloutIsWatchedOrASymptomIsUndecided(t *testing.T) {
	pollInterval, often := newOperation().PollInterval, nodeops.DefaultTiming().Tolerance/samplesPerTolerance

	variants[time.Duration]{
		"at rest":                {want: pollInterval},
		"watching":               {given: func(o *operation) { o.Verdict.Watching = true }, want: often},
		"a symptom is undecided": {given: func(o *operation) { o.Verdict.Symptoms = rolloutwatch.Symptoms{{}: {}} }, want: often},
	}.check(t, idleWorker, func(o *operation) time.Duration {
		o.shared.lastVerdict.Store(&o.Verdict)

		return o.watchInterval()
	})
}

func TestPlanNamesAMissingActivationAndMachinesOfOtherBootstrapProviders(t *testing.T) {
	notActivated := func(o *operation) { o.tcp.Annotations = nil }

	variants[string]{
		"nothing to add":               {want: ""},
		"not activated":                {given: notActivated, want: "; " + nodeops.ActivationHint(&controlplanev1.TalosControlPlane{})},
		"the reason states it already": {given: all(notActivated, func(o *operation) { o.result.Problem.Reason = controlplanev1.NodeOperationsDisabledReason }), want: ""},
		"another bootstrap provider":   {given: notTalosConfig, want: ". Node operations do not cover Machine w1"},
		"a MachinePool's Machine":      {given: all(notTalosConfig, func(o *operation) { o.machine.Labels[clusterv1.MachinePoolNameLabel] = "pool" }), want: ""},
	}.check(t, disconnected, func(o *operation) (addedToMessage string) {
		plan := schedule.Plan{Summary: schedule.Summary{Reason: o.result.Problem.Reason}}
		must(o.report(t.Context(), &clusterView{all: []clusterv1.Machine{*o.machine}}, plan))

		return nodeopstest.Must(disruption.ReadSummary(t.Context(), o.Client, o.cluster)).Message
	})
}

func TestPlanIsRateLimitedUnlessItsReasonChanges(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	plan := schedule.Plan{Summary: schedule.Summary{Reason: controlplanev1.PlanUpToDateReason}, Nodes: []schedule.Row{{}}}
	publish := func(message string) (stored schedule.Plan) {
		plan.Message = message
		must(o.publish(t.Context(), plan))

		return nodeopstest.Must(disruption.ReadPlan(t.Context(), o.Client, o.cluster))
	}
	announced := o.Recorder.(*events.FakeRecorder).Events
	oneRow := HaveField("Nodes", HaveLen(1))

	g.Expect(publish("first")).To(And(HaveField("Message", "first"), oneRow))
	g.Expect(announced).To(BeEmpty(), "a routine reason gets no Event")

	plan.Reason = controlplanev1.GateClosedReason
	g.Expect(publish("new reason")).To(And(HaveField("Message", "new reason"), oneRow))
	g.Expect(announced).To(HaveLen(1))
	g.Expect(publish("too soon")).To(And(HaveField("Message", "new reason"), oneRow))

	o.Clock, plan.Nodes = clocktesting.NewFakePassiveClock(testTime.Add(publishInterval)), make([]schedule.Row, 2)
	g.Expect(publish("new reason")).To(And(HaveField("Message", "new reason"), HaveField("Nodes", HaveLen(2))))
	g.Expect(announced).To(HaveLen(1), "the same message gets no second Event")
}

func TestAPIServersAreThoseOfJoinedControlPlaneMachines(t *testing.T) {
	variants[int]{
		"joined":     {given: onControlPlane, want: 1},
		"not joined": {given: all(onControlPlane, withoutNode), want: 0},
		"deleted":    {given: all(onControlPlane, deleted), want: 0},
		"worker":     {want: 0},
	}.check(t, idleWorker, func(o *operation) (apiServers int) {
		connectToRefusingNodes(t, o, o.machine)
		o.readControlPlane(t.Context(), &o.safety, []clusterv1.Machine{*o.machine})

		return len(o.safety.apiServers)
	})
}

func needs(work nodeops.Work) func(*operation) {
	return func(o *operation) { o.Assessment.Work, o.Assessment.Current = work, nodeopstest.Before }
}

// view returns the scheduler's view of the operation's Machine.
func view(o *operation) *clusterView {
	v := &clusterView{all: []clusterv1.Machine{*o.machine}, objects: map[string]*clusterv1.Machine{"w1": o.machine}}
	v.Now, v.Spec = o.Now, o.tcp.Spec.NodeOperations
	v.Machines = []nodeops.Machine{{Name: "w1", ControlPlane: o.Disruption.ControlPlane, Unavailable: o.Unreachable != "", State: o.State, Assessment: o.Assessment}}

	return v
}

func TestAdmissionQueriesNodesOnlyForDisruptiveControlPlaneWork(t *testing.T) {
	variants[[]string]{ // w1 is the Machine with the work
		"disruptive": {given: all(onControlPlane, needs(serviceRestart)), want: []string{"cp2", "w1"}},
		"light":      {given: all(onControlPlane, needs(lightWork)), want: nil},
		"worker":     {given: needs(serviceRestart), want: nil},
	}.check(t, idleWorker, func(o *operation) (queried []string) {
		other := newOperation()
		other.machine.Name = "cp2"
		onControlPlane(other)

		// Snapshots are on, but none of this work needs one. Taking one would panic.
		o.tcp.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
		dialed, v := connectToRefusingNodes(t, o, o.machine, other.machine), view(o)
		nodeopstest.Must(o.admit(t.Context(), v))

		return dialed()
	})
}

func TestVirtualIPIsLookedUpOnlyForLiveChangesThatInterruptAControlPlaneNode(t *testing.T) {
	variants[bool]{
		"live":        {given: all(onControlPlane, needs(serviceRestart)), want: true},
		"no work":     {given: onControlPlane, want: false},
		"light":       {given: all(onControlPlane, needs(lightWork)), want: false},
		"reboot":      {given: all(onControlPlane, needs(nodeopstest.Upgrade)), want: false},
		"unavailable": {given: all(onControlPlane, needs(serviceRestart), unreachable), want: false},
		"worker":      {given: needs(serviceRestart), want: false},
	}.check(t, idleWorker, func(o *operation) (lookedUp bool) {
		dialed := connectToRefusingNodes(t, o, o.machine)
		o.markVIPHolders(t.Context(), view(o))

		return len(dialed()) > 0
	})
}

func TestOpenGatesAreRecordedAtTheirFirstUse(t *testing.T) {
	gate := func(expression string) func(*operation) {
		return func(o *operation) {
			object := controlplanev1.GateObject{APIVersion: "v1", Kind: "Node", Name: "w1"}
			o.tcp.Spec.NodeOperations.Gates = []controlplanev1.Gate{{Expression: expression, Object: object}}
		}
	}
	earlier := testTime.Add(-time.Hour)
	recorded := func(o *operation) {
		o.tcp.Annotations[controlplanev1.GatesOpenAnnotation] = earlier.Format(time.RFC3339)
	}

	variants[time.Time]{
		"no gates":         {want: time.Time{}},
		"open":             {given: gate("true"), want: testTime},
		"closed":           {given: gate("false"), want: time.Time{}},
		"recorded earlier": {given: all(gate("true"), recorded), want: earlier},
	}.check(t, idleWorker, func(o *operation) (recordedOpenAt time.Time) {
		o.ClusterCache = workloadWith(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1"}})
		must(o.Client.Create(t.Context(), o.tcp))

		v := view(o)
		v.GatesOpenAt = o.gatesOpenAt()
		must(errors.Join(o.readGates(t.Context(), v), o.Client.Get(t.Context(), o.key, o.tcp)))

		return o.gatesOpenAt()
	})
}

// Orders are what the rollout watch has decided for a Machine. A user overrules a failure by insisting on the current revision.
func TestExecutorIsWokenByNewOrdersOrAnOverruledFailure(t *testing.T) {
	insisted := func(o *operation) { o.tcp.Annotations[controlplanev1.InsistAnnotation], o.revision = "same", "same" }
	failed := func(o *operation) { o.State.Failure.Rollout = "rollout" }
	hadOrders := func(o *operation) {
		o.shared.lastVerdict.Store(&rolloutwatch.Verdict{Orders: map[string]rolloutwatch.Orders{"w1": {TakeBack: true}}})
	}

	variants[bool]{
		"insisted, without a failure": {given: insisted, want: false},
		"failed, not insisted":        {given: failed, want: false},
		"overruled":                   {given: all(insisted, failed), want: true},
		"its orders have ended":       {given: hadOrders, want: true},
	}.check(t, idleWorker, func(o *operation) (woken bool) {
		v := view(o)
		v.Unused = true // so that nothing is queried
		must(o.watch(t.Context(), v))

		return len(v.wake) > 0
	})
}

// Vitals are the health of the endpoint and, while a control-plane change is watched, of etcd and the API servers.
// NoResponse stays false unless the manager runs outside the cluster and the endpoint fails.
func TestRecentVitalsAreReusedIfTheyCoverWhatIsNeeded(t *testing.T) {
	watched := func(o *operation) { o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Time: testTime} }
	reused, readAgain := nodeops.Vitals{Endpoint: "last"}, nodeops.Vitals{} // a new reading finds no problem

	variants[nodeops.Vitals]{
		"recent":                                  {want: reused},
		"old":                                     {given: func(o *operation) { o.shared.vitals.time = time.Time{} }, want: readAgain},
		"they cover the watched control plane":    {given: all(onControlPlane, watched, func(o *operation) { o.shared.vitals.controlPlane = true }), want: reused},
		"they lack the watched control plane":     {given: all(onControlPlane, watched), want: readAgain},
		"old, and the manager is inside":          {given: func(o *operation) { o.shared.vitals.time, o.shared.lastNoResponse = time.Time{}, testTime }, want: readAgain},
		"old, outside, and the endpoint responds": {given: func(o *operation) { o.shared.vitals.time, o.RunsOutside = time.Time{}, true }, want: readAgain},
	}.check(t, func(o *operation) { o.shared.vitals = timedVitals{Vitals: reused, time: testTime} }, func(o *operation) nodeops.Vitals {
		connectToRefusingNodes(t, o)

		v := view(o)
		v.Timing = o.Timing
		vitals := o.readVitals(t.Context(), v)

		return nodeops.Vitals{Endpoint: vitals.Endpoint, NoResponse: vitals.NoResponse}
	})
}

func TestManagerDialsTheControlPlaneAndTwoWorkersToConcludeThatNothingResponds(t *testing.T) {
	const endpointFails = true

	g, o, v := NewWithT(t), newOperation(), &clusterView{}
	dialed := connectToRefusingNodes(t, o, newMachine("w1"), newMachine("w2"), newMachine("w3"), newMachine("cp1"))
	v.Machines = []nodeops.Machine{{Name: "w1"}, {Name: "w2"}, {Name: "w3"}, {Name: "cp1", ControlPlane: true}}

	g.Expect(o.nothingResponds(t.Context(), v, endpointFails)).To(BeTrue())
	g.Expect(dialed()).To(ConsistOf("cp1", "w1", "w2"))
}

func TestSnapshotCoversTheTalosUpgradeThatItWasTakenFor(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	record := schedule.SnapshotRecord{}.With("name", testTime, nodeopstest.Upgrade.Goal)
	o.tcp.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
	o.tcp.Annotations[controlplanev1.EtcdSnapshotAnnotation] = string(nodeopstest.Must(json.Marshal(record)))

	g.Expect(o.checkSnapshot(t.Context(), &nodeops.Machine{Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}})).To(BeZero(), "nothing blocks the upgrade")
}
