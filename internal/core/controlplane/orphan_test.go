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

const justNow time.Duration = 0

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
	removesThrough := func(machine string, member etcd.MemberID) decision {
		return decision{controlplane.RemoveEtcdMember{Member: member, Through: machine}, controlplanev1.PlanRemovingOrphanReason}
	}
	node := func(nodes controlplane.Nodes) edit {
		return func(s *controlplane.Snapshot) { s.Nodes = nodes }
	}

	const graceOver = controlplane.OrphanGrace

	checkDecisions(t, map[string]planCase{
		"grace period over":                 {settled(3), withOrphans(graceOver, 9), removesThrough("cp03", 9)},
		"two are removed one at a time":     {settled(3), withOrphans(graceOver, 9, 8), removesThrough("cp03", 8)},
		"a joining member is removed first": {settled(3), with(withOrphans(graceOver, 9, 8), withMember(9, asLearner)), removesThrough("cp03", 9)},
		"it has just been seen":             {settled(3), withOrphans(justNow, 9), wait(controlplanev1.PlanRemovingOrphanReason)},
		"within the grace period":           {settled(3), withOrphans(graceOver-time.Second, 9), wait(controlplanev1.PlanRemovingOrphanReason)},
		"no first-seen time":                {settled(3), with(withOrphans(graceOver, 9), func(s *controlplane.Snapshot) { s.Orphans = nil }), wait(controlplanev1.PlanRemovingOrphanReason)},
		"two of four report it":             {settled(3), with(withOrphans(graceOver, 9), unreachable(cp03)), wait(controlplanev1.PlanEtcdUnknownReason)},
		"four of six are healthy":           {settled(5), with(withOrphans(graceOver, 9), unreachable(cp05)), removesThrough("cp04", 9)},
		"three of six are healthy":          {settled(5), with(withOrphans(graceOver, 9), unreachable(cp05), lagging(cp04)), wait(controlplanev1.PlanEtcdQuorumAtRiskReason)},
		"three of five, and two to remove":  {settled(3), with(withOrphans(graceOver, 9, 8), lagging(cp03)), wait(controlplanev1.PlanEtcdQuorumAtRiskReason)},
		"the Nodes cannot be read":          {settled(3), with(withOrphans(graceOver, 9), node(controlplane.Nodes{})), wait(controlplanev1.PlanEtcdUnaccountedReason)},
		"a Node without a Machine has its address": {settled(3), with(withOrphans(graceOver, 9), node(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{"10.9.9.9"}, Ready: true},
		}})), wait(controlplanev1.PlanEtcdUnaccountedReason)},
		"a Node that is not ready has its address": {settled(3), with(withOrphans(graceOver, 9), node(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{"10.9.9.9"}},
		}})), removesThrough("cp03", 9)},
		"during an operation":          {settled(3), with(withOrphans(graceOver, 9), rebooting(cp01)), removesThrough("cp03", 9)},
		"its remover has an operation": {settled(3), with(withOrphans(graceOver, 9), rebooting(cp03)), removesThrough("cp03", 9)},
		"a machine's etcd membership is unknown": {settled(3), with(withOrphans(graceOver, 9), unreachable(cp03), func(s *controlplane.Snapshot) {
			s.Machines = append(s.Machines, s.Machines[cp03])
			s.Machines[cp04].Name, s.Machines[cp04].RecordedMembers, s.Machines[cp04].Addresses, s.Machines[cp04].AddressRecorded = "cp04", nil, []string{"10.0.0.44"}, true
			s.ControlPlane.Spec.Replicas = ptr.To[int32](4)
		}), wait(controlplanev1.PlanEtcdUnaccountedReason)},
	})
}

// A Machine that never had an address is deleted while an etcd member matches no Machine. That member's node may only be rebooting, so the
// member is removed only after the usual timeout. A member that has the Machine's name needs no timeout. A member that is still joining is
// removed while it has no vote.
func TestDeletingUnprovisionedMachineWaitsBeforeRemovingUnmatchedMembers(t *testing.T) {
	t.Parallel()

	removal := controlplane.RemoveEtcdMember{Machine: "cp04", Member: 9, Through: "cp03"}
	neverSeen := func(s *controlplane.Snapshot) { s.Orphans = nil }

	cases := map[string]struct {
		change edit
		want   controlplane.Action
	}{
		"just seen":                         {withOrphans(justNow, 9), controlplane.Wait{}},
		"within the grace period":           {withOrphans(controlplane.OrphanGrace-time.Second, 9), controlplane.Wait{}},
		"grace period over":                 {withOrphans(controlplane.OrphanGrace, 9), removal},
		"joining member":                    {with(withOrphans(justNow, 9), withMember(9, asLearner)), removal},
		"the member has the Machine's name": {with(withOrphans(justNow, 9), neverSeen, withMember(9, named("cp04"))), removal},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := edited(settled(3), tc.change)

			s.Machines = append(s.Machines, controlplane.Machine{
				Name: "cp04", Created: s.Now, Ours: true, Hook: true, Deletion: &controlplane.Deletion{Since: s.Now, AtHook: true},
				Etcd: etcd.View{Problem: "the Machine has no address"},
			})

			got := controlplane.Plan(s)
			check.EqualIn(t, got.Reason+": "+got.Message, tc.want, got.Action)
		})
	}
}
