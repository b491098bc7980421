// SPDX-License-Identifier: Apache-2.0

package rolledout

import (
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// A Cluster with a ClusterClass gets the RolledOut condition of its live control plane, never of a stale cached one. It
// gets no condition (an empty reason) if it is paused, has no class, or has an edit that the topology controller has
// not seen.
func TestClusterWithAClassReportsOnlyACurrentRollout(t *testing.T) {
	type (
		cluster = clusterv1.Cluster
		plane   = controlplanev1.TalosControlPlane
	)

	// The cache always has a TalosControlPlane that is rolled out. The change is to the live one.
	for name, test := range map[string]struct {
		change func(*cluster, *plane)
		reason string
	}{
		"at rest": {func(*cluster, *plane) {}, controlplanev1.RolledOutReason},
		"a failure": {func(_ *cluster, tcp *plane) {
			conditions.Set(tcp, controlplane.RolledOut(controlplanev1.OperationFailedReason, "why"))
		}, controlplanev1.RolloutStoppedReason},
		"the topology has edited the control plane": {func(_ *cluster, tcp *plane) { tcp.Generation++ }, controlplanev1.RolloutPendingReason},
		"a paused control plane":                    {func(_ *cluster, tcp *plane) { tcp.Status.Plan.Reason = controlplanev1.PlanPausedReason }, controlplanev1.PlanPausedReason},

		"the topology has not seen an edit": {func(c *cluster, _ *plane) { c.Generation++ }, ""},
		"a paused Cluster":                  {func(c *cluster, _ *plane) { c.Spec.Paused = new(true) }, ""},
		"no class":                          {func(c *cluster, _ *plane) { c.Spec.Topology = clusterv1.Topology{} }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			ctx := t.Context()
			scheme := runtime.NewScheme()
			g.Expect(errors.Join(clusterv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme))).To(Succeed())

			named := metav1.ObjectMeta{Namespace: "team", Name: "c", Generation: 1}
			c := &cluster{ObjectMeta: named}
			cached := &plane{ObjectMeta: named}
			c.Spec.ControlPlaneRef.APIGroup = controlplanev1.GroupVersion.Group
			c.Spec.ControlPlaneRef.Name = cached.Name
			c.Spec.Topology.Version = "v1.36.1"
			conditions.Set(c, metav1.Condition{Type: clusterv1.ClusterTopologyReconciledCondition, Status: metav1.ConditionTrue, Reason: "Done"})
			conditions.Set(cached, controlplane.RolledOut(controlplanev1.PlanUpToDateReason, ""))

			live := cached.DeepCopy()
			test.change(c, live)

			r := &ClusterReconciler{
				Client:    fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(c).WithObjects(c, cached).Build(),
				APIReader: fake.NewClientBuilder().WithScheme(scheme).WithObjects(live).Build(),
			}

			_, err := r.Reconcile(ctx, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(c)})
			g.Expect(errors.Join(err, r.Client.Get(ctx, client.ObjectKeyFromObject(c), c))).To(Succeed(), name)
			g.Expect(conditions.GetReason(c, controlplanev1.RolledOutCondition)).To(Equal(test.reason), name)
		})
	}
}
