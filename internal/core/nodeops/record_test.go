// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// The config hash is recorded as soon as the node may run the new config. That config then does not count as drift,
// even if the change is later reverted.
func TestConfigHashIsRecordedAsAppliedAtTheTryAndRebootSteps(t *testing.T) {
	for step, want := range map[nodeops.Step]nodeops.ConfigHash{nodeops.StepApply: "", nodeops.StepDrain: "", nodeops.StepTry: "hash", nodeops.StepReboot: "hash"} {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			state := nodeops.State{Record: nodeops.Record{Work: nodeops.Work{ConfigHash: "hash"}}}

			check.EqualIn(t, string(step), want, state.At(step, nodeopstest.Now).History.AppliedConfig)
		})
	}
}

// Storing a running operation on a Machine also sets Cluster API's skip-remediation annotation, so that a rebooting
// node is not replaced. Storing the idle state must restore the original annotations, including a skip-remediation that
// the user had set.
func TestRunningOperationSuspendsRemediationAndLeavesTheUsersAnnotationAsItWas(t *testing.T) {
	state := nodeops.State{Record: nodeops.Record{
		ID: "id", Work: nodeopstest.Upgrade, Step: nodeops.StepDrain, Since: nodeopstest.Now,
		Before: nodeops.Before{System: nodeopstest.Before, BootID: "first", Ready: true},
	}}

	for _, usersAnnotations := range []map[string]string{{}, {clusterv1.MachineSkipRemediationAnnotation: ""}} {
		machine := &clusterv1.Machine{}
		machine.Annotations = maps.Clone(usersAnnotations)
		nodeopstest.Must(0, state.Store(machine.Annotations))

		if _, suspended := machine.Annotations[clusterv1.MachineSkipRemediationAnnotation]; !suspended || !cmp.Equal(nodeopstest.Must(nodeops.StateOf(machine)), state) {
			t.Errorf("during the operation: %v", machine.Annotations)
		}

		if nodeopstest.Must(0, nodeops.State{}.Store(machine.Annotations)); !maps.Equal(usersAnnotations, machine.Annotations) {
			t.Errorf("after the operation: got %v, want %v", machine.Annotations, usersAnnotations)
		}
	}
}

// Earlier releases stored the step Recover as Verify with a reverted flag. Such a record must decode to Recover, and
// the flag must not affect other steps.
func TestRevertedFlagOfEarlierReleasesTurnsVerifyIntoRecover(t *testing.T) {
	for stored, want := range map[string]nodeops.Step{
		`{"step": "Verify", "reverted": true}`:  nodeops.StepRecover,
		`{"step": "Restore", "reverted": true}`: nodeops.StepRestore,
		`{"step": "Verify"}`:                    nodeops.StepVerify,
	} {
		t.Run(stored, func(t *testing.T) {
			var record nodeops.Record

			check.NoError(t, json.Unmarshal([]byte(stored), &record))
			check.EqualIn(t, stored, want, record.Step)
		})
	}
}

func TestNodeIsCordonedForARebootThatIsNotUrgentOrIfItInheritsACordon(t *testing.T) {
	urgent := nodeops.Work{Impact: nodeops.ImpactReboot, Purpose: nodeops.PurposeUrgentRevert}

	for name, test := range map[string]struct {
		record  nodeops.Record
		cordons bool
	}{
		"a live change":             {record: nodeops.Record{}, cordons: false},
		"an upgrade":                {record: nodeops.Record{Work: nodeopstest.Upgrade}, cordons: true},
		"an urgent reboot":          {record: nodeops.Record{Work: urgent}, cordons: false},
		"it has inherited a cordon": {record: nodeops.Record{Work: urgent, Cordoned: true}, cordons: true},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.cordons, test.record.Cordons())
		})
	}
}

// One fault often fails several probes in turn. The first failed probe therefore stays the recorded cause when a
// different probe fails later, unless that one is more severe. This does not apply to service checks.
func TestFailedProbeExplainsLaterProbesThatAreNoWorse(t *testing.T) {
	resolver := health.Check{Name: health.ProbeResolver, Probe: true}
	pull := health.Check{Name: health.ProbeImagePull, Probe: true}
	kubelet := health.Check{Name: health.CheckKubelet}

	for name, test := range map[string]struct {
		first, later health.Check
		explains     bool
	}{
		"another probe":          {first: resolver, later: pull, explains: true},
		"the same probe":         {first: resolver, later: resolver, explains: false},
		"a worse probe":          {first: resolver, later: health.Check{Name: health.ProbePressure, Probe: true, Severity: health.Crashing}, explains: false},
		"a service fails later":  {first: resolver, later: kubelet, explains: false},
		"a service failed first": {first: kubelet, later: pull, explains: false},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.explains, nodeops.HarmOf(test.first).Explains(test.later))
		})
	}
}

func TestEachHookHasItsOwnTemplate(t *testing.T) {
	hooks := nodeops.HookRecord{}
	hooks.BeforeDrain.Name = "before"
	hooks.AfterReboot.Name = "after"

	check.Equal(t, "before", hooks.Template(nodeops.HookBeforeDrain).Name)
	check.Equal(t, "after", hooks.Template(nodeops.HookAfterReboot).Name)
}
