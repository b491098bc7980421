// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
)

// Fleet is the output of the plan command for several Clusters.
type Fleet struct {
	// Clusters that need a user come first.
	Clusters []FleetRow `json:"clusters"`
}

// FleetRow is the state of one Cluster.
type FleetRow struct {
	Namespace string `json:"namespace"`
	Cluster   string `json:"cluster"`

	State   reasons.Class `json:"state"`
	Reason  string        `json:"reason"`
	Message string        `json:"message"`

	UpToDate int `json:"upToDate"`
	Total    int `json:"total"`

	// TalosVersion is the oldest of all nodes, and KubernetesVersion the oldest of the control plane.
	TalosVersion      string `json:"talosVersion,omitempty"`
	KubernetesVersion string `json:"kubernetesVersion,omitempty"`

	// Stage is set for a Cluster with nodeOperations.after.
	Stage schedule.Stage `json:"stage,omitzero"`

	Warnings []string `json:"warnings,omitempty"`

	// leader is the Lease of the manager that has published the plan.
	leader string
}

// The reasons that no manager can report.
const (
	reasonUnreadable = "Unreadable"
	reasonNoManager  = "NoManager"
)

// planReaders is how many plans are read at once, which hides the latency of a distant management cluster.
const planReaders = 16

var byUrgency = []reasons.Class{reasons.NeedsUser, reasons.Wait, reasons.Progress, reasons.Done}

func urgencyRank(state reasons.Class) int { return slices.Index(byUrgency, state) }

// ListClusters returns the Clusters with a TalosControlPlane, of all namespaces if namespace is empty.
func ListClusters(ctx context.Context, c client.Reader, namespace string) ([]clusterv1.Cluster, error) {
	list := &clusterv1.ClusterList{}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list Clusters: %w", err)
	}

	return slices.DeleteFunc(list.Items, func(cluster clusterv1.Cluster) bool {
		return cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group
	}), nil
}

// ReadFleet reads the Clusters of a namespace, or of all. A Cluster whose plan is unreadable has a row that reports it.
func ReadFleet(ctx context.Context, c client.Reader, namespace string, now time.Time) (*Fleet, error) {
	clusters, err := ListClusters(ctx, c, namespace)
	if err != nil {
		return nil, err
	}

	list := &controlplanev1.TalosControlPlaneList{}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list TalosControlPlanes: %w", err)
	}

	controlPlanes := map[client.ObjectKey]*controlplanev1.TalosControlPlane{}
	for i := range list.Items {
		controlPlanes[client.ObjectKeyFromObject(&list.Items[i])] = &list.Items[i]
	}

	fleet := &Fleet{Clusters: make([]FleetRow, len(clusters))}
	readers := errgroup.Group{}
	readers.SetLimit(planReaders)

	for i := range clusters {
		readers.Go(func() error {
			cluster := &clusters[i]
			fleet.Clusters[i] = readRow(ctx, c, cluster, controlPlanes[client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}])

			return ctx.Err()
		})
	}

	if err := readers.Wait(); err != nil {
		return nil, err
	}

	fleet.markStale(ctx, c, now)

	slices.SortFunc(fleet.Clusters, func(a, b FleetRow) int {
		return cmp.Or(
			cmp.Compare(urgencyRank(a.State), urgencyRank(b.State)), cmp.Compare(a.Stage.Number, b.Stage.Number),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Cluster, b.Cluster),
		)
	})

	return fleet, nil
}

// readRow returns the summary of a Cluster. tcp is nil if its TalosControlPlane does not exist.
func readRow(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) FleetRow {
	row := FleetRow{Namespace: cluster.Namespace, Cluster: cluster.Name}

	if tcp == nil && !cluster.DeletionTimestamp.IsZero() {
		return row.with(reasons.Progress, controlplanev1.PlanClusterDeletingReason, "The Cluster is being deleted")
	} else if tcp == nil {
		return row.with(reasons.NeedsUser, reasonUnreadable, "TalosControlPlane "+cluster.Spec.ControlPlaneRef.Name+" does not exist")
	}

	plan, err := ReadPlan(ctx, c, cluster, tcp)
	if err != nil {
		return row.with(reasons.NeedsUser, reasonUnreadable, "Failed to read the plan: "+err.Error())
	}

	row.UpToDate = plan.UpToDate
	row.Total = plan.Total
	row.Stage = plan.Stage
	row.Warnings = plan.Warnings
	row.leader = plan.Leader
	row.TalosVersion = plan.TalosVersion
	row.KubernetesVersion = tcp.Status.Version

	return row.withStateOf(plan, cluster)
}

// State returns the state, reason and message of the Cluster's row in a Fleet.
func (p *ClusterPlan) State(cluster *clusterv1.Cluster) FleetRow {
	return FleetRow{}.withStateOf(p, cluster)
}

// withStateOf returns the row with the most urgent state among a pause, the topology, the control plane and the nodes.
func (r FleetRow) withStateOf(plan *ClusterPlan, cluster *clusterv1.Cluster) FleetRow {
	tcpPlan := plan.ControlPlane
	nodes := cmp.Or(plan.Reason, controlplanev1.NodesUnknownReason)

	switch {
	case tcpPlan.Reason == controlplanev1.PlanHeldElsewhereReason:
		return r.with(reasons.NeedsUser, tcpPlan.Reason, tcpPlan.Message)
	case plan.Paused:
		return r.with(reasons.NeedsUser, controlplanev1.PlanPausedReason, "The Cluster is paused; unpause it to continue")
	case conditions.GetReason(cluster, clusterv1.ClusterTopologyReconciledCondition) == clusterv1.ClusterTopologyReconciledFailedReason:
		return r.with(reasons.NeedsUser, clusterv1.ClusterTopologyReconciledFailedReason,
			"Cluster API cannot apply the topology: "+conditions.GetMessage(cluster, clusterv1.ClusterTopologyReconciledCondition))
	case tcpPlan.Blocks() && urgencyRank(stateOf(tcpPlan.Reason)) < urgencyRank(stateOf(nodes)):
		return r.with(stateOf(tcpPlan.Reason), tcpPlan.Reason, tcpPlan.Message)
	default:
		return r.with(stateOf(nodes), nodes, plan.Headline())
	}
}

// stateOf returns the state for a reason. An unknown reason, as from a newer release, never counts as done.
func stateOf(reason string) reasons.Class { return cmp.Or(reasons.Of(reason).Class, reasons.Wait) }

func (r FleetRow) with(state reasons.Class, reason, message string) FleetRow {
	r.State = state
	r.Reason = reason
	r.Message = message

	return r
}

// markStale marks the Clusters whose manager no longer runs. It reads each manager's Lease once.
func (f *Fleet) markStale(ctx context.Context, c client.Reader, now time.Time) {
	type result struct {
		stale string
		err   error
	}

	leaders := map[string]result{}

	for i := range f.Clusters {
		row := &f.Clusters[i]

		leader, known := leaders[row.leader]
		if !known {
			leader.stale, leader.err = Staleness(ctx, c, row.leader, now)
			leaders[row.leader] = leader
		}

		if leader.err != nil {
			row.Warnings = append(row.Warnings, "Failed to check whether a manager runs: "+leader.err.Error())
		} else if leader.stale != "" {
			*row = row.with(reasons.NeedsUser, reasonNoManager, leader.stale)
		}
	}
}
