// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// A foreign control plane belongs to this cluster, but its Machines are in another management cluster or in none. Its
// nodes are modeled like all others, but their Machines are invisible until they are restored here.

// foreignControlPlane starts the model with a foreign control plane. Sometimes it adds a local machine that was created
// before the secrets needed to probe the cluster existed.
func (w *world) foreignControlPlane() {
	members := []int{1, 3, 3}[w.rng.IntN(3)]

	// Let local nodes join only a foreign etcd with several members. A single-member etcd would lose quorum if a local
	// node joined and was deleted before the controller saw the join.
	w.discovers = members > 1 && w.rng.IntN(2) == 0
	w.bootstraps = 1

	for range members {
		n := w.machine()
		n.foreign = true
		n.up = true
		n.provisioned = true
		n.joined = true
		n.data = true
		n.bootTicks = 0
		n.member = w.add(n)

		m := w.memberBy(n.member)
		m.learner = false
		m.started = true
	}

	if w.rng.IntN(3) == 0 {
		w.machine()
	}

	w.elect()
}

// machine adds a new local machine to the model.
func (w *world) machine() *node {
	w.created++

	n := &node{
		Machine: controlplane.Machine{Name: fmt.Sprintf("cp%02d", w.created), Created: w.now, Ours: true, Hook: true},
		version: w.spec.Version, template: w.template, address: fmt.Sprintf("10.0.0.%d", w.created), reachable: true, bootTicks: 2,
	}
	w.nodes = append(w.nodes, n)

	return n
}

// localNodes returns the nodes whose Machines are in this management cluster.
func (w *world) localNodes() []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.foreign })
}

// hasForeignNodes is true while a control plane of this cluster runs without Machines in this management cluster.
func (w *world) hasForeignNodes() bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool { return n.foreign })
}

// serves reports whether the foreign control plane's API server responds at the cluster's endpoint. This does not
// depend on whether its Machines have been restored here.
func (w *world) serves() bool {
	return !w.foreignUnreachable && w.quorum(0) && slices.ContainsFunc(w.nodes, func(n *node) bool { return n.joined && n.up })
}

// recordServing records that the API server responded.
func (w *world) recordServing() {
	if !w.serves() {
		w.violation("a responding API server is recorded, but none responds")
	}

	w.servingRecorded = true
}

// restoreForeignMachines restores the foreign control plane's Machines as from a backup, without status or owner. It
// may leave some for later.
func (w *world) restoreForeignMachines(partial bool) {
	for _, n := range w.nodes {
		if n.foreign && (!partial || w.rng.IntN(2) == 0) {
			n.foreign = false
			n.Ours = false
			n.Orphan = true
			n.noStatusTicks = w.rng.IntN(5)
		}
	}
}

// loseForeignControlPlane destroys the foreign control plane, unless a local machine has joined its etcd. That etcd
// then belongs to this control plane, and only a backup could recover it.
func (w *world) loseForeignControlPlane() bool {
	if w.initialized || w.controlPlaneRecord.Record.Done || w.secretRecord.Record.Done || slices.ContainsFunc(w.localNodes(), func(n *node) bool { return n.data }) {
		return false
	}

	w.nodes = w.localNodes()
	w.members = nil
	w.list = nil
	w.leader = 0
	w.bootstraps = 0

	return true
}

// foreignEvent injects an event on the foreign control plane. It becomes unreachable only after it has been seen,
// because otherwise no controller could know of it.
func (w *world) foreignEvent(h *history) {
	switch w.rng.IntN(5) {
	case 0, 1:
		w.foreignUnreachable = !w.foreignUnreachable && w.servingRecorded
		h.add("the foreign control plane is unreachable: %t", w.foreignUnreachable)
	case 2:
		partial := w.rng.IntN(2) == 0
		h.add("the Machines of the foreign control plane are restored: %s", map[bool]string{true: "some of them", false: "all"}[partial])
		w.restoreForeignMachines(partial)
	case 3:
		if n := w.nodes[w.rng.IntN(len(w.nodes))]; n.foreign && n.up && w.canLose(n) {
			h.add("%s dies unobserved", n.Name)
			w.kill(n)
		}
	default:
		if w.loseForeignControlPlane() {
			h.add("the foreign control plane is lost, and a user confirms it")

			w.servingRecorded = false
		}
	}
}

// resolveForeignControlPlane restores or destroys the foreign control plane, and the user confirms that no part of it
// runs elsewhere.
func (w *world) resolveForeignControlPlane(h *history) {
	if w.hasForeignNodes() && (w.rng.IntN(2) == 0 || !w.loseForeignControlPlane()) {
		w.restoreForeignMachines(false)
	}

	h.add("no foreign control plane remains")

	w.foreignUnreachable = false
	w.servingRecorded = false
}

// checkOrphanRemoval checks that it was safe to remove the etcd member orphan, which matches no Machine. The orphan's
// health is unknown, so the other responding voters must form a quorum of the full membership.
func (w *world) checkOrphanRemoval(orphan etcd.MemberID) {
	voters := map[etcd.MemberID]bool{}
	responding := 0

	for i := range w.observed {
		for _, m := range w.observed[i].Etcd.Members {
			voters[m.ID] = voters[m.ID] || !m.Learner
		}
	}

	all := 0

	for _, votes := range voters {
		if votes {
			all++
		}
	}

	for i := range w.observed {
		if self := w.observed[i].Etcd.Self; w.observed[i].Etcd.Answered && self != orphan && voters[self] && len(w.observed[i].Etcd.Errors) == 0 {
			responding++
		}
	}

	if responding < etcd.Quorum(all) {
		w.violation("unmatched member %s is removed while %d of %d other voters respond", orphan, responding, all)
	}
}
