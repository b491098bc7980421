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

// withOrphans adds voting etcd members that match no Machine to every node's list, first seen the given time ago.
func withOrphans(since time.Duration, members ...etcd.MemberID) edit {
	return func(s *controlplane.Snapshot) {
		s.Orphans = map[etcd.MemberID]time.Time{}

		for _, id := range members {
			s.Orphans[id] = s.Now.Add(-since)
			member := etcd.Member{ID: id, Name: "gone-" + id.String(), PeerURLs: []string{"https://10.9.9." + id.String() + ":2380"}}

			for i := range s.Machines {
				s.Machines[i].Etcd.Members = append(slices.Clone(s.Machines[i].Etcd.Members), member)
			}
		}
	}
}

// An etcd member that matches no Machine is removed only if the timeout has passed and no better information can arrive. The other members
// must also be a quorum of the current membership, not just of the membership after the removal.
func TestUnmatchedMemberIsRemovedOnlyWhenSafe(t *testing.T) {
	t.Parallel()

	lagging := func(i int) edit {
		return func(s *controlplane.Snapshot) {
			for j := range s.Machines {
				s.Machines[j].Etcd.Applied = 250_000
			}

			s.Machines[i].Etcd.Applied = 1
		}
	}
	node := func(nodes controlplane.Nodes) edit {
		return func(s *controlplane.Snapshot) { s.Nodes = nodes }
	}

	const long = controlplane.OrphanGrace

	cases := map[string]struct {
		machines int32
		change   edit
		removed  etcd.MemberID
		waits    string
	}{
		"grace period over":             {3, withOrphans(long, 9), 9, ""},
		"two are removed one at a time": {3, withOrphans(long, 9, 8), 8, ""},
		"a joining member is removed first": {3, with(withOrphans(long, 9, 8), func(s *controlplane.Snapshot) {
			for i := range s.Machines {
				s.Machines[i].Etcd.Members[3].Learner = true // 9
			}
		}), 9, ""},
		"it has just been seen":            {3, withOrphans(0, 9), 0, controlplanev1.PlanRemovingOrphanReason},
		"within the grace period":          {3, withOrphans(long-time.Second, 9), 0, controlplanev1.PlanRemovingOrphanReason},
		"no first-seen time":               {3, with(withOrphans(long, 9), func(s *controlplane.Snapshot) { s.Orphans = nil }), 0, controlplanev1.PlanRemovingOrphanReason},
		"two of four report it":            {3, with(withOrphans(long, 9), unreachable(2)), 0, controlplanev1.PlanEtcdUnknownReason},
		"four of six are healthy":          {5, with(withOrphans(long, 9), unreachable(4)), 9, ""},
		"three of six are healthy":         {5, with(withOrphans(long, 9), unreachable(4), lagging(3)), 0, controlplanev1.PlanEtcdQuorumAtRiskReason},
		"three of five, and two to remove": {3, with(withOrphans(long, 9, 8), lagging(2)), 0, controlplanev1.PlanEtcdQuorumAtRiskReason},
		"the Nodes cannot be read":         {3, with(withOrphans(long, 9), node(controlplane.Nodes{})), 0, controlplanev1.PlanEtcdUnaccountedReason},
		"a Node without a Machine has its address": {3, with(withOrphans(long, 9), node(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{"10.9.9.9"}, Ready: true},
		}})), 0, controlplanev1.PlanEtcdUnaccountedReason},
		"a Node that is not ready has its address": {3, with(withOrphans(long, 9), node(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{"10.9.9.9"}},
		}})), 9, ""},
		"during an operation": {3, with(withOrphans(long, 9), func(s *controlplane.Snapshot) { s.Machines[0].Operation = "Upgrade" }), 9, ""},
		"a machine's etcd membership is unknown": {3, with(withOrphans(long, 9), unreachable(2), func(s *controlplane.Snapshot) {
			s.Machines = append(s.Machines, s.Machines[2])
			s.Machines[3].Name, s.Machines[3].RecordedMembers, s.Machines[3].Addresses, s.Machines[3].AddressRecorded = "cp04", nil, []string{"10.0.0.44"}, true
			s.ControlPlane.Spec.Replicas = ptr.To[int32](4)
		}), 0, controlplanev1.PlanEtcdUnaccountedReason},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.machines)
			tc.change(&s)

			got := controlplane.Plan(s)

			removal, removes := got.Action.(controlplane.RemoveEtcdMember)
			if removal.Member != tc.removed || removes != (tc.removed != 0) {
				t.Errorf("%s %s: %s, want member %s removed", controlplane.Name(got.Action), got.Reason, got.Message, tc.removed)
			}

			if removes && (removal.Machine != "" || got.Reason != controlplanev1.PlanRemovingOrphanReason) {
				t.Errorf("%#v: %s", removal, got.Reason)
			}

			check.EqualIn(t, got.Message, tc.waits, map[bool]string{false: got.Reason, true: ""}[removes])
		})
	}
}

// A Machine that never had an address is deleted while an etcd member matches no Machine. That member's node may only be rebooting, so the
// member is removed only after the usual timeout. A member that has the Machine's name needs no timeout. A member that is still joining is
// removed while it has no vote.
func TestDeletingUnprovisionedMachineWaitsBeforeRemovingUnmatchedMembers(t *testing.T) {
	t.Parallel()

	removal := controlplane.RemoveEtcdMember{Machine: "cp04", Member: 9, Through: "cp03"}
	own := func(s *controlplane.Snapshot) {
		s.Orphans = nil

		for i := range s.Machines {
			s.Machines[i].Etcd.Members[3].Name = "cp04"
		}
	}

	joins := func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			s.Machines[i].Etcd.Members[3].Learner = true
		}
	}

	cases := map[string]struct {
		change edit
		want   controlplane.Action
	}{
		"just seen":                         {withOrphans(0, 9), controlplane.Wait{}},
		"within the grace period":           {withOrphans(controlplane.OrphanGrace-time.Second, 9), controlplane.Wait{}},
		"grace period over":                 {withOrphans(controlplane.OrphanGrace, 9), removal},
		"joining member":                    {with(withOrphans(0, 9), joins), removal},
		"the member has the Machine's name": {with(withOrphans(0, 9), own), removal},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(3)
			tc.change(&s)

			s.Machines = append(s.Machines, controlplane.Machine{
				Name: "cp04", Created: s.Now, Ours: true, Hook: true, Deletion: &controlplane.Deletion{Since: s.Now, AtHook: true},
				Etcd: etcd.View{Problem: "the Machine has no address"},
			})

			got := controlplane.Plan(s)
			check.EqualIn(t, got.Reason+": "+got.Message, tc.want, got.Action)
		})
	}
}
