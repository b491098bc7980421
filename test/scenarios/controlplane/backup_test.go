// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/holder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// backup holds a cluster's objects, owners before dependents.
type backup []unstructured.Unstructured

func (s *scenario) backUp() backup {
	s.t.Helper()

	return s.Export(
		clusterv1.GroupVersion.WithKind("Cluster"), infrav1.GroupVersion.WithKind("SimCluster"), infrav1.GroupVersion.WithKind("SimMachineTemplate"),
		bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"), controlplanev1.GroupVersion.WithKind("TalosControlPlane"),
		clusterv1.GroupVersion.WithKind("Machine"), bootstrapv1.GroupVersion.WithKind("TalosConfig"), infrav1.GroupVersion.WithKind("SimMachine"),
		corev1.SchemeGroupVersion.WithKind("Secret"),
	)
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
// The copy takes over, because it would otherwise wait for a Kubernetes API that may be down.
func (s *scenario) restore(to *stage.Stage, objects backup) {
	s.t.Helper()

	cluster := &clusterv1.Cluster{}
	s.Patch(cluster, play.Cluster, func() { cluster.Spec.Paused = new(true) })
	s.Expect(to.Client.Create(s.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.Namespace}})).To(Succeed())

	for _, object := range objects {
		if object.GetKind() == clusterv1.ClusterKind {
			consents.Add(&object, consents.Entry{Kind: consents.TakeOver, ID: holder.TakeOver("term-1").ID()}, time.Now())
		}
	}

	s.Import(to, objects)
}
