// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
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
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestOnlyChangesThatConcernOperationsWakeAMachine(t *testing.T) {
	variants[bool]{
		"other status": {func(o *operation) { o.machine.Status.Phase = "Running" }, false},
		"spec":         {func(o *operation) { o.machine.Generation++ }, true},
		"label":        {onControlPlane, true},
		"annotation":   {annotated("other"), true},
		"Node":         {withoutNode, true},
		"address":      {func(o *operation) { o.machine.Status.Addresses = clusterv1.MachineAddresses{{}} }, true},
		"boot":         {func(o *operation) { o.machine.Status.NodeInfo = &corev1.NodeSystemInfo{BootID: "next"} }, true},
		"readiness":    {hasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""), true},
	}.check(t, nil, func(o *operation) bool {
		return machineChanged(event.UpdateEvent{ObjectOld: newMachine("w1"), ObjectNew: o.machine})
	})
}

func TestOnlyANewAssessmentOrHealthWakesTheScheduler(t *testing.T) {
	variants[bool]{
		"same":          {nil, false},
		"key":           {func(o *operation) { o.result.key = "new" }, true},
		"revision":      {func(o *operation) { o.result.revision = "new" }, true},
		"operation":     {func(o *operation) { o.result.last = "new" }, true},
		"readiness":     {func(o *operation) { o.result.ready = true }, true},
		"problem":       {func(o *operation) { o.result.problem = "new" }, true},
		"service error": {func(o *operation) { o.result.serviceError = "new" }, true},
	}.check(t, nil, func(o *operation) bool { return o.shared.remember("w1", o.result) })
}

func TestOnlyTalosKindsAreServed(t *testing.T) {
	variants[bool]{
		"Talos":                        {nil, true},
		"other control plane group":    {func(o *operation) { o.cluster.Spec.ControlPlaneRef.APIGroup = "other" }, false},
		"other control plane kind":     {func(o *operation) { o.cluster.Spec.ControlPlaneRef.Kind = "Other" }, false},
		"other bootstrap config group": {func(o *operation) { o.machine.Spec.Bootstrap.ConfigRef.APIGroup = "other" }, false},
		"Cluster is deleted":           {func(o *operation) { o.cluster.Finalizers = []string{"deleted"} }, false},
		"control plane is deleted":     {func(o *operation) { o.tcp.Finalizers = []string{"deleted"} }, false},
	}.check(t, func(o *operation) {
		o.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "c"}
	}, func(o *operation) bool {
		for _, object := range []client.Object{o.cluster, o.tcp, o.machine} {
			must(o.Client.Create(t.Context(), object))

			if len(object.GetFinalizers()) > 0 {
				must(o.Client.Delete(t.Context(), object))
			}
		}

		return nodeopstest.Must(o.operationOf(t.Context(), client.ObjectKeyFromObject(o.machine))) != nil
	})
}

func TestGatesHoldTheDeletionOfProvisionedMachines(t *testing.T) {
	held := all(annotated(controlplanev1.GatesHookAnnotation), hasCondition(clusterv1.MachineNodeReadyCondition, metav1.ConditionTrue, ""))

	variants[bool]{
		"not deleted":        {nil, true},
		"deleted":            {all(held, deleted), true},
		"never provisioned":  {all(held, deleted, func(o *operation) { o.machine.Spec.ProviderID = "" }), false},
		"gate holds nothing": {all(held, func(o *operation) { o.tcp.Spec.NodeOperations.Gates[0].Deletions = "" }), false},
		"Cluster is deleted": {all(held, deleted, func(o *operation) { o.cluster.DeletionTimestamp = o.machine.DeletionTimestamp }), false},
	}.check(t, func(o *operation) {
		o.tcp.Spec.NodeOperations.Gates = []controlplanev1.Gate{{Deletions: controlplanev1.HoldDeletions}}
	}, func(o *operation) (wanted bool) {
		wanted = metav1.HasAnnotation(o.machine.ObjectMeta, controlplanev1.GatesHookAnnotation)
		o.Client = interceptor.NewClient(o.Client.(client.WithWatch), interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				wanted = !wanted

				return nil
			},
		})

		rebooting := nodeops.Machine{Name: "w2", Leased: true, Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}}
		v := &clusterView{all: []clusterv1.Machine{*o.machine}, lease: o.lease}
		v.Spec, v.Machines = o.tcp.Spec.NodeOperations, []nodeops.Machine{rebooting, {Name: "w3", Leased: true}, {Name: "w4", Assessment: rebooting.Assessment}}
		must(o.holdDeletions(t.Context(), v))

		return wanted && (!o.Deleting || strings.Contains(v.heldDeletion.Message, "Machine w2 must finish first"))
	})
}

func TestDeletionNeedsTheLeaseForEtcdOrStorage(t *testing.T) {
	variants[[2]bool]{
		"worker":        {nil, [2]bool{}},
		"control plane": {onControlPlane, [2]bool{true, false}},
		"storage":       {annotated(controlplanev1.StoragePreDrainHookAnnotation), [2]bool{true, false}},
		"leased":        {func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: disruption.Deletion} }, [2]bool{false, true}},
	}.check(t, nil, func(o *operation) [2]bool {
		deletion := deletionOf(o.machine, o.lease)

		return [2]bool{deletion.NeedsLease, deletion.Leased}
	})
}

func TestControlPlaneIsChangingWhileMachinesAreToBeAddedOrRemoved(t *testing.T) {
	notUpToDate := hasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, "")

	variants[bool]{
		"stable":           {nil, false},
		"deleted":          {deleted, true},
		"to be replaced":   {notUpToDate, true},
		"updated in place": {all(notUpToDate, outdated), false},
		"waits for a hop":  {hasCondition(clusterv1.MachineUpToDateCondition, metav1.ConditionFalse, controlplanev1.MachineWaitingForUpgradePathReason), false},
		"scaling":          {func(o *operation) { o.tcp.Spec.Replicas = new(int32(3)) }, true},
		"not observed":     {func(o *operation) { o.tcp.Generation++ }, true},
	}.check(t, onControlPlane, func(o *operation) bool { return o.controlPlaneChanging([]clusterv1.Machine{*o.machine}) })
}

func TestMachineIsUnavailableIfTalosOrKubernetesReportsIt(t *testing.T) {
	g, ready := NewWithT(t), &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}
	unavailable := func(m nodeops.Machine, inTalos bool, node *corev1.Node, disconnected bool) bool {
		v := &clusterView{}
		v.Disconnected = disconnected
		v.addHealth(&m, result{ready: inTalos}, node)

		return m.Unavailable
	}

	g.Expect(unavailable(nodeops.Machine{}, true, ready, false)).To(BeFalse())
	g.Expect(unavailable(nodeops.Machine{}, false, ready, false)).To(BeTrue())
	g.Expect(unavailable(nodeops.Machine{Deleting: true}, false, ready, false)).To(BeFalse())
	g.Expect(unavailable(nodeops.Machine{}, true, nil, false)).To(BeTrue())
	g.Expect(unavailable(nodeops.Machine{}, true, nil, true)).To(BeFalse())
}

func TestSchedulerViewOfAMachine(t *testing.T) {
	ready := func(o *operation) { o.result.ready = true }
	newInputs := func(o *operation) { o.revision = "new" }
	newOperation := func(o *operation) { o.State.History.Last = "last" }
	uncovered := func(o *operation) { o.machine.Spec.Bootstrap.ConfigRef.Kind = "Other" }

	variants[string]{
		"assessed":                   {nil, "Config"},
		"new inputs":                 {newInputs, "Config stale"},
		"new operation":              {newOperation, "Config stale"},
		"running":                    {all(newOperation, at(nodeops.StepTry, lightWork)), "Config leased"},
		"no Node":                    {withoutNode, "Config unjoined"},
		"no Node, but ready":         {all(withoutNode, ready), "Config"},
		"no Node, and new inputs":    {all(withoutNode, newInputs), "unjoined"},
		"no Node, and new operation": {all(withoutNode, newOperation), "unjoined"},
		"endpoint":                   {func(o *operation) { o.cluster.Spec.ControlPlaneEndpoint.Host = "w1" }, "Config endpoint"},
		"manager":                    {func(o *operation) { o.shared.managerNode = new("w1") }, "Config manager"},
		"skew":                       {func(o *operation) { o.result.Work.Component, o.machine.Spec.Version = "kubelet", "v1.36.1" }, "Config skew"},
		"not covered":                {uncovered, ""},
		"not covered, but leased":    {all(uncovered, func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: "other"} }), "Config leased"},
	}.check(t, func(o *operation) {
		o.ClusterCache, o.result.Work, o.tcp.Status.Version = workloadAPI{}, lightWork, "v1.35.4"
		o.machine.Status.Addresses = clusterv1.MachineAddresses{{Address: "w1"}}
	}, func(o *operation) string {
		must(o.State.Store(o.machine.Annotations))

		v := &clusterView{all: []clusterv1.Machine{*o.machine}, lease: o.lease}
		o.addMachines(t.Context(), v, map[string]result{"w1": o.result})

		facts := map[string]bool{}
		for _, m := range v.Machines {
			facts = map[string]bool{
				"Config": m.Assessment.Work.Pending(), "stale": v.stale, "leased": m.Leased, "unjoined": m.Unjoined,
				"endpoint": m.IsEndpoint, "manager": m.RunsManager, "skew": m.Skew.Blocks(),
			}
		}

		return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(facts)), func(fact string) bool { return !facts[fact] }), " ")
	})
}

func TestMachineWithoutANodeReportsOnlyProblemsOfItsConfig(t *testing.T) {
	problem := func(reason string) func(*operation) {
		return func(o *operation) { o.result.Problem = nodeops.Blocked(reason, "own") }
	}

	variants[bool]{
		"none":           {nil, false},
		"invalid config": {problem(controlplanev1.ConfigInvalidReason), true},
		"in sync":        {all(problem(controlplanev1.UpgradeUnsupportedReason), func(o *operation) { o.result.InSync = true }), false},
		"unreachable":    {problem(controlplanev1.NodesUnknownReason), false},
	}.check(t, nil, func(o *operation) bool {
		return assessmentWithoutNode(o.result, true).Problem.Message != "the Machine has no Node yet"
	})
}

func TestClusterHasNeverServedUnlessAnythingShowsIt(t *testing.T) {
	marked := func(key, value string) func(*operation) { return func(o *operation) { o.tcp.Annotations[key] = value } }

	variants[bool]{
		"new":              {nil, true},
		"bootstrapping":    {marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1"}`), true},
		"bootstrapped":     {marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1", "done": true}`), false},
		"invalid record":   {marked(controlplanev1.BootstrapAnnotation, "?"), false},
		"served elsewhere": {marked(controlplanev1.ServedElsewhereAnnotation, ""), false},
		"initialized":      {func(o *operation) { o.tcp.Status.Initialization.ControlPlaneInitialized = new(true) }, false},
		"has a Node":       {func(o *operation) { o.machine.Status.NodeRef.Name = "w1" }, false},
	}.check(t, withoutNode, func(o *operation) bool { return o.neverServed([]clusterv1.Machine{*o.machine}) })
}

func TestVitalsAreSampledMoreOftenWhileARolloutIsWatched(t *testing.T) {
	variants[time.Duration]{
		"at rest":   {nil, 8 * time.Second},
		"watching":  {func(o *operation) { o.Verdict.Watching = true }, 2500 * time.Millisecond},
		"undecided": {func(o *operation) { o.Verdict.Symptoms = rolloutwatch.Symptoms{{}: {}} }, 2500 * time.Millisecond},
	}.check(t, nil, func(o *operation) time.Duration {
		o.shared.lastVerdict.Store(&o.Verdict)

		return o.watchInterval()
	})
}

func TestPlanNamesWhatIsNotActivatedOrNotCovered(t *testing.T) {
	notActivated := func(o *operation) { o.tcp.Annotations = nil }
	uncovered := func(o *operation) { o.machine.Spec.Bootstrap.ConfigRef.Kind = "Other" }

	variants[string]{
		"nothing":        {nil, ""},
		"not activated":  {notActivated, "; " + nodeops.ActivationHint(&controlplanev1.TalosControlPlane{})},
		"already stated": {all(notActivated, func(o *operation) { o.result.Problem.Reason = controlplanev1.NodeOperationsDisabledReason }), ""},
		"other Machine":  {uncovered, ". Node operations do not cover Machine w1"},
		"pool Machine":   {all(uncovered, func(o *operation) { o.machine.Labels[clusterv1.MachinePoolNameLabel] = "pool" }), ""},
	}.check(t, disconnected, func(o *operation) string {
		plan := schedule.Plan{Summary: schedule.Summary{Reason: o.result.Problem.Reason}}
		must(o.report(t.Context(), &clusterView{all: []clusterv1.Machine{*o.machine}}, plan))

		return nodeopstest.Must(disruption.ReadSummary(t.Context(), o.Client, o.cluster)).Message
	})
}

func TestPlanIsRateLimitedUnlessItsReasonChanges(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	publish := func(after time.Duration, reason, message string, rows int) string {
		o.Clock = clocktesting.NewFakePassiveClock(o.Clock.Now().Add(after))
		must(o.publish(t.Context(), schedule.Plan{Summary: schedule.Summary{Reason: reason, Message: message}, Nodes: make([]schedule.Row, rows)}))
		stored := nodeopstest.Must(disruption.ReadPlan(t.Context(), o.Client, o.cluster))

		return fmt.Sprintf("%s, %d rows, %d events", stored.Message, len(stored.Nodes), len(o.Recorder.(*events.FakeRecorder).Events))
	}

	g.Expect(publish(0, controlplanev1.PlanUpToDateReason, "first", 1)).To(Equal("first, 1 rows, 0 events"))
	g.Expect(publish(0, controlplanev1.GateClosedReason, "second", 1)).To(Equal("second, 1 rows, 1 events"))
	g.Expect(publish(0, controlplanev1.GateClosedReason, "third", 1)).To(Equal("second, 1 rows, 1 events"))
	g.Expect(publish(time.Second, controlplanev1.GateClosedReason, "second", 2)).To(Equal("second, 2 rows, 1 events"))
}

func TestAPIServersAreThoseOfJoinedControlPlaneMachines(t *testing.T) {
	variants[int]{
		"joined":     {onControlPlane, 1},
		"not joined": {all(onControlPlane, withoutNode), 0},
		"deleted":    {all(onControlPlane, deleted), 0},
		"worker":     {nil, 0},
	}.check(t, nil, func(o *operation) int {
		connect(t, o, o.machine)
		o.readControlPlane(t.Context(), &o.safety, []clusterv1.Machine{*o.machine})

		return len(o.safety.apiServers)
	})
}

func assessed(work nodeops.Work) func(*operation) {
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
	variants[[]string]{
		"disruptive": {all(onControlPlane, assessed(restartWork)), []string{"cp2", "w1"}},
		"light":      {all(onControlPlane, assessed(lightWork)), nil},
		"worker":     {assessed(restartWork), nil},
	}.check(t, nil, func(o *operation) []string {
		other := newOperation()
		other.machine.Name = "cp2"
		onControlPlane(other)

		// None of this work needs a snapshot, which would panic.
		o.tcp.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
		dialed, v := connect(t, o, o.machine, other.machine), view(o)
		nodeopstest.Must(o.admit(t.Context(), v))

		return dialed()
	})
}

func TestVirtualIPIsLookedUpOnlyForLiveChangesThatInterruptAControlPlaneNode(t *testing.T) {
	variants[bool]{
		"live":        {all(onControlPlane, assessed(restartWork)), true},
		"no work":     {onControlPlane, false},
		"light":       {all(onControlPlane, assessed(lightWork)), false},
		"reboot":      {all(onControlPlane, assessed(nodeopstest.Upgrade)), false},
		"unavailable": {all(onControlPlane, assessed(restartWork), unreachable), false},
		"worker":      {assessed(restartWork), false},
	}.check(t, nil, func(o *operation) bool {
		dialed := connect(t, o, o.machine)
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
		"no gates": {nil, time.Time{}},
		"open":     {gate("true"), testTime},
		"closed":   {gate("false"), time.Time{}},
		"recorded": {all(gate("true"), recorded), earlier},
	}.check(t, nil, func(o *operation) time.Time {
		o.ClusterCache = workloadWith(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1"}})
		must(o.Client.Create(t.Context(), o.tcp))

		v := view(o)
		v.GatesOpenAt = o.gatesOpenAt()
		must(errors.Join(o.readGates(t.Context(), v), o.Client.Get(t.Context(), o.key, o.tcp)))

		return o.gatesOpenAt()
	})
}

func TestExecutorIsWokenByNewOrdersOrAnOverruledFailure(t *testing.T) {
	insisted := func(o *operation) { o.tcp.Annotations[controlplanev1.InsistAnnotation], o.revision = "same", "same" }
	failed := func(o *operation) { o.State.Failure.Rollout = "rollout" }
	hadOrders := func(o *operation) {
		o.shared.lastVerdict.Store(&rolloutwatch.Verdict{Orders: map[string]rolloutwatch.Orders{"w1": {TakeBack: true}}})
	}

	variants[bool]{
		"insisted":   {insisted, false},
		"failed":     {failed, false},
		"overruled":  {all(insisted, failed), true},
		"new orders": {hadOrders, true},
	}.check(t, nil, func(o *operation) bool {
		v := view(o)
		v.Unused = true
		must(o.watch(t.Context(), v))

		return len(v.wake) > 0
	})
}

func TestRecentVitalsAreReusedIfTheyCoverWhatIsNeeded(t *testing.T) {
	watched := func(o *operation) { o.State.History.Trial = nodeops.Trial{Rollout: "rollout", Time: testTime} }
	last := nodeops.Vitals{Endpoint: "last"}

	variants[nodeops.Vitals]{
		"recent":              {nil, last},
		"old":                 {func(o *operation) { o.shared.vitals.time = time.Time{} }, nodeops.Vitals{}},
		"with control plane":  {all(onControlPlane, watched, func(o *operation) { o.shared.vitals.controlPlane = true }), last},
		"lacks control plane": {all(onControlPlane, watched), nodeops.Vitals{}},
		"manager is inside":   {func(o *operation) { o.shared.vitals.time, o.shared.lastNoResponse = time.Time{}, testTime }, nodeops.Vitals{}},
		"endpoint responds":   {func(o *operation) { o.shared.vitals.time, o.RunsOutside = time.Time{}, true }, nodeops.Vitals{}},
	}.check(t, func(o *operation) { o.shared.vitals = timedVitals{Vitals: last, time: testTime} }, func(o *operation) nodeops.Vitals {
		connect(t, o)

		v := view(o)
		v.Timing = o.Timing
		vitals := o.readVitals(t.Context(), v)

		return nodeops.Vitals{Endpoint: vitals.Endpoint, NoResponse: vitals.NoResponse}
	})
}

func TestControlPlaneAndTwoWorkersShowThatNothingResponds(t *testing.T) {
	g, o, v := NewWithT(t), newOperation(), &clusterView{}
	dialed := connect(t, o, newMachine("w1"), newMachine("w2"), newMachine("w3"), newMachine("cp1"))
	v.Machines = []nodeops.Machine{{Name: "w1"}, {Name: "w2"}, {Name: "w3"}, {Name: "cp1", ControlPlane: true}}

	g.Expect(o.nothingResponds(t.Context(), v, true)).To(BeTrue())
	g.Expect(dialed()).To(ConsistOf("cp1", "w1", "w2"))
}

func TestSnapshotCoversTheTalosUpgradeThatItWasTakenFor(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	record := schedule.SnapshotRecord{}.With("name", testTime, nodeopstest.Upgrade.Goal)
	o.tcp.Spec.NodeOperations.EtcdSnapshot.Mode = controlplanev1.SnapshotBeforeUpgrade
	o.tcp.Annotations[controlplanev1.EtcdSnapshotAnnotation] = string(nodeopstest.Must(json.Marshal(record)))

	g.Expect(o.checkSnapshot(t.Context(), &nodeops.Machine{Assessment: nodeops.Assessment{Work: nodeopstest.Upgrade}})).To(BeZero())
}
