// SPDX-License-Identifier: Apache-2.0

package pause

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/cluster-api/util/paused"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

func newConfig(t *testing.T) (client.WithWatch, *bootstrapv1.TalosConfig) {
	t.Helper()

	g := NewWithT(t)

	scheme := runtime.NewScheme()
	g.Expect(bootstrapv1.AddToScheme(scheme)).To(Succeed())

	config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w-1", Generation: 2}}
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(config).WithStatusSubresource(config).Build()
	g.Expect(api.Get(t.Context(), client.ObjectKeyFromObject(config), config)).To(Succeed())

	return api, config
}

// Ensure replaces Cluster API's EnsurePausedCondition, so both run side by side while the Cluster and the object are
// paused and unpaused. They must write the same condition at the same steps. Ensure returns the resource version that
// it wrote, and stops the reconcile if the object is paused or was written.
func TestEnsureWritesTheConditionAsClusterAPIDoes(t *testing.T) {
	g := NewWithT(t)

	api, config := newConfig(t)
	referenceAPI, reference := newConfig(t)
	annotated := map[string]string{clusterv1.PausedAnnotation: ""}

	for _, step := range []struct {
		clusterPaused bool
		annotations   map[string]string
	}{
		{clusterPaused: false},
		{clusterPaused: false},
		{clusterPaused: true},
		{clusterPaused: true},
		{clusterPaused: true, annotations: annotated},
		{clusterPaused: false, annotations: annotated},
		{clusterPaused: false},
	} {
		cluster := &clusterv1.Cluster{Spec: clusterv1.ClusterSpec{Paused: &step.clusterPaused}}
		config.Annotations, reference.Annotations = step.annotations, step.annotations

		isPaused, written, err := paused.EnsurePausedCondition(t.Context(), referenceAPI, cluster, reference)
		g.Expect(err).NotTo(HaveOccurred())

		stop, version, err := Ensure(t.Context(), api, cluster, config, func() {})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect([]bool{stop, version != ""}).To(Equal([]bool{isPaused || written, written}), "%v", step)

		g.Expect(api.Get(t.Context(), client.ObjectKeyFromObject(config), config)).To(Succeed())
		g.Expect(config.Status.Conditions).To(conditions.MatchConditions(reference.Status.Conditions, conditions.IgnoreLastTransitionTime(true)))
	}
}

// Ensure gets a stale copy of an object whose stored status has since gained a condition. Its write must conflict
// instead of dropping that condition. It then stops the reconcile without an error, and returns no resource version.
func TestEnsureDoesNotOverwriteANewerStatus(t *testing.T) {
	g := NewWithT(t)

	api, config := newConfig(t)
	stale := config.DeepCopy()

	conditions.Set(config, metav1.Condition{Type: "Ready", Status: metav1.ConditionTrue, Reason: "Ready"})
	g.Expect(api.Status().Update(t.Context(), config)).To(Succeed())

	stop, version, err := Ensure(t.Context(), api, nil, stale, func() {})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(stop).To(BeTrue())
	g.Expect(version).To(BeEmpty())
	g.Expect(api.Get(t.Context(), client.ObjectKeyFromObject(config), config)).To(Succeed())
	g.Expect(config.Status.Conditions).To(HaveExactElements(HaveField("Type", "Ready")))
}

func TestEnsureReturnsForbiddenIfRBACDeniesTheStatusPatch(t *testing.T) {
	g := NewWithT(t)

	api, config := newConfig(t)
	refusing := interceptor.NewClient(api, interceptor.Funcs{
		SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "talosconfigs/status"}, "w-1", errors.New("no right"))
		},
	})

	_, _, err := Ensure(t.Context(), refusing, nil, config, func() {})
	g.Expect(apierrors.IsForbidden(err)).To(BeTrue(), "%v", err)
}
