// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// planOrphanRemoval removes etcd members that no Machine has, or that never start, one at a time.
func planOrphanRemoval(p *planner) *Decision {
	if !p.initialized {
		return nil
	}

	what := "matches no Machine"

	orphan, uncertainty := p.unmatchedMember(func(string) bool { return false })

	switch {
	case orphan == nil:
		orphan = p.neverStarted()
		what = "has never started"
	case orphan.Left:
		what = orphan.Problem
	}

	if orphan == nil {
		if uncertainty != "" && len(p.leaving) == 0 {
			p.hold(wait(controlplanev1.PlanEtcdUnaccountedReason, "%s", uncertainty))
		}

		return nil
	}

	// An unmatched member may belong to a Machine that has not been moved yet.
	if p.ControlPlane.ServedElsewhere {
		p.hold(wait(controlplanev1.PlanServedElsewhereReason,
			"Etcd member %s %s but will not be removed, because an API server responded before any known Machine ran one. Move or restore that "+
				"control plane's Machines. If it is permanently gone, run %s",
			orphan, what, p.ControlPlane.serverGone().Command()))

		return nil
	}

	if d := orphanRemovalBlocker(p, orphan, what); d != nil {
		if !orphan.Pending || graceOf(p, orphan.ID) <= OrphanGrace-time.Minute { // every new member is briefly pending
			p.hold(d)
		}

		return nil
	}

	through := p.leaderCandidate(orphan.ID).Host

	return do(RemoveEtcdMember{"", orphan.ID, through}, controlplanev1.PlanRemovingOrphanReason,
		"Etcd member %s %s: removing it through Machine %s", orphan, what, through)
}

// orphanRemovalBlocker returns the wait that keeps an orphan in etcd, or nil. what describes the orphan in messages.
func orphanRemovalBlocker(p *planner, orphan *etcd.MemberState, what string) *Decision {
	if verdict := p.etcd.MaySpare(orphan.ID); !verdict.OK {
		return blockedByEtcd(verdict, fmt.Sprintf("Etcd member %s %s but cannot be removed safely yet", orphan, what))
	}

	if left := graceOf(p, orphan.ID); left > 0 {
		d := wait(controlplanev1.PlanRemovingOrphanReason, "Etcd member %s %s and will be removed if this persists for %s", orphan, what, minutes(OrphanGrace))
		d.RetryAfter = min(left, pollInterval)

		return d
	}

	if !orphan.Healthy() {
		return nil // Removing a dead member waits for no node operation, which may itself wait for etcd.
	}

	return otherOperation(p, nil)
}

// graceOf returns the grace period left for an unmatched or unstarted member: all of it until p.Orphans lists it.
func graceOf(p *planner, orphan etcd.MemberID) time.Duration {
	since, seen := p.Orphans[orphan]
	if !seen {
		return OrphanGrace
	}

	return since.Add(OrphanGrace).Sub(p.Now)
}

// neverStarted returns the first etcd member that was added but whose node has no data for it, or nil.
func (p *planner) neverStarted() *etcd.MemberState {
	for i := range p.etcd.Members {
		if m := &p.etcd.Members[i]; m.Pending {
			return m
		}
	}

	return nil
}

// Orphans returns the unmatched, stale and unstarted members, so that the observer can time them.
func Orphans(s Snapshot) []etcd.MemberID { return orphansOf(EtcdOf(s)) }

func orphansOf(cluster etcd.Cluster) []etcd.MemberID {
	orphans := xslices.Filter(cluster.Members, func(m etcd.MemberState) bool { return m.Orphan() || m.Pending })

	return xslices.Map(orphans, func(m etcd.MemberState) etcd.MemberID { return m.ID })
}

// NeedsNodes reports whether the decision needs the workload cluster's Nodes, which an unmatched member may run on.
func NeedsNodes(s Snapshot) bool { return len(EtcdOf(s).Unowned()) > 0 }

// unmatchedMember returns an etcd member that certainly belongs to no Machine, or else why that is uncertain. Machines
// for which excused is true are ignored, so the member may belong to one of those.
func (p *planner) unmatchedMember(excused func(name string) bool) (member *etcd.MemberState, uncertainty string) {
	unowned := p.etcd.Unowned()
	if len(unowned) == 0 {
		return nil, ""
	}

	// Learners go first, because no other member can be removed while one is joining.
	slices.SortStableFunc(unowned, func(a, b etcd.MemberState) int { return boolToInt(b.Learner) - boolToInt(a.Learner) })

	var unreported []string

	for i := range p.Machines {
		if m := &p.Machines[i]; !excused(m.Name) && !p.etcd.Accounted(m.Name) {
			unreported = append(unreported, fmt.Sprintf("%s (%s)", m.Name, m.notStartedReason()))
		}
	}

	if len(unreported) > 0 {
		return nil, fmt.Sprintf("etcd member %s may belong to a Machine that has not reported its member ID: %s", unowned[0], prose.Named(unreported))
	}

	if !p.Nodes.Known {
		return nil, fmt.Sprintf("etcd member %s matches no known Machine, and the cluster's Nodes cannot be read", unowned[0])
	}

	for i := range unowned {
		m := &unowned[i]

		at := slices.IndexFunc(m.Candidates, func(name string) bool { return !excused(name) })

		switch node := liveNode(p, m); {
		case at >= 0:
			uncertainty = fmt.Sprintf("etcd member %s has the name or address of Machine %s and may belong to it", m, m.Candidates[at])
		case node != "":
			uncertainty = fmt.Sprintf("etcd member %s is on Node %s, which is ready and has no Machine: create a Machine for it or remove the node", m, node)
		default:
			return m, ""
		}
	}

	return nil, uncertainty
}

// liveNode returns a ready Node without a Machine that may run the member, or "".
func liveNode(p *planner, member *etcd.MemberState) string {
	addresses := etcd.PeerAddresses(member.PeerURLs)

	for _, node := range p.Nodes.Items {
		hasMachine := slices.ContainsFunc(p.Machines, func(m Machine) bool { return m.NodeName == node.Name })
		if !node.Ready || hasMachine {
			continue
		}

		shares := slices.ContainsFunc(node.Addresses, func(address string) bool { return slices.Contains(addresses, address) })
		if shares || strings.EqualFold(node.Name, member.Name) {
			return node.Name
		}
	}

	return ""
}

func minutes(d time.Duration) string { return fmt.Sprintf("%d minutes", int(d.Minutes())) }
