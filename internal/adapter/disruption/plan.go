// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"context"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// ListNodes returns the TalosNodes of a Cluster. They may be a cache's own objects, and must not be modified.
func ListNodes(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) ([]controlplanev1.TalosNode, error) {
	list := &controlplanev1.TalosNodeList{}
	ofCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}

	if err := reader.List(ctx, list, client.InNamespace(cluster.Namespace), ofCluster, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list the TalosNodes of Cluster %s: %w", cluster.Name, err)
	}

	return list.Items, nil
}

// readControlPlane returns an empty TalosControlPlane if the Cluster has none.
func readControlPlane(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (*controlplanev1.TalosControlPlane, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	name := cluster.Spec.ControlPlaneRef.Name

	if name == "" {
		return tcp, nil
	}

	if err := reader.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: name}, tcp); client.IgnoreNotFound(err) != nil {
		return tcp, fmt.Errorf("read TalosControlPlane %s: %w", name, err)
	}

	return tcp, nil
}

// ReadSummary returns the summary of a Cluster's plan. It is empty until one has been published.
func ReadSummary(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (schedule.Summary, error) {
	tcp, err := readControlPlane(ctx, reader, cluster)

	return schedule.SummaryOf(tcp), err
}

// ReadPlan returns a Cluster's plan. It is empty until one has been published.
func ReadPlan(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (schedule.Plan, error) {
	tcp, err := readControlPlane(ctx, reader, cluster)
	if err != nil {
		return schedule.Plan{Nodes: []schedule.Row{}}, err
	}

	return PlanOf(ctx, reader, cluster, tcp)
}

// PlanOf is ReadPlan for a TalosControlPlane that has just been read. The scheduler writes the summary after the
// TalosNodes, and removing it withdraws the plan.
func PlanOf(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) (schedule.Plan, error) {
	plan := schedule.Plan{Summary: schedule.SummaryOf(tcp), Nodes: []schedule.Row{}}
	if tcp.Status.NodeOperations.Reason == "" {
		return plan, nil
	}

	nodes, err := ListNodes(ctx, reader, cluster)
	plan.Nodes = schedule.RowsOf(nodes)

	return plan, err
}

// WriteSummary publishes the summary of a plan. It returns a conflict error if tcp has changed since it was read.
func WriteSummary(ctx context.Context, c client.StatusClient, tcp *controlplanev1.TalosControlPlane, summary schedule.Summary) error {
	changed := tcp.DeepCopy()
	changed.Status.NodeOperations = summary.Status()

	if err := c.Status().Patch(ctx, changed, client.MergeFromWithOptions(tcp, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("write the status of TalosControlPlane %s: %w", tcp.Name, err)
	}

	return nil
}

// WithdrawPlan removes the summary of a Cluster's plan, so that no reader sees a plan until the next is published.
func WithdrawPlan(ctx context.Context, c client.Client, cluster *clusterv1.Cluster) error {
	tcp, err := readControlPlane(ctx, c, cluster)
	if err != nil || tcp.Status.NodeOperations.Reason == "" {
		return err
	}

	changed := tcp.DeepCopy()
	changed.Status.NodeOperations = controlplanev1.NodeOperationsStatus{}

	return c.Status().Patch(ctx, changed, client.MergeFrom(tcp))
}
