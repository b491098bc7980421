// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/webhook"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// crossObjectChecks implements the checks that read other objects from the manager's cache.
type crossObjectChecks struct{ reader client.Reader }

// clusterConfig warns about patches that break when their clusters move to a Talos version with etcd 3.7.
func (a crossObjectChecks) clusterConfig(ctx context.Context, before, after *bootstrapv1.TalosClusterConfig) []string {
	field := fieldSelectingEtcd37(after)
	if field == "" || (before != nil && fieldSelectingEtcd37(before) == field) {
		return nil
	}

	clusters := &clusterv1.ClusterList{}
	if err := a.reader.List(ctx, clusters, client.InNamespace(after.Namespace)); err != nil {
		return nil // A warning is not worth failing the request.
	}

	return webhook.GoneEtcdFlags(ctx, a.reader, after.Namespace, field, func(patch *bootstrapv1.TalosConfigPatch) bool {
		return slices.ContainsFunc(clusters.Items, func(cluster clusterv1.Cluster) bool {
			return targeting.Matches(after.Spec.ClusterTargeting, cluster.Namespace, &cluster) && targeting.Matches(patch.Spec.ClusterTargeting, cluster.Namespace, &cluster)
		})
	})
}

// fieldSelectingEtcd37 returns the field that selects a Talos version or contract with etcd 3.7, or "" if none does.
func fieldSelectingEtcd37(config *bootstrapv1.TalosClusterConfig) string {
	talos := &config.Spec.Talos

	switch {
	case webhook.NeedsLaterEtcd(talos.Version):
		return "spec.talos.version"
	case webhook.NeedsLaterEtcd(talos.ConfigContract):
		return "spec.talos.configContract"
	}

	for i := range talos.Pools {
		if webhook.NeedsLaterEtcd(talos.Pools[i].Version) {
			return "spec.talos.pools[" + talos.Pools[i].Name + "].version"
		}
	}

	return ""
}
