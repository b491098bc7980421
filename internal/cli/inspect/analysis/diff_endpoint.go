// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
)

// EndpointPath is that of a finding about the endpoint.
const EndpointPath = "spec.controlPlaneEndpoint"

// showMoves reports each edited endpoint as a move. The machines are compared with the earlier one, because that is
// what they keep until Ichor has tested the new one.
func (c *fileComparison) showMoves() {
	for _, cluster := range c.after.set.Clusters {
		earlier := manifest.Find(c.before.set.Clusters, cluster.Namespace, cluster.Name)
		if earlier == nil || !earlier.Spec.ControlPlaneEndpoint.IsValid() || earlier.Spec.ControlPlaneEndpoint == cluster.Spec.ControlPlaneEndpoint {
			continue
		}

		record := apiendpoint.Of(earlier)
		if record.InUse == "" {
			record.InUse = apiendpoint.URL(earlier.Spec.ControlPlaneEndpoint)

			if config := c.before.set.ClusterConfigOf(earlier); config != nil && config.Spec.Identity.Endpoint != "" {
				record.InUse = config.Spec.Identity.Endpoint
			}
		}

		record.Store(cluster)
		c.after.noteMove(cluster)
	}
}

// noteMove lists the phases if a Cluster's endpoint has yet to move.
func (fs *Findings) noteMove(cluster *clusterv1.Cluster) {
	wanted := cluster.Spec.ControlPlaneEndpoint

	if record := apiendpoint.Of(cluster); wanted.IsValid() && record.Differs(wanted) {
		fs.warn(manifest.RefTo(machineconfig.KindCluster, cluster), EndpointPath, "", "%s", rotation.Phases(record.InUse, apiendpoint.URL(wanted)))
	}
}
