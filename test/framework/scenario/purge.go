// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"context"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// purge removes the cluster without asking its controllers. In virtual time, whatever keeps running costs every later
// scenario CPU time.
func (s *Scenario) purge() {
	for _, kind := range []schema.GroupVersionKind{
		clusterv1.GroupVersion.WithKind("Cluster"), controlplanev1.GroupVersion.WithKind("TalosControlPlane"),
		clusterv1.GroupVersion.WithKind("MachineDeployment"), clusterv1.GroupVersion.WithKind("MachineSet"), clusterv1.GroupVersion.WithKind("Machine"),
		infrav1.GroupVersion.WithKind("SimMachine"), infrav1.GroupVersion.WithKind("SimCluster"),
	} {
		s.ForceDelete(kind)
	}

	s.Expect(s.Farm.CloseCluster(s.Key(Cluster))).To(Succeed())
}

// ForceDelete deletes the namespace's objects of a kind, and removes their finalizers. It also works after the test has ended.
func (s *Scenario) ForceDelete(kind schema.GroupVersionKind) {
	ctx := context.WithoutCancel(s.Ctx)
	withoutFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))

	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind)
	s.Expect(s.Client.List(ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

	for _, object := range list.Items {
		s.Expect(client.IgnoreNotFound(s.Client.Delete(ctx, &object))).To(Succeed())
		s.Expect(client.IgnoreNotFound(s.Client.Patch(ctx, &object, withoutFinalizers))).To(Succeed())
	}
}
