// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// simCluster returns a Cluster on full-fidelity simulated machines. Its TalosControlPlane has one machine, with a real
// etcd member and API server.
func simCluster(*world) []builder.Builder {
	return []builder.Builder{
		builder.Cluster("c").ControlPlane(builder.ControlPlane("c", "cp", 1)),
		builder.Workers("c", "workers", 0),
	}
}

// simProvider is the namespace of the simulated infrastructure provider.
const simProvider = "ichor-infrastructure-sim-system"

// rebootsMachines crashes the sim provider. Its machines reboot with their etcd data, as after a power failure. In CI,
// talossim's TestMachinesKeepTheirStateAcrossASimulatorRestart covers that.
func rebootsMachines(t *testing.T, home *clusterctl.World) {
	tier.OnlyLong(t)

	w := newWorld(t, home)
	w.create(simCluster(w)...)
	w.initialized()
	w.scale(1)
	w.workersRun(1)

	boots := map[string]string{}
	for _, node := range w.nodes(2) {
		boots[node.Name] = node.Status.NodeInfo.BootID
	}

	stored := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "stored"}, Data: map[string]string{"a": "b"}}
	w.Expect(w.workload().Create(t.Context(), stored)).To(Succeed())

	pods := &corev1.PodList{}
	w.Expect(w.Client().List(t.Context(), pods, client.InNamespace(simProvider))).To(Succeed())
	w.Expect(pods.Items).To(HaveLen(1))
	w.Expect(w.KillPod(t.Context(), client.ObjectKeyFromObject(&pods.Items[0]))).To(Succeed())

	workload := w.workload()
	w.Eventually(func(g Gomega) {
		list := &corev1.NodeList{}
		g.Expect(workload.List(t.Context(), list)).To(Succeed())
		g.Expect(list.Items).To(HaveLen(2), "no machine was replaced")

		for _, node := range list.Items {
			g.Expect(boots).To(HaveKey(node.Name))
			g.Expect(node.Status.NodeInfo.BootID).NotTo(Equal(boots[node.Name]), "%s has booted", node.Name)
		}
	}).Should(Succeed())
	w.Eventually(func() error { return workload.Get(t.Context(), client.ObjectKeyFromObject(stored), stored) }).Should(Succeed())
	w.Expect(stored.Data).To(HaveKeyWithValue("a", "b"))

	machines := &infrav1.SimMachineList{}
	w.Expect(w.admin.List(t.Context(), machines, client.InNamespace(w.namespace))).To(Succeed())
	w.Expect(machines.Items).To(HaveLen(2))

	// Scaling up shows that the cluster still works.
	w.scale(2)
	w.workersRun(2)
	w.nodes(3)
}
