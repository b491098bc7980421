// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

func TestSideroMetalClustersAreRejectedByName(t *testing.T) {
	t.Parallel()

	g, cluster := NewWithT(t), &clusterv1.Cluster{}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: oldControlPlaneGroup, Kind: "TalosControlPlane"}

	cluster.Spec.InfrastructureRef.Kind = "Metal3Cluster"
	g.Expect(checkCluster(cluster)).To(Succeed())

	// Without a client, the rejection must come before any request.
	cluster.Spec.InfrastructureRef.Kind = "MetalCluster"
	g.Expect(Prepare(t.Context(), nil, cluster, Options{})).Error().To(And(BeAssignableToTypeOf(&UnfitError{}), MatchError(ContainSubstring("Sidero Metal"))))
}
