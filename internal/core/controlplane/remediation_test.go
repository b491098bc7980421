// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// contract: remediation is forecast, limited, and deferred while it is unsafe.
func TestRemediationRespectsRetryLimitsAndWaitsWhileUnsafe(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		replicas   int32
		change     edit
		heldAs     string // the reason in the Machine's condition; empty if remediation starts
		retryCount int
	}{
		"one of three":      {replicas: 3, change: unchanged},
		"the only one":      {replicas: 1, change: unchanged, heldAs: cannotBeRemediated},
		"a second of three": {replicas: 3, change: func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{} }, heldAs: deferred},
		"one of two":        {replicas: 2, change: unchanged, heldAs: deferred},
		"the others would not form a quorum": {replicas: 5, change: func(s *controlplane.Snapshot) {
			s.Machines[cp04].Etcd.Applied, s.Machines[cp05].Etcd.Applied = 250_000, 250_000 // the second and the third are far behind
		}, heldAs: cannotBeRemediated},
		"no other machine serves":  {replicas: 3, change: func(s *controlplane.Snapshot) { s.Machines[cp02].Conditions, s.Machines[cp03].Conditions = nil, nil }, heldAs: cannotBeRemediated},
		"another is being deleted": {replicas: 3, change: func(s *controlplane.Snapshot) { s.Machines[cp02].Deletion = &controlplane.Deletion{Since: s.Now} }, heldAs: deferred},
		"another is starting":      {replicas: 3, change: withoutNode(cp02), heldAs: deferred},
		"during a node operation":  {replicas: 3, change: rebooting(cp01), heldAs: deferred},
		"first replacement is not created, and its member is healthy": {replicas: 5, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone"}, ptr.To[int32](7)
			s.Machines[cp01].Etcd = settled(5).Machines[cp01].Etcd
		}, heldAs: deferred},
		"first replacement is not created, and its member blocks it": {replicas: 5, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone", RetryCount: 3}, ptr.To[int32](7)
		}, retryCount: 3},
		"first replacement waits for the only member, which waits for a new one": {replicas: 2, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone"}, ptr.To[int32](3)
			s.Machines[cp01].RecordedMembers, s.Machines[cp01].AddressRecorded, s.Machines[cp01].NodeName = nil, true, ""
			s.Machines[cp02].Etcd.Members = s.Machines[cp02].Etcd.Members[1:]
			markDeleting(s, cp02, atHook)
		}},
		"first replacement is not created, and the blocking member may be its own": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation, s.ControlPlane.Spec.Replicas = &controlplane.RemediationRecord{Machine: "gone", RetryCount: 3}, ptr.To[int32](4)
			s.Machines[cp01].RecordedMembers, s.Machines[cp01].AddressRecorded, s.Machines[cp01].NodeName = nil, true, ""

			for i := 1; i < 3; i++ {
				s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members)
				s.Machines[i].Etcd.Members[0] = etcd.Member{ID: 1, PeerURLs: []string{"https://172.16.0.1:2380"}, Learner: true}
			}
		}, retryCount: 3},
		"a repeated remediation": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.Machines[cp01].RemediationFor = &controlplane.RemediationRecord{Machine: "gone", Timestamp: s.Now.Add(-time.Minute), RetryCount: 1}
		}, retryCount: 2},
		"repeated after a healthy day": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.Machines[cp01].RemediationFor = &controlplane.RemediationRecord{Machine: "gone", Timestamp: s.Now.Add(-24 * time.Hour), RetryCount: 1}
		}},
		"repeated within the retry period": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.RetryPeriodSeconds = ptr.To[int32](600)
			s.Machines[cp01].RemediationFor = &controlplane.RemediationRecord{Machine: "gone", Timestamp: s.Now.Add(-time.Minute), RetryCount: 1}
		}, heldAs: deferred},
		"repeated beyond maxRetry": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.MaxRetry = ptr.To[int32](2)
			s.Machines[cp01].RemediationFor = &controlplane.RemediationRecord{Machine: "gone", Timestamp: s.Now.Add(-time.Minute), RetryCount: 2}
		}, heldAs: cannotBeRemediated},
		"before anything is bootstrapped": {replicas: 1, change: func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[cp01].NodeName, s.Machines[cp01].RecordedMembers, s.Machines[cp01].Addresses, s.Machines[cp01].HadAddress = "", nil, nil, false
		}},
		"it may run the API server that responded": {replicas: 1, change: func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[cp01].NodeName, s.Machines[cp01].RecordedMembers, s.Machines[cp01].AddressRecorded = "", nil, true
			s.ControlPlane.ServedElsewhere = true
		}, heldAs: cannotBeRemediated},
		"bootstrapped and not initialized": {replicas: 1, change: with(uninitialized, bootstrapRecorded), heldAs: cannotBeRemediated},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.replicas)
			markForRemediation(&s.Machines[cp01])

			// The first Machine is now unreachable, so make the responding nodes report the last member as the etcd leader.
			for i := range s.Machines {
				if s.Machines[i].Etcd.Answered {
					s.Machines[i].Etcd.Leader = etcd.MemberID(len(s.Machines))
				}
			}

			tc.change(&s)

			d := controlplane.Plan(s)

			if tc.heldAs != "" {
				if d.Remediation == nil || d.Remediation.Reason != tc.heldAs || d.Remediation.Machine != "cp01" || d.Remediation.Message == "" {
					t.Errorf("got %+v, %s: %s; want a note with %s", d.Remediation, d.Reason, d.Message, tc.heldAs)
				}

				return
			}

			want := controlplane.RecordRemediation{Record: controlplane.RemediationRecord{Machine: "cp01", Timestamp: s.Now, RetryCount: tc.retryCount}}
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

	s := edited(settled(5), remediating("gone"), wantReplicas(7), toRemediate(cp01, cp02))

	s.Machines[cp01].RemediateRequested, s.Machines[cp01].Etcd = true, settled(5).Machines[cp01].Etcd

	d := controlplane.Plan(s)
	if record, ok := d.Action.(controlplane.RecordRemediation); !ok || record.Record.Machine != "cp02" {
		t.Fatal(line(d))
	}

	// Once a remediation is recorded for cp02, the plan continues by deleting cp02, even if it would otherwise pick another Machine first.
	s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: "cp02"}

	plansAction(t, s, controlplane.DeleteMachine{Machine: "cp02"})
}
