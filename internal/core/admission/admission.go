// SPDX-License-Identifier: Apache-2.0

// Package admission decides which disruptions of a Cluster may begin: node operations, deletions, the replacement and
// remediation of control-plane Machines, and defragmentation. Its callers choose the order, and supply what they have
// read. It is pure.
package admission

import (
	"fmt"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Purpose is why a node is to be disrupted.
type Purpose int

const (
	// Planned work, such as an upgrade or a rollout, can wait.
	Planned Purpose = iota

	// Repair restores a node that has failed, or replaces it.
	Repair

	// WayBack undoes a change that has failed, or that the user has reverted before it was complete.
	WayBack
)

// Blocker is a reason why something waits. The zero value means that nothing does.
type Blocker struct {
	// Reason is the reason of a condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// Blocked returns a Blocker with a reason and a formatted message.
func Blocked(reason, format string, args ...any) Blocker {
	return Blocker{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// Blocks reports whether the Blocker is set.
func (b Blocker) Blocks() bool { return b.Reason != "" }

// Request asks to disrupt the node of one Machine.
type Request struct {
	Machine      string
	ControlPlane bool
	Purpose      Purpose

	// Urgent is true if the disruptions that are Waiting may depend on this one.
	Urgent bool

	// TakesNothing is true if the node serves nothing that the request would interrupt, as with a dead etcd member.
	TakesNothing bool

	// Alone is true if no other disruption may be under way, so that the user's gates see the effect of each.
	Alone bool

	// StorageLimit is how many nodes with data may be disrupted at once. Zero means that the limit does not apply.
	StorageLimit int

	// Permission is the setting or failure that forbids the request. Order is what must happen before it. Capacity is
	// why the cluster cannot spare the node.
	Permission, Order, Capacity Blocker

	// These hold only planned work.
	Window, RemovedAPIs, Gates, Snapshot Blocker

	// Safety checks that etcd and the volumes survive. That is costly, so it is called only if nothing before it blocks.
	// A request without it is never admitted.
	Safety func() Blocker
}

// CheckedNext is the Safety of a caller that checks etcd or the volumes itself, once its request is admitted.
func CheckedNext() Blocker { return Blocker{} }

// Decision is the answer to a Request. The zero value admits it.
type Decision struct {
	Blocker

	// Awaits names the Machine whose disruption must end first, if that is the cause.
	Awaits string
}

// rules must all pass before a disruption begins. The first that blocks is reported.
var rules = []struct {
	// onlyPlanned is true for a rule that a repair or a way back never waits for.
	onlyPlanned bool
	check       func(*Cluster, *Request) Decision
}{
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Permission} }},
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Window} }, onlyPlanned: true},
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.RemovedAPIs} }, onlyPlanned: true},
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Order} }},
	{check: (*Cluster).oneControlPlaneNode},
	{check: (*Cluster).alone},
	{check: (*Cluster).withinStorageLimit},
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Capacity} }},
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Gates} }, onlyPlanned: true},
	{check: safe},

	// Last, so that the snapshot is taken right before the disruption.
	{check: func(_ *Cluster, r *Request) Decision { return Decision{Blocker: r.Snapshot} }, onlyPlanned: true},
}

// Admit decides whether a disruption may begin beside those that are under way.
func (c *Cluster) Admit(r *Request) Decision {
	for _, rule := range rules {
		if rule.onlyPlanned && r.Purpose != Planned {
			continue
		}

		if decision := rule.check(c, r); decision.Blocks() {
			return decision
		}
	}

	return Decision{}
}

func safe(_ *Cluster, r *Request) Decision {
	if r.Safety == nil {
		return Decision{Blocker: Blocked(controlplanev1.NodesUnavailableReason, "Ichor has not checked the safety rules")}
	}

	return Decision{Blocker: r.Safety()}
}
