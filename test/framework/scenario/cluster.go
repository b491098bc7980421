// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"slices"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Bootstrap bootstraps etcd on the first control-plane node, as an administrator does with talosctl.
func (s *Scenario) Bootstrap(machines []clusterv1.Machine) {
	s.t.Helper()
	s.Talosctl(Address(ControlPlanes(machines)[0]), func(c *talosclient.Client) error { return c.Bootstrap(s.Ctx, &machineapi.BootstrapRequest{}) })
}

// WriteKubeconfig creates the kubeconfig Secret that Cluster API needs for a cluster without a control-plane provider.
// It waits for the endpoint and CA.
func (s *Scenario) WriteKubeconfig() {
	s.t.Helper()
	s.Eventually(func() error { return stage.CreateKubeconfig(s.Ctx, s.Client, s.Key(Cluster)) }).Should(Succeed())
}

// Voters waits until every control-plane node reports count voting etcd members.
func (s *Scenario) Voters(machines []clusterv1.Machine, count int) {
	s.t.Helper()
	s.Eventually(func(g Gomega) {
		for _, machine := range ControlPlanes(machines) {
			g.Expect(s.VotersOf(g, machine)).To(Equal(count), "as %s has it", machine.Name)
		}
	}).Should(Succeed())
}

// VotersOf returns the number of voting etcd members that a control-plane node reports.
func (s *Scenario) VotersOf(g Gomega, machine clusterv1.Machine) int {
	c, err := stage.Talos(s.Ctx, s.Client, s.Key(Cluster), Address(machine))
	g.Expect(err).NotTo(HaveOccurred())

	response, err := c.EtcdMemberList(s.Ctx, &machineapi.EtcdMemberListRequest{})
	g.Expect(c.Close()).To(Succeed())
	g.Expect(err).NotTo(HaveOccurred(), machine.Name)

	voters := 0

	for _, member := range response.GetMessages()[0].GetMembers() {
		if !member.GetIsLearner() {
			voters++
		}
	}

	return voters
}

// NodesAreReady waits until the cluster has count Nodes. The named Nodes must be unready and all others ready.
func (s *Scenario) NodesAreReady(count int, but ...string) {
	s.t.Helper()

	s.Eventually(func(g Gomega) {
		kubernetes, err := stage.Kubernetes(s.Ctx, s.Client, s.Key(Cluster))
		g.Expect(err).NotTo(HaveOccurred())

		nodes := &corev1.NodeList{}
		g.Expect(kubernetes.List(s.Ctx, nodes)).To(Succeed())
		g.Expect(nodes.Items).To(HaveLen(count))

		unready := slices.Clone(but)

		for _, node := range nodes.Items {
			want := true
			if at := slices.Index(unready, node.Name); at >= 0 {
				unready = slices.Delete(unready, at, at+1)
				want = false
			}

			g.Expect(ready(node)).To(Equal(want), "Node %s is ready: %v", node.Name, node.Status.Conditions)
			g.Expect(node.Spec.Unschedulable).To(BeFalse(), "Node %s is cordoned", node.Name)
			g.Expect(node.Status.NodeInfo.KubeletVersion).To(Equal(builder.KubernetesVersion), node.Name)
		}

		g.Expect(unready).To(BeEmpty(), "they have no Node")
	}).Should(Succeed())
}

func ready(node corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// DeleteCluster deletes the Cluster, and waits until nothing is left of it.
func (s *Scenario) DeleteCluster() {
	s.t.Helper()
	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed())

	// Pause the quorum invariant: deleting a Cluster deletes its machines in any order, so etcd loses quorum.
	defer s.Watch.Pause(invariants.Quorum)()
	defer s.Watch.Pause(invariants.Disturbances)()

	s.Delete(&clusterv1.Cluster{}, Cluster)

	for _, list := range []client.ObjectList{
		&controlplanev1.TalosControlPlaneList{}, &clusterv1.MachineList{}, &infrav1.SimMachineList{}, &infrav1.SimClusterList{},
	} {
		s.Expect(List(s, list)).To(HaveField("Items", BeEmpty()))
	}

	s.Expect(s.Stage.Machines(s.Key(Cluster))).To(BeEmpty())
}
