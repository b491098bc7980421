// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"fmt"
	"testing"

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

var allowed = etcd.Verdict{OK: true, Reason: etcd.OK}

func denied(reason etcd.Reason, message string) etcd.Verdict {
	return etcd.Verdict{Reason: reason, Message: message}
}

// checkVerdict compares the message only for a denial.
func checkVerdict(t *testing.T, name string, want, got etcd.Verdict) {
	t.Helper()

	if got.OK {
		got.Message = ""
	}

	check.EqualIn(t, name, want, got)
}

// A member may be removed only if a quorum agrees on the member list, no other member is still joining, and the healthy
// members that remain are a quorum. A denial gives its reason and a message. Member n runs on Machine cpn at 10.0.0.n,
// and member 1 leads.
func TestMemberRemovalIsAllowedOnlyIfQuorumRemains(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		hosts  []etcd.Host
		remove etcd.MemberID
		want   etcd.Verdict
	}{
		"one of three":                 {hosts: healthyNodes(3), remove: 2, want: allowed},
		"one of two":                   {hosts: healthyNodes(2), remove: 2, want: allowed},
		"the last member":              {hosts: healthyNodes(1), remove: 1, want: denied(etcd.LastMember, "1 (Machine cp1) is the last etcd member")},
		"the leader":                   {hosts: healthyNodes(3), remove: 1, want: allowed},
		"an unknown member":            {hosts: healthyNodes(3), remove: 9, want: denied(etcd.NotMember, "9 is not an etcd member")},
		"the unreachable one of three": {hosts: unreachable(healthyNodes(3), "cp3"), remove: 3, want: allowed},
		"a healthy one of three with another unreachable": {
			hosts: unreachable(healthyNodes(3), "cp3"), remove: 2,
			want: denied(etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) is "+
				"on a node that reports no etcd status: connection refused"),
		},
		"a healthy one of five with another unreachable": {hosts: unreachable(healthyNodes(5), "cp5"), remove: 2, want: allowed},
		"a healthy one of five with two unreachable": {
			hosts: unreachable(healthyNodes(5), "cp4", "cp5"), remove: 2,
			want: denied(etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 2 of 4 voting members would be healthy and 3 are needed: 4 (Machine cp4) is "+
				"on a node that reports no etcd status: connection refused, 5 (Machine cp5) is on a node that reports no etcd status: connection refused"),
		},
		"one of two with the other unreachable": {
			hosts: unreachable(healthyNodes(2), "cp1"), remove: 2,
			want: denied(etcd.MembersUnknown, "1 of 2 voting etcd members agree on the member list and the leader, 2 are needed"),
		},
		"two of three are unreachable": {
			hosts: unreachable(healthyNodes(3), "cp2", "cp3"), remove: 2,
			want: denied(etcd.MembersUnknown, "1 of 3 voting etcd members agree on the member list and the leader, 2 are needed"),
		},
		"no response": {hosts: unreachable(healthyNodes(3), "cp1", "cp2", "cp3"), remove: 1, want: denied(etcd.MembersUnknown, "no node reports etcd members")},
		"no machines": {remove: 1, want: denied(etcd.MembersUnknown, "no node reports etcd members")},
		"while another is a learner": {
			hosts: withMember(healthyNodes(3), learner(4)), remove: 2, want: denied(etcd.MembersChanging, `etcd member 4 ("cp4") is still joining`),
		},
		"the learner": {hosts: withMember(healthyNodes(3), learner(4)), remove: 4, want: allowed},
		"while another has not started": {
			hosts: withMember(healthyNodes(3), unstarted(4)), remove: 2, want: denied(etcd.MembersChanging, "etcd member 4 (never started) is still joining"),
		},
		"the one that has not started": {hosts: withMember(healthyNodes(3), unstarted(4)), remove: 4, want: allowed},
		"one voter has the old list": {
			hosts: edited(withMember(healthyNodes(3), learner(4)), "cp3", func(h *etcd.Host) { h.View.Members = h.View.Members[:3] }), remove: 4,
			want: denied(etcd.MembersChanging, "the etcd members of cp3 report a different member list than the quorum"),
		},
		"two clusters": {
			hosts: append(healthyNodes(1), withLeader([]etcd.Host{host(7, []etcd.Member{member(7)})}, 7)...), remove: 1,
			want: denied(etcd.MembersUnknown, "found two separate etcd clusters, each with its own quorum: one on cp1 and one on cp7"),
		},
		"no leader": {hosts: withLeader(healthyNodes(3), 0), remove: 2, want: denied(etcd.MembersUnknown, "0 of 3 voting etcd members agree on the member list and the leader, 2 are needed")},
		"the leader is not a member": {
			hosts: withLeader(healthyNodes(3), 9), remove: 2,
			want: denied(etcd.MembersUnknown, "0 of 3 voting etcd members agree on the member list and the leader, 2 are needed"),
		},
		"another is corrupt": {
			hosts: edited(healthyNodes(3), "cp1", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }), remove: 2,
			want: denied(etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) has the alarm "+etcd.Alarm{Member: 3, Type: "CORRUPT"}.Explain("10.0.0.1")),
		},
		"the corrupt one": {
			hosts: edited(healthyNodes(3), "cp1", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }), remove: 3, want: allowed,
		},
		"another lags within the limit": {
			hosts: edited(healthyNodes(3), "cp3", func(h *etcd.Host) { h.View.Applied = 0; h.View.Leader = 1 }), remove: 2, want: allowed,
		},
		"another lags beyond the limit": {
			hosts: edited(healthyNodes(3), "cp1", func(h *etcd.Host) { h.View.Applied = 20_000 }), remove: 1,
			want: denied(etcd.QuorumAtRisk, "without etcd member 1 (Machine cp1), 0 of 2 voting members would be healthy and 2 are needed: 2 (Machine cp2) is more than 10000 entries behind, 3 (Machine cp3) is more than 10000 entries behind"),
		},
		"an alarm that every member's status repeats": {hosts: withAlarm(healthyNodes(3), etcd.Alarm{Member: 3, Type: "NOSPACE"}), remove: 3, want: allowed},
		"a healthy one while another has that alarm": {
			hosts: withAlarm(healthyNodes(3), etcd.Alarm{Member: 3, Type: "NOSPACE"}), remove: 2,
			want: denied(etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) has the alarm "+etcd.Alarm{Type: "NOSPACE"}.Explain("10.0.0.3")),
		},
		"another has errors": {
			hosts: edited(healthyNodes(3), "cp3", func(h *etcd.Host) { h.View.Errors = []string{"etcdserver: no leader"} }), remove: 2,
			want: denied(etcd.QuorumAtRisk, "without etcd member 2 (Machine cp2), 1 of 2 voting members would be healthy and 2 are needed: 3 (Machine cp3) reports: etcdserver: no leader"),
		},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			checkVerdict(t, name, tc.want, etcd.Assess(tc.hosts).MayRemove(tc.remove))
		})
	}
}

// A member may be added only if all voting members are healthy, none is still joining, and etcd has no alarm. A denial
// gives its reason and a message. Member n runs on Machine cpn at 10.0.0.n, and Explain takes the address that its
// advice uses.
func TestAddingAMemberRequiresAHealthyCluster(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		hosts []etcd.Host
		want  etcd.Verdict
	}{
		"one healthy member":    {healthyNodes(1), allowed},
		"two healthy members":   {healthyNodes(2), allowed},
		"three healthy members": {healthyNodes(3), allowed},
		"four of five are healthy": {
			unreachable(healthyNodes(5), "cp5"),
			denied(etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are healthy, and 4 of 5 are: 5 (Machine cp5) is on a node "+
				"that reports no etcd status: connection refused"),
		},
		"three of five are healthy": {unreachable(healthyNodes(5), "cp4", "cp5"), denied(etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are "+
			"healthy, and 3 of 5 are: 4 (Machine cp4) is on a node that reports no etcd status: connection refused, 5 (Machine cp5) is on "+
			"a node that reports no etcd status: connection refused")},
		"two of three are healthy": {
			unreachable(healthyNodes(3), "cp3"),
			denied(etcd.QuorumAtRisk, "etcd accepts a new member only when all voting members are healthy, and 2 of 3 are: 3 (Machine cp3) is on a node "+
				"that reports no etcd status: connection refused"),
		},
		"while a learner exists": {withMember(healthyNodes(3), learner(4)), denied(etcd.MembersChanging, `etcd member 4 ("cp4") is still joining`)},
		"a NOSPACE alarm": {
			edited(healthyNodes(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 2, Type: "NOSPACE"}} }),
			denied(etcd.AlarmRaised, "etcd member 2 has the alarm "+etcd.Alarm{Type: "NOSPACE"}.Explain("10.0.0.2")),
		},
		"alarm without a member ID": {
			edited(healthyNodes(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Type: "CORRUPT"}} }),
			denied(etcd.AlarmRaised, "etcd has the alarm CORRUPT (its members' data differ, and etcd cannot tell whose is wrong: compare a snapshot of each member, "+
				"and delete the Machine of the one that is wrong; when its member has left, run 'talosctl etcd alarm disarm --nodes 10.0.0.1')"),
		},
		"several alarms": {
			edited(edited(healthyNodes(3), "cp1", func(h *etcd.Host) {
				h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "NOSPACE"}, {Member: 2, Type: "NOSPACE"}}
			}),
				"cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 3, Type: "CORRUPT"}} }),
			denied(etcd.AlarmRaised, "etcd member 2 has the alarm "+etcd.Alarm{Member: 2, Type: "NOSPACE"}.Explain("10.0.0.2")+"; etcd member 3 has the alarm "+
				etcd.Alarm{Member: 3, Type: "CORRUPT"}.Explain("10.0.0.1")+"; etcd member 3 has the alarm "+etcd.Alarm{Member: 3, Type: "NOSPACE"}.Explain("10.0.0.3")),
		},
		"a long list of alarms is capped": {
			edited(healthyNodes(3), "cp1", func(h *etcd.Host) {
				for i := range 9 {
					h.View.Alarms = append(h.View.Alarms, etcd.Alarm{Member: etcd.MemberID(i + 1), Type: "X"})
				}
			}),
			denied(etcd.AlarmRaised, "etcd member 1 has the alarm X; etcd member 2 has the alarm X; etcd member 3 has the alarm X; etcd member 4 has the alarm X; "+
				"etcd member 5 has the alarm X; and 4 more"),
		},
		"the alarm of a member that has left": {
			edited(healthyNodes(3), "cp2", func(h *etcd.Host) { h.View.Alarms = []etcd.Alarm{{Member: 9, Type: "CORRUPT"}} }),
			denied(etcd.AlarmRaised, "etcd member 9 has the alarm CORRUPT (its data differs from the other members': delete its Machine; when its member has left, run 'talosctl etcd alarm disarm --nodes 10.0.0.1')"),
		},
		"alarm that only an unmatched member reports": {
			append(healthyNodes(3), etcd.Host{Name: "x", View: etcd.View{Answered: true, Self: 99, Alarms: []etcd.Alarm{{Member: 1, Type: "NOSPACE"}}}}),
			allowed,
		},
		"no machines": {nil, denied(etcd.MembersUnknown, "no node reports etcd members")},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			checkVerdict(t, name, tc.want, etcd.Assess(tc.hosts).MayAdd())
		})
	}
}

// MaySpare decides whether a member without a known machine may be removed. That member's health is unknown, so the
// others must be a quorum of the current membership, in which it still counts.
func TestUnmatchedMemberIsRemovableOnlyIfTheOthersAreAQuorumOfAllMembers(t *testing.T) {
	t.Parallel()

	const unmatched = 9

	withUnmatchedMember := func(nodes int) []etcd.Host { return withMember(healthyNodes(nodes), member(unmatched)) }

	cases := map[string]struct {
		hosts []etcd.Host
		want  etcd.Verdict
	}{
		"three of four are healthy": {withUnmatchedMember(3), allowed},
		"two of three are healthy":  {withUnmatchedMember(2), allowed},
		"one of two is healthy":     {withUnmatchedMember(1), denied(etcd.MembersUnknown, "1 of 2 voting etcd members agree on the member list and the leader, 2 are needed")},
		"two of four are healthy":   {unreachable(withUnmatchedMember(3), "cp3"), denied(etcd.MembersUnknown, "2 of 4 voting etcd members agree on the member list and the leader, 3 are needed")},
		"four of six are healthy":   {unreachable(withUnmatchedMember(5), "cp5"), allowed},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			checkVerdict(t, name, tc.want, etcd.Assess(tc.hosts).MaySpare(unmatched))
		})
	}
}

func TestLeaderCandidatesAreHealthyVotersByPreferenceThenAppliedIndex(t *testing.T) {
	t.Parallel()

	const leaderOnCP1 etcd.MemberID = 1 // It is the member that hands over, and so never a candidate.

	cp3Ahead := func(hosts []etcd.Host) []etcd.Host {
		return edited(hosts, "cp3", func(h *etcd.Host) { h.View.Applied++ })
	}

	cases := map[string]struct {
		hosts     []etcd.Host
		preferred []string
		want      []string
	}{
		"highest applied index first":     {hosts: cp3Ahead(healthyNodes(3)), want: []string{"cp3", "cp2"}},
		"preferred members first":         {hosts: cp3Ahead(healthyNodes(4)), preferred: []string{"cp4", "cp2"}, want: []string{"cp4", "cp2", "cp3"}},
		"an unhealthy member is excluded": {hosts: unreachable(healthyNodes(3), "cp2"), preferred: []string{"cp2"}, want: []string{"cp3"}},
		"a learner is excluded":           {hosts: withMember(healthyNodes(2), learner(3)), want: []string{"cp2"}},
		"the only member":                 {hosts: healthyNodes(1), want: nil},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var candidates []string
			for _, m := range etcd.Assess(tc.hosts).LeaderCandidates(leaderOnCP1, tc.preferred) {
				candidates = append(candidates, m.Host)
			}

			check.EqualIn(t, name, tc.want, candidates)
		})
	}
}

// cp1 may reboot only if all other etcd members are healthy and form a quorum. One unreachable member of five therefore
// blocks the reboot. Each case's key is the expected reason.
func TestRebootNeedsAQuorumOfOtherMembersThatAreAllHealthy(t *testing.T) {
	for want, hosts := range map[etcd.Reason][]etcd.Host{
		etcd.OK:             healthyNodes(3),
		etcd.LastMember:     healthyNodes(1),
		etcd.QuorumAtRisk:   unreachable(healthyNodes(5), "cp5"),
		etcd.MembersUnknown: unreachable(healthyNodes(3), "cp1", "cp2", "cp3"),
	} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			check.Equal(t, want, etcd.Assess(hosts).MayReboot("cp1").Reason)
		})
	}
}

// With one failing member, a cluster of three keeps its quorum, and a cluster of two does not.
func TestQuorumNeedsAHealthyMajority(t *testing.T) {
	failing := func(h *etcd.Host) { h.View.Errors = []string{"unhealthy"} }

	check.Equal(t, etcd.OK, etcd.Assess(edited(healthyNodes(3), "cp3", failing)).HasQuorum().Reason)
	check.Equal(t, etcd.QuorumAtRisk, etcd.Assess(edited(healthyNodes(2), "cp2", failing)).HasQuorum().Reason)
}
