// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func learner(i int) etcd.Member {
	m := member(i)
	m.Learner = true

	return m
}

func unstarted(i int) etcd.Member {
	m := member(i)
	m.Name = ""

	return m
}

// withAlarm returns an alarm as etcd reports it: in the alarm list and in every member's status.
func withAlarm(hosts []etcd.Host, alarm etcd.Alarm) []etcd.Host {
	for i := range hosts {
		hosts[i].View.Alarms = []etcd.Alarm{alarm}
		hosts[i].View.Errors = []string{fmt.Sprintf("memberID:%d alarm:%s ", alarm.Member, alarm.Type)}
	}

	return hosts
}

// want is the expected result of a quorum check.
type want struct {
	reason  etcd.Reason
	message string
}

var allowed = want{reason: etcd.OK}

func got(v etcd.Verdict) want {
	if v.OK != (v.Reason == etcd.OK) {
		return want{"CONTRADICTION", v.Message}
	}

	if v.OK {
		return want{reason: v.Reason}
	}

	return want{v.Reason, v.Message}
}

func TestMemberRemovalIsAllowedOnlyIfQuorumRemains(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		hosts []etcd.Host
		id    etcd.MemberID
		want  want
	}{
		"one of three":                 {healthy(3), 2, allowed},
		"one of two":                   {healthy(2), 2, allowed},
		"the last member":              {healthy(1), 1, want{etcd.LastMember, "1 (Machine cp1) is the last etcd member"}},
		"the leader":                   {healthy(3), 1, allowed},
		"an unknown member":            {healthy(3), 9, want{etcd.NotMember, "9 is not an etcd member"}},
		"the unreachable one of three": {unreachable(healthy(3), "cp3"), 3, allowed},
		"a healthy one of three with another unreachable": {
			unreachable(healthy(3), "cp3"), 2,
			want{etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) is " +
				"on a node that reports no etcd status: connection refused"},
		},
		"a healthy one of five with another unreachable": {unreachable(healthy(5), "cp5"), 2, allowed},
		"a healthy one of five with two unreachable": {
			unreachable(healthy(5), "cp4", "cp5"), 2,
			want{etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 2 of 4 voting members would be healthy and 3 are needed: 4 (Machine cp4) is " +
				"on a node that reports no etcd status: connection refused, 5 (Machine cp5) is on a node that reports no etcd status: connection refused"},
		},
		"one of two with the other unreachable": {
			unreachable(healthy(2), "cp1"), 2,
			want{etcd.MembersUnknown, "1 of 2 voting etcd members agree on the member list and the leader, 2 are needed"},
		},
		"two of three are unreachable": {
			unreachable(healthy(3), "cp2", "cp3"), 2,
			want{etcd.MembersUnknown, "1 of 3 voting etcd members agree on the member list and the leader, 2 are needed"},
		},
		"no response": {unreachable(healthy(3), "cp1", "cp2", "cp3"), 1, want{etcd.MembersUnknown, "no node reports etcd members"}},
		"no machines": {nil, 1, want{etcd.MembersUnknown, "no node reports etcd members"}},
		"while another is a learner": {
			withMember(healthy(3), learner(4)), 2, want{etcd.MembersChanging, `etcd member 4 ("cp4") is still joining`},
		},
		"the learner": {withMember(healthy(3), learner(4)), 4, allowed},
		"while another has not started": {
			withMember(healthy(3), unstarted(4)), 2, want{etcd.MembersChanging, "etcd member 4 (never started) is still joining"},
		},
		"the one that has not started": {withMember(healthy(3), unstarted(4)), 4, allowed},
		"one voter has the old list": {
			edited(withMember(healthy(3), learner(4)), "cp3", func(h *etcd.Host) { h.View.Members = h.View.Members[:3] }), 4,
			want{etcd.MembersChanging, "the etcd members of cp3 report a different member list than the quorum"},
		},
		"two clusters": {
			append(healthy(1), withLeader([]etcd.Host{host(7, []etcd.Member{member(7)})}, 7)...), 1,
			want{etcd.MembersUnknown, "found two separate etcd clusters, each with its own quorum: one on cp1 and one on cp7"},
		},
		"no leader": {withLeader(healthy(3), 0), 2, want{etcd.MembersUnknown, "0 of 3 voting etcd members agree on the member list and the leader, 2 are needed"}},
		"the leader is not a member": {
			withLeader(healthy(3), 9), 2, want{etcd.MembersUnknown, "0 of 3 voting etcd members agree on the member list and the leader, 2 are needed"},
		},
		"another is corrupt": {
			edited(healthy(3), "cp1", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }), 2,
			want{etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) has the alarm " + etcd.Alarm{Member: 3, Type: "CORRUPT"}.String()},
		},
		"the corrupt one": {
			edited(healthy(3), "cp1", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }), 3, allowed,
		},
		"another lags within the limit": {
			edited(healthy(3), "cp3", func(h *etcd.Host) { h.View.Applied = 0; h.View.Leader = 1 }), 2, allowed,
		},
		"another lags beyond the limit": {
			edited(healthy(3), "cp1", func(h *etcd.Host) { h.View.Applied = 20_000 }), 1,
			want{etcd.QuorumAtRisk, "without etcd member 1 (Machine cp1), 0 of 2 voting members would be healthy and 2 are needed: 2 (Machine cp2) is more than 10000 entries behind, 3 (Machine cp3) is more than 10000 entries behind"},
		},
		"an alarm that every member's status repeats": {withAlarm(healthy(3), etcd.Alarm{Member: 3, Type: "NOSPACE"}), 3, allowed},
		"a healthy one while another has that alarm": {
			withAlarm(healthy(3), etcd.Alarm{Member: 3, Type: "NOSPACE"}), 2,
			want{etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) has the alarm " + etcd.Alarm{Type: "NOSPACE"}.String()},
		},
		"another has errors": {
			edited(healthy(3), "cp3", func(h *etcd.Host) { h.View.Errors = []string{"etcdserver: no leader"} }), 2,
			want{etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) reports: etcdserver: no leader"},
		},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			verdict := etcd.Assess(tc.hosts).MayRemove(tc.id)
			check.Equal(t, tc.want, got(verdict), cmp.AllowUnexported(want{}))
		})
	}
}

func TestAddingAMemberRequiresAHealthyCluster(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		hosts []etcd.Host
		want  want
	}{
		"one healthy member":    {healthy(1), allowed},
		"two healthy members":   {healthy(2), allowed},
		"three healthy members": {healthy(3), allowed},
		"four of five are healthy": {
			unreachable(healthy(5), "cp5"),
			want{etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are healthy, and 4 of 5 are: 5 (Machine cp5) is on a node " +
				"that reports no etcd status: connection refused"},
		},
		"three of five are healthy": {unreachable(healthy(5), "cp4", "cp5"), want{etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are " +
			"healthy, and 3 of 5 are: 4 (Machine cp4) is on a node that reports no etcd status: connection refused, 5 (Machine cp5) is on " +
			"a node that reports no etcd status: connection refused"}},
		"two of three are healthy": {
			unreachable(healthy(3), "cp3"),
			want{etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are healthy, and 2 of 3 are: 3 (Machine cp3) is on a node " +
				"that reports no etcd status: connection refused"},
		},
		"while a learner exists": {withMember(healthy(3), learner(4)), want{etcd.MembersChanging, `etcd member 4 ("cp4") is still joining`}},
		"a NOSPACE alarm": {
			edited(healthy(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 2, Type: "NOSPACE"}} }),
			want{etcd.AlarmRaised, "etcd member 2 has the alarm " + etcd.Alarm{Type: "NOSPACE"}.String()},
		},
		"alarm without a member ID": {
			edited(healthy(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Type: "CORRUPT"}} }),
			want{etcd.AlarmRaised, "etcd has the alarm CORRUPT (its members' data differ, and etcd cannot tell whose is wrong: compare a snapshot of each member (talosctl etcd snapshot) " +
				"and delete the Machine of the one that is wrong; when its member has left, run talosctl etcd alarm disarm)"},
		},
		"several alarms": {
			edited(edited(healthy(3), "cp1", func(h *etcd.Host) {
				h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "NOSPACE"}, {Member: 2, Type: "NOSPACE"}}
			}),
				"cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }),
			want{etcd.AlarmRaised, "etcd member 2 has the alarm " + etcd.Alarm{Member: 2, Type: "NOSPACE"}.String() + "; etcd member 3 has the alarm " +
				etcd.Alarm{Member: 3, Type: "CORRUPT"}.String() + "; etcd member 3 has the alarm " + etcd.Alarm{Member: 3, Type: "NOSPACE"}.String()},
		},
		"a long list of alarms is capped": {
			edited(healthy(3), "cp1", func(h *etcd.Host) {
				for i := range 9 {
					h.View.Alarms = append(h.View.Alarms, etcd.Alarm{Member: etcd.MemberID(i + 1), Type: "X"})
				}
			}),
			want{etcd.AlarmRaised, "etcd member 1 has the alarm X; etcd member 2 has the alarm X; etcd member 3 has the alarm X; etcd member 4 has the alarm X; " +
				"etcd member 5 has the alarm X; and 4 more"},
		},
		"the alarm of a member that has left": {
			edited(healthy(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 9, Type: "CORRUPT"}} }),
			want{etcd.AlarmRaised, "etcd member 9 has the alarm CORRUPT (its data differs from the other members': delete its Machine; when its member has left, run talosctl etcd alarm disarm)"},
		},
		"alarm that only an unmatched member reports": {
			append(healthy(3), etcd.Host{Name: "x", View: etcd.View{Answered: true, Self: 99, Alarms: []etcd.Alarm{{Member: 1, Type: "NOSPACE"}}}}),
			allowed,
		},
		"no machines": {nil, want{etcd.MembersUnknown, "no node reports etcd members"}},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.Equal(t, tc.want, got(etcd.Assess(tc.hosts).MayAdd()), cmp.AllowUnexported(want{}))
		})
	}
}

func TestTakingAMemberDownRequiresEnoughHealthyMembers(t *testing.T) {
	t.Parallel()

	// orphaned returns n healthy hosts whose etcd also lists member 9, which matches no machine.
	orphaned := func(n int) []etcd.Host { return withMember(healthy(n), member(9)) }

	cases := map[string]struct {
		hosts []etcd.Host
		want  want
	}{
		"three of four are healthy": {orphaned(3), allowed},
		"two of three are healthy":  {orphaned(2), allowed},
		"one of two is healthy":     {orphaned(1), want{etcd.MembersUnknown, "1 of 2 voting etcd members agree on the member list and the leader, 2 are needed"}},
		"two of four are healthy":   {unreachable(orphaned(3), "cp3"), want{etcd.MembersUnknown, "2 of 4 voting etcd members agree on the member list and the leader, 3 are needed"}},
		"four of six are healthy":   {unreachable(orphaned(5), "cp5"), allowed},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.Equal(t, tc.want, got(etcd.Assess(tc.hosts).MaySpare(9)), cmp.AllowUnexported(want{}))
		})
	}
}

func TestLeaderCandidatesAreHealthyVotersByPreferenceThenAppliedIndex(t *testing.T) {
	t.Parallel()

	ahead := func(hosts []etcd.Host) []etcd.Host {
		return edited(hosts, "cp3", func(h *etcd.Host) { h.View.Applied = 1001 })
	}

	cases := map[string]struct {
		hosts     []etcd.Host
		preferred []string
		want      []string
	}{
		"highest applied index first":     {ahead(healthy(3)), nil, []string{"cp3", "cp2"}},
		"preferred members first":         {ahead(healthy(4)), []string{"cp4", "cp2"}, []string{"cp4", "cp2", "cp3"}},
		"an unhealthy member is excluded": {unreachable(healthy(3), "cp2"), []string{"cp2"}, []string{"cp3"}},
		"a learner is excluded":           {withMember(healthy(2), learner(3)), nil, []string{"cp2"}},
		"the only member":                 {healthy(1), nil, nil},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var candidates []string
			for _, m := range etcd.Assess(tc.hosts).LeaderCandidates(1, tc.preferred) {
				candidates = append(candidates, m.Host)
			}

			check.Equal(t, tc.want, candidates)
		})
	}
}
