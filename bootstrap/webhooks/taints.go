// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"context"
	"slices"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/validation"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// workerTaints rejects node taints that the workers of a targeted cluster cannot set. It skips paused clusters, because
// clusterctl move recreates their stored patches.
func (a crossObjectChecks) workerTaints(ctx context.Context, patch *bootstrapv1.TalosConfigPatch) []validation.Fault {
	if !slices.ContainsFunc(patch.Spec.Documents, func(document machineconfigv1alpha1.Document) bool {
		return document.Config != nil && document.Config.Machine != nil && len(document.Config.Machine.NodeTaints) > 0
	}) {
		return nil
	}

	clusters := &clusterv1.ClusterList{}
	configs := &bootstrapv1.TalosClusterConfigList{}
	if namespace := client.InNamespace(patch.Namespace); a.reader.List(ctx, clusters, namespace) != nil || a.reader.List(ctx, configs, namespace) != nil {
		return nil // The patch is admitted unchecked if the cache cannot be read.
	}

	for i := range clusters.Items {
		cluster := &clusters.Items[i]
		if ptr.Deref(cluster.Spec.Paused, false) || !targeting.Matches(patch.Spec.ClusterTargeting, cluster.Namespace, cluster) {
			continue
		}

		// Workers can set taints from Talos 1.14 on. That release also brought etcd 3.7, so one check detects both.
		config, _ := machineconfig.SelectClusterConfig(cluster, configs.Items)
		if config == nil || fieldSelectingEtcd37(config) != "" {
			continue
		}

		if talos, err := version.ParseTalos(config.Spec.Talos.Version); err == nil {
			return validation.TalosConfigPatchForTalos(patch, talos)
		}
	}

	return nil
}
