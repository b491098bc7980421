// SPDX-License-Identifier: Apache-2.0

package invariants_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// leave removes a node's etcd member, as a control plane does for a deleted machine.
func (c *cluster) leave(node *talossim.Node) {
	c.t.Helper()

	talos, err := c.of.Client(c.t.Context(), node, role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.EtcdLeaveCluster(c.t.Context(), &machineapi.EtcdLeaveClusterRequest{})).To(Succeed())
	c.Expect(talos.Close()).To(Succeed())
}

// remove has the first node remove another node's etcd member.
func (c *cluster) remove(node *talossim.Node) {
	c.t.Helper()

	talos, err := c.of.Client(c.t.Context(), c.Nodes()[0], role.Admin)
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talos.EtcdRemoveMemberByID(c.t.Context(), &machineapi.EtcdRemoveMemberByIDRequest{MemberId: node.EtcdMemberID()})).To(Succeed())
	c.Expect(talos.Close()).To(Succeed())
}

// join adds a node and waits until it has joined.
func (c *cluster) join(kind machine.Type, name string) *talossim.Node {
	c.t.Helper()

	config, err := c.of.Config(kind)
	c.Expect(err).NotTo(HaveOccurred())
	node, err := c.Start(c.t.Context(), talossim.NodeOptions{Name: name}, config)
	c.Expect(err).NotTo(HaveOccurred())
	c.Eventually(node.State).Should(Equal(talossim.NodeReady), name)

	return node
}

// The Disturbances invariant allows one disrupted node at a time. A machine counts from the moment its member leaves
// etcd until it is destroyed, whatever its health, while a reset or destroyed worker does not. Each case acts on five
// control-plane nodes, and fault is the expected violation, if any.
func TestMachineIsDisruptedFromLeavingEtcdUntilItIsDestroyed(t *testing.T) {
	tests := map[string]struct {
		do    func(c *cluster, nodes []*talossim.Node)
		fault string
	}{
		"one after the other": {do: func(c *cluster, nodes []*talossim.Node) {
			for _, node := range nodes[3:] {
				c.leave(node)
				c.Expect(node.Destroy()).To(Succeed())
			}
		}},
		"two at once": {do: func(c *cluster, nodes []*talossim.Node) {
			c.leave(nodes[3])
			c.leave(nodes[4])
			c.Expect(nodes[3].Destroy()).To(Succeed())
			c.Expect(nodes[4].Destroy()).To(Succeed())
		}, fault: "2 nodes at once, where 1 may be: cp4 (leaves etcd), cp5 (leaves etcd)"},
		"one while another has no power": {do: func(c *cluster, nodes []*talossim.Node) {
			nodes[3].PowerOff()
			c.leave(nodes[4])
		}, fault: "2 nodes at once, where 1 may be: cp4 (off), cp5 (leaves etcd)"},
		"one while a released host waits": {do: func(c *cluster, nodes []*talossim.Node) {
			host := c.join(machine.TypeWorker, "w1")
			c.Expect(c.watch.Check(t.Context())).To(Succeed())

			talos, err := c.of.Client(t.Context(), host, role.Admin)
			c.Expect(err).NotTo(HaveOccurred())
			c.Expect(talos.ResetGeneric(t.Context(), &machineapi.ResetRequest{})).To(Succeed())
			c.Expect(talos.Close()).To(Succeed())
			c.Eventually(host.State).Should(Equal(talossim.NodeOff))
			c.leave(nodes[4])
		}},
		"workers": {do: func(c *cluster, _ []*talossim.Node) {
			for _, worker := range []*talossim.Node{c.join(machine.TypeWorker, "w1"), c.join(machine.TypeWorker, "w2")} {
				c.Expect(c.watch.Check(t.Context())).To(Succeed())
				c.Expect(worker.Destroy()).To(Succeed())
			}
		}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "cp1", "cp2", "cp3", "cp4", "cp5")
			test.do(c, c.Nodes())

			c.Expect(c.broken()).To(violating(invariants.Disturbances, test.fault))
		})
	}
}

// A control-plane machine that is gone counts toward the disruption limit until its replacement is ready, unless the
// control plane is scaling down or being deleted.
func TestMissingMachineCountsAsDisruptedUntilReplaced(t *testing.T) {
	controlPlane := func(replicas int32) *controlplanev1.TalosControlPlane {
		return &controlplanev1.TalosControlPlane{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cp"}, Spec: controlplanev1.TalosControlPlaneSpec{Replicas: new(replicas)},
		}
	}
	deleted := controlPlane(3)
	deleted.DeletionTimestamp = new(metav1.Now())
	deleted.Finalizers = []string{"x/y"}

	tests := map[string]struct {
		of      []client.Object
		replace bool
		fault   string
	}{
		"each replaced before the next":   {of: []client.Object{controlPlane(3)}, replace: true},
		"the next before one is replaced": {of: []client.Object{controlPlane(3)}, fault: "of 3 control-plane machines 2 are not ready or gone without another in their place, where 1 may be"},
		"scaled down":                     {of: []client.Object{controlPlane(1)}},
		"the control plane is deleted":    {of: []client.Object{deleted}},
		"desired replicas unknown":        {},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "cp1", "cp2", "cp3")
			scheme := management.NewScheme()
			c.Expect(controlplanev1.AddToScheme(scheme)).To(Succeed())
			c.rewatch(fake.NewClientBuilder().WithScheme(scheme).WithObjects(test.of...).Build())

			for i, node := range c.Nodes()[1:] {
				c.leave(node)
				c.Expect(node.Destroy()).To(Succeed())

				if test.replace {
					c.join(machine.TypeControlPlane, fmt.Sprintf("cp%d", i+4))
				}

				c.broken()
			}

			c.Expect(c.broken()).To(violating(invariants.Disturbances, test.fault))
		})
	}
}
