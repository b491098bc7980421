// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	ctrlclient "sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// memoryGrace is short for tests, but longer than two kubelet periods, so that a heartbeat can be late.
const memoryGrace = 25 * time.Second

// Nodes register, and become unknown when their machines lose power. The API serves clients with a cluster certificate
// while etcd has quorum.
func TestInMemoryKubernetesTracksNodesAndQuorum(t *testing.T) {
	t.Parallel()

	s, config := startKubernetes(t, talossim.Options{Kubernetes: true, NodeMonitorGrace: memoryGrace}, 3)
	ctx := s.ctx
	w1 := s.startLabeledWorker("w1")
	kubernetes := coreclient.NewForConfigOrDie(config)
	s.awaitNodes(kubernetes.Nodes())

	s.Eventually(func(g Gomega) {
		worker, err := kubernetes.Nodes().Get(ctx, "w1", metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(worker.Labels).To(HaveKeyWithValue("example.com/disk", "fast"))
		g.Expect(worker.Spec.ProviderID).To(Equal("sim:///w1"))
		g.Expect(worker.Status.NodeInfo.BootID).To(Equal(w1.BootID()))
	}, wait, "100ms").Should(Succeed())
	s.Eventually(func(g Gomega) {
		list, err := kubernetes.Pods("kube-system").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=cp1"})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(list.Items).To(ContainElement(HaveField("Name", "kube-apiserver-cp1")))
	}, wait, "100ms").Should(Succeed())

	// Try a client without a cluster certificate.
	anonymous, err := coreclient.NewForConfig(&rest.Config{Host: config.Host, TLSClientConfig: rest.TLSClientConfig{CAData: config.CAData}})
	s.Expect(err).NotTo(HaveOccurred())
	s.Eventually(func() error {
		_, err := anonymous.Nodes().List(ctx, metav1.ListOptions{})

		return err // The connection may be closed before the client has read why.
	}, wait, "100ms").Should(MatchError(ContainSubstring("certificate required")))

	// A machine loses power, its Node becomes unknown, and it comes back.
	w1.PowerOff()
	s.Eventually(kubernetes.Nodes().Get, wait, "200ms").WithArguments(ctx, "w1", metav1.GetOptions{}).Should(haveReadyStatus(corev1.ConditionUnknown))
	s.Expect(w1.PowerOn(ctx)).To(Succeed())
	s.awaitNodes(kubernetes.Nodes())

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
	}, wait, "100ms").Should(MatchError(ContainSubstring("connection refused")))
}

// startKubernetes starts and bootstraps a cluster behind a load balancer, and returns its admin config. The patches
// apply to the control-plane nodes.
func startKubernetes(t *testing.T, options talossim.Options, controlPlanes int, patches ...string) (*subject, *rest.Config) {
	t.Helper()

	s := &subject{WithT: NewWithT(t), ctx: t.Context(), world: talossim.ForTest(t, options)}
	endpoint, err := s.world.NewEndpoint("6443")
	s.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { _ = endpoint.Close() })

	s.cluster = clusterOf(t, "v1.14").At(endpoint.URL())

	for i := range controlPlanes {
		s.nodes = append(s.nodes, s.start(talossim.NodeOptions{Name: fmt.Sprint("cp", i+1)}, s.config(machinetype.TypeControlPlane, patches...)))
	}

	s.node = s.nodes[0]
	s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(Succeed())

	kubeconfig, err := s.as(role.Admin).Kubeconfig(s.ctx)
	s.Expect(err).NotTo(HaveOccurred())
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	s.Expect(err).NotTo(HaveOccurred())

	return s, config
}

// startLabeledWorker starts a worker with the Node label example.com/disk=fast.
func (s *subject) startLabeledWorker(name string) *talossim.Node {
	const label = "apiVersion: v1alpha1\nkind: KubeNodeConfig\nlabels: {example.com/disk: fast}\n"

	return s.start(talossim.NodeOptions{Name: name, ProviderID: "sim:///" + name}, s.config(machinetype.TypeWorker, label))
}

func haveReadyStatus(status corev1.ConditionStatus) OmegaMatcher {
	return HaveField("Status.Conditions", ContainElement(And(HaveField("Type", corev1.NodeReady), HaveField("Status", status))))
}

// awaitNodes waits until every machine has a ready Node.
func (s *subject) awaitNodes(nodes coreclient.NodeInterface) {
	s.Eventually(func(g Gomega) {
		for _, n := range s.world.Nodes() {
			g.Expect(n.Failure()).NotTo(HaveOccurred())
			g.Expect(nodes.Get(s.ctx, n.Name(), metav1.GetOptions{})).To(haveReadyStatus(corev1.ConditionTrue), n.Name())
		}
	}, fullWait, "200ms").Should(Succeed())
}

// The in-memory API must support the requests of a drain: cordoning a Node, and listing a node's pods, the
// PersistentVolumes and the VolumeAttachments.
func TestInMemoryKubernetesAPISupportsDrains(t *testing.T) {
	t.Parallel()
	s, config := startKubernetes(t, talossim.Options{Kubernetes: true}, 1)
	c, err := ctrlclient.New(config, ctrlclient.Options{})
	s.Expect(err).NotTo(HaveOccurred())
	s.Eventually(func() error {
		return c.Get(s.ctx, ctrlclient.ObjectKey{Namespace: "kube-system", Name: "coredns"}, &appsv1.Deployment{})
	}, wait, "200ms").Should(Succeed(), "Talos applies its manifests")

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "cp1"}}
	s.Eventually(func() error {
		return c.Patch(s.ctx, node, ctrlclient.RawPatch(ctrlclient.Merge.Type(), []byte(`{"spec":{"unschedulable":true}}`)))
	}, wait, "50ms").Should(Succeed())
	s.Expect(node.Spec.Unschedulable).To(BeTrue())
	s.Expect(c.Create(s.ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "app"}, Spec: corev1.PodSpec{NodeName: "w1"}})).To(Succeed())
	s.Expect(c.Create(s.ctx, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "app"}})).To(Succeed())
	s.Expect(c.Create(s.ctx, &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "app"}})).To(Succeed())
	for list, options := range map[ctrlclient.ObjectList][]ctrlclient.ListOption{
		&corev1.PodList{}: {ctrlclient.MatchingFields{"spec.nodeName": "w1"}}, &corev1.PersistentVolumeList{}: nil, &storagev1.VolumeAttachmentList{}: nil,
	} {
		s.Expect(c.List(s.ctx, list, options...)).To(Succeed())
		s.Expect(list).To(HaveField("Items", ConsistOf(HaveField("Name", "app"))))
	}
}
