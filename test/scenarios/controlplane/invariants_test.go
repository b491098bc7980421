// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The invariants must still be checked after a cluster has moved. The test breaks two of them in the second management
// cluster, and expects the watch to fail.
func TestInvariantsCanFailInAnotherManagementCluster(t *testing.T) {
	there := secondStage(t)
	s := newScenario(t)
	s.Create(clusterOf(infrav1.FidelityInMemory, 1))
	s.settled(1)
	s.restore(there, s.backUp())

	moved := s.at(there)
	cluster := &clusterv1.Cluster{}
	moved.Patch(cluster, play.Cluster, func() { cluster.Spec.Paused = new(true) })
	moved.breaksSecretsAndHooks()
	s.Expect(s.Watch.Finish()).NotTo(Succeed())
}

// breaksEachInvariant needs three control-plane Machines, and leaves them off.
func (s *scenario) breaksEachInvariant() {
	machines := s.ControlPlaneMachines()
	cluster := &clusterv1.Cluster{}
	s.Patch(cluster, play.Cluster, func() { cluster.Spec.Paused = new(true) })

	s.breaks(invariants.Nodes, func() {
		// This client has no name, like that of the infrastructure manager.
		kubernetes, err := stage.Kubernetes(s.Ctx, s.Client, s.Key(play.Cluster))
		s.Expect(err).NotTo(HaveOccurred())
		s.Expect(kubernetes.Delete(s.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: machines[2].Status.NodeRef.Name}})).To(Succeed())
	})

	s.breaksSecretsAndHooks()
	s.breaks(invariants.Leaves, func() {
		s.Node(machines[2].Name).SetFaults(talossim.Faults{LeaveFails: "it stays"})
		s.isRejected(machines[2], func(c *talosclient.Client) error {
			return c.EtcdLeaveCluster(s.Ctx, &machineapi.EtcdLeaveClusterRequest{})
		})
	})
	s.breaks(invariants.Bootstrap, func() {
		s.isRejected(machines[2], func(c *talosclient.Client) error { return c.Bootstrap(s.Ctx, &machineapi.BootstrapRequest{}) })
	})
	s.breaks(invariants.Disturbances, func() {
		s.breaks(invariants.Quorum, func() {
			for _, machine := range machines {
				s.Node(machine.Name).PowerOff()
			}
		})
	})
	s.Expect(s.Watch.Finish()).NotTo(Succeed())
}

// breaksSecretsAndHooks breaks the invariants that read only the management cluster. It needs a control-plane Machine.
func (s *scenario) breaksSecretsAndHooks() {
	leak := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "leak"}, Data: map[string]string{"token": s.machineToken()}}
	s.breaks(invariants.Secrets, func() { s.Create(builder.These{leak}) })
	s.Delete(leak, leak.Name)

	owners := s.ControlPlaneMachines()[0].OwnerReferences
	unhooked := builder.ControlPlaneMachine(play.Cluster, "unhooked").With(func(m *clusterv1.Machine) { m.OwnerReferences = owners })
	s.breaks(invariants.Hooks, func() { s.Create(unhooked) })
}

// breaks expects that the invariant holds before the offense, and is violated after it.
func (s *scenario) breaks(invariant invariants.Invariant, offense func()) {
	s.t.Helper()

	check := func() error { return s.Watch.Check(s.Ctx) }
	violated := MatchError(ContainSubstring("invariant %s:", invariant))

	s.Expect(check()).To(Or(Succeed(), Not(violated)))
	offense()
	s.Eventually(check).Should(violated)
}

func (s *scenario) isRejected(machine clusterv1.Machine, call func(*talosclient.Client) error) {
	s.Talosctl(play.Address(machine), func(c *talosclient.Client) error {
		s.Expect(call(c)).NotTo(Succeed())

		return nil
	})
}
