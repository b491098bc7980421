// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
)

// awsUserDataLimit is the maximum size of EC2 user data in bytes.
const awsUserDataLimit = 16 << 10

// infrastructureWarnings reports where a config of the given size does not match the Cluster or its infrastructure.
func infrastructureWarnings(cluster *clusterv1.Cluster, merged *merge.Config, machine Machine, size int) []string {
	var warnings []string

	wanted, actual := int(cluster.Spec.ClusterNetwork.APIServerPort), rules.APIServerPort(merged.Documents())
	if machine.ControlPlane && wanted != 0 && wanted != actual {
		warnings = append(warnings, fmt.Sprintf("Cluster %s: spec.clusterNetwork.apiServerPort: %d is not applied, and the API server listens on %d; "+
			"patch apiPort of KubeAPIServerConfig, or cluster.controlPlane.localAPIServerPort before contract v1.14", cluster.Name, wanted, actual))
	}

	if cluster.Spec.InfrastructureRef.Kind == "AWSCluster" && size > awsUserDataLimit {
		warnings = append(warnings, fmt.Sprintf("%s %s: the machine config has %d bytes, but AWS limits user data to %d; "+
			"reference large inline manifests by URL instead", machine.Kind, machine.Name, size, awsUserDataLimit))
	}

	return warnings
}
