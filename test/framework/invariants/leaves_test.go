// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/maesh-dev/ichor/internal/management"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// leaving returns a deleting Machine at the stage given by the reason.
func leaving(name, reason string) *clusterv1.Machine {
	machine := machineOf("TalosControlPlane", name, nil)
	machine.Finalizers = []string{clusterv1.MachineFinalizer}
	machine.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	machine.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineDeletingCondition, Status: metav1.ConditionTrue, Reason: reason}}

	return machine
}

// Removing an etcd member before its Machine is drained is a violation, whether the member leaves by itself or another node removes it.
func TestMemberRemovalBeforeTheDrainIsDetected(t *testing.T) {
	drained, drains := clusterv1.MachineDeletingWaitingForPreTerminateHookReason, clusterv1.MachineDeletingDrainingNodeReason

	tests := map[string]struct {
		machine *clusterv1.Machine
		remove  bool
		fault   string
	}{
		"drained":             {machine: leaving("cp3", drained)},
		"drained, removed":    {machine: leaving("cp3", drained), remove: true},
		"being drained":       {machine: leaving("cp3", drains), fault: "EtcdLeaveCluster takes the etcd member of Machine cp3 out before it is drained: Deleting has the reason DrainingNode"},
		"not to be deleted":   {machine: machineOf("TalosControlPlane", "cp3", nil), fault: "EtcdLeaveCluster takes the etcd member of Machine cp3 out, which is not being deleted"},
		"removed too early":   {machine: leaving("cp3", drains), remove: true, fault: "EtcdRemoveMemberByID takes the etcd member of Machine cp3 out before it is drained"},
		"without its Machine": {machine: machineOf("TalosControlPlane", "cp1", nil), remove: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "cp1", "cp2", "cp3")
			watch := invariants.Start(t.Context(), invariants.Options{
				Client:    fake.NewClientBuilder().WithScheme(management.NewScheme()).WithObjects(client.Object(test.machine)).Build(),
				Namespace: "ns", Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps,
			})
			t.Cleanup(watch.Stop)
			c.Expect(watch.Check(t.Context())).To(Succeed())

			last := c.Nodes()[2]
			asked := last

			if test.remove {
				asked = c.Nodes()[0]
			}

			talos, err := c.of.Client(t.Context(), asked, role.Admin)
			c.Expect(err).NotTo(HaveOccurred())

			if test.remove {
				c.Expect(talos.EtcdRemoveMemberByID(t.Context(), &machineapi.EtcdRemoveMemberByIDRequest{MemberId: last.EtcdMemberID()})).To(Succeed())
			} else {
				c.Expect(talos.EtcdLeaveCluster(t.Context(), &machineapi.EtcdLeaveClusterRequest{})).To(Succeed())
			}

			c.Expect(talos.Close()).To(Succeed())

			broken := brokenOf(t, watch.Check(t.Context()))
			if test.fault == "" {
				c.Expect(broken).NotTo(HaveKey(invariants.Leaves))
				c.Expect(watch.Left("cp3")).To(Equal(test.machine.Name == "cp3"))
			} else {
				c.Expect(broken).To(HaveKeyWithValue(invariants.Leaves, ContainSubstring(test.fault)))
				c.Expect(watch.Left("cp3")).To(BeFalse())
			}
		})
	}
}

// An etcd member that never started may be removed even if its Machine is not being deleted.
func TestMemberThatNeverStartedMayBeRemoved(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")
	watch := invariants.Start(t.Context(), invariants.Options{
		Client:    fake.NewClientBuilder().WithScheme(management.NewScheme()).WithObjects(machineOf("TalosControlPlane", "cp4", nil)).Build(),
		Namespace: "ns", Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps,
	})
	t.Cleanup(watch.Stop)

	config, err := c.of.Config(machine.TypeControlPlane)
	c.Expect(err).NotTo(HaveOccurred())
	stuck, err := c.NewNode(talossim.NodeOptions{Name: "cp4"})
	c.Expect(err).NotTo(HaveOccurred())
	stuck.SetFaults(talossim.Faults{EtcdNeverStarts: true})
	stuck.SetUserData(config)
	c.Expect(stuck.PowerOn(t.Context())).To(Succeed())
	c.Eventually(stuck.EtcdMemberID).ShouldNot(BeZero())
	c.Expect(watch.Check(t.Context())).To(Succeed())

	talos, err := c.of.Client(t.Context(), c.Nodes()[0], role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.EtcdRemoveMemberByID(t.Context(), &machineapi.EtcdRemoveMemberByIDRequest{MemberId: stuck.EtcdMemberID()})).To(Succeed())
	c.Expect(talos.Close()).To(Succeed())
	c.Expect(brokenOf(t, watch.Check(t.Context()))).NotTo(HaveKey(invariants.Leaves))
}

// A manager may be killed at any moment, and its call to remove an etcd member must still be checked.
func TestMemberRemovalIsCheckedAfterTheCallerIsKilled(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")
	leaver := c.Nodes()[2]
	call, kill := context.WithCancel(t.Context())
	received := make(chan context.Context, 1)

	// Capture the context of the leave call. This callback is registered first, so it runs before the invariant check's callback.
	leaver.OnCall(func(ctx context.Context, method string, _ any) {
		if method == "EtcdLeaveCluster" {
			received <- ctx
		}
	})

	reader := fake.NewClientBuilder().WithScheme(management.NewScheme()).
		WithObjects(leaving("cp3", clusterv1.MachineDeletingWaitingForPreTerminateHookReason)).
		WithInterceptorFuncs(interceptor.Funcs{
			Get: func(ctx context.Context, reader client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
				kill()
				<-(<-received).Done()

				return errors.Join(ctx.Err(), reader.Get(ctx, key, object, options...))
			},
		}).Build()
	watch := invariants.Start(t.Context(), invariants.Options{
		Client: reader, Namespace: "ns", Nodes: c.Nodes, Transcript: c.Transcript, Bootstraps: c.Bootstraps,
	})
	t.Cleanup(watch.Stop)
	c.Expect(watch.Check(t.Context())).To(Succeed())

	talos, err := c.of.Client(t.Context(), leaver, role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.EtcdLeaveCluster(call, &machineapi.EtcdLeaveClusterRequest{})).NotTo(Succeed())
	c.Expect(talos.Close()).To(Succeed())
	c.Eventually(func() bool { return watch.Left("cp3") }).Should(BeTrue())
	c.Expect(brokenOf(t, watch.Check(t.Context()))).NotTo(HaveKey(invariants.Leaves))
}
