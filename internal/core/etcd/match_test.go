// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const memberOfCP3 etcd.MemberID = 3

var noData = etcd.View{Answered: true, Data: etcd.DataAbsent}

// unreachableAndUnrecorded makes a node unreachable before its member was recorded.
func unreachableAndUnrecorded(hosts []etcd.Host, name string) []etcd.Host {
	return edited(unreachable(hosts, name), name, func(h *etcd.Host) { h.Recorded = nil })
}

// Assess matches each etcd member to a machine (a Host), and reports the evidence. From strongest to weakest: the node
// reports the member's ID itself, the ID is recorded on the Machine, both name and address match, or only one does. In
// the fixtures, member n is named cpn and has the address 10.0.0.n.
func TestMemberIsMatchedToAMachineByTheStrongestEvidence(t *testing.T) {
	t.Parallel()

	type match struct {
		Host     string
		Evidence etcd.Evidence
	}

	// cp3ReplacedAtItsAddress replaces cp3 with a new machine that has taken over its IP address and reports the given etcd view.
	cp3ReplacedAtItsAddress := func(hosts []etcd.Host, view etcd.View) []etcd.Host {
		return append(hosts[:2], etcd.Host{Name: "new", Addresses: []string{"10.0.0.3"}, View: view})
	}

	cases := map[string]struct {
		hosts  []etcd.Host
		member etcd.MemberID
		want   match
	}{
		"the node reports the ID":                        {hosts: healthyNodes(3), member: 3, want: match{"cp3", etcd.BySelf}},
		"the node is unreachable and the ID is recorded": {hosts: unreachable(healthyNodes(3), "cp3"), member: 3, want: match{"cp3", etcd.ByRecord}},
		"name and address match":                         {hosts: unreachableAndUnrecorded(healthyNodes(3), "cp3"), member: 3, want: match{"cp3", etcd.ByNameAndAddress}},
		"an unstarted member needs only its address":     {hosts: append(withMember(healthyNodes(3), unstarted(4)), etcd.Host{Name: "cp4", Addresses: []string{"10.0.0.4"}}), member: 4, want: match{"cp4", etcd.ByNameAndAddress}},
		"only the name matches": {
			hosts: edited(unreachableAndUnrecorded(healthyNodes(3), "cp3"), "cp3", func(h *etcd.Host) { h.Addresses = []string{"10.0.0.33"} }), member: 3,
			want: match{"cp3", etcd.ByNameOrAddress},
		},
		"only the address matches": {
			hosts: edited(unreachableAndUnrecorded(healthyNodes(3), "cp3"), "cp3", func(h *etcd.Host) { h.NodeName = "other"; h.Name = "other" }), member: 3,
			want: match{"other", etcd.ByNameOrAddress},
		},
		"names that differ after the first dot do not match": {
			hosts: edited(unreachableAndUnrecorded(healthyNodes(3), "cp3"), "cp3", func(h *etcd.Host) {
				h.Name = "m"
				h.NodeName = "cp3.example.com"
				h.Addresses = nil
			}), member: 3,
			want: match{Evidence: etcd.NoEvidence},
		},
		"an address and a name of two machines are weak evidence": {
			hosts: append(edited(unreachableAndUnrecorded(healthyNodes(3), "cp3"), "cp3", func(h *etcd.Host) { h.Addresses = nil }), etcd.Host{Name: "other", Addresses: []string{"10.0.0.3"}}), member: 3,
			want: match{"other", etcd.ByNameOrAddress},
		},
		"an address that two machines have is weak evidence": {
			hosts: append(unreachableAndUnrecorded(healthyNodes(3), "cp3"), etcd.Host{Name: "twin", Addresses: []string{"10.0.0.3"}}), member: 3,
			want: match{"cp3", etcd.ByNameOrAddress},
		},
		"an ID that two machines recorded is weak evidence": {
			hosts: append(unreachable(healthyNodes(3), "cp3"), etcd.Host{Name: "twin", Recorded: []etcd.MemberID{3}}), member: 3,
			want: match{"cp3", etcd.ByNameOrAddress},
		},
		"an IPv4 address matches its IPv6 form": {
			hosts: edited(unreachableAndUnrecorded(healthyNodes(3), "cp3"), "cp3", func(h *etcd.Host) { h.Addresses = []string{"::ffff:10.0.0.3"} }), member: 3,
			want: match{"cp3", etcd.ByNameAndAddress},
		},
		"the old member of a reinstalled node matches its record": {
			hosts: edited(withMember(healthyNodes(3), member(4)), "cp3", func(h *etcd.Host) { h.View.Self = 4 }), member: 3, want: match{"cp3", etcd.ByRecord},
		},
		"a reused address matches while the new machine cannot deny it": {hosts: cp3ReplacedAtItsAddress(healthyNodes(3), etcd.View{}), member: 3, want: match{"new", etcd.ByNameOrAddress}},
		"a new machine without data rules out a started member":         {hosts: cp3ReplacedAtItsAddress(healthyNodes(3), noData), member: 3, want: match{Evidence: etcd.NoEvidence}},
		"a new machine that runs another member rules it out": {
			hosts: cp3ReplacedAtItsAddress(healthyNodes(3), etcd.View{Answered: true, Data: etcd.DataPresent, Self: 9}), member: 3, want: match{Evidence: etcd.NoEvidence},
		},
		"a new machine without data may own an unstarted member": {
			hosts: cp3ReplacedAtItsAddress(withMember(healthyNodes(2), unstarted(3)), noData), member: 3, want: match{"new", etcd.ByNameAndAddress},
		},
		"a node without data may own a learner of its name": {
			hosts: edited(withMember(healthyNodes(2), learner(3)), "cp2", func(h *etcd.Host) {
				h.Name = "cp3"
				h.NodeName = "cp3"
				h.Recorded = nil
				h.View = noData
			}), member: 3,
			want: match{"cp3", etcd.ByNameOrAddress},
		},
		"a node that has lost its data matches its record": {
			hosts: edited(healthyNodes(3), "cp3", func(h *etcd.Host) { h.View = noData }), member: 3, want: match{"cp3", etcd.ByRecord},
		},
		"no machine matches": {hosts: withMember(healthyNodes(3), member(9)), member: 9, want: match{Evidence: etcd.NoEvidence}},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			m, found := etcd.Assess(tc.hosts).Member(tc.member)
			check.EqualIn(t, name, true, found)
			check.EqualIn(t, name, tc.want, match{m.Host, m.Evidence})
		})
	}
}

// An etcd member is an orphan only if no Machine can be running it: none matches it, or the matching node has lost its
// etcd data. A member that was just added has no data yet, and is pending instead. Each case examines the member of
// cp3.
func TestEtcdMemberThatMayBelongToAMachineIsNotAnOrphan(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		hosts           []etcd.Host
		orphan, pending bool
	}{
		"member of a machine":              {hosts: healthyNodes(3), orphan: false},
		"no machine matches":               {hosts: healthyNodes(3)[:2], orphan: true},
		"member of an unreachable machine": {hosts: unreachable(healthyNodes(3), "cp3"), orphan: false},
		"member whose node lost its data":  {hosts: edited(healthyNodes(3), "cp3", func(h *etcd.Host) { h.View = noData }), orphan: true},
		"member that was just added":       {hosts: append(withMember(healthyNodes(2), unstarted(3)), etcd.Host{Name: "cp3", Addresses: []string{"10.0.0.3"}, View: noData}), orphan: false, pending: true},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			m, found := etcd.Assess(tc.hosts).Member(memberOfCP3)
			check.EqualIn(t, name, true, found)
			check.EqualIn(t, name, tc.orphan, m.Orphan())
			check.EqualIn(t, name, tc.pending, m.Pending)
		})
	}
}

// cp3 is unreachable and has no recorded member ID, and the Machine twin has the same address. Member 3 may belong to
// either, so it lists both, and is not removed while either exists.
func TestEtcdMemberThatMatchesTwoMachinesHasBothAsCandidates(t *testing.T) {
	m, _ := etcd.Assess(append(unreachableAndUnrecorded(healthyNodes(3), "cp3"), etcd.Host{Name: "twin", Addresses: []string{"10.0.0.3"}})).Member(memberOfCP3)
	check.Equal(t, []string{"cp3", "twin"}, m.Candidates)
}

// Accounted reports whether it is certain which etcd member a machine has, if any. That needs a matching member, a
// recorded member ID, or a response that the node has no data. An unmatched member with the machine's name makes it
// uncertain again.
func TestEtcdMembershipIsKnownOnlyFromAMatchARecordOrAbsentData(t *testing.T) {
	t.Parallel()

	// rejoined is a member whose node has joined again with another address.
	rejoined := etcd.Member{ID: 4, Name: "lost", PeerURLs: []string{"https://10.0.0.44:2380"}}
	joining := etcd.Member{ID: 4, Name: "fresh", PeerURLs: []string{"https://10.0.0.44:2380"}, Learner: true}

	cases := map[string]struct {
		others []etcd.Host
		host   etcd.Host
		known  bool
	}{
		"a member":                           {others: healthyNodes(3)[1:], host: healthyNodes(3)[0], known: true},
		"no data":                            {others: healthyNodes(3), host: etcd.Host{Name: "new", View: noData}, known: true},
		"unknown whether it has data":        {others: healthyNodes(3), host: etcd.Host{Name: "new", View: etcd.View{Answered: true}}, known: false},
		"unreachable":                        {others: healthyNodes(3), host: etcd.Host{Name: "new"}, known: false},
		"unreachable, though it had no data": {others: healthyNodes(3), host: etcd.Host{Name: "new", View: etcd.View{Data: etcd.DataAbsent}}, known: false},
		"its recorded member was removed":    {others: healthyNodes(3), host: etcd.Host{Name: "old", Recorded: []etcd.MemberID{77}}, known: true},
		"its recorded member was removed, and another has its name": {
			others: withMember(healthyNodes(3), rejoined), host: etcd.Host{Name: "lost", Recorded: []etcd.MemberID{77}}, known: false,
		},
		"no data, and a new learner has its name": {
			others: withMember(healthyNodes(3), joining), host: etcd.Host{Name: "fresh", View: noData}, known: false,
		},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, tc.known, etcd.Assess(append(tc.others, tc.host)).Accounted(tc.host.Name))
		})
	}

	if etcd.Assess(healthyNodes(3)).Accounted("unknown") {
		t.Error("an unknown machine is accounted for")
	}
}

// A member ID is a hexadecimal number that is not zero and fits in 64 bits. The last invalid input has 17 digits.
func TestParseMemberIDAcceptsOnlyHexIDs(t *testing.T) {
	t.Parallel()

	if id, err := etcd.ParseMemberID("8e9e05c52164694d"); err != nil || id.String() != "8e9e05c52164694d" {
		t.Errorf("got %s, %v", id, err)
	}

	for _, bad := range []string{"", "0", "x", "-1", "18e9e05c52164694d"} {
		t.Run(bad, func(t *testing.T) {
			if id, err := etcd.ParseMemberID(bad); err == nil {
				t.Errorf("%q was parsed as %s", bad, id)
			}
		})
	}
}

// Each case replaces what the node cp3 reports about etcd, and its key is the expected problem of cp3's member. The
// other two nodes are healthy and follow member 1.
func TestUnhealthyMemberReportsTheCause(t *testing.T) {
	for want, view := range map[string]etcd.View{
		"has lost its data":                          noData,
		"is not running: crashed":                    {Answered: true, Data: etcd.DataPresent, Problem: "crashed"},
		"follows a different leader than the quorum": {Answered: true, Data: etcd.DataPresent, Self: memberOfCP3, Members: healthyNodes(3)[0].View.Members, Leader: 2},
	} {
		t.Run(want, func(t *testing.T) {
			m, _ := etcd.Assess(edited(healthyNodes(3), "cp3", func(h *etcd.Host) { h.View = view })).Member(memberOfCP3)
			check.Equal(t, want, m.Problem)
		})
	}
}

// etcd lists member 9 besides the members of the three machines. Unowned returns only that one.
func TestMemberWithoutAMachineIsUnowned(t *testing.T) {
	cluster := etcd.Assess(withMember(healthyNodes(3), member(9)))
	unmatched, _ := cluster.Member(9)
	check.Equal(t, []etcd.MemberState{unmatched}, cluster.Unowned())
}
