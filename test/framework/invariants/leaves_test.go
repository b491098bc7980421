// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// leaving returns a deleting Machine at the stage given by the reason.
func leaving(name, reason string) *clusterv1.Machine {
	machine := machineOf("TalosControlPlane", name, nil)
	machine.Finalizers = []string{clusterv1.MachineFinalizer}
	machine.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	machine.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineDeletingCondition, Status: metav1.ConditionTrue, Reason: reason}}

	return machine
}

// Removing an etcd member before its Machine is drained is a violation (fault), whether the member leaves by itself or
// another node removes it. Each case takes out the member of cp3 while the management cluster has only the given
// Machine. leaving returns a Machine that is being deleted, and Left reports a removal after a drain.
func TestMemberRemovalBeforeTheDrainIsDetected(t *testing.T) {
	drained := clusterv1.MachineDeletingWaitingForPreTerminateHookReason
	drains := clusterv1.MachineDeletingDrainingNodeReason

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
			c.rewatch(holding(test.machine).Build())

			if last := c.Nodes()[2]; test.remove {
				c.remove(last)
			} else {
				c.leave(last)
			}

			broken := c.broken()
			if test.fault == "" {
				c.Expect(broken).NotTo(HaveKey(invariants.Leaves))
				c.Expect(c.watch.Left("cp3")).To(Equal(test.machine.Name == "cp3"))
			} else {
				c.Expect(broken).To(HaveKeyWithValue(invariants.Leaves, ContainSubstring(test.fault)))
				c.Expect(c.watch.Left("cp3")).To(BeFalse())
			}
		})
	}
}

// After a move or a restore, the invariant must check a member's removal against the Machine in the new management
// cluster (to). The old one (from) keeps a paused copy of a restored Machine, and nothing of a moved one. holding
// builds a fake client with the given Machines.
func TestMemberRemovalIsJudgedByTheNewManagementCluster(t *testing.T) {
	running := machineOf("TalosControlPlane", "cp3", nil)
	drained := leaving("cp3", clusterv1.MachineDeletingWaitingForPreTerminateHookReason)

	tests := map[string]struct {
		from, to *fake.ClientBuilder
		fault    string
	}{
		"restored, then drained": {from: holding(running), to: holding(drained)},
		"moved, and not deleted": {from: holding(), to: holding(running), fault: "Machine cp3 out, which is not being deleted"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "cp1", "cp2", "cp3")
			c.rewatch(test.from.Build())
			c.watch.MoveTo(test.to.Build(), nil)
			c.leave(c.Nodes()[2])

			if test.fault == "" {
				c.Expect(c.broken()).NotTo(HaveKey(invariants.Leaves))
			} else {
				c.Expect(c.broken()).To(violating(invariants.Leaves, test.fault))
			}
		})
	}
}

// An etcd member that never started may be removed even if its Machine is not being deleted.
func TestMemberThatNeverStartedMayBeRemoved(t *testing.T) {
	c := newCluster(t, "cp1", "cp2", "cp3")
	c.rewatch(holding(machineOf("TalosControlPlane", "cp4", nil)).Build())

	stuck := c.startWithoutEtcd("cp4")
	c.Eventually(stuck.EtcdMemberID).ShouldNot(BeZero())
	c.Expect(c.watch.Check(t.Context())).To(Succeed())

	c.remove(stuck)
	c.Expect(c.broken()).NotTo(HaveKey(invariants.Leaves))
}

// A manager may be killed at any moment, and its call to remove an etcd member must still be checked. Here the call is
// canceled exactly while the check reads the drained Machine. That read must still succeed, so that the removal is
// recorded without a violation.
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

	reader := holding(leaving("cp3", clusterv1.MachineDeletingWaitingForPreTerminateHookReason)).
		WithInterceptorFuncs(interceptor.Funcs{
			Get: func(ctx context.Context, reader client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
				kill()
				<-(<-received).Done()

				return errors.Join(ctx.Err(), reader.Get(ctx, key, object, options...))
			},
		}).Build()
	c.rewatch(reader)

	talos, err := c.of.Client(t.Context(), leaver, role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.EtcdLeaveCluster(call, &machineapi.EtcdLeaveClusterRequest{})).NotTo(Succeed())
	c.Expect(talos.Close()).To(Succeed())
	c.Eventually(func() bool { return c.watch.Left("cp3") }).Should(BeTrue())
	c.Expect(c.broken()).NotTo(HaveKey(invariants.Leaves))
}
