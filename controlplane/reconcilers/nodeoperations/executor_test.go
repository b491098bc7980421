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

func TestNodeIsPolledMoreOftenWhileAStepIsNewOrRequiresItToStayHealthy(t *testing.T) {
	anHourOld := func(o *operation) { o.Now = testTime.Add(time.Hour) }
	r := newOperation().Reconciler
	quarterOfSettleTime := r.OperationTiming.Settle / 4

	variants[time.Duration]{
		"healthy":        {given: func(o *operation) { o.result.ready = true }, want: r.HealthInterval},
		"not ready":      {want: r.PollInterval},
		"new step":       {given: at(nodeops.StepDrain, serviceRestart), want: shortestInterval},
		"old step":       {given: all(at(nodeops.StepDrain, serviceRestart), anHourOld), want: r.PollInterval},
		"trying":         {given: all(at(nodeops.StepTry, serviceRestart), anHourOld), want: quarterOfSettleTime},
		"healthy so far": {given: all(at(nodeops.StepVerify, serviceRestart), anHourOld, func(o *operation) { o.State.Record.Healthy.Since = testTime }), want: quarterOfSettleTime},
	}.check(t, idleWorker, (*operation).interval)
}

// Light work is a live change that interrupts nothing. Work is granted once the disruption lease has an entry for it.
func TestOnlyRunningOrGrantedWorkCountsAsLight(t *testing.T) {
	needsLightWork := func(o *operation) { o.shared.remember("w1", result{Assessment: nodeops.Assessment{Work: lightWork}}) }

	variants[bool]{
		"running":                    {given: at(nodeops.StepTry, lightWork), want: true},
		"granted":                    {given: all(needsLightWork, leaseIsFor(nextID)), want: true},
		"not granted":                {given: needsLightWork, want: false},
		"granted, but no light work": {given: leaseIsFor(nextID), want: false},
	}.check(t, idleWorker, (*operation).hasLightWork)
}

func TestCachedStateIsTrustedOnlyWhenIdleOrForGrantedLightWork(t *testing.T) {
	variants[bool]{
		"idle":                 {want: true},
		"light":                {given: all(at(nodeops.StepTry, lightWork), leaseIsFor(runningID)), want: true},
		"lease for other work": {given: all(at(nodeops.StepTry, lightWork), leaseIsFor(nextID)), want: false},
		"not light":            {given: all(at(nodeops.StepTry, serviceRestart), leaseIsFor(runningID)), want: false},
		"runs the canary":      {given: all(at(nodeops.StepCanaryAfter, lightWork), leaseIsFor(runningID)), want: false},
	}.check(t, idleWorker, func(o *operation) (usesCache bool) {
		must(o.State.Store(o.machine.Annotations))
		must(errors.Join(o.Client.Create(t.Context(), o.machine), o.Client.Create(t.Context(), o.cluster), o.Client.Create(t.Context(), o.tcp)))

		lease := nodeopstest.Must(disruption.Read(t.Context(), o.Client, o.cluster))
		must(lease.Replace(t.Context(), o.Client, nil, map[string]disruption.Entry{"w1": {Operation: o.Granted}}))

		o.APIReader = newOperation().Client // It is empty, so a live read of the Machine fails.
		_, liveReadErr := o.operationOf(t.Context(), client.ObjectKeyFromObject(o.machine))

		return liveReadErr == nil
	})
}

// The final poll is the reading of the node with which its last operation ended.
func TestFinalPollIsReusedOnlyBrieflyAndWhileNothingMayStart(t *testing.T) {
	variants[bool]{
		"idle":                    {want: true},
		"last lease not released": {given: leaseIsFor(lastID), want: true},
		"next one is granted":     {given: leaseIsFor(nextID), want: false},
		"running":                 {given: at(nodeops.StepTry, lightWork), want: false},
		"unreachable":             {given: unreachable, want: false},
		"deleted":                 {given: deleted, want: false},
		"the poll has expired":    {given: func(o *operation) { o.polled = testTime.Add(-finalPollLifetime) }, want: false},
	}.check(t, func(o *operation) { o.State.History.Last, o.polled = lastID, testTime }, func(o *operation) (reused bool) {
		connectToRefusingNodes(t, o)
		o.keepFinalPoll(t.Context())
		_, newPollErr := o.readNode(t.Context()) // No node responds, so a new poll fails.

		return newPollErr == nil
	})
}

func TestUnconfirmedLightChangeIsLeftOutOfTheAssessment(t *testing.T) {
	variants[string]{
		"trying":              {want: "old"},
		"other step":          {given: func(o *operation) { o.State.Record.Step = nodeops.StepUndo }, want: "new"},
		"not light":           {given: func(o *operation) { o.State.Record.Work.Impact = nodeops.ImpactNetwork }, want: "new"},
		"other active config": {given: func(o *operation) { o.Node.Active = []byte("other") }, want: "other"},
		"other stored config": {given: func(o *operation) { o.Node.Persistent = []byte("other") }, want: "new"},
	}.check(t, all(at(nodeops.StepTry, lightWork), func(o *operation) {
		o.Node.Active, o.Node.Persistent = []byte("new"), []byte("old") // the change from "old" to "new" is in try mode
		o.State.Record.Work.ConfigHash, o.State.Record.Before.ConfigHash = nodeops.Hash(o.Node.Active), nodeops.Hash(o.Node.Persistent)
	}), func(o *operation) (assessedConfig string) { return string(o.assessedNode().Active) })
}

// awaitsInPlaceUpdate makes the Machine one that the TalosControlPlane updates in place, from Kubernetes v1.35.4 to v1.36.1.
func awaitsInPlaceUpdate(o *operation) {
	o.tcp.Spec.Version, o.tcp.Spec.Rollout.Strategy.Type = "v1.36.1", controlplanev1.InPlaceRollout
	o.machine.Spec.Version = "v1.35.4"
	must(ctrl.SetControllerReference(o.tcp, o.machine, testScheme))
}

// The annotation lists the objects from which the running config was rendered. A take-back restores the list from before the failed change.
func TestRunningInputsDescribeTheConfigOfAnIdleNode(t *testing.T) {
	const noInputs = "[]"

	takenBack := func(o *operation) { o.State.History.Trial = nodeops.Trial{TakenBack: true, Inputs: "previous"} }
	drifted := func(o *operation) { o.Assessment.Drifted = true }

	variants[string]{
		"outdated":               {want: unchanged},
		"in sync":                {given: inSync, want: `[{"kind":"Cluster","name":"c"},{"kind":"TalosConfigPatch","name":"p","generation":2},{"kind":"Secret","name":"s"}]`},
		"running":                {given: all(inSync, at(nodeops.StepTry, lightWork)), want: unchanged},
		"drifted":                {given: drifted, want: noInputs},
		"drifted, not activated": {given: all(drifted, func(o *operation) { o.tcp.Annotations = nil }), want: unchanged},
		"taken back":             {given: takenBack, want: "previous"},
		"taken back earlier":     {given: all(takenBack, annotated("taken-back-before")), want: unchanged},
		"taken back in sync":     {given: all(takenBack, inSync, func(o *operation) { o.Assessment.Inputs = nil }), want: noInputs},
	}.check(t, all(annotated(bootstrapv1.RunningInputsAnnotation), func(o *operation) {
		o.Assessment.Inputs = []machineconfig.Source{{Kind: "Cluster", Name: "c"}, {Kind: "TalosConfigPatch", Name: "p"}, {Kind: "Secret", Name: "s"}}
		o.result.generations = map[machineconfig.ObjectKey]int64{{Kind: "Cluster", Name: "c"}: 1, {Kind: "TalosConfigPatch", Name: "p"}: 2} // a Cluster's is never recorded
	}), func(o *operation) (annotation string) {
		next := o.State
		o.State.History.Trial.TakenBack = metav1.HasAnnotation(o.machine.ObjectMeta, "taken-back-before") // in the stored state
		must(o.describeConfig(o.machine.Annotations, next))

		return o.machine.Annotations[bootstrapv1.RunningInputsAnnotation]
	})
}

func TestKubernetesHopIsRecordedUntilTheMachineIsUpdated(t *testing.T) {
	onPath := func(o *operation) { o.tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath }
	upgrading := all(awaitsInPlaceUpdate, at(nodeops.StepPull, nodeops.Work{Component: "kubelet"})) // to v1.36.1

	variants[string]{
		"begins":           {given: all(onPath, onControlPlane, upgrading), want: "v1.36.1"},
		"without a path":   {given: all(onControlPlane, upgrading), want: unchanged},
		"worker":           {given: all(onPath, upgrading), want: unchanged},
		"not in sync":      {given: all(onPath, onControlPlane), want: unchanged},
		"spec not updated": {given: all(inSync, awaitsInPlaceUpdate), want: unchanged},
		"other work":       {given: all(inSync, at(nodeops.StepTry, lightWork)), want: unchanged},
		"ends":             {given: inSync, want: ""}, // the annotation is removed
	}.check(t, annotated(controlplanev1.KubernetesHopAnnotation), func(o *operation) (annotation string) {
		o.recordHop(o.machine.Annotations, o.State)

		return o.machine.Annotations[controlplanev1.KubernetesHopAnnotation]
	})
}

func TestUpgradePathHoldsOnlyAWorkerBelowTheKubernetesVersionOfItsMachine(t *testing.T) {
	onPath := func(o *operation) {
		o.path = *nodeopstest.NewJourney(nodeopstest.Versions("v1.14.1", "v1.35.4"), nodeopstest.Versions("v1.14.1", "v1.36.1")).Path() // its nodes still run v1.35.4
	}

	variants[string]{
		"worker":         {given: onPath, want: "v1.35.4"},
		"control plane":  {given: all(onPath, onControlPlane), want: "v1.36.1"},
		"without a path": {want: "v1.36.1"},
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
		"a label is added":        {given: meanwhile(func(m *clusterv1.Machine) { m.Labels["other"] = "" }), want: true},
		"the spec changes":        {given: meanwhile(func(m *clusterv1.Machine) { m.Generation++ }), want: false},
		"the Machine is replaced": {given: all(meanwhile(func(*clusterv1.Machine) {}), func(o *operation) { o.machine.UID = "earlier" }), want: false},
		"the user aborts": {given: meanwhile(func(m *clusterv1.Machine) {
			m.Annotations = map[string]string{controlplanev1.AbortOperationAnnotation: ""}
		}), want: false},
	}.check(t, func(o *operation) { must(o.Client.Create(t.Context(), o.machine)) }, func(o *operation) (saved bool) {
		return o.save(t.Context(), nodeops.State{History: nodeops.History{Last: lastID}}) == nil
	})
}

func TestEarlierConfigsOfANodeAreKeptUpToASizeLimit(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	large := bytes.Repeat([]byte("x"), maxKeptBytes-1)

	for _, config := range [][]byte{[]byte("a"), large, []byte("b")} {
		o.Node.Active = config
		must(o.keep(t.Context()))
	}

	g.Expect(configsIn(nodeopstest.Must(o.readKept(t.Context())))).To(HaveExactElements([]byte("b"), HaveLen(len(large))), "newest first, and the oldest no longer fits")
}

const noRemoteReads = 0

func TestDisruptedNodesAreThoseThatRebootOrAreDeleted(t *testing.T) {
	type seen struct {
		disrupted     []string
		deletionWaits bool
	}

	leased := func(o *operation) { o.lease.Entries["w1"] = disruption.Entry{Operation: runningID, Node: "w1"} }
	disrupted := seen{disrupted: []string{"w1"}}

	variants[seen]{
		"idle":                    {want: seen{}},
		"about to start":          {given: leased, want: disrupted},
		"reboots":                 {given: all(leased, at(nodeops.StepDrain, nodeopstest.Upgrade)), want: disrupted},
		"live change":             {given: all(leased, at(nodeops.StepTry, serviceRestart)), want: seen{}},
		"ended, but still leased": {given: all(leased, func(o *operation) { o.State.History.Last = runningID }), want: seen{}},
		"deleted":                 {given: deleted, want: seen{deletionWaits: true}},
		"deleted and leased":      {given: all(deleted, leased, at(nodeops.StepTry, serviceRestart)), want: disrupted},
		"to be remediated":        {given: hasCondition(clusterv1.MachineOwnerRemediatedCondition, metav1.ConditionFalse, ""), want: seen{deletionWaits: true}},
	}.check(t, idleWorker, func(o *operation) seen {
		must(o.State.Store(o.machine.Annotations))
		must(o.observeDisruption(t.Context(), noRemoteReads))

		return seen{disrupted: o.Disruption.Request.Disrupted, deletionWaits: o.DeletionWaits}
	})
}

func TestStorageCheckCountsANodeAsDrainedOnlyOnceTheDrainStepHasEnded(t *testing.T) {
	variants[bool]{
		"Drain":                {given: at(nodeops.StepDrain, nodeopstest.Upgrade), want: false},
		"Drain, control plane": {given: all(onControlPlane, at(nodeops.StepDrain, nodeopstest.Upgrade)), want: false},
		"StopStorage":          {given: at(nodeops.StepStopStorage, nodeopstest.Upgrade), want: true},
		"Recheck":              {given: at(nodeops.StepRecheck, nodeopstest.Upgrade), want: true},
	}.check(t, idleWorker, func(o *operation) (drained bool) {
		must(o.observeDisruption(t.Context(), noRemoteReads))

		return o.Disruption.Request.Drained
	})
}

func TestRestoreLeavesTheCordonToADeletionThatDrains(t *testing.T) {
	const leavesCordon = ""

	heldBeforeItsDrain := annotated(controlplanev1.GatesHookAnnotation)

	variants[string]{
		"not deleted":         {want: "uncordons"},
		"deleted":             {given: deleted, want: leavesCordon},
		"deletion is held":    {given: all(deleted, heldBeforeItsDrain, func(o *operation) { o.State.Record.Evicting = true }), want: "uncordons"},
		"held without a Node": {given: all(deleted, heldBeforeItsDrain, withoutNode), want: leavesCordon},
		"unknown Node":        {given: withoutNode, want: "fails"},
	}.check(t, idleWorker, func(o *operation) (outcome string) {
		live := interceptor.NewClient(o.Client.(client.WithWatch), interceptor.Funcs{
			Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
				outcome += "uncordons" // an uncordon begins by reading the Node

				return api.Get(ctx, key, object)
			},
		})

		if o.restore(t.Context(), live) != nil {
			return "fails"
		}

		return outcome
	})
}

func TestNodeIsTheManagersSoleHostOnlyIfTheManagerRunsThereAndCannotMove(t *testing.T) {
	variants[bool]{
		"on w1, and cannot move": {given: func(o *operation) { o.safety = safetyReading{managerNode: "w1", soleHost: true} }, want: true},
		"on w1, but can move":    {given: func(o *operation) { o.safety = safetyReading{managerNode: "w1"} }, want: false},
		"on another node":        {given: func(o *operation) { o.safety = safetyReading{managerNode: "w2", soleHost: true} }, want: false},
	}.check(t, idleWorker, func(o *operation) (soleHost bool) {
		return o.disruptionOf(&o.safety, o.machine, &serviceRestart, nil).SoleHost
	})
}

func TestSkippedChecksAreAnnouncedOnceTheChecksEnd(t *testing.T) {
	variants[bool]{
		"leaves Try":      {given: at(nodeops.StepTry, serviceRestart), want: true},
		"leaves Verify":   {given: at(nodeops.StepVerify, serviceRestart), want: true},
		"leaves Apply":    {given: at(nodeops.StepApply, serviceRestart), want: false},
		"nothing skipped": {given: all(at(nodeops.StepTry, serviceRestart), func(o *operation) { o.Health = nil }), want: false},
	}.check(t, func(o *operation) { o.Health = health.Checks{health.Skips("no route")} }, func(o *operation) (announcedOnce bool) {
		o.announce(t.Context(), o.State) // the step stays, and then it ends
		o.announce(t.Context(), o.State.At(nodeops.StepRestore, testTime))

		return len(o.Recorder.(*events.FakeRecorder).Events) == 1
	})
}

func TestMachineGetsTheVersionOfTheControlPlaneThatOwnsItOnceItsNodeIsInSync(t *testing.T) {
	const ofMachine, ofControlPlane = "v1.35.4", "v1.36.1"

	variants[string]{
		"in sync":     {given: inSync, want: ofControlPlane},
		"not in sync": {want: ofMachine},
		"other owner": {given: all(inSync, func(o *operation) { o.machine.OwnerReferences = nil }), want: ofMachine},
	}.check(t, awaitsInPlaceUpdate, func(o *operation) (machineVersion string) {
		o.config.Name = "w1"
		must(errors.Join(o.Client.Create(t.Context(), o.machine), o.Client.Create(t.Context(), o.config), o.completeUpdate(t.Context())))
		must(o.Client.Get(t.Context(), client.ObjectKeyFromObject(o.machine), o.machine))

		return o.machine.Spec.Version
	})
}

// A Secret keeps the configs that a node ran before its last changes. A take-back returns to one of them after a rollout has failed.
func TestKeptConfigsAreFetchedOnlyForANodeThatIsToGetAnotherConfig(t *testing.T) {
	takeBackOrdered := func(o *operation) {
		o.Verdict.FailedRollouts, o.Orders.TakeBack = map[string]bool{"rollout": true}, true
	}

	variants[bool]{
		"no config work":                       {want: false},
		"a take-back is ordered":               {given: takeBackOrdered, want: true},
		"ordered, but it never had the change": {given: all(takeBackOrdered, func(o *operation) { o.State.History.Trial.Rollout = "" }), want: false},
	}.check(t, func(o *operation) {
		connectToRefusingNodes(t, o) // only for the secrets bundle

		// With these inputs, an assessment succeeds.
		o.inputs = inputs.NewReader(o.Client, o.Client, o.Client)
		o.Node.Version, o.Node.Active = "v1.14.0", []byte("version: v1alpha1\n")
		o.config.Name, o.config.Status.ConfigContract, o.machine.Spec.Bootstrap.ConfigRef.Name = "w1", "v1.14", "w1"
		must(errors.Join(o.Client.Create(t.Context(), o.config), o.assess(t.Context())))
		NewWithT(t).Expect(o.result.generations).To(HaveKey(machineconfig.ObjectKey{Kind: machineconfig.KindMachine, Name: "w1"}), "it has read its inputs")

		o.State.History.Trial.Rollout = "rollout" // the node has had the change of this rollout
	}, func(o *operation) (fetchesKeptConfigs bool) {
		o.APIReader = fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build() // It can read nothing, so an error shows an attempt.

		return o.assess(t.Context()) != nil
	})
}

func TestOnlyLightWorkOnAnUnchangedWorkerCanMissAPauseThroughAStaleCache(t *testing.T) {
	var cached *clusterv1.Cluster

	machineChanged := func(o *operation) { must(o.APIReader.(client.Client).Update(t.Context(), o.machine.DeepCopy())) }
	cacheHasPause := func(*operation) { cached.Spec.Paused = new(true) }

	variants[bool]{
		"light work trusts the cache": {want: true},
		"cache has the pause":         {given: cacheHasPause, want: false},
		"Machine has changed since":   {given: machineChanged, want: false},
		"Machine reports the pause":   {given: hasCondition(clusterv1.PausedCondition, metav1.ConditionTrue, clusterv1.PausedReason), want: false},
		"other work":                  {given: at(nodeops.StepTry, serviceRestart), want: false},
		"control plane":               {given: onControlPlane, want: false},
	}.check(t, func(o *operation) {
		at(nodeops.StepTry, lightWork)(o)

		cached, o.cluster.Spec.Paused = o.cluster.DeepCopy(), new(true) // only the live Cluster is paused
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
	}, func(o *operation) (missesPause bool) {
		grant := schedule.Admission{Granted: true, Machine: &nodeops.Machine{State: o.State}}
		NewWithT(t).Expect(o.mustYield(t.Context(), []schedule.Admission{grant})).To(BeTrue(), "no further work is granted")

		return o.claim(t.Context(), o.State) == nil // a claim permits the call to the node
	})
}

func TestOnlyAFailedCallToTheNodeDelaysTheNextAttempt(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	all(disconnected, at(nodeops.StepTry, serviceRestart))(o)
	connectToRefusingNodes(t, o, o.machine)
	must(o.Client.Create(t.Context(), o.machine))

	g.Expect(o.act(t.Context(), steps.Decision{State: o.State, Action: steps.Confirm{}})).NotTo(Succeed(), "a failed Talos call returns an error, for a backoff")
	g.Expect(o.act(t.Context(), steps.Decision{State: o.State, Action: steps.Restore{}})).To(Succeed(), "a failed Kubernetes call does not")
}

func TestIchorsCordonWithoutAnOperationIsLiftedUnlessTheMachineIsDeleted(t *testing.T) {
	variants[bool]{
		"idle":    {want: false},
		"deleted": {given: deleted, want: true},
	}.check(t, idleWorker, func(o *operation) (staysCordoned bool) {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1"}}
		api := workloadWith(node)
		o.ClusterCache = api
		must(errors.Join(workload.Cordon(t.Context(), api.live, "w1"), o.releaseNode(t.Context()), api.live.Get(t.Context(), client.ObjectKey{Name: "w1"}, node)))

		return node.Spec.Unschedulable
	})
}

// A light change interrupts nothing, and is proven once another node is healthy with it. An inspection reads more than the regular poll.
func TestProvenLightChangeInspectsOnlyAReachableNodeThatHasLostReadiness(t *testing.T) {
	notReady := func(o *operation) { o.Node.NotReady = "not ready" }
	wasReady := func(o *operation) { o.State.Record.Before.Ready = true }

	variants[bool]{
		"stays ready":    {given: wasReady, want: false},
		"never ready":    {given: notReady, want: false},
		"lost readiness": {given: all(wasReady, notReady), want: true},
		"unreachable":    {given: all(wasReady, notReady, unreachable), want: false},
	}.check(t, all(at(nodeops.StepTry, lightWork), func(o *operation) { o.Proven = true }), func(o *operation) (inspected bool) {
		dialed := connectToRefusingNodes(t, o, o.machine)
		o.observeHealth(t.Context())

		return len(dialed()) > 0
	})
}

func TestControlPlaneNodeIsAssumedToHoldTheVirtualIPIfTheQueryFails(t *testing.T) {
	variants[bool]{
		"control plane":                {given: onControlPlane, want: true},
		"worker":                       {want: false},
		"no query for light work":      {given: all(onControlPlane, at(nodeops.StepApply, lightWork)), want: false},
		"no query if known to be down": {given: all(onControlPlane, unreachable), want: false},
	}.check(t, idleWorker, func(o *operation) (holdsVIP bool) {
		connectToRefusingNodes(t, o, o.machine)

		return o.holdsVIP(t.Context())
	})
}

func TestUnreachableNodeAloneDoesNotMeanThatTheManagerHasNoRoute(t *testing.T) {
	g, o := NewWithT(t), newOperation()
	o.RunsOutside = true
	connectToRefusingNodes(t, o, o.machine) // at a loopback address, to which there is a route

	g.Expect(o.observe(t.Context())).To(Succeed())
	g.Expect(o.Operation).To(And(HaveField("Unreachable", Not(BeEmpty())), HaveField("NoRoute", false)))
}

func TestStepReadsNothingThatIsTurnedOffOrThatItDoesNotNeed(t *testing.T) {
	g, o := NewWithT(t), newOperation()

	// There is no ClusterCache, so any request to the workload cluster would panic.
	o.Settings.Canary.Image = "image"
	o.observeStep(t.Context(), noRemoteReads)

	o.Settings.Canary.Image, o.Disruption.Unused = "", true // no canary, and a cluster that has never served
	o.observeStep(t.Context(), steps.ReadsDrain|steps.ReadsCanary|steps.ReadsWorkloads)

	g.Expect(o.Operation).To(And(HaveField("Undrained", ""), HaveField("Canary", BeZero())))
}

func TestDrainEvictsAllPodsUnlessTheNodeIsTheOnlyOneOrHasNeverJoined(t *testing.T) {
	nodeNotFound := func(o *operation) { o.ClusterCache = workloadAPI{status: http.StatusNotFound} }

	variants[string]{
		"one of several":      {want: "all pods"},
		"only node":           {given: func(o *operation) { o.safety.singleNode = true }, want: "pods with volumes"},
		"its Node is missing": {given: nodeNotFound, want: "fails"},
		"never joined":        {given: all(nodeNotFound, withoutNode), want: "nothing"},
	}.check(t, func(o *operation) {
		o.ClusterCache = workloadAPI{status: http.StatusOK}
		o.shared.rememberUnjoined("w1", unjoinedNode{name: "w1"}) // its name, for the case without a Node reference
	}, func(o *operation) (drains string) {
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
