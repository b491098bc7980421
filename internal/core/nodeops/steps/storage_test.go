// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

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
