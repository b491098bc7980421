// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// memoryGrace is short for tests, but longer than two kubelet periods, so that a heartbeat can be late.
	memoryGrace = 25 * time.Second

	// memoryWait is the timeout for each wait, and memoryTimeout for the whole test.
	memoryWait    = 3 * time.Minute
	memoryTimeout = 8 * time.Minute
)

// Nodes register, and become unknown when their machines lose power. The API serves clients with a cluster certificate while etcd has
// quorum.
func TestInMemoryKubernetesTracksNodesAndQuorum(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), memoryTimeout)
	defer cancel()
	world := talossim.ForTest(t, talossim.Options{Kubernetes: true, NodeMonitorGrace: memoryGrace})
	s := &subject{WithT: NewWithT(t), ctx: ctx, world: world}
	endpoint, err := world.NewEndpoint("6443")
	s.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { _ = endpoint.Close() })
	s.cluster = clusterOf(t, "v1.14").At(endpoint.URL())

	for i := range 3 {
		s.nodes = append(s.nodes, s.start(talossim.NodeOptions{Name: fmt.Sprintf("cp%d", i+1)}, s.config(machinetype.TypeControlPlane)))
	}
	s.start(talossim.NodeOptions{Name: "w1", ProviderID: "sim:///w1"}, s.config(machinetype.TypeWorker, "apiVersion: v1alpha1\nkind: KubeNodeConfig\nlabels: {example.com/disk: fast}\n"))
	s.node = s.nodes[0]
	s.Expect(s.as(role.Admin).Bootstrap(ctx, &machine.BootstrapRequest{})).To(Succeed())

	kubeconfig, err := s.as(role.Admin).Kubeconfig(ctx)
	s.Expect(err).NotTo(HaveOccurred())
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	s.Expect(err).NotTo(HaveOccurred())
	kubernetes, err := coreclient.NewForConfig(config)
	s.Expect(err).NotTo(HaveOccurred())

	status := func(g Gomega, name string) corev1.ConditionStatus {
		node, err := kubernetes.Nodes().Get(ctx, name, metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		for _, condition := range node.Status.Conditions {
			if condition.Type == corev1.NodeReady {
				return condition.Status
			}
		}
		return ""
	}
	s.Eventually(func(g Gomega) {
		for _, n := range world.Nodes() {
			g.Expect(n.Failure()).NotTo(HaveOccurred())
			g.Expect(status(g, n.Name())).To(Equal(corev1.ConditionTrue), n.Name())
		}
	}, memoryWait, "100ms").Should(Succeed())

	s.Eventually(func(g Gomega) {
		worker, err := kubernetes.Nodes().Get(ctx, "w1", metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(worker.Labels).To(HaveKeyWithValue("example.com/disk", "fast"))
		g.Expect(worker.Spec.ProviderID).To(Equal("sim:///w1"))
		g.Expect(worker.Status.NodeInfo.BootID).To(Equal(world.Nodes()[3].BootID()))
	}, memoryWait, "100ms").Should(Succeed())
	s.Eventually(func(g Gomega) {
		list, err := kubernetes.Pods("kube-system").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=cp1"})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(list.Items).To(ContainElement(HaveField("Name", "kube-apiserver-cp1")))
	}, memoryWait, "100ms").Should(Succeed())

	// Try a client without a cluster certificate.
	anonymous, err := coreclient.NewForConfig(&rest.Config{Host: config.Host, TLSClientConfig: rest.TLSClientConfig{CAData: config.CAData}})
	s.Expect(err).NotTo(HaveOccurred())
	s.Eventually(func() error {
		_, err := anonymous.Nodes().List(ctx, metav1.ListOptions{})

		return err // The connection may be closed before the client has read why.
	}, memoryWait, "100ms").Should(MatchError(ContainSubstring("certificate required")))

	// A machine loses power, its Node becomes unknown, and it comes back.
	off := world.Nodes()[3]
	off.PowerOff()
	s.Eventually(status, memoryWait, "200ms").WithArguments("w1").Should(Equal(corev1.ConditionUnknown))
	s.Expect(off.PowerOn(ctx)).To(Succeed())
	s.Eventually(status, memoryWait, "100ms").WithArguments("w1").Should(Equal(corev1.ConditionTrue))

	// With two of three control-plane machines off, etcd loses quorum and Talos stops the API server.
	s.nodes[1].PowerOff()
	s.nodes[2].PowerOff()
	direct := rest.CopyConfig(config)
	direct.Host = "https://" + s.nodes[0].Address() + ":6443"
	first, err := coreclient.NewForConfig(direct)
	s.Expect(err).NotTo(HaveOccurred())
	_, err = first.Nodes().List(ctx, metav1.ListOptions{})
	s.Expect(err).To(HaveOccurred())
	s.Eventually(func() error {
		_, err := first.Nodes().List(ctx, metav1.ListOptions{})
		return err
	}, memoryWait, "100ms").Should(MatchError(ContainSubstring("connection refused")))
}
