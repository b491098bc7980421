// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// While etcd is still to be bootstrapped on cp01, the deleting Machine cp02 keeps its pre-terminate hook. The hook is
// removed only if the bootstrap would otherwise wait for cp02.
func TestDeletingMachineKeepsItsHookUnlessItBlocksTheEtcdBootstrap(t *testing.T) {
	t.Parallel()

	const noMachine = ""

	called := bootstrapCalledOnCP01(time.Minute)

	cases := map[string]struct {
		change         edit
		releasesHookOf string
	}{
		"nothing is recorded yet":         {change: unchanged, releasesHookOf: noMachine},
		"Bootstrap is about to be called": {change: bootstrapPendingOnCP01, releasesHookOf: noMachine},
		"Bootstrap was called":            {change: with(bootstrapPendingOnCP01, called), releasesHookOf: noMachine},
		"Bootstrap was called, so it no longer waits for an unreachable cp02": {change: with(bootstrapPendingOnCP01, called, unreachable(cp02)), releasesHookOf: noMachine},
		"the call waits for the deleted machine":                              {change: with(bootstrapPendingOnCP01, unreachable(cp02)), releasesHookOf: "cp02"},
		"both are unreachable and deleted, so one is released":                {change: with(unreachable(cp01), unreachable(cp02), deletingAtEtcdHook(cp01)), releasesHookOf: "cp01"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d := controlplane.Plan(edited(healthyReplicas(2), withoutEtcdDataOrRecord, deletingAtEtcdHook(cp02), tc.change))
			hook, _ := d.Action.(controlplane.ReleaseHook)
			check.EqualIn(t, name+": "+d.Message, tc.releasesHookOf, hook.Machine)
		})
	}
}

// If the only Machine's pre-terminate hook was removed before any API server responded, the etcd bootstrap is not
// recorded as done, even if etcd and the API server come up on that Machine afterwards.
func TestBootstrapIsNotRecordedOnceTheSoleMachinesHookIsRemoved(t *testing.T) {
	t.Parallel()

	hasNode := func(s *controlplane.Snapshot) { s.Machines[cp01].NodeName = "cp01" }
	hookRemoved := with(uninitializedWithoutRecord, bootstrapPendingOnCP01, hasNode, deletingAtEtcdHook(cp01), withoutEtcdHook(cp01))
	restoresHook := decision{controlplane.AddHook{Machine: "cp01"}, controlplanev1.PlanProtectingReason}
	secondMember := func(s *controlplane.Snapshot) { s.Machines = append(s.Machines, healthyReplicas(2).Machines[cp02]) }

	checkDecisions(t, map[string]planCase{
		"hook removed": {start: healthyReplicas(1), change: hookRemoved, want: wait(controlplanev1.PlanMachineDeletingReason)},
		"hook removed, and its etcd has another member": {start: healthyReplicas(1), change: with(hookRemoved, secondMember), want: restoresHook},
		"hook kept, so its etcd will last":              {start: healthyReplicas(1), change: with(hookRemoved, func(s *controlplane.Snapshot) { s.Machines[cp01].Hook = true }), want: recordsBootstrapDone("cp01")},
		"initialized earlier, and its hook was removed": {start: healthyReplicas(1), change: with(hookRemoved, func(s *controlplane.Snapshot) {
			s.ControlPlane.Bootstrap.Record.Done = true
			s.ControlPlane.BundleBootstrap.Record.Done = true
		}), want: restoresHook},
	})
}

// The etcd bootstrap is recorded on the control plane and on the secrets bundle. If either record names cp01, etcd is
// not bootstrapped on another machine, even though no machine has etcd data.
//
// contract: etcd is bootstrapped once, whichever part of the status is lost.
func TestBootstrapRecordPreventsASecondBootstrap(t *testing.T) {
	t.Parallel()

	recorded := with(withoutEtcdDataOrRecord, bootstrapPendingOnCP01)
	onlyOnControlPlane := with(withoutEtcdDataOrRecord, func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = bootstrapPendingOn("cp01") })
	onlyOnSecret := with(withoutEtcdDataOrRecord, func(s *controlplane.Snapshot) { s.ControlPlane.BundleBootstrap = bootstrapPendingOn("cp01") })
	callsBootstrapOnCP01 := decision{controlplane.Bootstrap{Machine: "cp01"}, controlplanev1.PlanBootstrappingReason}
	cp01Gone := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:] }

	checkDecisions(t, map[string]planCase{
		"never called":                                         {healthyReplicas(2), recorded, callsBootstrapOnCP01},
		"called a moment ago":                                  {healthyReplicas(2), with(recorded, bootstrapCalledOnCP01(time.Second)), wait(controlplanev1.PlanBootstrappingReason)},
		"called just within BootstrapWait":                     {healthyReplicas(2), with(recorded, bootstrapCalledOnCP01(controlplane.BootstrapWait-time.Nanosecond)), wait(controlplanev1.PlanBootstrappingReason)},
		"called BootstrapWait ago: it is retried":              {start: healthyReplicas(2), change: with(recorded, bootstrapCalledOnCP01(controlplane.BootstrapWait)), want: callsBootstrapOnCP01},
		"called, and now unreachable":                          {healthyReplicas(2), with(recorded, bootstrapCalledOnCP01(time.Minute), unreachable(cp01)), wait(controlplanev1.PlanBootstrappingReason)},
		"called long ago, and now unreachable":                 {start: healthyReplicas(2), change: with(recorded, bootstrapCalledOnCP01(time.Hour), unreachable(cp01)), want: wait(controlplanev1.PlanBootstrapUnprovenReason)},
		"only on the control plane: it is copied first":        {start: healthyReplicas(2), change: onlyOnControlPlane, want: recordsBootstrapOn("cp01")},
		"only on the Secret: it is copied first":               {start: healthyReplicas(2), change: onlyOnSecret, want: recordsBootstrapOn("cp01")},
		"cp01 is gone":                                         {healthyReplicas(2), with(recorded, cp01Gone), wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"cp01 is gone, and the control plane has the record":   {start: healthyReplicas(2), change: with(onlyOnControlPlane, cp01Gone), want: wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"cp01 is gone, and the Secret has the record":          {start: healthyReplicas(2), change: with(onlyOnSecret, cp01Gone), want: wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"cp01 is gone, and the user removed both records":      {start: healthyReplicas(2), change: with(withoutEtcdDataOrRecord, cp01Gone), want: recordsBootstrapOn("cp02")},
		"another is deleted, and leaves etcd if it has joined": {start: healthyReplicas(2), change: with(recorded, deletingAtEtcdHook(cp02)), want: callsBootstrapOnCP01},
		"another is deleted without the hook":                  {start: healthyReplicas(2), change: with(recorded, deletedUpTo(cp02, deletionStarted), withoutEtcdHook(cp02)), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"no record, and another is deleted without the hook":   {start: healthyReplicas(2), change: with(withoutEtcdDataOrRecord, deletedUpTo(cp02, deletionStarted), withoutEtcdHook(cp02)), want: wait(controlplanev1.PlanMachineDeletingReason)},
	})
}
