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
		"a template is missing": {"BeforeDrainHook", []event{noTemplate}, "BeforeDrainHook", "no such CronJob"},
		"no first hook":         {"BeforeDrainHook", []event{onlySecond}, "Prepare", ""},
		"the first starts":      {"BeforeDrainHook", []event{first(nodeops.JobAbsent)}, "BeforeDrainHook StartHook()", ""},
		"it runs":               {"BeforeDrainHook", []event{first(nodeops.JobRunning)}, "BeforeDrainHook", "waiting for Job a"},
		"it hangs":              {"BeforeDrainHook", []event{first(nodeops.JobRunning), late}, "BeforeDrainHook stuck", "Job a. Delete the Job"},
		"it fails":              {"BeforeDrainHook", []event{first(nodeops.JobFailed)}, "BeforeDrainHook stuck", "Job a failed. Delete the Job"},
		"it cannot be read":     {"BeforeDrainHook", []event{first(nodeops.JobUnknown), late}, "BeforeDrainHook stuck", "Resolve that"},
		"it succeeds":           {"BeforeDrainHook", []event{first(nodeops.JobSucceeded)}, "Prepare", ""},
		"it outlasts an abort":  {"AfterRebootHook", []event{first(nodeops.JobRunning)}, "AfterRebootHook StopHook()", ""},
		"the second fails":      {"AfterRebootHook", []event{second(nodeops.JobFailed)}, "AfterRebootHook stuck", "Job b failed"},
		"the second succeeds":   {"AfterRebootHook", []event{second(nodeops.JobSucceeded)}, "", ""},
	}.check(t, upgradeAt)
}
