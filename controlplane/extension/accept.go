// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// accepts reports whether node operations would bring the affected Machines to a desired state. Cluster API waits for an accepted update
// without limit, and replaces the Machines otherwise.
func (e *Extension) accepts(ctx context.Context, desired *clusterv1.Machine, affected func(*clusterv1.Machine) bool) (bool, error) {
	if desired.Spec.Bootstrap.ConfigRef.APIGroup != bootstrapv1.GroupVersion.Group {
		return false, nil
	}

	cluster, tcp := &clusterv1.Cluster{}, &controlplanev1.TalosControlPlane{}

	err := e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Namespace, Name: desired.Spec.ClusterName}, cluster)
	if err != nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
		return false, err
	}

	err = e.Client.Get(ctx, client.ObjectKey{Namespace: desired.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}, tcp)
	if err != nil || !nodeops.AppliesConfigs(tcp, desired) {
		return false, err
	}

	machines := &clusterv1.MachineList{}
	if err := e.Client.List(ctx, machines, client.InNamespace(cluster.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}

	plan, err := disruption.ReadPlan(ctx, e.Client, cluster)
	if err != nil {
		return false, err
	}

	// A Talos version that is too old is no reason to decline: it may be about to be raised, and a replacement would have it too.
	unchangeable := map[string]bool{}
	for _, row := range plan.Nodes {
		unchangeable[row.Machine] = row.Reason == controlplanev1.ConfigNotApplicableReason
	}

	return !slices.ContainsFunc(machines.Items, func(m clusterv1.Machine) bool {
		return affected(&m) && (!nodeops.AppliesConfigs(tcp, &m) || unchangeable[m.Name])
	}), nil
}
