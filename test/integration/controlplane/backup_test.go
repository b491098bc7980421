// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// backup holds a cluster's objects, owners before dependents.
type backup []unstructured.Unstructured

func (s *scenario) backUp() (objects backup) {
	s.t.Helper()

	for _, kind := range []schema.GroupVersionKind{
		clusterv1.GroupVersion.WithKind("Cluster"), infrav1.GroupVersion.WithKind("SimCluster"), infrav1.GroupVersion.WithKind("SimMachineTemplate"),
		bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"), controlplanev1.GroupVersion.WithKind("TalosControlPlane"),
		clusterv1.GroupVersion.WithKind("Machine"), bootstrapv1.GroupVersion.WithKind("TalosConfig"), infrav1.GroupVersion.WithKind("SimMachine"),
		corev1.SchemeGroupVersion.WithKind("Secret"),
	} {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		s.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

		objects = append(objects, list.Items...)
	}

	return objects
}

// withoutRecords drops the records that etcd was bootstrapped.
func (b backup) withoutRecords() backup {
	for i := range b {
		unstructured.RemoveNestedField(b[i].Object, "metadata", "annotations", controlplanev1.BootstrapAnnotation)
	}

	return b
}

// without drops all objects of the kinds.
func (b backup) without(kinds ...string) backup {
	return slices.DeleteFunc(b, func(object unstructured.Unstructured) bool { return slices.Contains(kinds, object.GetKind()) })
}

// providerIDs returns the provider ID of each SimMachine. It is empty until the machine has booted.
func (b backup) providerIDs() (ids []string) {
	for _, object := range b {
		if object.GetKind() == "SimMachine" {
			id, _, _ := unstructured.NestedString(object.Object, "spec", "providerID")
			ids = append(ids, id)
		}
	}

	return ids
}

// restore pauses the Cluster, and creates the objects in another management cluster, with new UIDs and no status.
func (s *scenario) restore(to *stage.Stage, objects backup) {
	s.t.Helper()

	cluster := &clusterv1.Cluster{}
	s.Patch(cluster, play.Cluster, func() { cluster.Spec.Paused = new(true) })
	s.Expect(to.Client.Create(s.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.Namespace}})).To(Succeed())

	uids := map[types.UID]types.UID{}

	for _, saved := range objects {
		owners := saved.GetOwnerReferences()
		for i := range owners {
			owners[i].UID = uids[owners[i].UID]
		}

		object := saved.DeepCopy()
		object.SetOwnerReferences(slices.DeleteFunc(owners, func(owner metav1.OwnerReference) bool { return owner.UID == "" }))
		object.SetUID("")
		object.SetResourceVersion("")
		object.SetManagedFields(nil)
		delete(object.Object, "status")

		if object.GetKind() == "Cluster" {
			s.Expect(unstructured.SetNestedField(object.Object, true, "spec", "paused")).To(Succeed())
		}

		s.Expect(to.Client.Create(s.Ctx, object)).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
		uids[saved.GetUID()] = object.GetUID()
	}

	resume := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"paused":null}}`))
	s.Expect(to.Client.Patch(s.Ctx, cluster, resume)).To(Succeed())
}
