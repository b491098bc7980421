// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestMembersAreMatchedToMachines(t *testing.T) {
	t.Parallel()

	type match struct {
		Host     string
		Evidence etcd.Evidence
	}

	// reused replaces cp3 with a new machine that has taken over its IP address and reports the given etcd view.
	reused := func(hosts []etcd.Host, view etcd.View) []etcd.Host {
		return append(hosts[:2], etcd.Host{Name: "new", Addresses: []string{"10.0.0.3"}, View: view})
	}
	empty := etcd.View{Answered: true, Data: etcd.DataAbsent}

	unrecorded := func(hosts []etcd.Host, name string) []etcd.Host {
		return edited(unreachable(hosts, name), name, func(h *etcd.Host) { h.Recorded = nil })
	}

	cases := map[string]struct {
		hosts []etcd.Host
		id    etcd.MemberID
		want  match
	}{
		"the node reports the ID":                        {healthy(3), 3, match{"cp3", etcd.BySelf}},
		"the node is unreachable and the ID is recorded": {unreachable(healthy(3), "cp3"), 3, match{"cp3", etcd.ByRecord}},
		"name and address match":                         {unrecorded(healthy(3), "cp3"), 3, match{"cp3", etcd.ByNameAndAddress}},
		"address of an unnamed member":                   {append(withMember(healthy(3), unstarted(4)), etcd.Host{Name: "cp4", Addresses: []string{"10.0.0.4"}}), 4, match{"cp4", etcd.ByNameAndAddress}},
		"only the name matches": {
			edited(unrecorded(healthy(3), "cp3"), "cp3", func(h *etcd.Host) { h.Addresses = []string{"10.0.0.33"} }), 3, match{"cp3", etcd.ByNameOrAddress},
		},
		"only the address matches": {
			edited(unrecorded(healthy(3), "cp3"), "cp3", func(h *etcd.Host) { h.NodeName = "other"; h.Name = "other" }), 3, match{"other", etcd.ByNameOrAddress},
		},
		"names that differ after the first dot do not match": {
			edited(unrecorded(healthy(3), "cp3"), "cp3", func(h *etcd.Host) { h.Name, h.NodeName, h.Addresses = "m", "cp3.example.com", nil }), 3, match{"", etcd.NoEvidence},
		},
		"an address that two machines have": {
			append(unrecorded(healthy(3), "cp3"), etcd.Host{Name: "twin", Addresses: []string{"10.0.0.3"}}), 3, match{"cp3", etcd.ByNameOrAddress},
		},
		"an ID that two machines recorded": {
			append(unreachable(healthy(3), "cp3"), etcd.Host{Name: "twin", Recorded: []etcd.MemberID{3}}), 3, match{"cp3", etcd.ByNameOrAddress},
		},
		"an address written in IPv6": {
			edited(unrecorded(healthy(3), "cp3"), "cp3", func(h *etcd.Host) { h.Addresses = []string{"::ffff:10.0.0.3"} }), 3, match{"cp3", etcd.ByNameAndAddress},
		},
		"reinstalled node": {
			edited(withMember(healthy(3), member(4)), "cp3", func(h *etcd.Host) { h.View.Self = 4 }), 3, match{"cp3", etcd.ByRecord},
		},
		"address of a new, unreachable machine":     {reused(healthy(3), etcd.View{}), 3, match{"new", etcd.ByNameOrAddress}},
		"the address of a new machine without data": {reused(healthy(3), empty), 3, match{"", etcd.NoEvidence}},
		"address of a new machine with another member": {
			reused(healthy(3), etcd.View{Answered: true, Data: etcd.DataPresent, Self: 9}), 3, match{"", etcd.NoEvidence},
		},
		"address of a new machine without data, for an unstarted member": {
			reused(withMember(healthy(2), unstarted(3)), empty), 3, match{"new", etcd.ByNameAndAddress},
		},
		"name of a node without data, for a learner": {
			edited(withMember(healthy(2), learner(3)), "cp2", func(h *etcd.Host) { h.Name, h.NodeName, h.Recorded, h.View = "cp3", "cp3", nil, empty }), 3,
			match{"cp3", etcd.ByNameOrAddress},
		},
		"the node has lost its data": {
			edited(healthy(3), "cp3", func(h *etcd.Host) { h.View = empty }), 3, match{"cp3", etcd.ByRecord},
		},
		"no machine matches": {withMember(healthy(3), member(9)), 9, match{"", etcd.NoEvidence}},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			m, ok := etcd.Assess(tc.hosts).Member(tc.id)
			if !ok {
				t.Fatal("no such member")
			}

			check.Equal(t, tc.want, match{m.Host, m.Evidence})
		})
	}
}

func TestEtcdMemberThatMayBelongToAMachineIsNotAnOrphan(t *testing.T) {
	t.Parallel()

	empty := etcd.View{Answered: true, Data: etcd.DataAbsent}
	cases := map[string]struct {
		hosts           []etcd.Host
		orphan, pending bool
	}{
		"member of a machine":              {healthy(3), false, false},
		"no machine matches":               {healthy(3)[:2], true, false},
		"member of an unreachable machine": {unreachable(healthy(3), "cp3"), false, false},
		"member whose node lost its data":  {edited(healthy(3), "cp3", func(h *etcd.Host) { h.View = empty }), true, false},
		"member that was just added":       {append(withMember(healthy(2), unstarted(3)), etcd.Host{Name: "cp3", Addresses: []string{"10.0.0.3"}, View: empty}), false, true},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			m, ok := etcd.Assess(tc.hosts).Member(3)
			if !ok || m.Orphan() != tc.orphan || m.Pending != tc.pending {
				t.Errorf("orphan: %t, pending: %t, want %t, %t", m.Orphan(), m.Pending, tc.orphan, tc.pending)
			}
		})
	}

	// An etcd member that matches two Machines is assigned to neither. Both are listed as candidates, so that the member is not removed
	// while either Machine exists.
	m, _ := etcd.Assess(append(edited(unreachable(healthy(3), "cp3"), "cp3", func(h *etcd.Host) { h.Recorded = nil }), etcd.Host{Name: "twin", Addresses: []string{"10.0.0.3"}})).Member(3)
	check.Equal(t, []string{"cp3", "twin"}, m.Candidates)
}

func TestEtcdMembershipIsKnownOnlyFromAMatchARecordOrAbsentData(t *testing.T) {
	t.Parallel()

	empty := etcd.View{Answered: true, Data: etcd.DataAbsent}

	// rejoined is a member whose node has joined again with another address.
	rejoined := etcd.Member{ID: 4, Name: "lost", PeerURLs: []string{"https://10.0.0.44:2380"}}
	joining := etcd.Member{ID: 4, Name: "fresh", PeerURLs: []string{"https://10.0.0.44:2380"}, Learner: true}

	cases := map[string]struct {
		others []etcd.Host
		host   etcd.Host
		want   bool
	}{
		"a member":                           {healthy(3)[1:], healthy(3)[0], true},
		"no data":                            {healthy(3), etcd.Host{Name: "new", View: empty}, true},
		"unknown whether it has data":        {healthy(3), etcd.Host{Name: "new", View: etcd.View{Answered: true}}, false},
		"unreachable":                        {healthy(3), etcd.Host{Name: "new"}, false},
		"unreachable, though it had no data": {healthy(3), etcd.Host{Name: "new", View: etcd.View{Data: etcd.DataAbsent}}, false},
		"its recorded member was removed":    {healthy(3), etcd.Host{Name: "old", Recorded: []etcd.MemberID{77}}, true},
		"its recorded member was removed, and another has its name": {
			withMember(healthy(3), rejoined), etcd.Host{Name: "lost", Recorded: []etcd.MemberID{77}}, false,
		},
		"no data, and a new learner has its name": {
			withMember(healthy(3), joining), etcd.Host{Name: "fresh", View: empty}, false,
		},
	}

	for name, tc := range cases {
		check.EqualIn(t, name, tc.want, etcd.Assess(append(tc.others, tc.host)).Accounted(tc.host.Name))
	}

	if etcd.Assess(healthy(3)).Accounted("unknown") {
		t.Error("an unknown machine is accounted for")
	}
}

func TestParseMemberIDAcceptsOnlyHexIDs(t *testing.T) {
	t.Parallel()

	if id, err := etcd.ParseMemberID("8e9e05c52164694d"); err != nil || id.String() != "8e9e05c52164694d" {
		t.Errorf("got %s, %v", id, err)
	}

	for _, bad := range []string{"", "0", "x", "-1", "18e9e05c52164694d"} {
		if id, err := etcd.ParseMemberID(bad); err == nil {
			t.Errorf("%q was parsed as %s", bad, id)
		}
	}
}
