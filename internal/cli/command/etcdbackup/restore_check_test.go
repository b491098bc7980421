// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// A restore replaces the control-plane Machines, so it is rejected if the Cluster's TalosClusterConfig no longer
// exists: no new Machine could get a config.
func TestRestoreIsRejectedWhileNoMachineCanBeCreated(t *testing.T) {
	g := NewWithT(t)
	scheme := runtime.NewScheme()
	g.Expect(bootstrapv1.AddToScheme(scheme)).To(Succeed())

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "lab"}}
	cluster.Annotations = map[string]string{bootstrapv1.ClusterConfigAnnotation: "pruned"}

	r := &restoration{etcd: &Etcd{Client: fake.NewClientBuilder().WithScheme(scheme).Build(), Cluster: cluster, ControlPlane: &controlplanev1.TalosControlPlane{}}}
	g.Expect(r.checkRestorable(t.Context(), nil)).To(MatchError(ContainSubstring("TalosClusterConfig pruned is gone")))
}
