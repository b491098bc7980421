// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// ClusterInfrastructure returns the reference to the TalosHostCluster that a Cluster must have, and false if the
// provider must leave the Cluster alone. onHosts is true if the Cluster has a TalosHostMachine.
func ClusterInfrastructure(cluster *clusterv1.Cluster, onHosts bool) (clusterv1.ContractVersionedObjectReference, bool) {
	ref := clusterv1.ContractVersionedObjectReference{
		APIGroup: infrastructurev1.GroupVersion.Group, Kind: infrastructurev1.TalosHostClusterKind, Name: cluster.Name,
	}
	paused := Paused(cluster) || ptr.Deref(cluster.Spec.Paused, false)

	switch current := cluster.Spec.InfrastructureRef; {
	case paused || !cluster.DeletionTimestamp.IsZero():
		// A move and a deletion remove the TalosHostCluster before the Cluster.
		return ref, false
	case current.IsDefined():
		return current, current.GroupKind() == ref.GroupKind()
	default:
		return ref, onHosts && !cluster.Spec.Topology.IsDefined()
	}
}
