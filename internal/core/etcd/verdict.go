// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Reason is the machine-readable cause of a Verdict.
type Reason string

// Reasons of verdicts.
const (
	// OK is the reason of a positive verdict.
	OK Reason = "OK"

	// NotMember means that the member is not, or no longer, in the list.
	NotMember Reason = "NotMember"

	// LastMember means that it is the only voter: without it there is no etcd.
	LastMember Reason = "LastMember"

	// MembersUnknown means that no member list can be trusted: no quorum, no list at all, or two clusters.
	MembersUnknown Reason = "MembersUnknown"

	// MembersChanging means that a change has not reached all voters yet, or a new member is still joining.
	MembersChanging Reason = "MembersChanging"

	// QuorumAtRisk means that too few healthy voters would be left.
	QuorumAtRisk Reason = "QuorumAtRisk"

	// AlarmRaised means that etcd has an alarm, which adding a member would not fix.
	AlarmRaised Reason = "AlarmRaised"
)

// Verdict is the result of a safety check.
type Verdict struct {
	OK      bool
	Reason  Reason
	Message string
}

func no(reason Reason, format string, args ...any) Verdict {
	return Verdict{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// MayRemove reports whether a member may be removed now. A quorum of the remaining voters must be healthy.
func (c Cluster) MayRemove(id MemberID) Verdict {
	if verdict := c.trusted(); !verdict.OK {
		return verdict
	}

	m, ok := c.Member(id)

	switch {
	case !ok:
		return no(NotMember, "%s is not an etcd member", id)
	case !m.Learner && c.Voters() == 1:
		return no(LastMember, "%s is the last etcd member", m)
	}

	if joining := c.joining(id); joining != "" {
		return no(MembersChanging, "etcd member %s is still joining", joining)
	}

	votersLeft := c.Voters()
	if !m.Learner {
		votersLeft--
	}

	if healthy := c.healthyExcept(id); healthy < Quorum(votersLeft) {
		return no(QuorumAtRisk, "without etcd member %s, %d of %d voting members would be healthy and %d are needed: %s",
			m, healthy, votersLeft, Quorum(votersLeft), c.describeUnhealthy(id))
	}

	return Verdict{OK: true, Reason: OK, Message: fmt.Sprintf("without etcd member %s, %d of %d voting members are healthy, %d are needed",
		m, c.healthyExcept(id), votersLeft, Quorum(votersLeft))}
}

// MaySpare reports whether a member without a known machine may be removed. It is stricter than MayRemove: even if the
// member is healthy, the other healthy voters must form a quorum of the current membership.
func (c Cluster) MaySpare(id MemberID) Verdict {
	verdict := c.MayRemove(id)
	if !verdict.OK {
		return verdict
	}

	if healthy := c.healthyExcept(id); healthy < Quorum(c.Voters()) {
		return no(QuorumAtRisk, "apart from etcd member %s, %d voting members are healthy, and %d are needed to remove one",
			id, healthy, Quorum(c.Voters()))
	}

	return verdict
}

// MayAdd reports whether a member may be added now. All voters must be healthy, so that quorum survives a new member
// that never starts; no such guarantee exists for the second member. Newer etcd needs only a quorum of the resulting
// membership, but 3.6.7 and 3.6.9 (Talos 1.12 and 1.13) reject additions unless connected to every voter.
func (c Cluster) MayAdd() Verdict {
	if verdict := c.trusted(); !verdict.OK {
		return verdict
	}

	if joining := c.joining(0); joining != "" {
		return no(MembersChanging, "etcd member %s is still joining", joining)
	}

	if len(c.Alarms) > 0 {
		return no(AlarmRaised, "%s", c.alarms())
	}

	if c.Healthy() < c.Voters() {
		return no(QuorumAtRisk, "etcd accepts a new member only when all voting members are healthy, and %d of %d are: %s", c.Healthy(), c.Voters(), c.describeUnhealthy(0))
	}

	return Verdict{OK: true, Reason: OK, Message: fmt.Sprintf("%d of %d voting etcd members are healthy", c.Healthy(), c.Voters())}
}

// HasQuorum reports whether a quorum of the members is healthy now.
func (c Cluster) HasQuorum() Verdict {
	if verdict := c.trusted(); !verdict.OK {
		return verdict
	}

	if c.Healthy() < Quorum(c.Voters()) {
		return no(QuorumAtRisk, "%d of %d voting etcd members are healthy and %d are needed: %s", c.Healthy(), c.Voters(), Quorum(c.Voters()), c.describeUnhealthy(0))
	}

	return Verdict{OK: true, Reason: OK, Message: fmt.Sprintf("%d of %d voting etcd members are healthy", c.Healthy(), c.Voters())}
}

// LeaderCandidates returns the healthy voters that can take over leadership from a member. Those on preferred machines
// come first, in that order, then the rest by highest applied index.
func (c Cluster) LeaderCandidates(of MemberID, preferred []string) []MemberState {
	rank := func(m MemberState) int {
		if at := slices.Index(preferred, m.Host); at >= 0 {
			return at
		}

		return len(preferred)
	}

	out := xslices.Filter(c.Members, func(m MemberState) bool { return m.ID != of && !m.Learner && m.Healthy() })
	applied := func(m MemberState) uint64 { return c.host(m.Host).View.Applied }

	slices.SortStableFunc(out, func(a, b MemberState) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(applied(b), applied(a)))
	})

	return out
}

// trusted reports whether the member list is reliable.
func (c Cluster) trusted() Verdict {
	switch c.Agreement {
	case Agreed:
		return Verdict{OK: true, Reason: OK}
	case Unsettled:
		return no(MembersChanging, "%s", c.Problem)
	case NoMembers, NoQuorum, Divided:
	}

	return no(MembersUnknown, "%s", c.Problem)
}

// joining returns the name of a learner or unstarted member other than except, or "". An except of 0 excludes none.
func (c Cluster) joining(except MemberID) string {
	for _, m := range c.Members {
		if m.ID != except && (m.Learner || m.Name == "") {
			return m.String()
		}
	}

	return ""
}

func (c Cluster) alarms() string {
	return prose.InOrder(xslices.Map(c.Alarms, func(alarm Alarm) string { return alarm.Of() + " has the alarm " + c.Explain(alarm) }))
}

// Explain returns the text of an alarm with its remedy, which names a node to run a command on. That is the node of the
// alarmed member for NOSPACE, and another member's node for other alarms. If there is no such node, any is named.
func (c Cluster) Explain(alarm Alarm) string {
	var address string

	for _, m := range slices.Backward(c.Members) {
		host := c.host(m.Host)
		if rightNode := (m.ID == alarm.Member) == (alarm.Type == noSpace); host != nil && (rightNode || address == "") {
			address = cmp.Or(append(slices.Clone(host.Addresses), host.NodeName, host.Name)...)
		}
	}

	return alarm.Explain(address)
}

func (c Cluster) describeUnhealthy(except MemberID) string {
	var out []string

	for _, m := range c.Members {
		if m.ID != except && !m.Healthy() {
			out = append(out, fmt.Sprintf("%s %s", m, m.Problem))
		}
	}

	if len(out) == 0 {
		return "not enough members"
	}

	return prose.Names(out)
}
