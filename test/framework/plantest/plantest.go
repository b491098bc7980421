// SPDX-License-Identifier: Apache-2.0

// Package plantest reads plans, and stores them as the scheduler would, for tests of their readers. It is not pure.
package plantest

import (
	"cmp"
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// Store writes a TalosNode for each row, deletes the others, and writes the summary to the Cluster's TalosControlPlane if
// that exists. A summary without a reason gets NodesUnknown if the plan has rows, because readers would skip them.
func Store(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, plan schedule.Plan) error {
	stored, err := disruption.ListNodes(ctx, c, cluster)
	if err != nil {
		return err
	}

	for i := range stored {
		if !slices.ContainsFunc(plan.Nodes, func(row schedule.Row) bool { return row.Machine == stored[i].Name }) {
			err = cmp.Or(err, c.Delete(ctx, &stored[i]))
		}
	}

	for i, row := range plan.Nodes {
		err = cmp.Or(err, storeRow(ctx, c, cluster, row, int64(i+1)))
		plan.Reason = cmp.Or(plan.Reason, controlplanev1.NodesUnknownReason)
	}

	tcp := &controlplanev1.TalosControlPlane{}
	if err := cmp.Or(err, c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp)); err != nil {
		return client.IgnoreNotFound(err)
	}

	tcp.Status.NodeOperations = plan.Status()

	return updateStatus(ctx, c, tcp)
}

func storeRow(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, row schedule.Row, position int64) error {
	node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: row.Machine, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
	}}

	if row.ControlPlane {
		node.Labels[clusterv1.MachineControlPlaneLabel] = ""
	}

	err := c.Create(ctx, node)
	if apierrors.IsAlreadyExists(err) {
		err = c.Get(ctx, client.ObjectKeyFromObject(node), node)
	}

	if err != nil {
		return err
	}

	row.Reason = cmp.Or(row.Reason, controlplanev1.NodesUnknownReason)
	node.Status = row.Status()
	node.Status.Position = position

	return updateStatus(ctx, c, node)
}

// updateStatus also works with a fake client, for which an object has no status subresource unless the test asks for one.
func updateStatus(ctx context.Context, c client.Client, object client.Object) error {
	if err := c.Status().Update(ctx, object); !apierrors.IsNotFound(err) {
		return err
	}

	return c.Update(ctx, object)
}

// Read returns the plan of the Cluster that named has the namespace and the name of.
func Read(ctx context.Context, reader client.Reader, named *clusterv1.Cluster) (schedule.Plan, error) {
	cluster := &clusterv1.Cluster{}
	if err := reader.Get(ctx, client.ObjectKeyFromObject(named), cluster); err != nil {
		return schedule.Plan{}, client.IgnoreNotFound(err)
	}

	return disruption.ReadPlan(ctx, reader, cluster)
}

// ReadSummary is Read for only the summary.
func ReadSummary(ctx context.Context, reader client.Reader, named *clusterv1.Cluster) (schedule.Summary, error) {
	cluster := &clusterv1.Cluster{}
	if err := reader.Get(ctx, client.ObjectKeyFromObject(named), cluster); err != nil {
		return schedule.Summary{}, client.IgnoreNotFound(err)
	}

	return disruption.ReadSummary(ctx, reader, cluster)
}
