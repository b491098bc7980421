// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// A cached state of Longhorn is enough to keep waiting. A decision to cordon, evict storage pods, install, reboot or
// end the operation needs a fresh read (readsAgain). Each case is a decision to go from one step to another with an
// action.
func TestDisruptiveStepsRequireALiveStorageRead(t *testing.T) {
	cached := longhorn.NewState(&longhorn.Objects{Cached: true})
	fresh := longhorn.NewState(&longhorn.Objects{})

	for name, test := range map[string]struct {
		state      *longhorn.State
		from, to   nodeops.Step
		action     steps.Action
		evictsPods bool
		readsAgain bool
	}{
		"cordon":                       {state: cached, from: "Prepare", to: "Drain", readsAgain: true},
		"replicas are moving":          {state: cached, from: "EvictReplicas", to: "EvictReplicas", action: steps.EvictReplicas{}, readsAgain: false},
		"evict workloads":              {state: cached, from: "Drain", to: "Drain", action: steps.Drain{}, evictsPods: true, readsAgain: false},
		"workloads are gone":           {state: cached, from: "Drain", to: "StopStorage", readsAgain: false},
		"storage blocks":               {state: cached, from: "StopStorage", to: "StopStorage", evictsPods: true, readsAgain: false},
		"evict storage pods":           {state: cached, from: "StopStorage", to: "StopStorage", action: steps.Drain{}, evictsPods: true, readsAgain: true},
		"storage pods are terminating": {state: cached, from: "StopStorage", to: "StopStorage", action: steps.Drain{}, readsAgain: false},
		"install":                      {state: cached, from: "StopStorage", to: "Install", action: steps.Install{}, readsAgain: true},
		"reboot":                       {state: cached, from: "Recheck", to: "Reboot", action: steps.Reboot{}, readsAgain: true},
		"healing":                      {state: cached, from: "Heal", to: "Heal", readsAgain: false},
		"healed":                       {state: cached, from: "Heal", to: idle, readsAgain: true},
		"already fresh":                {state: fresh, from: "Recheck", to: "Reboot", action: steps.Reboot{}, readsAgain: false},
		"storage is not checked":       {from: "Recheck", to: "Reboot", action: steps.Reboot{}, readsAgain: false},
	} {
		t.Run(name, func(t *testing.T) {
			var o steps.Operation

			decision := steps.Decision{Action: test.action}
			o.Disruption.Longhorn = test.state
			o.State.Record.Step = test.from
			decision.State.Record.Step = test.to

			check.EqualIn(t, name, test.readsAgain, o.NeedsFreshStorage(decision, test.evictsPods))
		})
	}
}

func TestRebootRecordsThePodsOfOperatorsAsWorkloadsToAwaitButNoBarePod(t *testing.T) {
	o := upgradeAt(nodeops.StepPrepare)
	operated := nodeops.Workload{Kind: nodeops.KindPod, Name: "pg-1", Operator: "pg"}
	o.Workloads = []nodeops.Workload{operated, {Kind: nodeops.KindPod, Name: "bare"}}

	check.Equal(t, []nodeops.Workload{operated}, steps.Next(*o).State.Record.Workloads)
}

// replicaCopiedPercent makes the node the only one of Longhorn, with a replica that is copied to some percentage.
func replicaCopiedPercent(percent int) event {
	const layout = `
kubernetesNodes: [{metadata: {name: w1}, status: {conditions: [{type: Ready, status: "True"}]}}]
nodes: [{metadata: {name: w1}, status: {conditions: [{type: Ready, status: "True"}, {type: Schedulable, status: "True"}]}}]
managerPods: [{spec: {nodeName: w1}, status: {conditions: [{type: Ready, status: "True"}]}}]
volumes: [{metadata: {name: data}, spec: {numberOfReplicas: 2}, status: {state: attached, ownerID: w1, currentNodeID: w1}}]
replicas:
- {metadata: {name: old}, spec: {volumeName: data, nodeID: w1, active: true, healthyAt: "2026-01-01T00:00:00Z"}}
- {metadata: {name: new}, spec: {volumeName: data, nodeID: w1, active: true}}
engines:
- spec: {volumeName: data, nodeID: w1, active: true}
  status: {currentState: running, replicaModeMap: {old: RW, new: WO}, rebuildStatus: {new: {isRebuilding: true, progress: %d}}}
`

	return func(o *steps.Operation) {
		var objects longhorn.Objects

		must(0, yaml.UnmarshalStrict(fmt.Appendf(nil, layout, percent), &objects))
		nodeopstest.SetLonghorn(&o.Disruption.Facts, longhorn.NewState(&objects))
		o.Disruption.Request.Node = "w1"
	}
}

// After a reboot, step Heal waits for Longhorn to rebuild replicas. Large volumes take long, so progress extends the
// deadline, and the operation is stuck without it. halfCopied has recorded a rebuild at 50%. Each case makes one
// decision at step "from" after the given events, and expects the step "to".
func TestOperationWaitsForLonghornPastItsDeadlineOnlyWhileARebuildAdvances(t *testing.T) {
	halfCopied := all(hadLonghorn, replicaCopiedPercent(50), func(o *steps.Operation) { o.State = steps.Next(*o).State })
	notStarted := all(hadLonghorn, func(o *steps.Operation) {
		nodeopstest.SetLonghorn(&o.Disruption.Facts, longhorn.NewState(&longhorn.Objects{}))
	})
	evictsReplicas := func(o *steps.Operation) {
		o.Disruption.Request.Policy.Reboot.Strategy = bootstrapv1.StorageStrategyEvict
	}

	transitions{
		"a rebuild advances":                     {from: "Heal", given: all(halfCopied, pastDeadline, replicaCopiedPercent(60)), to: "Heal", message: "60% copied"},
		"it can no longer be read":               {from: "Heal", given: all(halfCopied, pastDeadline, longhornUnreadable), to: "Heal", stuck: true, message: "no progress"},
		"it stalls":                              {from: "Heal", given: all(halfCopied, pastDeadline), to: "Heal", stuck: true, message: "no progress"},
		"it starts over":                         {from: "Heal", given: all(halfCopied, pastDeadline, replicaCopiedPercent(10)), to: "Heal", stuck: true, message: "no progress"},
		"Longhorn may still start":               {from: "Heal", given: all(notStarted, twoMinutesLater), to: "Heal", message: "waiting for storage"},
		"it never starts, so other work goes on": {from: "Heal", given: all(notStarted, pastDeadline), to: idle, failed: true, message: "did not recover"},
		"the only node cannot evict":             {from: "EvictReplicas", given: all(evictsReplicas, replicaCopiedPercent(50)), to: "Restore", postponed: true, message: "data"}, // the volume's name
	}.check(t, upgradeAt)
}

func TestVolumeThatOnlyHasAnotherDiskIsNotGivenUp(t *testing.T) {
	var o steps.Operation

	o.State.Volumes = volumes.Known{{ID: "u-data", UUID: "1", Disk: "disk A"}}
	withVolume := func(uuid string) steps.Decision {
		return steps.Decision{State: nodeops.State{Volumes: volumes.Known{{ID: "u-data", UUID: uuid, Disk: "disk B"}}}}
	}

	check.Equal(t, false, o.GivesUpVolumes(withVolume("1")))
	check.Equal(t, true, o.GivesUpVolumes(withVolume("2")))
}
