// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const (
	justNow time.Duration = 0

	orphan, lowerIDOrphan = 9, 8 // etcd members that match no Machine
	orphanAddress         = "10.9.9.9"
)

// orphansSeenFor adds voting etcd members that match no Machine to every node's list, first seen the given time ago.
func orphansSeenFor(since time.Duration, members ...etcd.MemberID) edit {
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

// An etcd member that matches no Machine is removed only if the timeout has passed and no better information can
// arrive. The other members must also be a quorum of the current membership, not just of the membership after the
// removal. The removal is requested through the newest healthy Machine.
func TestUnmatchedMemberIsRemovedOnlyWhenSafe(t *testing.T) {
	t.Parallel()

	lagging := func(i int) edit {
		return func(s *controlplane.Snapshot) {
			for j := range s.Machines {
				s.Machines[j].Etcd.Applied = farAheadIndex
			}

			s.Machines[i].Etcd.Applied = 1
		}
	}
	removesThrough := func(machine string, member etcd.MemberID) decision {
		return decision{controlplane.RemoveEtcdMember{Member: member, Through: machine}, controlplanev1.PlanRemovingOrphanReason}
	}
	nodes := func(read controlplane.Nodes) edit {
		return func(s *controlplane.Snapshot) { s.Nodes = read }
	}

	const graceOver = controlplane.OrphanGrace

	checkDecisions(t, map[string]planCase{
		"grace period over":                             {healthyReplicas(3), orphansSeenFor(graceOver, orphan), removesThrough("cp03", orphan)},
		"two are removed one at a time":                 {start: healthyReplicas(3), change: orphansSeenFor(graceOver, orphan, lowerIDOrphan), want: removesThrough("cp03", lowerIDOrphan)},
		"a joining member is removed first":             {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan, lowerIDOrphan), withMember(orphan, asLearner)), want: removesThrough("cp03", orphan)},
		"it has just been seen":                         {healthyReplicas(3), orphansSeenFor(justNow, orphan), wait(controlplanev1.PlanRemovingOrphanReason)},
		"within the grace period":                       {healthyReplicas(3), orphansSeenFor(graceOver-time.Second, orphan), wait(controlplanev1.PlanRemovingOrphanReason)},
		"no first-seen time: the grace period restarts": {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan), func(s *controlplane.Snapshot) { s.Orphans = nil }), want: wait(controlplanev1.PlanRemovingOrphanReason)},
		"only two of four members respond":              {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan), unreachable(cp03)), want: wait(controlplanev1.PlanEtcdUnknownReason)},
		"four of six are healthy":                       {healthyReplicas(5), with(orphansSeenFor(graceOver, orphan), unreachable(cp05)), removesThrough("cp04", orphan)},
		"three of six are healthy":                      {healthyReplicas(5), with(orphansSeenFor(graceOver, orphan), unreachable(cp05), lagging(cp04)), wait(controlplanev1.PlanEtcdQuorumAtRiskReason)},
		"only two of five are healthy":                  {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan, lowerIDOrphan), lagging(cp03)), want: wait(controlplanev1.PlanEtcdQuorumAtRiskReason)},
		"the Nodes cannot be read":                      {healthyReplicas(3), with(orphansSeenFor(graceOver, orphan), nodes(controlplane.Nodes{Known: false})), wait(controlplanev1.PlanEtcdUnaccountedReason)},
		"a Node without a Machine has its address": {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan), nodes(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{orphanAddress}, Ready: true},
		}})), want: wait(controlplanev1.PlanEtcdUnaccountedReason)},
		"a Node that is not ready has its address": {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan), nodes(controlplane.Nodes{Known: true, Items: []controlplane.Node{
			{Name: "kube-9", Addresses: []string{orphanAddress}, Ready: false},
		}})), want: removesThrough("cp03", orphan)},
		"during an operation":                                {healthyReplicas(3), with(orphansSeenFor(graceOver, orphan), rebooting(cp01)), removesThrough("cp03", orphan)},
		"during an operation on the Machine that removes it": {start: healthyReplicas(3), change: with(orphansSeenFor(graceOver, orphan), rebooting(cp03)), want: removesThrough("cp03", orphan)},
		"a machine's etcd membership is unknown": {start: healthyReplicas(3), change: with(wantReplicas(4), orphansSeenFor(graceOver, orphan), unreachable(cp03), func(s *controlplane.Snapshot) {
			s.Machines = append(s.Machines, s.Machines[cp03])
			s.Machines[cp04].Name = "cp04"
			s.Machines[cp04].RecordedMembers = nil
			s.Machines[cp04].Addresses = []string{"10.0.0.44"}
			s.Machines[cp04].AddressRecorded = true
		}), want: wait(controlplanev1.PlanEtcdUnaccountedReason)},
	})
}

// A Machine that never had an address is deleted while an etcd member matches no Machine. That member's node may only
// be rebooting, so the member is removed only after the usual timeout. A member that has the Machine's name needs no
// timeout. A member that is still joining is removed while it has no vote.
func TestDeletingUnprovisionedMachineWaitsBeforeRemovingUnmatchedMembers(t *testing.T) {
	t.Parallel()

	removal := controlplane.RemoveEtcdMember{Machine: "cp04", Member: orphan, Through: "cp03"}
	neverSeen := func(s *controlplane.Snapshot) { s.Orphans = nil }

	cases := map[string]struct {
		change edit
		want   controlplane.Action
	}{
		"just seen":                         {orphansSeenFor(justNow, orphan), controlplane.Wait{}},
		"within the grace period":           {orphansSeenFor(controlplane.OrphanGrace-time.Second, orphan), controlplane.Wait{}},
		"grace period over":                 {orphansSeenFor(controlplane.OrphanGrace, orphan), removal},
		"joining member":                    {with(orphansSeenFor(justNow, orphan), withMember(orphan, asLearner)), removal},
		"the member has the Machine's name": {with(orphansSeenFor(justNow, orphan), neverSeen, withMember(orphan, named("cp04"))), removal},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := edited(healthyReplicas(3), tc.change)
			s.Machines = append(s.Machines, controlplane.Machine{
				Name: "cp04", Created: s.Now, Ours: true, Hook: true, Deletion: &controlplane.Deletion{Since: s.Now, AtHook: true},
				Etcd: etcd.View{Problem: "the Machine has no address"},
			})

			got := controlplane.Plan(s)
			check.EqualIn(t, name+": "+describe(got), tc.want, got.Action)
		})
	}
}
