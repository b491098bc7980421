// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestDelayedRebuildsAreUndoneExactly(t *testing.T) {
	g := NewWithT(t)

	named := func(kind, name string, fields map[string]any) *unstructured.Unstructured {
		object := &unstructured.Unstructured{Object: fields}
		object.SetGroupVersionKind(groupVersion.WithKind(kind))
		object.SetNamespace("longhorn")
		object.SetName(name)

		return object
	}
	volume := func(name string, minutes int64) *unstructured.Unstructured {
		return named("Volume", name, map[string]any{"spec": map[string]any{"staleReplicaTimeout": minutes}})
	}
	replica := func(volume, node string) client.Object {
		object := named("Replica", volume+"-"+node, map[string]any{})
		object.SetLabels(map[string]string{"longhornvolume": volume, "longhornnode": node})

		return object
	}

	watched := []*unstructured.Unstructured{
		named("Setting", replenishmentWait, map[string]any{"value": "600"}), volume("both", 30), volume("never-stale", 0), volume("elsewhere", 30),
	}
	scheme := runtime.NewScheme()
	for _, kind := range []string{"Volume", "Replica"} {
		scheme.AddKnownTypeWithName(groupVersion.WithKind(kind+"List"), &unstructured.UnstructuredList{})
	}

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(watched[0], watched[1], watched[2], watched[3],
		replica("both", "a"), replica("both", "b"), replica("never-stale", "a"), replica("elsewhere", "c")).Build()

	delay := func(node string, wait time.Duration) (waits []int64) {
		g.Expect(DelayRebuilds(t.Context(), c, "longhorn", node, wait)).To(Succeed())

		for _, object := range watched {
			g.Expect(c.Get(t.Context(), client.ObjectKeyFromObject(object), object)).To(Succeed())
			waits = append(waits, waitOf(object))
		}

		return waits
	}

	g.Expect(delay("a", 2*time.Hour)).To(Equal([]int64{7200, 120, 0, 30}))
	g.Expect(delay("b", time.Hour)).To(Equal([]int64{7200, 120, 0, 30}))
	g.Expect(delay("a", 0)).To(Equal([]int64{3600, 60, 0, 30}))

	watched[0].Object["value"] = "900" // as the user does
	g.Expect(c.Update(t.Context(), watched[0])).To(Succeed())
	g.Expect(c.Delete(t.Context(), replica("both", "b"))).To(Succeed())

	g.Expect(delay("b", 0)).To(Equal([]int64{900, 30, 0, 30}))
	g.Expect(watched).To(HaveEach(WithTransform((*unstructured.Unstructured).GetAnnotations, BeEmpty())))
}
