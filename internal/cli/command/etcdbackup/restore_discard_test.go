// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"io"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// A restore deletes the old control-plane Machines, whose API server may be down, so Cluster API must not wait for a
// drain or for volumes. The interceptor captures the Machine at the time of the delete call and keeps it, so
// deleteMachines reports that it is not done.
func TestMachineIsExcludedFromTheDrainBeforeItIsDeleted(t *testing.T) {
	g := NewWithT(t)
	scheme := runtime.NewScheme()
	g.Expect(clusterv1.AddToScheme(scheme)).To(Succeed())
	g.Expect(controlplanev1.AddToScheme(scheme)).To(Succeed())

	meta := metav1.ObjectMeta{Namespace: "ns", Name: "lab"}
	machine := &clusterv1.Machine{ObjectMeta: meta}
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: meta}
	machine.Labels = map[string]string{clusterv1.ClusterNameLabel: "lab", clusterv1.MachineControlPlaneLabel: ""}
	tcp.Annotations = map[string]string{controlplanev1.EtcdRestoreAnnotation: controlplane.RestoreHold("sum")}

	deleted := &clusterv1.Machine{}
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(machine, tcp).WithInterceptorFuncs(interceptor.Funcs{
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, _ ...client.DeleteOption) error {
			return c.Get(ctx, client.ObjectKeyFromObject(object), deleted)
		},
	}).Build()

	r := &restoration{etcd: &Etcd{Client: c, Cluster: &clusterv1.Cluster{ObjectMeta: meta}, ControlPlane: tcp, Out: io.Discard}, checksum: "sum"}
	g.Expect(r.deleteMachines(t.Context())).To(BeFalse())
	g.Expect(deleted.Annotations).To(And(HaveKey(clusterv1.ExcludeNodeDrainingAnnotation), HaveKey(clusterv1.ExcludeWaitForNodeVolumeDetachAnnotation)))
}
