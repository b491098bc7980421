// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/disruption"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/health"
	"github.com/maesh-dev/ichor/internal/talos"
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
	assessed := func(o *operation) { o.shared.remember("w1", result{Assessment: nodeops.Assessment{Work: lightWork}}) }

	variants[bool]{
		"running":       {at(nodeops.StepTry, lightWork), true},
		"granted":       {all(assessed, granted("next")), true},
		"not granted":   {assessed, false},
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
	bundle, rotation := nodeopstest.OpenBundle(nodeopstest.NewBundleSecret())

	variants[bool]{
		"idle":                {nil, true},
		"entry not released":  {granted("last"), true},
		"next one is granted": {granted("next"), false},
		"running":             {at(nodeops.StepTry, lightWork), false},
		"unreachable":         {unreachable, false},
		"deleted":             {deleted, false},
	}.check(t, func(o *operation) { o.State.History.Last = "last" }, func(o *operation) bool {
		readers := talos.Readers{Objects: o.Client, Metadata: o.Client, Live: o.Client}
		o.nodes = nodeopstest.Must(talos.NewPool(talos.Options{Clock: o.Clock}).Connect(t.Context(), readers, o.cluster, bundle, rotation, nil))

		o.keepFinalPoll()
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
		"Drain":       {at(nodeops.StepDrain, nodeopstest.Upgrade), false},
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

func TestProbeThatCannotRunFailsOnlyIfItCouldBeforeTheChange(t *testing.T) {
	ranBefore := func(o *operation) { o.shared.baseline("w1", "current").ran[health.ProbeAPIPort] = true }
	failedBefore := func(o *operation) { o.State.Record.Before.Failing = []string{health.ProbeAPIPort} }
	step := func(step nodeops.Step) func(*operation) { return func(o *operation) { o.State.Record.Step = step } }

	const cannotRun, fails = "no status", "the API server port probe can no longer run: no status"

	variants[string]{
		"Apply":                {all(step(nodeops.StepApply), ranBefore, failedBefore), cannotRun},
		"Prepare":              {all(step(nodeops.StepPrepare), ranBefore), cannotRun},
		"Try":                  {ranBefore, fails},
		"Verify":               {all(step(nodeops.StepVerify), ranBefore), fails},
		"Undo":                 {step(nodeops.StepUndo), ""},
		"could not run before": {nil, cannotRun},
		"failed before":        {failedBefore, "it already failed before the change"},
	}.check(t, at(nodeops.StepTry, nodeops.Work{Probes: []string{health.ProbeAPIPort}}), func(o *operation) (result string) {
		for _, check := range o.runProbes(t.Context(), talos.Node{Err: errors.New("no status")}) {
			result += check.Problem + check.Skipped
		}

		return result
	})
}

func TestOnlyARateLimitedProbeIsNotRepeatedOnceItHasPassed(t *testing.T) {
	probe := func(name string) func(*operation) {
		return func(o *operation) { o.State.Record.Work.Probes = []string{name} }
	}
	later := func(o *operation) { o.Now = testTime.Add(time.Minute) }

	variants[bool]{
		"image pull":        {all(probe(health.ProbeImagePull), later), true},
		"time server":       {all(probe(health.ProbeTimeServer), later), true},
		"resolver":          {all(probe(health.ProbeResolver), later), false},
		"not yet in effect": {probe(health.ProbeImagePull), false},
		"before the change": {all(at(nodeops.StepApply, restartWork), probe(health.ProbeImagePull)), true},
	}.check(t, at(nodeops.StepTry, restartWork), func(o *operation) bool {
		passed, run := o.shared.baseline("w1", "current").passed, probeRun{o.State.Record.Work.Probes[0], nodeops.Hash(nil)}
		passed[run] = true

		o.runProbes(t.Context(), talos.Node{})

		return passed[run]
	})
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
