// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Ichor creates a TalosHostCluster for a Cluster whose Machines run on TalosHosts (onHosts), or that already refers to
// one. It creates none for a Cluster that has another provider or a ClusterClass, is paused, or is being deleted.
func TestOnlyAnActiveClusterOnHostsWithoutOtherInfrastructureGetsATalosHostCluster(t *testing.T) {
	type spec = clusterv1.ClusterSpec

	ref := func(kind, name string) clusterv1.ContractVersionedObjectReference {
		return clusterv1.ContractVersionedObjectReference{APIGroup: "infrastructure.ichor.maesh.dev", Kind: kind, Name: name}
	}
	named := ref("TalosHostCluster", "named")

	for name, test := range map[string]struct {
		meta    metav1.ObjectMeta
		spec    spec
		onHosts bool
		want    string // the name of the TalosHostCluster, or empty if the Cluster gets none
	}{
		"on hosts":                  {onHosts: true, want: "c"},
		"not on hosts":              {},
		"restored without Machines": {spec: spec{InfrastructureRef: named}, want: "named"},
		"another infrastructure":    {spec: spec{InfrastructureRef: ref("SimCluster", "c")}, onHosts: true},
		"from a ClusterClass":       {spec: spec{Topology: clusterv1.Topology{Version: "v1.36.1"}}, onHosts: true},
		"paused for a move":         {spec: spec{InfrastructureRef: named, Paused: new(true)}, onHosts: true},
		"paused by annotation":      {meta: metav1.ObjectMeta{Annotations: map[string]string{clusterv1.PausedAnnotation: ""}}, onHosts: true},
		"being deleted":             {meta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Unix(1, 0))}, spec: spec{InfrastructureRef: named}},
	} {
		t.Run(name, func(t *testing.T) {
			test.meta.Name = "c"
			got, wanted := hosts.ClusterInfrastructure(&clusterv1.Cluster{ObjectMeta: test.meta, Spec: test.spec}, test.onHosts)
			check.Equal(t, test.want != "", wanted)

			if wanted {
				check.Equal(t, ref("TalosHostCluster", test.want), got)
			}
		})
	}
}
