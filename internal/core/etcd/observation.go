// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"fmt"
	"strconv"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// MemberID is the ID of an etcd member. Zero is none. A member that is removed and joins again has another one.
type MemberID uint64

// String is the form of etcdctl and talosctl: hex without leading zeros.
func (id MemberID) String() string { return strconv.FormatUint(uint64(id), 16) }

// ParseMemberID reads what String writes.
func ParseMemberID(s string) (MemberID, error) {
	id, err := strconv.ParseUint(s, 16, 64)
	if err != nil || id == 0 {
		return 0, fmt.Errorf("%q is not an etcd member ID: expected up to 16 hex digits, not all zero", s)
	}

	return MemberID(id), nil
}

// Member is an entry of a member list.
type Member struct {
	ID MemberID

	// Name is the hostname that the member started with. A member that has been added and has not started has none.
	Name string

	// PeerURLs are where the other members reach it.
	PeerURLs []string

	// Learner has no vote yet.
	Learner bool
}

// Alarm is an etcd alarm. It persists until disarmed, even after its member is removed.
type Alarm struct {
	// Member is the affected member. It is zero if etcd detected inconsistent data but cannot identify the corrupt member.
	Member MemberID

	// Type is NOSPACE or CORRUPT.
	Type string
}

const (
	noSpace = "NOSPACE"
	corrupt = "CORRUPT"
)

// Of names the alarm's subject for messages.
func (a Alarm) Of() string {
	if a.Member == 0 {
		return "etcd"
	}

	return "etcd member " + a.Member.String()
}

// Explain returns the alarm's type and how to clear it on a node; etcd never does. Source: etcd, maintenance guide.
func (a Alarm) Explain(address string) string {
	disarm := "run " + prose.Talosctl(address, "etcd", "alarm", "disarm")

	switch {
	case a.Type == noSpace:
		return a.Type + " (its database has reached its quota and rejects writes: free space with " + prose.Talosctl(address, "etcd", "defrag") + ", then " + disarm + ")"
	case a.Type != corrupt:
		return a.Type
	case a.Member == 0:
		return a.Type + " (its members' data differ, and etcd cannot tell whose is wrong: compare a snapshot of each member, and delete the Machine of the one " +
			"that is wrong; when its member has left, " + disarm + ")"
	default:
		return a.Type + " (its data differs from the other members': delete its Machine; when its member has left, " + disarm + ")"
	}
}

// DataState reports whether a node has etcd data on its disk.
type DataState int

const (
	// DataUnknown means that the node is unreachable or its response is inconclusive.
	DataUnknown DataState = iota

	// DataAbsent means that the node confirmed it has no data.
	DataAbsent

	// DataPresent means that the node confirmed it has data.
	DataPresent
)

// View is one node's report on etcd. The zero value means that the node was not queried.
type View struct {
	// Answered is set if the node's Talos API responded. Otherwise only Problem is valid.
	Answered bool

	// Problem explains why the node did not respond or etcd is not running. It contains no secrets.
	Problem string

	// Data reports whether there is etcd data on the node.
	Data DataState

	// Self is the node's own member ID, or zero if etcd is not running or did not respond.
	Self MemberID

	// Members is the node's local member list. It is empty if etcd is not running or the member is a learner.
	Members []Member

	// Leader is the leader that the node follows, or zero.
	Leader MemberID

	// Applied is the raft index up to which the node has applied the log.
	Applied uint64

	// Errors is from etcd's Status call. It repeats all alarms and a missing leader, so it counts only without alarms.
	Errors []string

	// Alarms of the whole cluster, as the node has them.
	Alarms []Alarm

	// Database is that of the node's own member.
	Database Database
}

// Host is a machine on which a member runs, ran or may run.
type Host struct {
	// Name of the machine. It must be unique.
	Name string

	// Addresses are the machine's IP addresses. Weak evidence of which member is its own.
	Addresses []string

	// NodeName is its hostname or the name of its Kubernetes Node. Weak evidence.
	NodeName string

	// Recorded lists the member IDs that the node reported earlier.
	Recorded []MemberID

	View View
}

// Writes is whether a node's etcd has written to its data since the node booted.
type Writes int

// The values of Writes.
const (
	WritesUnknown Writes = iota
	Unwritten
	Written
)
