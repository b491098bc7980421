// SPDX-License-Identifier: Apache-2.0

package scenario_test

import (
	"testing"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
)

// The five nodes run a model of etcd and no Kubernetes. make bench measures the duration of this test.
func TestClusterWithoutKubernetesIsBootstrappedAndDeleted(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	var machines []clusterv1.Machine

	s.Step("create the cluster", func() {
		s.Create(
			builder.Cluster(scenario.Cluster).Light(),
			builder.ControlPlaneMachine(scenario.Cluster, "cp1"),
			builder.ControlPlaneMachine(scenario.Cluster, "cp2"),
			builder.ControlPlaneMachine(scenario.Cluster, "cp3"),
			builder.Workers(scenario.Cluster, "workers", 2),
		)

		machines = s.Machines(5)
		s.ExactConfigs(machines)
	})
	s.Step("bootstrap etcd", func() {
		s.Bootstrap(machines)
		s.Voters(machines, 3)
	})
	s.Steady()
	s.Step("delete the cluster", s.DeleteCluster)
}
