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
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestDisruptiveStepsRequireALiveStorageRead(t *testing.T) {
	cached, fresh := longhorn.NewState(&longhorn.Objects{Cached: true}), longhorn.NewState(&longhorn.Objects{})

	for name, test := range map[string]struct {
		state      *longhorn.State
		from, to   nodeops.Step
		action     steps.Action
		evictsPods bool
		want       bool
	}{
		"cordon":                       {cached, "Prepare", "Drain", nil, false, true},
		"replicas are moving":          {cached, "EvictReplicas", "EvictReplicas", steps.EvictReplicas{}, false, false},
		"evict workloads":              {cached, "Drain", "Drain", steps.Drain{}, true, false},
		"workloads are gone":           {cached, "Drain", "StopStorage", nil, false, false},
		"storage blocks":               {cached, "StopStorage", "StopStorage", nil, true, false},
		"evict storage pods":           {cached, "StopStorage", "StopStorage", steps.Drain{}, true, true},
		"storage pods are terminating": {cached, "StopStorage", "StopStorage", steps.Drain{}, false, false},
		"install":                      {cached, "StopStorage", "Install", steps.Install{}, false, true},
		"reboot":                       {cached, "Recheck", "Reboot", steps.Reboot{}, false, true},
		"healing":                      {cached, "Heal", "Heal", nil, false, false},
		"healed":                       {cached, "Heal", "", nil, false, true},
		"already fresh":                {fresh, "Recheck", "Reboot", steps.Reboot{}, false, false},
		"storage is not checked":       {nil, "Recheck", "Reboot", steps.Reboot{}, false, false},
	} {
		var o steps.Operation

		decision := steps.Decision{Action: test.action}
		o.Disruption.Longhorn, o.State.Record.Step, decision.State.Record.Step = test.state, test.from, test.to

		check.EqualIn(t, name, test.want, o.NeedsFreshStorage(decision, test.evictsPods))
	}
}

func TestRebootAwaitsThePodsOfOperatorsButNoBarePod(t *testing.T) {
	o := upgradeAt(nodeops.StepPrepare)
	o.Workloads = []nodeops.Workload{{Kind: nodeops.KindPod, Name: "pg-1", Operator: "pg"}, {Kind: nodeops.KindPod, Name: "bare"}}

	check.Equal(t, o.Workloads[:1], steps.Next(*o).State.Record.Workloads)
}

// rebuilding makes the node the only one of Longhorn, with a replica that is copied to some percentage.
func rebuilding(percent int) event {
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
		o.Disruption.Longhorn, o.Disruption.Request.Node = longhorn.NewState(&objects), "w1"
	}
}

func TestOperationWaitsForLonghornWhileThatCanHelp(t *testing.T) {
	halfCopied := all(hasStorage, rebuilding(50), func(o *steps.Operation) { o.State = steps.Next(*o).State })
	notStarted := all(hasStorage, func(o *steps.Operation) { o.Disruption.Longhorn = longhorn.NewState(&longhorn.Objects{}) })
	evicts := func(o *steps.Operation) {
		o.Disruption.Request.Policy.Reboot.Strategy = bootstrapv1.StorageStrategyEvict
	}

	transitions{
		"a rebuild advances":            {"Heal", []event{halfCopied, late, rebuilding(60)}, "Heal", "60% copied"},
		"it can no longer be read":      {"Heal", []event{halfCopied, late, unreadable}, "Heal stuck", "no progress"},
		"it stalls":                     {"Heal", []event{halfCopied, late}, "Heal stuck", "no progress"},
		"it starts over":                {"Heal", []event{halfCopied, late, rebuilding(10)}, "Heal stuck", "no progress"},
		"Longhorn may still start":      {"Heal", []event{notStarted, soon}, "Heal", "waiting for storage"},
		"it may need the pending work":  {"Heal", []event{notStarted, late}, "failed", "did not recover"},
		"no node can take the replicas": {"EvictReplicas", []event{evicts, rebuilding(50)}, "Restore postponed", "data"},
	}.check(t, upgradeAt)
}
