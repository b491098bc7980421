// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// userDataLimits has the maximum size of bootstrap data, by the kind of the infrastructure cluster.
var userDataLimits = map[string]struct {
	cloud string
	bytes int
}{
	"AWSCluster":       {"AWS", 16 << 10},
	"HetznerCluster":   {"Hetzner Cloud", 32 << 10},
	"OpenStackCluster": {"OpenStack", 65535 / 4 * 3}, // Nova limits the base64 encoding.
}

// infrastructureWarnings reports where a config of the given size does not match the Cluster or its infrastructure.
func infrastructureWarnings(cluster *clusterv1.Cluster, merged *merge.Config, machine Machine, size int) []string {
	var warnings []string

	wanted := int(cluster.Spec.ClusterNetwork.APIServerPort)
	actual := rules.APIServerPort(merged.Documents())
	if machine.ControlPlane && wanted != 0 && wanted != actual {
		warnings = append(warnings, fmt.Sprintf("Cluster %s: spec.clusterNetwork.apiServerPort: %d is not applied, and the API server listens on %d; "+
			"patch apiPort of KubeAPIServerConfig, or cluster.controlPlane.localAPIServerPort before contract v1.14", cluster.Name, wanted, actual))
	}

	if limit, limited := userDataLimits[cluster.Spec.InfrastructureRef.Kind]; limited && size > limit.bytes {
		warnings = append(warnings, fmt.Sprintf("%s %s: the machine config has %d bytes, but %s limits user data to %d; "+
			"reference large inline manifests by URL instead", machine.Kind, machine.Name, size, limit.cloud, limit.bytes))
	}

	return warnings
}
