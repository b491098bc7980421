// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

const nodeNotReady = "its Node is not ready"

// readiness is what Cluster API reports on Machines, by their names. It stays current while Ichor's manager is down.
type readiness struct{ joining, leaving, notReady sets.Set[string] }

func readinessOf(r *request, cluster *clusterv1.Cluster) readiness {
	all := readiness{sets.New[string](), sets.New[string](), sets.New[string]()}
	now := time.Now()

	for _, machine := range r.MachinesOf(cluster) {
		switch reason := conditions.GetReason(machine, clusterv1.MachineNodeReadyCondition); {
		case !machine.DeletionTimestamp.IsZero():
			all.leaving.Insert(machine.Name)
		case nodeops.Joining(machine, now):
			all.joining.Insert(machine.Name)
		case reason == clusterv1.MachineNodeNotReadyReason, reason == clusterv1.MachineNodeReadyUnknownReason: // its kubelet says so, or is silent
			all.notReady.Insert(machine.Name)
		}
	}

	return all
}

// problem returns why a row's node is unhealthy, or "". Neither a join nor an operation makes it so.
func (r readiness) problem(row schedule.Row) string {
	upToDate := row.Reason == controlplanev1.PlanUpToDateReason

	switch {
	case r.joining.Has(row.Machine), row.Disrupts():
		return ""
	case upToDate && row.Message != "": // such a row has a message only if it is unhealthy
		return row.Message
	case r.notReady.Has(row.Machine):
		return nodeNotReady
	default:
		return ""
	}
}

func (r readiness) unhealthy(row schedule.Row) bool { return r.problem(row) != "" }

// awaitsJoin reports whether a row has nothing to report but that its node is not ready yet.
func (r readiness) awaitsJoin(row schedule.Row) bool {
	idle := row.Reason == controlplanev1.NodesUnknownReason || row.Reason == controlplanev1.PlanUpToDateReason

	return idle && r.joining.Has(row.Machine)
}

// onlyAwaitsJoins reports whether joining nodes are all that keeps the plan from being done.
func (p clusterPlan) onlyAwaitsJoins() bool {
	other := func(row schedule.Row) bool {
		return row.Reason != controlplanev1.PlanUpToDateReason && !p.awaitsJoin(row)
	}

	return slices.ContainsFunc(p.Nodes, p.awaitsJoin) && !slices.ContainsFunc(p.Nodes, other)
}

// doubted returns the Nodes that are unhealthy or unknown.
func (p clusterPlan) doubted() (nodes fleet.Doubted) {
	for _, row := range p.Nodes {
		if row.Node != "" && (p.unhealthy(row) || p.awaitsJoin(row) || row.Reason == controlplanev1.NodesUnknownReason) {
			nodes = append(nodes, row.Node)
		}
	}

	return nodes
}

// unplannedStatus returns the status and the message of a Machine that the plan does not list.
func (r readiness) unplannedStatus(machine *clusterv1.Machine) (status, string) {
	switch {
	case r.leaving.Has(machine.Name):
		return statusDeleting, conditions.GetMessage(machine, clusterv1.MachineDeletingCondition)
	case r.joining.Has(machine.Name):
		return statusJoining, ""
	case r.notReady.Has(machine.Name):
		return statusUnhealthy, nodeNotReady
	default:
		return status{toneIdle, cmp.Or(machine.Status.Phase, "Declared")}, ""
	}
}

type etcdRow struct {
	fleet.EtcdMember

	Status status
}

// etcdRow returns a member with its status. One that is being added or removed need not respond.
func (r readiness) etcdRow(member fleet.EtcdMember) etcdRow {
	switch {
	case member.Problem == "":
		return etcdRow{member, status{toneOK, "Responding"}}
	case r.joining.Has(member.Machine):
		return etcdRow{member, statusJoining}
	case r.leaving.Has(member.Machine):
		return etcdRow{member, statusDeleting}
	default:
		return etcdRow{member, status{toneBad, "Not responding"}}
	}
}
