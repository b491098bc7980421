// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
)

func newWorker(annotations map[string]string) *clusterv1.Machine {
	m := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Namespace: "team", Name: "w", UID: "w", Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}, Annotations: annotations,
	}}
	m.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: "TalosConfig"}

	return m
}

func specOf(t *testing.T, target *remedy.Cluster) controlplanev1.TalosNodeSpec {
	t.Helper()

	node := &controlplanev1.TalosNode{}
	NewWithT(t).Expect(target.Client.Get(t.Context(), client.ObjectKey{Namespace: "team", Name: "w"}, node)).To(Succeed())

	return node.Spec
}

// stamp does the work of the webhook after each patch of a TalosNode.
func stamp(ctx context.Context, c client.WithWatch, object client.Object, patch client.Patch, _ ...client.PatchOption) error {
	node := object.(*controlplanev1.TalosNode)
	before := node.Spec

	if err := c.Patch(ctx, node, patch); err != nil {
		return err
	}

	node.Spec.RequestedBy = delivery.Requesters(&before, &node.Spec, "user")

	return c.Update(ctx, node)
}

// Between two runs of up, only the webhooks run. The state is that of an earlier release, without TalosNodes.
func TestRequestsWorkWhileNoManagerDeliversThem(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	target := newTarget(newWorker(map[string]string{controlplanev1.RebootAnnotation: "stored", controlplanev1.OperationFailedAnnotation: `{"kind":"Reboot"}`}))
	target.Client = interceptor.NewClient(target.Client.(client.WithWatch), interceptor.Funcs{Patch: stamp})

	for range 2 {
		g.Expect(target.CancelReboot(ctx, "w")).To(Equal("Canceled the request to reboot w"))
		g.Expect(target.CancelReboot(ctx, "w")).To(Equal("No reboot of w is requested"))
		g.Expect(target.Reboot(ctx, "w")).To(Equal("Requested a reboot of w"))
	}

	g.Expect(target.Retry(ctx, "w")).To(Equal("Requested a retry on w"))
	g.Expect(target.Retry(ctx, "w")).To(Equal("No failed or postponed operation is left to retry"))
	g.Expect(target.Abort(ctx, "w")).Error().To(And(beRejected, MatchError("no operation is running on w")))
}

func TestRequestThatNothingWouldDeliverIsRejected(t *testing.T) {
	earlier := newWorker(nil)
	earlier.UID = "earlier"

	foreign := newWorker(nil)
	foreign.Spec.Bootstrap = clusterv1.Bootstrap{}

	for want, objects := range map[string][]client.Object{
		"has no TalosNode yet":         {newWorker(nil), delivery.NewNode(&clusterv1.Cluster{}, earlier)},
		"node operations do not cover": {foreign},
	} {
		t.Run(want, func(t *testing.T) {
			_, err := newTarget(objects...).Reboot(t.Context(), "w")
			NewWithT(t).Expect(err).To(And(beRejected, MatchError(ContainSubstring(want))))
		})
	}
}
