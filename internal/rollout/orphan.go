// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// orphans removes etcd members that no Machine has, or that never start, one at a time.
func (p *planner) orphans() *Decision {
	if !p.initialized {
		return nil
	}

	what := "matches no Machine"

	orphan, doubt := p.stranger(func(string) bool { return false })

	switch {
	case orphan == nil:
		orphan, what = p.neverStarted(), "has never started"
	case orphan.Left:
		what = orphan.Problem
	}

	if orphan == nil {
		if doubt != "" && len(p.leaving) == 0 {
			p.hold(wait(controlplanev1.PlanEtcdUnaccountedReason, "%s", doubt))
		}

		return nil
	}

	// What is on no Machine here may be on one that has not been brought yet.
	if p.ControlPlane.ServedElsewhere {
		p.hold(wait(controlplanev1.PlanServedElsewhereReason,
			"Etcd member %s %s but will not be removed, because an API server responded before any known Machine ran one. Move or restore that "+
				"control plane's Machines, or remove the annotation %s from TalosControlPlane %s if it is permanently gone",
			orphan, what, controlplanev1.ServedElsewhereAnnotation, p.ControlPlane.Name))

		return nil
	}

	if d := p.spare(orphan, what); d != nil {
		if !orphan.Pending || p.graceOf(orphan.ID) <= OrphanGrace-time.Minute { // each member is so for a moment
			p.hold(d)
		}

		return nil
	}

	through := p.heir(orphan.ID).Host

	return do(RemoveEtcdMember{"", orphan.ID, through}, controlplanev1.PlanRemovingOrphanReason,
		"Etcd member %s %s: removing it through Machine %s", orphan, what, through)
}

// spare is what an orphan's removal waits for, or nil.
func (p *planner) spare(orphan *etcd.MemberState, what string) *Decision {
	if verdict := p.etcd.MaySpare(orphan.ID); !verdict.OK {
		return blockedByEtcd(verdict, fmt.Sprintf("Etcd member %s %s but cannot be removed safely yet", orphan, what))
	}

	if left := p.graceOf(orphan.ID); left > 0 {
		d := wait(controlplanev1.PlanRemovingOrphanReason, "Etcd member %s %s and will be removed if this persists for %s", orphan, what, minutes(OrphanGrace))
		d.RetryAfter = min(left, pollInterval)

		return d
	}

	if !orphan.Healthy() {
		return nil // See removesDeadMember.
	}

	return p.operates(nil)
}

// graceOf is how much is left of the time that a member gets which is on no Machine, or has not started. It never runs out for others than those of
// Orphans, since nobody notes when it began.
func (p *planner) graceOf(orphan etcd.MemberID) time.Duration {
	since, seen := p.Orphans[orphan]
	if !seen {
		return OrphanGrace
	}

	return since.Add(OrphanGrace).Sub(p.Now)
}

// neverStarted is a member whose node has no data for it.
func (p *planner) neverStarted() *etcd.MemberState {
	for i := range p.etcd.Members {
		if m := &p.etcd.Members[i]; m.Pending {
			return m
		}
	}

	return nil
}

// Orphans are the etcd members that no Machine has, or has lost, and those that have not started, for the observer to note since when.
func Orphans(s Snapshot) []etcd.MemberID { return orphansOf(EtcdOf(s)) }

func orphansOf(cluster etcd.Cluster) []etcd.MemberID {
	var out []etcd.MemberID

	for _, m := range cluster.Members {
		if m.Orphan() || m.Pending {
			out = append(out, m.ID)
		}
	}

	return out
}

// NeedsNodes says whether a decision may depend on the Nodes of the workload cluster: when an etcd member is on no Machine for certain, it may
// be on one of them.
func NeedsNodes(s Snapshot) bool { return len(EtcdOf(s).Unowned()) > 0 }

// stranger is a member that certainly belongs to no machine but perhaps to those that are excused. When members are left over and that
// cannot be said, doubt says why.
func (p *planner) stranger(excused func(name string) bool) (member *etcd.MemberState, doubt string) {
	unowned := p.etcd.Unowned()
	if len(unowned) == 0 {
		return nil, ""
	}

	// As long as one still joins, no other can be removed.
	slices.SortStableFunc(unowned, func(a, b etcd.MemberState) int { return truth(b.Learner) - truth(a.Learner) })

	var silent []string

	for i := range p.Machines {
		if m := &p.Machines[i]; !excused(m.Name) && !p.etcd.Accounted(m.Name) {
			silent = append(silent, fmt.Sprintf("%s (%s)", m.Name, m.notUp()))
		}
	}

	if len(silent) > 0 {
		return nil, fmt.Sprintf("etcd member %s may belong to a Machine that has not reported its member ID: %s", unowned[0], prose.Named(silent))
	}

	if !p.Nodes.Known {
		return nil, fmt.Sprintf("etcd member %s matches no known Machine, and the cluster's Nodes cannot be read", unowned[0])
	}

	for i := range unowned {
		m := &unowned[i]

		at := slices.IndexFunc(m.Candidates, func(name string) bool { return !excused(name) })

		switch node := p.liveNode(m); {
		case at >= 0:
			doubt = fmt.Sprintf("etcd member %s has the name or address of Machine %s and may belong to it", m, m.Candidates[at])
		case node != "":
			doubt = fmt.Sprintf("etcd member %s is on Node %s, which is ready and has no Machine: create a Machine for it or remove the node", m, node)
		default:
			return m, ""
		}
	}

	return nil, doubt
}

// liveNode is a ready Node that a member may run on, other than those of Machines.
func (p *planner) liveNode(member *etcd.MemberState) string {
	addresses := etcd.PeerAddresses(member.PeerURLs)

	for _, node := range p.Nodes.Items {
		if !node.Ready || p.hasMachine(node.Name) {
			continue
		}

		shares := slices.ContainsFunc(node.Addresses, func(address string) bool { return slices.Contains(addresses, address) })
		if shares || strings.EqualFold(node.Name, member.Name) {
			return node.Name
		}
	}

	return ""
}

func (p *planner) hasMachine(node string) bool {
	for i := range p.Machines {
		if p.Machines[i].NodeName == node {
			return true
		}
	}

	return false
}

func minutes(d time.Duration) string { return fmt.Sprintf("%d minutes", int(d.Minutes())) }
