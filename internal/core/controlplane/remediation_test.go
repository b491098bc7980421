// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// contract: remediation is forecast, limited, and deferred while it is unsafe.
func TestRemediationRespectsRetryLimitsAndWaitsWhileUnsafe(t *testing.T) {
	t.Parallel()

	last := func(ago time.Duration, retries int) *controlplane.RemediationRecord {
		return &controlplane.RemediationRecord{Machine: "gone", Timestamp: settled(1).Now.Add(-ago), RetryCount: retries}
	}

	cases := map[string]struct {
		replicas int32
		change   edit
		want     string // in the machine's message; empty if remediation starts
		retries  int
	}{
		"one of three":      {3, unchanged, "", 0},
		"the only one":      {1, unchanged, controlplanev1.MachineCannotBeRemediatedReason, 0},
		"a second of three": {3, func(s *controlplane.Snapshot) { s.Machines[1].Etcd = etcd.View{} }, controlplanev1.MachineRemediationDeferredReason, 0},
		"one of two":        {2, unchanged, controlplanev1.MachineRemediationDeferredReason, 0},
		"the others would not form a quorum": {5, func(s *controlplane.Snapshot) {
			s.Machines[3].Etcd.Applied, s.Machines[4].Etcd.Applied = 250_000, 250_000 // the second and the third are far behind
		}, controlplanev1.MachineCannotBeRemediatedReason, 0},
		"no other machine serves":  {3, func(s *controlplane.Snapshot) { s.Machines[1].Conditions, s.Machines[2].Conditions = nil, nil }, controlplanev1.MachineCannotBeRemediatedReason, 0},
		"another is being deleted": {3, func(s *controlplane.Snapshot) { s.Machines[1].Deletion = &controlplane.Deletion{Since: s.Now} }, controlplanev1.MachineRemediationDeferredReason, 0},
		"another is starting":      {3, func(s *controlplane.Snapshot) { s.Machines[1].NodeName = "" }, controlplanev1.MachineRemediationDeferredReason, 0},
		"during a node operation":  {3, rebooting(0), controlplanev1.MachineRemediationDeferredReason, 0},
		"first replacement is not created, and its member is healthy": {5, func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone"}, ptr.To[int32](7)
			s.Machines[0].Etcd = settled(5).Machines[0].Etcd
		}, controlplanev1.MachineRemediationDeferredReason, 0},
		"first replacement is not created, and its member blocks it": {5, func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone", RetryCount: 3}, ptr.To[int32](7)
		}, "", 3},
		"first replacement waits for the only member, which waits for a new one": {2, func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone"}, ptr.To[int32](3)
			s.Machines[0].RecordedMembers, s.Machines[0].AddressRecorded, s.Machines[0].NodeName = nil, true, ""
			s.Machines[1].Etcd.Members = s.Machines[1].Etcd.Members[1:]
			markDeleting(s, 1, stages[atHook])
		}, "", 0},
		"first replacement is not created, and the blocking member may be its own": {3, func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone", RetryCount: 3}, ptr.To[int32](4)
			s.Machines[0].RecordedMembers, s.Machines[0].AddressRecorded, s.Machines[0].NodeName = nil, true, ""

			for i := 1; i < 3; i++ {
				s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members)
				s.Machines[i].Etcd.Members[0] = etcd.Member{ID: 1, PeerURLs: []string{"https://172.16.0.1:2380"}, Learner: true}
			}
		}, "", 3},
		"a repeated remediation":       {3, func(s *controlplane.Snapshot) { s.Machines[0].RemediationFor = last(time.Minute, 1) }, "", 2},
		"repeated after a healthy day": {3, func(s *controlplane.Snapshot) { s.Machines[0].RemediationFor = last(24*time.Hour, 1) }, "", 0},
		"repeated within the retry period": {3, func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.RetryPeriodSeconds = ptr.To[int32](600)
			s.Machines[0].RemediationFor = last(time.Minute, 1)
		}, controlplanev1.MachineRemediationDeferredReason, 0},
		"repeated beyond maxRetry": {3, func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.MaxRetry = ptr.To[int32](2)
			s.Machines[0].RemediationFor = last(time.Minute, 2)
		}, controlplanev1.MachineCannotBeRemediatedReason, 0},
		"before anything is bootstrapped": {1, func(s *controlplane.Snapshot) {
			s.ControlPlane.Initialized, s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = false, controlplane.BootstrapMark{}, controlplane.BootstrapMark{}
			s.Machines[0].NodeName, s.Machines[0].RecordedMembers, s.Machines[0].Addresses, s.Machines[0].HadAddress = "", nil, nil, false
		}, "", 0},
		"it may run the API server that responded": {1, func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[0].NodeName, s.Machines[0].RecordedMembers, s.Machines[0].AddressRecorded = "", nil, true
			s.ControlPlane.ServedElsewhere = true
		}, controlplanev1.MachineCannotBeRemediatedReason, 0},
		"bootstrapped and not initialized": {1, func(s *controlplane.Snapshot) {
			mark := controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: "cp01"}}
			s.ControlPlane.Initialized, s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = false, mark, mark
			s.Machines[0].NodeName = ""
		}, controlplanev1.MachineCannotBeRemediatedReason, 0},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.replicas)
			markForRemediation(&s.Machines[0])

			// The first Machine is now unreachable, so make the responding nodes report the last member as the etcd leader.
			for i := range s.Machines {
				if s.Machines[i].Etcd.Answered {
					s.Machines[i].Etcd.Leader = etcd.MemberID(len(s.Machines))
				}
			}

			tc.change(&s)

			d := controlplane.Plan(s)

			if tc.want != "" {
				if d.Remediation == nil || d.Remediation.Reason != tc.want || d.Remediation.Machine != "cp01" || d.Remediation.Message == "" {
					t.Errorf("got %+v, %s: %s; want a note with %s", d.Remediation, d.Reason, d.Message, tc.want)
				}

				return
			}

			want := controlplane.RecordRemediation{Record: controlplane.RemediationRecord{Machine: "cp01", Timestamp: s.Now, RetryCount: tc.retries}}
			check.EqualIn(t, d.Message, controlplane.Action(want), d.Action)

			s.ControlPlane.Remediation = &want.Record
			plansAction(t, s, controlplane.DeleteMachine{Machine: "cp01"})
		})
	}
}

// The user has requested remediation of cp01, which must wait until an earlier remediation has its replacement. That replacement cannot
// join while cp02's etcd member is dead, so cp02 is remediated first.
//
// contract: one machine at a time is remediated.
func TestMachineWhoseDeadEtcdMemberBlocksAReplacementIsRemediatedFirst(t *testing.T) {
	t.Parallel()

	s := settled(5)
	s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone"}, ptr.To[int32](7)

	markForRemediation(&s.Machines[0])
	markForRemediation(&s.Machines[1])

	s.Machines[0].RemediateRequested, s.Machines[0].Etcd = true, settled(5).Machines[0].Etcd

	d := controlplane.Plan(s)
	if record, ok := d.Action.(controlplane.RecordRemediation); !ok || record.Record.Machine != "cp02" {
		t.Fatal(line(d))
	}

	// Once a remediation is recorded for cp02, the plan continues by deleting cp02, even if it would otherwise pick another Machine first.
	s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: "cp02"}

	plansAction(t, s, controlplane.DeleteMachine{Machine: "cp02"})
}
