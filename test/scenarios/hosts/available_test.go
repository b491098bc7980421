// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Earlier releases created no TalosHostCluster, which the test simulates by dropping those requests. Once they pass,
// the Cluster must become available without any change to a node, and stay so when its manifests are applied again.
func TestClusterOfAnEarlierReleaseBecomesAvailableWithoutAChangeToANode(t *testing.T) {
	l := newLab(t, infrav1.FidelityInMemory)
	earlier := l.Intercept(installation.Infrastructure, func(request scenario.Request) scenario.Fate {
		if request.Resource == "taloshostclusters" {
			return scenario.Drop
		}

		return scenario.Pass
	})

	folder := l.Init("--endpoint", l.endpoint, "--control-plane", l.boot("cp", 1), "--worker", l.boot("worker", 1))
	l.Apply(folder)
	l.UpToDate(2)
	l.AwaitCondition(&clusterv1.Cluster{}, cluster, clusterv1.ClusterInfrastructureReadyCondition, metav1.ConditionUnknown)

	before := l.changes()

	earlier.Release()
	l.Available()
	l.Apply(folder)
	l.UpToDate(2)
	l.Steady()
	l.Available()
	l.Expect(l.changes()).To(Equal(before))
}
