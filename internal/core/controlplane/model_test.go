// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// world is a small model of a Cluster. Its Machines have nodes that boot, join etcd as learners, and pass through
// Cluster API's deletion stages. It holds the true state; snapshot returns what a controller would see.
type world struct {
	now      time.Time
	spec     controlplanev1.TalosControlPlaneSpec
	template string // the name in infrastructureRef

	// rng decides which probe results are stale and which addresses are reused. If it is nil, all results are fresh and no
	// address is reused.
	rng *rand.Rand

	// strict makes the model behave like etcd 3.6.9 and earlier, which adds a member only while connected to every voter.
	// Otherwise it behaves like later versions, which need only a quorum of the resulting membership.
	strict bool

	cluster        controlplane.Cluster
	clusterGone    bool
	paused         bool
	deleting, gone bool // of the control plane
	workers        []string

	initialized                      bool // status
	controlPlaneRecord, secretRecord controlplane.BootstrapMark
	remediation                      *controlplane.RemediationRecord
	nodes                            []*node   // by name
	members                          []*member // by ID
	list                             []etcd.Member
	leader                           etcd.MemberID
	lastID                           etcd.MemberID
	created, bootstraps              int
	orphans                          map[etcd.MemberID]time.Time
	freed                            []string // addresses

	// hostnames is true if node hostnames differ from Machine names. separatePeerNetwork is true if etcd members use peer
	// addresses that the Machines do not list.
	hostnames, separatePeerNetwork bool

	etcdLostOn string // the machine whose etcd the user declared lost

	// State of the foreign control plane: whether it is unreachable, whether its response is recorded, and whether local
	// nodes discover and join its etcd.
	foreignUnreachable, servingRecorded, discovers bool

	observed      []controlplane.Machine
	observedNodes []controlplane.Node

	// violations lists the invariant violations caused by the applied actions.
	violations []string
}

// node is a Machine and what runs on it.
type node struct {
	controlplane.Machine

	version, template string
	differenceInputs  [4]string // the inputs of Differences
	address           string
	stage             int // deletion stage, 0 if not deleting
	up                bool
	reachable         bool
	dead              bool // its disk is lost
	bootTicks         int  // ticks until it is up
	pullTicks         int  // ticks after that until it can join etcd
	shutdownTicks     int  // ticks until it is down after a shutdown request
	operationTicks    int  // ticks until an in-place operation ends
	noStatusTicks     int  // ticks until its Machine has a status again
	provisioned       bool // it has been up, so its infrastructure machine knows its address
	joined            bool // it has a Node
	released          bool // its hook was removed
	deletionTicks     int  // ticks that deletion takes after the last hook
	data              bool
	member            etcd.MemberID
	leaveFails        bool
	forwardFails      bool
	startFails        bool // Bootstrap succeeds but has no effect
	etcdStartTicks    int  // ticks until the bootstrapped etcd has data
	unhealthyTicks    int  // ticks since it was last healthy
	talosUnhealthy    bool // Talos is unhealthy; etcd and Kubernetes are healthy
	healthChecked     bool // a MachineHealthCheck remediates it if Talos is unhealthy
	foreign           bool // its Machine is in another management cluster

	// staleView is the node's probe response from before the last tick. Any action clears it.
	staleView *etcd.View
	savedView etcd.View
}

type member struct {
	id               etcd.MemberID
	host             string
	peers            []string
	learner, started bool
}

var stages = []string{
	"", clusterv1.MachineDeletingReason, clusterv1.MachineDeletingDrainingNodeReason, clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
	clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason,
}

// The stages of a deletion. At atHook, a Machine waits for its pre-terminate hooks.
const deletionStarted, draining, atHook, pastHook = 1, 2, 3, 4

func newWorld(replicas int32, strategy controlplanev1.RolloutStrategyType) *world {
	return &world{
		now: time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC),
		spec: controlplanev1.TalosControlPlaneSpec{
			Replicas: &replicas, Version: "v1.35.4", Rollout: controlplanev1.RolloutSpec{Strategy: controlplanev1.RolloutStrategy{Type: strategy}},
		},
		template: "t1", strict: true,
		cluster: controlplane.Cluster{Name: "demo", InfrastructureProvisioned: true, Endpoint: true, FailureDomains: []string{"a", "b", "c"}},
		orphans: map[etcd.MemberID]time.Time{},
	}
}

func (w *world) hostname(machine string) string {
	if w.hostnames {
		return "talos-" + machine
	}

	return machine
}

func (w *world) node(name string) *node {
	for _, n := range w.nodes {
		if n.Name == name {
			return n
		}
	}

	return nil
}

func (w *world) memberBy(id etcd.MemberID) *member {
	for _, m := range w.members {
		if m.id == id {
			return m
		}
	}

	return nil
}

// runs is true if the member's node is up and running it.
func (w *world) runs(m *member) bool {
	n := w.node(m.host)

	return n != nil && n.up && n.member == m.id
}

// voters returns the number of running etcd voters and of all etcd voters. Both counts omit the member with the given ID.
func (w *world) voters(except etcd.MemberID) (up, all int) {
	for _, m := range w.members {
		if m.learner || m.id == except {
			continue
		}

		all++

		if w.runs(m) {
			up++
		}
	}

	return up, all
}

// quorum reports whether etcd really has quorum without the given member.
func (w *world) quorum(except etcd.MemberID) bool {
	up, all := w.voters(except)

	return all > 0 && up >= etcd.Quorum(all)
}

// acceptsMember reports whether etcd would accept another member.
func (w *world) acceptsMember() bool {
	up, all := w.voters(0)
	if slices.ContainsFunc(w.members, func(m *member) bool { return m.learner }) || !w.quorum(0) {
		return false
	}

	return all == 1 || (w.strict && up == all) || (!w.strict && up >= etcd.Quorum(all+1))
}

// elect makes a running member the leader, if there is a quorum.
func (w *world) elect() {
	if m := w.memberBy(w.leader); m != nil && !m.learner && w.runs(m) && w.quorum(0) {
		return
	}

	w.leader = 0

	if !w.quorum(0) {
		return
	}

	for _, m := range w.members {
		if !m.learner && w.runs(m) {
			w.leader = m.id

			return
		}
	}
}

// tick advances the model by 30 seconds.
func (w *world) tick() {
	w.now = w.now.Add(30 * time.Second)

	if w.rng != nil {
		for _, n := range w.nodes {
			n.savedView = w.view(n)
			n.staleView = &n.savedView
		}
	}

	for _, n := range slices.Clone(w.nodes) {
		w.tickNode(n)
	}

	w.elect()

	for _, n := range w.localNodes() {
		if n.up && n.reachable && n.NodeName != "" && (n.stage == 0 || n.Hook) {
			w.initialized = true
		}
	}
}

func (w *world) tickNode(n *node) {
	if w.tickDeletion(n) {
		return
	}

	w.tickOperation(n)

	if n.bootTicks > 0 {
		n.bootTicks--
		if n.bootTicks == 0 && !n.dead {
			n.up = true
			n.provisioned = true
		}
	}

	if n.up {
		w.tickUp(n)
	}

	if n.noStatusTicks > 0 {
		n.noStatusTicks--
	}

	if n.noStatusTicks == 0 {
		if n.provisioned && n.Addresses == nil {
			n.Addresses = []string{n.address}
		}

		if n.joined && n.NodeName == "" && w.quorum(0) {
			n.NodeName = w.hostname(n.Name)
		}
	}

	if n.up && n.reachable {
		n.unhealthyTicks = 0
	} else {
		n.unhealthyTicks++
	}
}

// tickDeletion advances a Machine's deletion and returns true when it is complete. The node keeps running after the
// last hook is removed, and Cluster API is sometimes slow to notice the removal.
func (w *world) tickDeletion(n *node) bool {
	switch {
	case n.stage == 0:
	case n.stage < atHook:
		n.stage++
	case n.stage == atHook && (n.Hook || len(n.OtherHooks) > 0):
	case n.deletionTicks == 0:
		w.deleteInfrastructureAndMachine(n)

		return true
	default:
		n.deletionTicks--

		if w.rng.IntN(3) > 0 {
			n.stage = pastHook
		}
	}

	return false
}

// tickOperation takes a node down for one tick, if quorum allows.
func (w *world) tickOperation(n *node) {
	switch {
	case n.Operation == "":
	case n.dead:
		n.Operation = ""
		n.operationTicks = 0
	case n.operationTicks > 0:
		if n.operationTicks--; n.operationTicks == 0 {
			n.Operation = ""
			n.up = true
		}
	case n.up && w.canLose(n):
		n.up = false
		n.operationTicks = 2
		n.staleView = nil
	}
}

// join simulates Talos: control-plane nodes join as learners, one at a time, and become voters. Etcd rejects a member
// with a duplicate peer URL.
func (w *world) join(n *node) {
	m := w.memberBy(n.member)

	switch {
	case n.member == 0 && !n.foreign && w.hasForeignNodes() && !w.discovers:
	case n.member == 0 && !n.data && w.acceptsMember() && !w.addressTaken(n.address):
		n.member = w.add(n)
		n.data = true
	case m == nil:
	case m.learner && !m.started:
		m.started = true
		w.list = nil
	case m.learner && w.quorum(0):
		m.learner = false
		w.list = nil
	case w.quorum(0):
		n.joined = true
	}
}

func (w *world) addressTaken(address string) bool {
	return slices.ContainsFunc(w.members, func(m *member) bool { return m.peers[0] == w.peer(address) })
}

func (w *world) peer(address string) string {
	if w.separatePeerNetwork {
		address = strings.Replace(address, "10.0.0.", "172.16.0.", 1)
	}

	return peer(address)
}

func peer(address string) string { return "https://" + address + ":2380" }

func (w *world) add(n *node) etcd.MemberID {
	w.lastID++
	w.members = append(w.members, &member{id: w.lastID, host: n.Name, peers: []string{w.peer(n.address)}, learner: true})
	w.list = nil
	n.released = false

	return w.lastID
}

func (w *world) drop(id etcd.MemberID) {
	w.members = slices.DeleteFunc(w.members, func(m *member) bool { return m.id == id })
	w.list = nil
}

// deleteInfrastructureAndMachine deletes the infrastructure and then the Machine, as Cluster API does after the last hook.
func (w *world) deleteInfrastructureAndMachine(n *node) {
	done := w.initialized || w.controlPlaneRecord.Record.Done || w.secretRecord.Record.Done
	hadQuorum := w.quorum(0)

	w.nodes = slices.DeleteFunc(w.nodes, func(other *node) bool { return other == n })
	if done && hadQuorum && !w.deleting && !w.quorum(0) {
		w.violation("deleting %s breaks quorum", n.Name)
	}

	w.freed = append(w.freed, n.address)
	w.elect()
}

// kill destroys a node permanently. Its Machine remains.
func (w *world) kill(n *node) {
	n.up = false
	n.dead = true
	n.bootTicks = 0
	n.staleView = nil
	w.elect()
}

// loseStatusFor drops all status and the controller's in-memory state, like clusterctl move or a restore.
func (w *world) loseStatusFor(ticks func() int) {
	w.initialized = false
	clear(w.orphans)

	for _, n := range w.nodes {
		n.NodeName = ""
		n.Addresses = nil
		n.staleView = nil
		n.LeaveFailed = false
		n.ForwardFailed = false
		n.BootstrapCalled = time.Time{}
		n.ShutdownCalled = time.Time{}
		n.noStatusTicks = ticks()
	}
}

// declareEtcdLost simulates a user who declares the etcd bootstrapped on a machine lost.
func (w *world) declareEtcdLost(machine string) {
	w.etcdLostOn = machine
	w.members = nil
	w.list = nil
	w.leader = 0
	w.bootstraps = 0
}

// userDeletes simulates kubectl delete machine.
func (w *world) userDeletes(n *node) {
	if n.stage == 0 {
		n.stage = 1
		n.Deletion = &controlplane.Deletion{Since: w.now}
	}
}

func (w *world) violation(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf(format, args...))
}

// canLose is true if etcd keeps quorum without the machine.
func (w *world) canLose(n *node) bool {
	m := w.memberBy(n.member)

	switch {
	case m == nil:
		return w.bootstraps > 0
	case m.learner:
		return true
	default:
		up, _ := w.voters(m.id)
		_, all := w.voters(0)

		return up > all/2
	}
}

// recordOrphans simulates the reconciler recording the etcd members that match no Machine.
func (w *world) recordOrphans(found []etcd.MemberID) {
	maps.DeleteFunc(w.orphans, func(id etcd.MemberID, _ time.Time) bool { return !slices.Contains(found, id) })

	for _, id := range found {
		if _, ok := w.orphans[id]; !ok {
			w.orphans[id] = w.now
		}
	}
}
