// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// If the cluster's API server responds, or once did, before this management cluster has started anything, no first machine is created and
// etcd is not bootstrapped. Each case first checks that the planner would otherwise act, and that controlplane.Begins therefore requests a probe
// of the API server.
//
// contract: etcd is never bootstrapped while another control plane of the cluster is running.
func TestControlPlaneRunningElsewhereBlocksBootstrap(t *testing.T) {
	t.Parallel()

	recorded := func(called time.Duration) edit {
		return func(s *controlplane.Snapshot) {
			bootstrapRecorded(s)

			if called > 0 {
				s.Machines[0].BootstrapCalled = s.Now.Add(-called)
			}
		}
	}

	cases := map[string]struct {
		machines   int32
		change     edit
		action     string
		annotation string // the annotation that the user removes to override
	}{
		"no machine":              {0, unchanged, "CreateMachine", controlplanev1.ServedElsewhereAnnotation},
		"an empty machine":        {1, unchanged, "RecordBootstrap", controlplanev1.ServedElsewhereAnnotation},
		"a record, and no call":   {1, recorded(0), "Bootstrap", controlplanev1.ServedElsewhereAnnotation},
		"a call without effect":   {2, recorded(time.Hour), "Bootstrap", controlplanev1.ServedElsewhereAnnotation},
		"deleted and unreachable": {1, with(unreachable(0), atItsHook(0)), "ReleaseHook", controlplanev1.PreTerminateHookAnnotation},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.machines)
			unbootstrapped(&s)
			tc.change(&s)

			if d := controlplane.Plan(s); controlplane.Name(d.Action) != tc.action || !controlplane.Begins(s) {
				t.Fatalf("without a response: %s, want %s: %s; begins: %t", controlplane.Name(d.Action), tc.action, d.Message, controlplane.Begins(s))
			}

			s.ControlPlane.Serving = true

			if d := controlplane.Plan(s); d.Action != (controlplane.RecordServing{}) || d.Reason != controlplanev1.PlanServedElsewhereReason {
				t.Errorf("the API server responds: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
			}

			s.ControlPlane.Serving, s.ControlPlane.ServedElsewhere = false, true

			d := controlplane.Plan(s)
			if d.Action != (controlplane.Wait{}) || d.Reason != controlplanev1.PlanServedElsewhereReason || !strings.Contains(d.Message, tc.annotation) {
				t.Errorf("the API server responded only earlier: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
			}

			if controlplane.Begins(s) {
				t.Error("the API server is probed again although nothing depends on it")
			}
		})
	}
}

// The bootstrap record says that the control plane runs from another management cluster. The plan still accepts Machines with etcd data as
// restored, and still deletes a Machine without etcd data. It keeps etcd members that match no Machine.
func TestBootstrapRecordOfAnotherControlPlaneAllowsRestoreAndDeletion(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		machines     int32
		change       edit
		name, reason string
	}{
		"its Machines are restored": {3, uninitialized, "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"the empty one is deleted":  {1, with(unbootstrapped, atItsHook(0)), "ReleaseHook", controlplanev1.PlanReleasingReason},
		"one that never had an address is deleted": {1, func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[0] = controlplane.Machine{Name: "cp01", Ours: true, Hook: true, Created: s.Now}
			markDeleting(s, 0, stages[atHook])
		}, "ReleaseHook", controlplanev1.PlanReleasingReason},
		"the machine chosen for bootstrap is deleted and unreachable": {1, with(unbootstrapped, unreachable(0), bootstrapRecorded, atItsHook(0)), "ReleaseHook", controlplanev1.PlanReleasingReason},
		"the only restored machine has data, but its etcd is down": {1, func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[0].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent}
			s.Machines[0].RecordedMembers, s.Machines[0].AddressRecorded = nil, true
			markDeleting(s, 0, stages[atHook])
		}, "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"the only restored machine is unreachable": {1, with(uninitialized, unreachable(0)), "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"the only restored machine is deleted":     {1, with(uninitialized, atItsHook(0)), "RecordBootstrap", controlplanev1.PlanRecordingReason},
		"the whole control plane is deleted":       {1, with(uninitialized, controlPlaneDeleting), "ReleaseHooks", controlplanev1.PlanDeletingReason},
		"a member matches no Machine": {4, func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Replicas = new(int32(3))
			s.Machines = s.Machines[:3]
			s.Orphans = map[etcd.MemberID]time.Time{4: s.Now.Add(-time.Hour)}
		}, "Wait", controlplanev1.PlanServedElsewhereReason},
		"an unreachable machine is deleted, and a member may be its own": {3, func(s *controlplane.Snapshot) {
			situations["it is unreachable, and its member matches only by address"](s)
			markDeleting(s, 2, stages[atHook])
		}, "Wait", controlplanev1.PlanServedElsewhereReason},
		"all are healthy": {3, unchanged, "None", controlplanev1.PlanUpToDateReason},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.machines)
			s.ControlPlane.ServedElsewhere = true
			tc.change(&s)

			if d := controlplane.Plan(s); controlplane.Name(d.Action) != tc.name || d.Reason != tc.reason {
				t.Errorf("%s %s, want %s %s: %s", controlplane.Name(d.Action), d.Reason, tc.name, tc.reason, d.Message)
			}
		})
	}
}
