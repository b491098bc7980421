// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func TestClusterThatHasNeverServedRunsNoHooks(t *testing.T) {
	o := upgradeAt(nodeops.StepBeforeHook)
	o.Settings.Hooks.BeforeDrain = controlplanev1.CronJobReference{Namespace: "ops", Name: "before"}
	o.TemplateProblem = "the endpoint does not respond"
	o.Disruption.Unused = true

	if record := steps.Next(*o).State.Record; record.Step != nodeops.StepPrepare || record.Hooks.Open() {
		t.Errorf("got %+v", record)
	}
}

func TestOperationWaitsForTheJobOfEachHook(t *testing.T) {
	template := controlplanev1.CronJobReference{Namespace: "ops", Name: "hook"}
	noTemplate := func(o *steps.Operation) {
		o.Settings.Hooks.BeforeDrain, o.TemplateProblem = template, "no such CronJob"
	}
	onlySecond := func(o *steps.Operation) {
		o.State.Record.Hooks = nodeops.HookRecord{Started: now, AfterReboot: template}
	}
	jobs := func(first, second nodeops.JobPhase) event {
		return func(o *steps.Operation) {
			o.State.Record.Hooks = nodeops.HookRecord{Started: now, BeforeDrain: template, AfterReboot: template}
			o.Jobs = map[nodeops.Hook]nodeops.Job{nodeops.HookBeforeDrain: {Name: "a", Phase: first}, nodeops.HookAfterReboot: {Name: "b", Phase: second}}
		}
	}
	first := func(phase nodeops.JobPhase) event { return jobs(phase, nodeops.JobAbsent) }
	second := func(phase nodeops.JobPhase) event { return jobs(nodeops.JobSucceeded, phase) }

	transitions{
		"a template is missing": {from: "BeforeDrainHook", given: noTemplate, to: "BeforeDrainHook", message: "no such CronJob"},
		"no first hook":         {from: "BeforeDrainHook", given: onlySecond, to: "Prepare"},
		"the first starts":      {from: "BeforeDrainHook", given: first(nodeops.JobAbsent), to: "BeforeDrainHook", calls: steps.StartHook{}},
		"it runs":               {from: "BeforeDrainHook", given: first(nodeops.JobRunning), to: "BeforeDrainHook", message: "waiting for Job a"},
		"it hangs":              {from: "BeforeDrainHook", given: all(first(nodeops.JobRunning), anHourLater), to: "BeforeDrainHook", stuck: true, message: "Job a. Delete the Job"},
		"it fails":              {from: "BeforeDrainHook", given: first(nodeops.JobFailed), to: "BeforeDrainHook", stuck: true, message: "Job a failed. Delete the Job"},
		"it cannot be read":     {from: "BeforeDrainHook", given: all(first(nodeops.JobUnknown), anHourLater), to: "BeforeDrainHook", stuck: true, message: "Resolve that"},
		"it succeeds":           {from: "BeforeDrainHook", given: first(nodeops.JobSucceeded), to: "Prepare"},
		"it outlasts an abort":  {from: "AfterRebootHook", given: first(nodeops.JobRunning), to: "AfterRebootHook", calls: steps.StopHook{}},
		"the second fails":      {from: "AfterRebootHook", given: second(nodeops.JobFailed), to: "AfterRebootHook", stuck: true, message: "Job b failed"},
		"an abort waits for it": {from: "AfterRebootHook", given: all(second(nodeops.JobRunning), aborted), to: "AfterRebootHook", failed: true},
		"the second succeeds":   {from: "AfterRebootHook", given: second(nodeops.JobSucceeded), to: idle},
	}.check(t, upgradeAt)
}
