// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// NodeState is a machine's true state, independent of its API.
type NodeState string

// States of a machine.
const (
	// NodeOff is a machine without power.
	NodeOff NodeState = "off"
	// NodeWaiting is powered on without an accepted config.
	NodeWaiting NodeState = "waiting for a configuration"
	// NodeUnready is booting or shutting down.
	NodeUnready NodeState = "not ready"
	// NodeUnhealthy is a running machine that lacks something it needs in order to serve. A node is also briefly unhealthy
	// during an etcd leader election.
	NodeUnhealthy NodeState = "not healthy"
	// NodeReady is running everything in its config.
	NodeReady NodeState = "ready"
	// NodeDestroyed is permanently gone.
	NodeDestroyed NodeState = "destroyed"
)

// State inspects the machine directly, without making or recording a call.
func (n *Node) State() NodeState {
	n.mu.Lock()
	on := n.on
	gone := n.gone
	b := n.boot
	n.mu.Unlock()
	switch {
	case gone:
		return NodeDestroyed
	case !on:
		return NodeOff
	case b == nil:
		return NodeUnready
	case b.config() == nil:
		return NodeWaiting
	}
	b.mu.Lock()
	stage := b.stage
	b.mu.Unlock()
	switch {
	case stage != runtimeres.MachineStageRunning:
		return NodeUnready
	case len(b.unmet()) > 0:
		return NodeUnhealthy
	}
	return NodeReady
}

// ControlPlane reports whether the machine runs a control-plane config.
func (n *Node) ControlPlane() bool {
	b := n.current()
	return b != nil && b.config() != nil && b.config().controlPlane()
}

// RunsNode reports whether the machine runs a config that gives its Kubernetes Node this name.
func (n *Node) RunsNode(name string) bool {
	b := n.current()
	return b != nil && b.config() != nil && b.config().nodename(n) == name
}

// EtcdRuns reports whether the node's etcd member is serving.
func (n *Node) EtcdRuns() bool {
	etcd := n.member()
	return etcd != nil && etcd.running()
}

// EtcdView is what one etcd member knows.
type EtcdView struct {
	// MemberID is the member's own ID, and Leader its leader's, or zero if there is none.
	MemberID, Leader uint64
	// Learner is true for a non-voting member.
	Learner bool
	// Members lists the cluster's members. It is not queried on a learner.
	Members []*machine.EtcdMember
}

// AskEtcd queries the node's etcd member directly. It bypasses the Talos API, so no call is recorded.
func (n *Node) AskEtcd(ctx context.Context) (EtcdView, error) {
	etcd := n.member()
	if etcd == nil || !etcd.running() {
		return EtcdView{}, fmt.Errorf("node %s: %w", n.Name(), errNotRunning)
	}
	status, err := etcd.status(ctx)
	if err != nil {
		return EtcdView{}, fmt.Errorf("node %s: etcd: %w", n.Name(), err)
	}
	view := EtcdView{MemberID: status.GetMemberId(), Leader: status.GetLeader(), Learner: status.GetIsLearner()}
	if view.Learner {
		return view, nil
	}
	if view.Members, err = etcd.list(ctx, true); err != nil {
		return EtcdView{}, fmt.Errorf("node %s: etcd: %w", n.Name(), err)
	}
	return view, nil
}
