// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestNodeIsPolledMoreOftenWhileAStepIsNewOrOnTrial(t *testing.T) {
	old := func(o *operation) { o.Now = testTime.Add(time.Hour) }

	variants[time.Duration]{
		"healthy":        {func(o *operation) { o.result.ready = true }, time.Minute},
		"not ready":      {nil, 8 * time.Second},
		"new step":       {at(nodeops.StepDrain, restartWork), shortestInterval},
		"old step":       {all(at(nodeops.StepDrain, restartWork), old), 8 * time.Second},
		"trying":         {all(at(nodeops.StepTry, restartWork), old), 2500 * time.Millisecond},
		"healthy so far": {all(at(nodeops.StepVerify, restartWork), old, func(o *operation) { o.State.Record.Healthy.Since = testTime }), 2500 * time.Millisecond},
	}.check(t, nil, (*operation).interval)
}

func TestOnlyRunningOrGrantedWorkCountsAsLight(t *testing.T) {
	hasWork := func(o *operation) { o.shared.remember("w1", result{Assessment: nodeops.Assessment{Work: lightWork}}) }

	variants[bool]{
		"running":       {at(nodeops.StepTry, lightWork), true},
		"granted":       {all(hasWork, granted("next")), true},
		"not granted":   {hasWork, false},
		"granted other": {granted("next"), false},
	}.check(t, nil, (*operation).hasLightWork)
}

func TestCachedStateIsTrustedOnlyWhenIdleOrForGrantedLightWork(t *testing.T) {
	variants[bool]{
		"idle":            {nil, true},
		"light":           {all(at(nodeops.StepTry, lightWork), granted("current")), true},
		"not granted":     {all(at(nodeops.StepTry, lightWork), granted("other")), false},
		"not light":       {all(at(nodeops.StepTry, restartWork), granted("current")), false},
		"runs the canary": {all(at(nodeops.StepCanaryAfter, lightWork), granted("current")), false},
	}.check(t, nil, func(o *operation) bool {
		o.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "c"}
		must(o.State.Store(o.machine.Annotations))
		must(errors.Join(o.Client.Create(t.Context(), o.machine), o.Client.Create(t.Context(), o.cluster), o.Client.Create(t.Context(), o.tcp)))

		lease := nodeopstest.Must(disruption.Read(t.Context(), o.Client, o.cluster))
		must(lease.Replace(t.Context(), o.Client, nil, map[string]disruption.Entry{"w1": {Operation: o.Granted}}))

		o.APIReader = newOperation().Client
		_, err := o.operationOf(t.Context(), client.ObjectKeyFromObject(o.machine))

		return err == nil
	})
}

func TestFinalPollIsReusedOnlyBrieflyAndWhileNothingMayStart(t *testing.T) {
	variants[bool]{
		"idle":                {nil, true},
		"entry not released":  {granted("last"), true},
		"next one is granted": {granted("next"), false},
		"running":             {at(nodeops.StepTry, lightWork), false},
		"unreachable":         {unreachable, false},
		"deleted":             {deleted, false},
		"old":                 {func(o *operation) { o.polled = testTime.Add(-finalPollLifetime) }, false},
	}.check(t, func(o *operation) { o.State.History.Last, o.polled = "last", testTime }, func(o *operation) bool {
		connect(t, o)
		o.keepFinalPoll(t.Context())
		_, err := o.readNode(t.Context())

		return err == nil
	})
}

func TestUnconfirmedLightChangeIsLeftOutOfTheAssessment(t *testing.T) {
	variants[string]{
		"trying":              {nil, "old"},
		"other step":          {func(o *operation) { o.State.Record.Step = nodeops.StepUndo }, "new"},
		"not light":           {func(o *operation) { o.State.Record.Work.Impact = nodeops.ImpactNetwork }, "new"},
		"other active config": {func(o *operation) { o.Node.Active = []byte("other") }, "other"},
		"other stored config": {func(o *operation) { o.Node.Persistent = []byte("other") }, "new"},
	}.check(t, all(at(nodeops.StepTry, lightWork), func(o *operation) {
		o.Node.Active, o.Node.Persistent = []byte("new"), []byte("old")
		o.State.Record.Work.ConfigHash, o.State.Record.Before.ConfigHash = nodeops.Hash(o.Node.Active), nodeops.Hash(o.Node.Persistent)
	}), func(o *operation) string { return string(o.assessedNode().Active) })
}

// outdated makes the Machine one that the TalosControlPlane updates in place.
func outdated(o *operation) {
	o.tcp.Spec.Version, o.tcp.Spec.Rollout.Strategy.Type = "v1.36.1", controlplanev1.InPlaceRollout
	o.machine.Spec.Version = "v1.35.4"
	must(ctrl.SetControllerReference(o.tcp, o.machine, testScheme))
}

func TestRunningInputsDescribeTheConfigOfAnIdleNode(t *testing.T) {
	takenBack := func(o *operation) { o.State.History.Trial = nodeops.Trial{TakenBack: true, Inputs: "previous"} }
	drifted := func(o *operation) { o.Assessment.Drifted = true }

	variants[string]{
		"outdated":           {nil, "old"},
		"in sync":            {inSync, `[{"kind":"Cluster","name":"c"},{"kind":"TalosConfigPatch","name":"p","generation":2},{"kind":"Secret","name":"s"}]`},
		"running":            {all(inSync, at(nodeops.StepTry, lightWork)), "old"},
		"drifted":            {drifted, "[]"},
		"not activated":      {all(drifted, func(o *operation) { o.tcp.Annotations = nil }), "old"},
		"taken back":         {takenBack, "previous"},
		"taken back earlier": {all(takenBack, annotated("earlier")), "old"},
		"taken back in sync": {all(takenBack, inSync, func(o *operation) { o.Assessment.Inputs = nil }), "[]"},
	}.check(t, all(annotated(bootstrapv1.RunningInputsAnnotation), func(o *operation) {
		o.Assessment.Inputs = []machineconfig.Source{{Kind: "Cluster", Name: "c"}, {Kind: "TalosConfigPatch", Name: "p"}, {Kind: "Secret", Name: "s"}}
		o.result.generations = map[machineconfig.ObjectKey]int64{{Kind: "Cluster", Name: "c"}: 1, {Kind: "TalosConfigPatch", Name: "p"}: 2}
	}), func(o *operation) string {
		next := o.State
		o.State.History.Trial.TakenBack = metav1.HasAnnotation(o.machine.ObjectMeta, "earlier")
		must(o.describeConfig(o.machine.Annotations, next))

		return o.machine.Annotations[bootstrapv1.RunningInputsAnnotation]
	})
}

func TestKubernetesHopIsRecordedUntilTheMachineIsUpdated(t *testing.T) {
	onPath := func(o *operation) { o.tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath }
	upgrading := all(outdated, at(nodeops.StepPull, nodeops.Work{Component: "kubelet"}))

	variants[string]{
		"begins":           {all(onPath, onControlPlane, upgrading), "v1.36.1"},
		"without a path":   {all(onControlPlane, upgrading), "old"},
		"worker":           {all(onPath, upgrading), "old"},
		"not in sync":      {all(onPath, onControlPlane), "old"},
		"spec not updated": {all(inSync, outdated), "old"},
		"other work":       {all(inSync, at(nodeops.StepTry, lightWork)), "old"},
		"ends":             {inSync, ""},
	}.check(t, annotated(controlplanev1.KubernetesHopAnnotation), func(o *operation) string {
		o.recordHop(o.machine.Annotations, o.State)

		return o.machine.Annotations[controlplanev1.KubernetesHopAnnotation]
	})
}

func TestOnlyAWorkerStopsAtAKubernetesVersionOnTheWay(t *testing.T) {
	onPath := func(o *operation) {
		o.path = *nodeopstest.NewJourney(nodeopstest.Versions("v1.14.1", "v1.35.4"), nodeopstest.Versions("v1.14.1", "v1.36.1")).Path()
	}

	variants[string]{
		"worker":         {onPath, "v1.35.4"},
		"control plane":  {all(onPath, onControlPlane), "v1.36.1"},
		"without a path": {nil, "v1.36.1"},
	}.check(t, func(o *operation) {
		o.machine.Spec.Version, o.Node.Version = "v1.36.1", "v1.14.1"
		o.Node.Active = []byte("version: v1alpha1\nmachine: {kubelet: {image: 'ghcr.io/siderolabs/kubelet:v1.35.4'}}")
	}, (*operation).ownKubernetesVersion)
}

func TestSaveRetriesOnlyAfterAnUnrelatedWrite(t *testing.T) {
	meanwhile := func(change func(*clusterv1.Machine)) func(*operation) {
		return func(o *operation) {
			live := o.machine.DeepCopy()
			change(live)
			must(o.Client.Update(t.Context(), live))
		}
	}

	variants[bool]{
		"label":    {meanwhile(func(m *clusterv1.Machine) { m.Labels["other"] = "" }), true},
		"spec":     {meanwhile(func(m *clusterv1.Machine) { m.Generation++ }), false},
		"replaced": {all(meanwhile(func(*clusterv1.Machine) {}), func(o *operation) { o.machine.UID = "earlier" }), false},
		"abort": {meanwhile(func(m *clusterv1.Machine) {
			m.Annotations = map[string]string{controlplanev1.AbortOperationAnnotation: ""}
		}), false},
	}.check(t, func(o *operation) { must(o.Client.Create(t.Context(), o.machine)) }, func(o *operation) bool {
		return o.save(t.Context(), nodeops.State{History: nodeops.History{Last: "last"}}) == nil
	})
}

func TestEarlierConfigsAreKeptWhileTheyFit(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	large := bytes.Repeat([]byte("x"), maxKeptBytes-1)

	for _, config := range [][]byte{[]byte("a"), large, []byte("b")} {
		o.Node.Active = config
		must(o.keep(t.Context()))
	}

	g.Expect(configsIn(nodeopstest.Must(o.readKept(t.Context())))).To(HaveExactElements([]byte("b"), HaveLen(len(large))))
}

func TestDisruptedNodesAreThoseThatRebootOrAreDeleted(t *testing.T) {
	type seen struct {
		disrupted     []string
		deletionWaits bool
	}

	leased := func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: "current", Node: "w1"} }
	disrupted := seen{disrupted: []string{"w1"}}

	variants[seen]{
		"idle":               {nil, seen{}},
		"about to start":     {leased, disrupted},
		"reboots":            {all(leased, at(nodeops.StepDrain, nodeopstest.Upgrade)), disrupted},
		"live change":        {all(leased, at(nodeops.StepTry, restartWork)), seen{}},
		"ended":              {all(leased, func(o *operation) { o.State.History.Last = "current" }), seen{}},
		"deleted":            {deleted, seen{deletionWaits: true}},
		"deleted and leased": {all(deleted, leased, at(nodeops.StepTry, restartWork)), disrupted},
		"to be remediated":   {hasCondition(clusterv1.MachineOwnerRemediatedCondition, metav1.ConditionFalse, ""), seen{deletionWaits: true}},
	}.check(t, nil, func(o *operation) seen {
		must(o.State.Store(o.machine.Annotations))
		must(o.observeDisruption(t.Context(), 0))

		return seen{o.Disruption.Request.Disrupted, o.DeletionWaits}
	})
}

func TestNodeCountsAsDrainedOnlyAfterItsPodsHaveLeft(t *testing.T) {
	variants[bool]{
		"Drain":       {all(onControlPlane, at(nodeops.StepDrain, nodeopstest.Upgrade)), false},
		"StopStorage": {at(nodeops.StepStopStorage, nodeopstest.Upgrade), true},
		"Recheck":     {at(nodeops.StepRecheck, nodeopstest.Upgrade), true},
	}.check(t, nil, func(o *operation) bool {
		must(o.observeDisruption(t.Context(), 0))

		return o.Disruption.Request.Drained
	})
}

func TestRestoreLeavesTheCordonToADeletionThatDrains(t *testing.T) {
	held := annotated(controlplanev1.GatesHookAnnotation)

	variants[string]{
		"not deleted":         {nil, "uncordons"},
		"deleted":             {deleted, ""},
		"deletion is held":    {all(deleted, held, func(o *operation) { o.State.Record.Evicting = true }), "uncordons"},
		"held without a Node": {all(deleted, held, withoutNode), ""},
		"unknown Node":        {withoutNode, "fails"},
	}.check(t, nil, func(o *operation) (outcome string) {
		live := interceptor.NewClient(o.Client.(client.WithWatch), interceptor.Funcs{
			Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
				outcome += "uncordons"

				return api.Get(ctx, key, object)
			},
		})

		if o.restore(t.Context(), live) != nil {
			return "fails"
		}

		return outcome
	})
}

func TestManagerIsTheSoleHostOnlyOnItsOwnNode(t *testing.T) {
	variants[bool]{
		"cannot move": {func(o *operation) { o.safety = safetyReading{managerNode: "w1", soleHost: true} }, true},
		"can move":    {func(o *operation) { o.safety = safetyReading{managerNode: "w1"} }, false},
		"other node":  {func(o *operation) { o.safety = safetyReading{managerNode: "w2", soleHost: true} }, false},
	}.check(t, nil, func(o *operation) bool { return o.disruptionOf(&o.safety, o.machine, &restartWork, nil).SoleHost })
}

func TestSkippedChecksAreAnnouncedOnceTheChecksEnd(t *testing.T) {
	variants[bool]{
		"leaves Try":      {at(nodeops.StepTry, restartWork), true},
		"leaves Verify":   {at(nodeops.StepVerify, restartWork), true},
		"leaves Apply":    {at(nodeops.StepApply, restartWork), false},
		"nothing skipped": {all(at(nodeops.StepTry, restartWork), func(o *operation) { o.Health = nil }), false},
	}.check(t, func(o *operation) { o.Health = health.Checks{health.Skips("no route")} }, func(o *operation) bool {
		o.announce(t.Context(), o.State)
		o.announce(t.Context(), o.State.At(nodeops.StepRestore, testTime))

		return len(o.Recorder.(*events.FakeRecorder).Events) == 1
	})
}

func TestOnlyMachinesOfTheControlPlaneFollowItsSpec(t *testing.T) {
	variants[string]{
		"in sync":     {inSync, "v1.36.1"},
		"not in sync": {nil, "v1.35.4"},
		"other owner": {all(inSync, func(o *operation) { o.machine.OwnerReferences = nil }), "v1.35.4"},
	}.check(t, outdated, func(o *operation) string {
		o.config.Name = "w1"
		must(errors.Join(o.Client.Create(t.Context(), o.machine), o.Client.Create(t.Context(), o.config), o.completeUpdate(t.Context())))
		must(o.Client.Get(t.Context(), client.ObjectKeyFromObject(o.machine), o.machine))

		return o.machine.Spec.Version
	})
}

func TestKeptConfigsAreReadOnlyForANodeThatIsToGetAnotherConfig(t *testing.T) {
	takenBack := func(o *operation) {
		o.Verdict.FailedRollouts, o.Orders.TakeBack = map[string]bool{"rollout": true}, true
	}

	variants[bool]{
		"no config work": {nil, false},
		"taken back":     {takenBack, true},
		"never changed":  {all(takenBack, func(o *operation) { o.State.History.Trial.Rollout = "" }), false},
	}.check(t, func(o *operation) {
		connect(t, o)

		o.inputs = inputs.NewReader(o.Client, o.Client, o.Client)
		o.Node.Version, o.Node.Active = "v1.14.0", []byte("version: v1alpha1\n")
		o.config.Name, o.config.Status.ConfigContract, o.machine.Spec.Bootstrap.ConfigRef.Name = "w1", "v1.14", "w1"
		must(errors.Join(o.Client.Create(t.Context(), o.config), o.assess(t.Context())))
		NewWithT(t).Expect(o.result.generations).To(HaveKey(machineconfig.ObjectKey{Kind: machineconfig.KindMachine, Name: "w1"}))

		o.State.History.Trial.Rollout = "rollout"
	}, func(o *operation) bool {
		o.APIReader = fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build() // it can read nothing

		return o.assess(t.Context()) != nil
	})
}

func TestCallIsNotRecordedAfterAPauseThatTheCacheHasMissed(t *testing.T) {
	var cached *clusterv1.Cluster

	machineChanged := func(o *operation) { must(o.APIReader.(client.Client).Update(t.Context(), o.machine.DeepCopy())) }
	cacheHasPause := func(*operation) { cached.Spec.Paused = new(true) }

	variants[bool]{
		"light work trusts the cache": {nil, true},
		"cache has the pause":         {cacheHasPause, false},
		"Machine has changed since":   {machineChanged, false},
		"Machine reports the pause":   {hasCondition(clusterv1.PausedCondition, metav1.ConditionTrue, clusterv1.PausedReason), false},
		"other work":                  {at(nodeops.StepTry, restartWork), false},
		"control plane":               {onControlPlane, false},
	}.check(t, func(o *operation) {
		at(nodeops.StepTry, lightWork)(o)

		o.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "c"}
		cached, o.cluster.Spec.Paused = o.cluster.DeepCopy(), new(true)
		must(errors.Join(o.Client.Create(t.Context(), o.cluster), o.Client.Create(t.Context(), o.tcp), o.Client.Create(t.Context(), o.machine)))

		o.Client = interceptor.NewClient(o.Client.(client.WithWatch), interceptor.Funcs{
			Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
				if cluster, ok := object.(*clusterv1.Cluster); ok {
					cached.DeepCopyInto(cluster)

					return nil
				}

				return api.Get(ctx, key, object)
			},
		})
	}, func(o *operation) bool {
		grant := schedule.Admission{Granted: true, Machine: &nodeops.Machine{State: o.State}}
		NewWithT(t).Expect(o.mustYield(t.Context(), []schedule.Admission{grant})).To(BeTrue(), "no further work is granted")

		return o.claim(t.Context(), o.State) == nil
	})
}

func TestOnlyAFailedCallToTheNodeDelaysTheNextAttempt(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	all(disconnected, at(nodeops.StepTry, restartWork))(o)
	connect(t, o, o.machine)
	must(o.Client.Create(t.Context(), o.machine))

	g.Expect(o.act(t.Context(), steps.Decision{State: o.State, Action: steps.Confirm{}})).NotTo(Succeed())
	g.Expect(o.act(t.Context(), steps.Decision{State: o.State, Action: steps.Restore{}})).To(Succeed())
}

func TestAbandonedCordonIsLiftedUnlessTheMachineIsDeleted(t *testing.T) {
	variants[bool]{
		"idle":    {nil, false},
		"deleted": {deleted, true},
	}.check(t, nil, func(o *operation) bool {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1"}}
		api := workloadWith(node)
		o.ClusterCache = api
		must(errors.Join(workload.Cordon(t.Context(), api.live, "w1"), o.releaseNode(t.Context()), api.live.Get(t.Context(), client.ObjectKey{Name: "w1"}, node)))

		return node.Spec.Unschedulable
	})
}

func TestNodeIsInspectedUnlessAPollSuffices(t *testing.T) {
	notReady := func(o *operation) { o.Node.NotReady = "not ready" }
	wasReady := func(o *operation) { o.State.Record.Before.Ready = true }

	variants[bool]{
		"stays ready":    {wasReady, false},
		"never ready":    {notReady, false},
		"lost readiness": {all(wasReady, notReady), true},
		"unreachable":    {all(wasReady, notReady, unreachable), false},
	}.check(t, all(at(nodeops.StepTry, lightWork), func(o *operation) { o.Proven = true }), func(o *operation) bool {
		dialed := connect(t, o, o.machine)
		o.observeHealth(t.Context())

		return len(dialed()) > 0
	})
}

func TestControlPlaneNodeIsAssumedToHoldTheVirtualIPIfItDoesNotTell(t *testing.T) {
	variants[bool]{
		"control plane": {onControlPlane, true},
		"worker":        {nil, false},
		"light":         {all(onControlPlane, at(nodeops.StepApply, lightWork)), false},
		"unreachable":   {all(onControlPlane, unreachable), false},
	}.check(t, nil, func(o *operation) bool {
		connect(t, o, o.machine)

		return o.holdsVIP(t.Context())
	})
}

func TestUnreachableNodeAloneDoesNotMeanThatTheManagerHasNoRoute(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	o.RunsOutside = true
	connect(t, o, o.machine)

	g.Expect(o.observe(t.Context())).To(Succeed())
	g.Expect(o.Operation).To(And(HaveField("Unreachable", Not(BeEmpty())), HaveField("NoRoute", false)))
}

func TestStepReadsNothingThatIsTurnedOffOrThatItDoesNotNeed(t *testing.T) {
	g, o := NewWithT(t), newOperation()

	// Any request to the workload cluster would panic.
	o.Settings.Canary.Image = "image"
	o.observeStep(t.Context(), 0)

	o.Settings.Canary.Image, o.Disruption.Unused = "", true
	o.observeStep(t.Context(), steps.ReadsDrain|steps.ReadsCanary|steps.ReadsWorkloads)

	g.Expect(o.Operation).To(And(HaveField("Undrained", ""), HaveField("Canary", BeZero())))
}

func TestDrainDependsOnTheNodeAndItsPeers(t *testing.T) {
	missing := func(o *operation) { o.ClusterCache = workloadAPI{status: http.StatusNotFound} }

	variants[string]{
		"one of several": {nil, "all pods"},
		"only node":      {func(o *operation) { o.safety.singleNode = true }, "pods with volumes"},
		"missing":        {missing, "fails"},
		"never joined":   {all(missing, withoutNode), "nothing"},
	}.check(t, func(o *operation) {
		o.ClusterCache = workloadAPI{status: http.StatusOK}
		o.shared.rememberUnjoined("w1", unjoinedNode{name: "w1"})
	}, func(o *operation) string {
		switch err := o.observeDrain(t.Context()); {
		case err != nil:
			return "fails"
		case o.drain == nil:
			return "nothing"
		case o.drain.OnlyWithVolumes:
			return "pods with volumes"
		default:
			return "all pods"
		}
	})
}
