// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"slices"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/stage"
)

// Export returns the namespace's objects of the kinds, in that order.
func (s *Scenario) Export(kinds ...schema.GroupVersionKind) (objects []unstructured.Unstructured) {
	s.t.Helper()

	for _, kind := range kinds {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		s.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

		objects = append(objects, list.Items...)
	}

	return objects
}

// Import creates exported objects with new UIDs and no status or deletion, and then unpauses the Cluster. Owners must
// come before their dependents.
func (s *Scenario) Import(to *stage.Stage, objects []unstructured.Unstructured) {
	s.t.Helper()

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
		object.SetDeletionTimestamp(nil)
		object.SetDeletionGracePeriodSeconds(nil)
		delete(object.Object, "status")

		if object.GetKind() == "Cluster" {
			s.Expect(unstructured.SetNestedField(object.Object, true, "spec", "paused")).To(Succeed())
		}

		s.Expect(to.Client.Create(s.Ctx, object)).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
		uids[saved.GetUID()] = object.GetUID()
	}

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: Cluster}}
	resume := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"paused":null}}`))
	s.Expect(to.Client.Patch(s.Ctx, cluster, resume)).To(Succeed())
}
