// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// claim is a member list and the machines whose nodes report it.
type claim struct {
	members []Member
	hosts   []*Host // reporters whose own member is a voter in the list
	others  int     // number of other reporters
}

// same reports whether two sorted lists have the same members and voters.
func same(a, b []Member) bool {
	return slices.EqualFunc(a, b, func(a, b Member) bool { return a.ID == b.ID && a.Learner == b.Learner })
}

func ordered(members []Member) []Member {
	if slices.IsSortedFunc(members, byID) {
		return members
	}

	return slices.SortedFunc(slices.Values(members), byID)
}

// agree sets Agreement, Leader and Problem, and returns the member list of a quorum, or else the best supported one.
func (c *Cluster) agree(hosts []Host) []Member {
	claims := claimsOf(hosts)
	if len(claims) == 0 {
		c.Problem = "no node reports etcd members"

		return nil
	}

	valid := xslices.Filter(claims, func(each *claim) bool {
		_, ok := each.quorum()

		return ok
	})

	switch len(valid) {
	case 0:
		best := claims[0] // the one that most of its voters report
		c.Agreement = NoQuorum
		c.Problem = best.describeMissingQuorum()

		return best.members
	case 1:
	default:
		c.Agreement = Divided
		c.Problem = "found two separate etcd clusters, each with its own quorum: " + valid[0].reporters() + " and " + valid[1].reporters()

		return valid[0].members
	}

	list := valid[0]
	c.Leader, _ = list.quorum()
	c.Agreement = Agreed

	if behind := dissenters(list, hosts); len(behind) > 0 {
		c.Agreement = Unsettled
		c.Problem = fmt.Sprintf("the etcd members of %s report a different member list than the quorum", prose.Names(behind))
	}

	return list.members
}

// claimsOf groups the nodes by the lists that they report. The list that most of its voters report comes first.
func claimsOf(hosts []Host) []*claim {
	var found []*claim

	for i := range hosts {
		view := &hosts[i].View
		if !view.Answered || len(view.Members) == 0 {
			continue
		}

		members := ordered(view.Members)

		at := slices.IndexFunc(found, func(each *claim) bool { return same(each.members, members) })
		if at < 0 {
			at = len(found)
			found = append(found, &claim{members: members})
		}

		if voter(members, view.Self) {
			found[at].hosts = append(found[at].hosts, &hosts[i])
		} else {
			found[at].others++
		}
	}

	// The last comparison only makes the result independent of host order.
	slices.SortFunc(found, func(a, b *claim) int {
		return cmp.Or(len(b.hosts)-len(a.hosts), b.others-a.others, slices.CompareFunc(a.members, b.members, byIDAndVote))
	})

	return found
}

func byIDAndVote(a, b Member) int {
	switch {
	case a.ID != b.ID:
		return byID(a, b)
	case a.Learner == b.Learner:
		return 0
	case a.Learner:
		return 1
	default:
		return -1
	}
}

func voter(members []Member, id MemberID) bool {
	return id != 0 && slices.ContainsFunc(members, func(m Member) bool { return m.ID == id && !m.Learner })
}

// quorum returns the leader that a quorum of the list's voters follows, and false if there is none.
func (l *claim) quorum() (MemberID, bool) {
	if leader, most := l.followed(); most >= Quorum(l.voters()) {
		return leader, true
	}

	return 0, false
}

// followed returns the leader that most of the list's voters follow, and the number of its followers. It counts each
// member ID once, since two machines may show the same node for a while.
func (l *claim) followed() (leader MemberID, most int) {
	for _, host := range l.hosts {
		if !voter(l.members, host.View.Leader) {
			continue
		}

		followers := lists.Count(l.members, func(m Member) bool {
			return slices.ContainsFunc(l.hosts, func(h *Host) bool { return h.View.Self == m.ID && h.View.Leader == host.View.Leader })
		})

		if followers > most {
			leader = host.View.Leader
			most = followers
		}
	}

	return leader, most
}

func (l *claim) voters() int {
	return lists.Count(l.members, func(m Member) bool { return !m.Learner })
}

func (l *claim) describeMissingQuorum() string {
	voters := l.voters()
	_, followers := l.followed()

	return fmt.Sprintf("%d of %d voting etcd members agree on the member list and the leader, %d are needed", followers, voters, Quorum(voters))
}

func (l *claim) reporters() string {
	return "one on " + prose.Names(xslices.Map(l.hosts, func(host *Host) string { return host.Name }))
}

// dissenters returns the machines that report a different list and are voters in either list.
func dissenters(list *claim, hosts []Host) []string {
	var out []string

	for i := range hosts {
		view := &hosts[i].View
		if !view.Answered || len(view.Members) == 0 || same(list.members, ordered(view.Members)) {
			continue
		}

		if voter(list.members, view.Self) || voter(view.Members, view.Self) {
			out = append(out, hosts[i].Name)
		}
	}

	return out
}
