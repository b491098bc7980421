// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/webhook"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// The webhook reads patches live, and only when the config contract implies etcd 3.7.
//
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosconfigpatches,verbs=list

type crossObjectChecks struct{ cached, live client.Reader }

// controlPlane warns about patches that break when the control plane moves to a contract with etcd 3.7.
func (a crossObjectChecks) controlPlane(ctx context.Context, before, after *controlplanev1.TalosControlPlane) []string {
	now := &after.Spec.TalosConfigSpec
	if !webhook.NeedsLaterEtcd(now.ConfigContract) {
		return nil
	}

	if before != nil && before.Spec.TalosConfigSpec.ConfigContract == now.ConfigContract &&
		slices.Equal(before.Spec.TalosConfigSpec.PatchRefs, now.PatchRefs) {
		return nil
	}

	clusters := &clusterv1.ClusterList{}
	if err := a.cached.List(ctx, clusters, client.InNamespace(after.Namespace)); err != nil {
		return nil // A warning is not worth failing the request.
	}

	served := slices.DeleteFunc(clusters.Items, func(cluster clusterv1.Cluster) bool {
		ref := cluster.Spec.ControlPlaneRef

		return ref.APIGroup != controlplanev1.GroupVersion.Group || ref.Name != after.Name
	})

	return webhook.GoneEtcdFlags(ctx, a.live, after.Namespace, "spec.talosConfigSpec.configContract", func(patch *bootstrapv1.TalosConfigPatch) bool {
		referred := slices.ContainsFunc(now.PatchRefs, func(ref bootstrapv1.PatchReference) bool { return ref.Name == patch.Name })

		return referred || slices.ContainsFunc(served, func(cluster clusterv1.Cluster) bool {
			return targeting.Matches(patch.Spec.ClusterTargeting, patch.Namespace, &cluster)
		})
	})
}
