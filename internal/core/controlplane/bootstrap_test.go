// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// While etcd is still to be bootstrapped on cp01, the deleting Machine cp02 keeps its pre-terminate hook. The hook is removed only if the
// bootstrap would otherwise wait for cp02.
func TestDeletingMachineKeepsItsHookUnlessItBlocksTheEtcdBootstrap(t *testing.T) {
	t.Parallel()

	called := bootstrapCalled(time.Minute)

	cases := map[string]struct {
		change   edit
		released string
	}{
		"nothing is recorded yet":                {change: unchanged},
		"Bootstrap is about to be called":        {change: bootstrapRecorded},
		"called":                                 {change: with(bootstrapRecorded, called)},
		"called, and unreachable since":          {change: with(bootstrapRecorded, called, unreachable(cp02))},
		"the call waits for the deleted machine": {change: with(bootstrapRecorded, unreachable(cp02)), released: "cp02"},
		"both are unreachable and being deleted": {change: with(unreachable(cp01), unreachable(cp02), atItsHook(cp01)), released: "cp01"},
	}

	for name, tc := range cases {
		d := controlplane.Plan(edited(settled(2), unbootstrapped, atItsHook(cp02), tc.change))
		hook, _ := d.Action.(controlplane.ReleaseHook)
		check.EqualIn(t, name+": "+d.Message, tc.released, hook.Machine)
	}
}

// If the only Machine's pre-terminate hook was removed before any API server responded, the etcd bootstrap is not recorded as done, even if
// etcd and the API server come up on that Machine afterwards.
func TestBootstrapIsNotRecordedOnceTheSoleMachinesHookIsRemoved(t *testing.T) {
	t.Parallel()

	hasNode := func(s *controlplane.Snapshot) { s.Machines[cp01].NodeName = "cp01" }
	released := with(uninitialized, bootstrapRecorded, hasNode, atItsHook(cp01), withoutHook(cp01))
	restoresHook := decision{controlplane.AddHook{Machine: "cp01"}, controlplanev1.PlanProtectingReason}
	secondMember := func(s *controlplane.Snapshot) { s.Machines = append(s.Machines, settled(2).Machines[cp02]) }

	checkDecisions(t, map[string]planCase{
		"hook removed": {settled(1), released, wait(controlplanev1.PlanMachineDeletingReason)},
		"hook removed, and its etcd has another member": {settled(1), with(released, secondMember), restoresHook},
		"kept": {settled(1), with(released, func(s *controlplane.Snapshot) { s.Machines[cp01].Hook = true }), recordsBootstrapDone("cp01")},
		"initialized earlier, and its hook was removed": {settled(1), with(released, func(s *controlplane.Snapshot) {
			s.ControlPlane.Bootstrap.Record.Done, s.ControlPlane.BundleBootstrap.Record.Done = true, true
		}), restoresHook},
	})
}

// The etcd bootstrap is recorded on the control plane and on the secrets bundle. If either record names cp01, etcd is not bootstrapped on
// another machine, even though no machine has etcd data.
//
// contract: etcd is bootstrapped once, whichever part of the status is lost.
func TestBootstrapRecordPreventsASecondBootstrap(t *testing.T) {
	t.Parallel()

	recorded := with(unbootstrapped, bootstrapRecorded)
	onlyOnControlPlane := with(unbootstrapped, func(s *controlplane.Snapshot) { s.ControlPlane.Bootstrap = markFor("cp01") })
	onlyOnSecret := with(unbootstrapped, func(s *controlplane.Snapshot) { s.ControlPlane.BundleBootstrap = markFor("cp01") })
	bootstraps := decision{controlplane.Bootstrap{Machine: "cp01"}, controlplanev1.PlanBootstrappingReason}

	vanished := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:] }

	checkDecisions(t, map[string]planCase{
		"never called":                                         {settled(2), recorded, bootstraps},
		"called a moment ago":                                  {settled(2), with(recorded, bootstrapCalled(time.Second)), wait(controlplanev1.PlanBootstrappingReason)},
		"called nearly 5 min. ago":                             {settled(2), with(recorded, bootstrapCalled(controlplane.BootstrapWait-1)), wait(controlplanev1.PlanBootstrappingReason)},
		"called 5 minutes ago":                                 {settled(2), with(recorded, bootstrapCalled(controlplane.BootstrapWait)), bootstraps},
		"called, and now unreachable":                          {settled(2), with(recorded, bootstrapCalled(time.Minute), unreachable(cp01)), wait(controlplanev1.PlanBootstrappingReason)},
		"called long ago, and now unreachable":                 {settled(2), with(recorded, bootstrapCalled(time.Hour), unreachable(cp01)), wait(controlplanev1.PlanBootstrapUnprovenReason)},
		"only on the control plane":                            {settled(2), onlyOnControlPlane, recordsBootstrapOn("cp01")},
		"only on the Secret":                                   {settled(2), onlyOnSecret, recordsBootstrapOn("cp01")},
		"the machine is gone":                                  {settled(2), with(recorded, vanished), wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"the machine is gone, removed from the Secret":         {settled(2), with(onlyOnControlPlane, vanished), wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"the machine is gone, removed from the controlplane":   {settled(2), with(onlyOnSecret, vanished), wait(controlplanev1.PlanBootstrapMachineGoneReason)},
		"the machine is gone, removed from both":               {settled(2), with(unbootstrapped, vanished), recordsBootstrapOn("cp02")},
		"another is deleted, and leaves etcd if it has joined": {settled(2), with(recorded, atItsHook(cp02)), bootstraps},
		"another is deleted without the hook":                  {settled(2), with(recorded, deletedUpTo(cp02, deletionStarted), withoutHook(cp02)), wait(controlplanev1.PlanMachineDeletingReason)},
		"no record, and another is deleted without the hook":   {settled(2), with(unbootstrapped, deletedUpTo(cp02, deletionStarted), withoutHook(cp02)), wait(controlplanev1.PlanMachineDeletingReason)},
	})
}
