// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

// Agreement describes how far the nodes agree on membership.
type Agreement int

const (
	// NoMembers means that no node reports a member list: etcd was never bootstrapped, or all nodes are unreachable.
	NoMembers Agreement = iota

	// NoQuorum means that no member list is reported by a quorum of its own voters that follow one leader.
	NoQuorum

	// Divided means that two separate clusters each have a quorum. It requires manual repair.
	Divided

	// Unsettled means that one list has a quorum, but a node reports an older or newer list and is a voter in either.
	Unsettled

	// Agreed means that a quorum of a list's own voters reports it, and no node that has a vote disagrees.
	Agreed
)

// Evidence describes how a member was matched to a machine.
type Evidence int

const (
	// NoEvidence means that the member matches no machine.
	NoEvidence Evidence = iota

	// ByNameOrAddress means that the name or address matches a machine whose node does not contradict it. Such a member is
	// not an orphan.
	ByNameOrAddress

	// ByNameAndAddress means that both match exactly one machine. For an unstarted member, the address suffices.
	ByNameAndAddress

	// ByRecord means that the machine's node reported this member ID earlier.
	ByRecord

	// BySelf means that the machine's node reports this member ID now.
	BySelf
)

// maxLag is how many raft entries a healthy voter may trail the most advanced member. Nodes respond at different times,
// so some lag is normal. A member catching up from a snapshot, which etcd takes every 10,000 entries, shows more.
const maxLag = 10_000

// MemberState is a member with its machine and health.
type MemberState struct {
	Member

	// Host names the matched machine. It is empty for NoEvidence.
	Host     string
	Evidence Evidence

	// Candidates are all machines that the member may be on when its Evidence is ByNameOrAddress.
	Candidates []string

	// Left is set for a recorded member whose data is lost: its node now reports a different member or no etcd data.
	Left bool

	// Pending is set for an unstarted member whose address matches a node without etcd data. Either it is about to start,
	// or the address was reused and it never will.
	Pending bool

	// Problem explains why the member does not count as healthy; empty when it does.
	Problem string
}

// Healthy reports whether the member's own node shows it as healthy. A learner can be healthy.
func (m MemberState) Healthy() bool { return m.Problem == "" }

// String identifies the member in messages.
func (m MemberState) String() string {
	switch {
	case m.Host != "" && m.Evidence >= ByNameAndAddress:
		return fmt.Sprintf("%s (Machine %s)", m.ID, m.Host)
	case m.Name != "":
		return fmt.Sprintf("%s (%q)", m.ID, m.Name)
	default:
		return fmt.Sprintf("%s (never started)", m.ID)
	}
}

// Cluster is the state of an etcd cluster. The zero value is one without members.
type Cluster struct {
	Agreement Agreement

	// Problem explains why Agreement is not Agreed.
	Problem string

	// Members of the list that has a quorum, by ID. Without a quorum, those of the list that most voters report.
	Members []MemberState

	// Leader that a quorum follows, or zero.
	Leader MemberID

	// Alarms that any member of the list reports.
	Alarms []Alarm

	hosts  []Host
	byName map[string]*Host // nil for small clusters; see many
}

// many is the number of hosts from which lookups use a map.
const many = 16

// Assess evaluates the nodes' reports. hosts must include every control-plane machine of the cluster, regardless of
// owner, including those being deleted.
func Assess(hosts []Host) Cluster {
	c := Cluster{hosts: hosts}

	if len(hosts) >= many {
		c.byName = make(map[string]*Host, len(hosts))
		for i := range hosts {
			c.byName[hosts[i].Name] = &hosts[i]
		}
	}

	list := c.agree(hosts)
	if len(list) == 0 {
		return c
	}

	c.Members = xslices.Map(list, func(m Member) MemberState { return MemberState{Member: m} })
	c.match(hosts)
	c.collectAlarms(hosts)
	c.evaluateHealth()

	return c
}

func (c *Cluster) host(name string) *Host {
	if c.byName != nil {
		return c.byName[name]
	}

	for i := range c.hosts {
		if c.hosts[i].Name == name {
			return &c.hosts[i]
		}
	}

	return nil
}

// Quorum is how many of a number of voters must agree.
func Quorum(voters int) int { return voters/2 + 1 }

// LosesQuorum reports whether the loss of some voters leaves too few for a quorum. Half of them is enough for that.
func LosesQuorum(voters, lost int) bool { return lost > 0 && voters-lost < Quorum(voters) }

// Voters is how many members have a vote.
func (c Cluster) Voters() int {
	return lists.Count(c.Members, func(m MemberState) bool { return !m.Learner })
}

// Healthy is how many voters are healthy.
func (c Cluster) Healthy() int { return c.healthyExcept(0) }

func (c Cluster) healthyExcept(id MemberID) int {
	return lists.Count(c.Members, func(m MemberState) bool { return !m.Learner && m.ID != id && m.Healthy() })
}

// Member finds a member by its ID.
func (c Cluster) Member(id MemberID) (MemberState, bool) {
	for _, m := range c.Members {
		if m.ID == id {
			return m, true
		}
	}

	return MemberState{}, false
}

// MembersOf returns the members that certainly belong to a machine, with evidence of at least ByNameAndAddress. There
// are several if its node lost its data and rejoined.
func (c Cluster) MembersOf(host string) []MemberState {
	var out []MemberState

	for _, m := range c.Members {
		if m.Host == host && m.Evidence >= ByNameAndAddress {
			out = append(out, m)
		}
	}

	return out
}

// Unowned returns the members that are not certain to belong to a machine, or that their machine no longer runs.
func (c Cluster) Unowned() []MemberState {
	var out []MemberState

	for _, m := range c.Members {
		if m.Evidence < ByNameAndAddress || m.Left {
			out = append(out, m)
		}
	}

	return out
}

// Orphan reports whether the member matches no machine or has lost its data.
func (m MemberState) Orphan() bool { return m.Evidence == NoEvidence || m.Left }

// Accounted reports whether it is known which etcd member a machine has, if any. It is known if a member certainly
// belongs to the machine. It is also known if the node reports no etcd data or its recorded member was removed, unless
// it matches a listed member by name or address: it may have joined since its last report.
func (c Cluster) Accounted(host string) bool {
	h := c.host(host)

	switch {
	case h == nil:
		return false
	case len(c.MembersOf(host)) > 0:
		return true
	default:
		knownAbsent := len(h.Recorded) > 0 || (h.View.Answered && h.View.Data == DataAbsent)

		return knownAbsent && !slices.ContainsFunc(c.Members, func(m MemberState) bool { return slices.Contains(m.Candidates, host) })
	}
}

func byID(a, b Member) int { return cmp.Compare(a.ID, b.ID) }
