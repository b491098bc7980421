// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// The config hash is recorded as soon as the node may run the new config. That config then does not count as drift, even if the change is
// later reverted.
func TestConfigHashIsRecordedAsAppliedAtTheTryAndRebootSteps(t *testing.T) {
	for step, want := range map[nodeops.Step]string{nodeops.StepApply: "", nodeops.StepDrain: "", nodeops.StepTry: "hash", nodeops.StepReboot: "hash"} {
		state := nodeops.State{Record: nodeops.Record{Work: nodeops.Work{ConfigHash: "hash"}}}

		check.EqualIn(t, string(step), want, state.At(step, now).History.Applied)
	}
}

func TestRunningOperationSuspendsRemediation(t *testing.T) {
	state := nodeops.State{Record: nodeops.Record{
		ID: "id", Work: nodeopstest.Upgrade, Step: nodeops.StepDrain, Since: now,
		Before: nodeops.Before{System: nodeopstest.Before, BootID: "first", Ready: true, EtcdStorage: "3.6.0"},
	}}

	for _, own := range []map[string]string{{}, {clusterv1.MachineSkipRemediationAnnotation: ""}} {
		machine := &clusterv1.Machine{}
		machine.Annotations = maps.Clone(own)
		must(0, state.Store(machine.Annotations))

		if _, suspended := machine.Annotations[clusterv1.MachineSkipRemediationAnnotation]; !suspended || !cmp.Equal(must(nodeops.StateOf(machine)), state) {
			t.Errorf("during the operation: %v", machine.Annotations)
		}

		if must(0, nodeops.State{}.Store(machine.Annotations)); !maps.Equal(own, machine.Annotations) {
			t.Errorf("after the operation: got %v, want %v", machine.Annotations, own)
		}
	}
}
