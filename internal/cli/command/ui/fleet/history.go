// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// History returns what the history command reports for a Cluster, oldest first. It must not be modified.
func (o *Objects) History(cluster *clusterv1.Cluster) []controlplanev1.HistoryEntry {
	if known, ok := o.timelines.Load(cluster); ok {
		return known.([]controlplanev1.HistoryEntry)
	}

	pages := slices.DeleteFunc(manifest.In(o.histories, cluster.Namespace), func(page controlplanev1.TalosHistory) bool {
		return page.Labels[clusterv1.ClusterNameLabel] != cluster.Name
	})

	entries := history.Timeline(pages, o.MachinesOf(cluster)...)
	o.timelines.Store(cluster, entries)

	return entries
}
