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

const firstRetry, secondRetry = 1, 2

// createdByRemediation makes a Machine the replacement from a remediation some time ago.
func createdByRemediation(i, retryCount int, ago time.Duration) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[i].RemediationFor = &controlplane.RemediationRecord{Machine: alreadyDeleted, Timestamp: s.Now.Add(-ago), RetryCount: retryCount}
	}
}

func maxRetry(n int32) edit {
	return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Remediation.MaxRetry = &n }
}

// cp01 is unreachable and marked for remediation. Unless the case has heldAs, the plan records the remediation and then
// deletes cp01.
//
// contract: remediation is forecast, limited, and deferred while it is unsafe.
func TestRemediationRespectsRetryLimitsAndWaitsWhileUnsafe(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		replicas   int32
		change     edit
		heldAs     string // the reason in the Machine's condition; empty if remediation starts
		retryCount int    // in the new record
	}{
		"one of three":                                        {replicas: 3, change: unchanged},
		"the only Machine has all the data":                   {replicas: 1, change: unchanged, heldAs: cannotBeRemediated},
		"cp02 does not respond either, so etcd has no quorum": {replicas: 3, change: func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{} }, heldAs: deferred},
		"one of two, so etcd has no quorum":                   {replicas: 2, change: unchanged, heldAs: deferred},
		"the others would not form a quorum": {replicas: 5, change: func(s *controlplane.Snapshot) {
			s.Machines[cp04].Etcd.Applied = farAheadIndex
			s.Machines[cp05].Etcd.Applied = farAheadIndex // cp02 and cp03 lag
		}, heldAs: cannotBeRemediated},
		"no other machine has a healthy API server": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.Machines[cp02].Conditions = nil
			s.Machines[cp03].Conditions = nil
		}, heldAs: cannotBeRemediated},
		"another is being deleted": {replicas: 3, change: func(s *controlplane.Snapshot) { s.Machines[cp02].Deletion = &controlplane.Deletion{Since: s.Now} }, heldAs: deferred},
		"another is starting":      {replicas: 3, change: withoutNode(cp02), heldAs: deferred},
		"during a node operation":  {replicas: 3, change: rebooting(cp01), heldAs: deferred},
		"an earlier replacement is due, and cp01's member is healthy": {replicas: 5, change: with(remediationStartedFor(alreadyDeleted), wantReplicas(7), etcdMemberHealthy(cp01)), heldAs: deferred},
		"cp01's dead member blocks an earlier replacement, whose count is kept": {replicas: 5, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: alreadyDeleted, RetryCount: secondRetry}
			s.ControlPlane.Spec.Replicas = ptr.To[int32](7)
		}, retryCount: secondRetry},
		"cp01 never joined, and the only member is deleted and needs a successor": {replicas: 2, change: with(
			remediationStartedFor(alreadyDeleted), wantReplicas(3), onlyAddressRecorded(cp01), withoutNode(cp01), etcdListsOnly(cp02Member), deletingAtEtcdHook(cp02),
		)},
		"a learner that may be cp01's blocks an earlier replacement": {replicas: 3, change: func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: alreadyDeleted, RetryCount: secondRetry}
			s.ControlPlane.Spec.Replicas = ptr.To[int32](4)
			s.Machines[cp01].RecordedMembers = nil
			s.Machines[cp01].AddressRecorded = true
			s.Machines[cp01].NodeName = ""

			for _, i := range []int{cp02, cp03} {
				s.Machines[i].Etcd.Members = slices.Clone(s.Machines[i].Etcd.Members)
				s.Machines[i].Etcd.Members[cp01] = etcd.Member{ID: cp01Member, PeerURLs: []string{"https://172.16.0.1:2380"}, Learner: true}
			}
		}, retryCount: secondRetry},
		"a replacement fails soon, so the count grows":                   {replicas: 3, change: createdByRemediation(cp01, firstRetry, time.Minute), retryCount: secondRetry},
		"a replacement fails after a healthy day, so the count restarts": {replicas: 3, change: createdByRemediation(cp01, firstRetry, 24*time.Hour), retryCount: 0},
		"a replacement fails within the retry period": {replicas: 3, change: with(createdByRemediation(cp01, firstRetry, time.Minute), func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.RetryPeriodSeconds = ptr.To[int32](600)
		}), heldAs: deferred},
		"a replacement fails after maxRetry": {replicas: 3, change: with(maxRetry(2), createdByRemediation(cp01, secondRetry, time.Minute)), heldAs: cannotBeRemediated},
		"the only Machine never had an address, so it has no data": {replicas: 1, change: func(s *controlplane.Snapshot) {
			uninitializedWithoutRecord(s)
			s.Machines[cp01].NodeName = ""
			s.Machines[cp01].RecordedMembers = nil
			s.Machines[cp01].Addresses = nil
			s.Machines[cp01].HadAddress = false
		}},
		"it may run the API server that responded":         {replicas: 1, change: with(uninitializedWithoutRecord, onlyAddressRecorded(cp01), servedElsewhere), heldAs: cannotBeRemediated},
		"it is the bootstrap Machine, so it may have data": {replicas: 1, change: with(uninitializedWithoutRecord, bootstrapPendingOnCP01), heldAs: cannotBeRemediated},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := edited(healthyReplicas(tc.replicas), deadAndMarkedForRemediation(cp01))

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

// The user has requested remediation of cp01, which must wait until an earlier remediation has its replacement. That
// replacement cannot join while cp02's etcd member is dead, so cp02 is remediated first.
//
// contract: one machine at a time is remediated.
func TestMachineWhoseDeadEtcdMemberBlocksAReplacementIsRemediatedFirst(t *testing.T) {
	t.Parallel()

	s := edited(healthyReplicas(5), remediationStartedFor(alreadyDeleted), wantReplicas(7), deadAndMarkedForRemediation(cp01, cp02), etcdMemberHealthy(cp01))
	s.Machines[cp01].RemediateRequested = true

	d := controlplane.Plan(s)
	if record, ok := d.Action.(controlplane.RecordRemediation); !ok || record.Record.Machine != "cp02" {
		t.Fatal(describe(d))
	}

	// Once a remediation is recorded for cp02, the plan continues by deleting cp02, even if it would otherwise pick
	// another Machine first.
	plansAction(t, edited(s, remediationStartedFor("cp02")), controlplane.DeleteMachine{Machine: "cp02"})
}
