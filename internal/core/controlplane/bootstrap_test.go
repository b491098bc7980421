// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// While etcd is still to be bootstrapped on cp01, the deleting Machine cp02 keeps its pre-terminate hook. The hook is removed only if the
// bootstrap would otherwise wait for cp02.
func TestDeletingMachineKeepsItsHookUnlessItBlocksTheEtcdBootstrap(t *testing.T) {
	t.Parallel()

	called := func(s *controlplane.Snapshot) { s.Machines[0].BootstrapCalled = s.Now.Add(-time.Minute) }
	deleted := func(s *controlplane.Snapshot) {
		s.Machines[0].Deletion = &controlplane.Deletion{Since: s.Now, AtHook: true}
	}

	cases := map[string]struct {
		recorded bool
		change   edit
		released string
	}{
		"nothing is recorded yet":                {false, unchanged, ""},
		"Bootstrap is about to be called":        {true, unchanged, ""},
		"called":                                 {true, called, ""},
		"called, and unreachable since":          {true, with(called, unreachable(1)), ""},
		"the call waits for the deleted machine": {true, unreachable(1), "cp02"},
		"both are unreachable and being deleted": {false, with(unreachable(0), unreachable(1), deleted), "cp01"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(2)
			unbootstrapped(&s)

			if tc.recorded {
				bootstrapRecorded(&s)
			}

			s.Machines[1].Deletion = &controlplane.Deletion{Since: s.Now, AtHook: true}
			tc.change(&s)

			d := controlplane.Plan(s)
			if hook, _ := d.Action.(controlplane.ReleaseHook); hook.Machine != tc.released {
				t.Errorf("the hook of %q is removed, want %q: %s: %s", hook.Machine, tc.released, d.Reason, d.Message)
			}
		})
	}
}

// If the only Machine's pre-terminate hook was removed before any API server responded, the etcd bootstrap is not recorded as done, even if
// etcd and the API server come up on that Machine afterwards.
func TestBootstrapIsNotRecordedOnceTheSoleMachinesHookIsRemoved(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		change edit
		name   string
	}{
		"hook removed": {unchanged, "Wait"},
		"hook removed, and its etcd has another member": {func(s *controlplane.Snapshot) { s.Machines = append(s.Machines, settled(2).Machines[1]) }, "AddHook"},
		"kept": {func(s *controlplane.Snapshot) { s.Machines[0].Hook = true }, "RecordBootstrap"},
		"initialized earlier, and its hook was removed": {func(s *controlplane.Snapshot) {
			s.ControlPlane.Bootstrap.Record.Done, s.ControlPlane.BundleBootstrap.Record.Done = true, true
		}, "AddHook"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(1)
			uninitialized(&s)

			bootstrapRecorded(&s)
			s.Machines[0].Hook, s.Machines[0].NodeName = false, "cp01"
			markDeleting(&s, 0, stages[atHook])
			tc.change(&s)

			if d := controlplane.Plan(s); controlplane.Name(d.Action) != tc.name {
				t.Errorf("%s %s: %s, want %s", controlplane.Name(d.Action), d.Reason, d.Message, tc.name)
			}
		})
	}
}

// The etcd bootstrap is recorded on the control plane and on the secrets bundle. If either record names cp01, etcd is not bootstrapped on
// another machine, even though no machine has etcd data.
//
// contract: etcd is bootstrapped once, whichever part of the status is lost.
func TestBootstrapRecordPreventsASecondBootstrap(t *testing.T) {
	t.Parallel()

	called := func(ago time.Duration) edit {
		return func(s *controlplane.Snapshot) { s.Machines[0].BootstrapCalled = s.Now.Add(-ago) }
	}

	deleting := func(hook bool) edit {
		return func(s *controlplane.Snapshot) {
			s.Machines[1].Hook, s.Machines[1].Deletion = hook, &controlplane.Deletion{Since: s.Now, AtHook: hook}
		}
	}

	vanished := func(s *controlplane.Snapshot) { s.Machines = s.Machines[1:] }

	cases := map[string]struct {
		own, bundle  bool
		change       edit
		name, reason string
	}{
		"never called":                                         {true, true, unchanged, "Bootstrap", controlplanev1.PlanBootstrappingReason},
		"called a moment ago":                                  {true, true, called(time.Second), "Wait", controlplanev1.PlanBootstrappingReason},
		"called nearly 5 min. ago":                             {true, true, called(controlplane.BootstrapWait - 1), "Wait", controlplanev1.PlanBootstrappingReason},
		"called 5 minutes ago":                                 {true, true, called(controlplane.BootstrapWait), "Bootstrap", controlplanev1.PlanBootstrappingReason},
		"called, and now unreachable":                          {true, true, with(called(time.Minute), unreachable(0)), "Wait", controlplanev1.PlanBootstrappingReason},
		"called long ago, and now unreachable":                 {true, true, with(called(time.Hour), unreachable(0)), "Wait", controlplanev1.PlanBootstrapUnprovenReason},
		"only on the control plane":                            {true, false, unchanged, "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"only on the Secret":                                   {false, true, unchanged, "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"the machine is gone":                                  {true, true, vanished, "Wait", controlplanev1.PlanBootstrapMachineGoneReason},
		"the machine is gone, removed from the Secret":         {true, false, vanished, "Wait", controlplanev1.PlanBootstrapMachineGoneReason},
		"the machine is gone, removed from the controlplane":   {false, true, vanished, "Wait", controlplanev1.PlanBootstrapMachineGoneReason},
		"the machine is gone, removed from both":               {false, false, vanished, "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"another is deleted, and leaves etcd if it has joined": {true, true, deleting(true), "Bootstrap", controlplanev1.PlanBootstrappingReason},
		"another is deleted without the hook":                  {true, true, deleting(false), "Wait", controlplanev1.PlanMachineDeletingReason},
		"no record, and another is deleted without the hook":   {false, false, deleting(false), "Wait", controlplanev1.PlanMachineDeletingReason},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(2)
			unbootstrapped(&s)

			mark := markFor("cp01")
			if tc.own {
				s.ControlPlane.Bootstrap = mark
			}

			if tc.bundle {
				s.ControlPlane.BundleBootstrap = mark
			}

			tc.change(&s)

			if d := controlplane.Plan(s); controlplane.Name(d.Action) != tc.name || d.Reason != tc.reason {
				t.Errorf("%s %s, want %s %s: %s", controlplane.Name(d.Action), d.Reason, tc.name, tc.reason, d.Message)
			}
		})
	}
}
