// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	ctrlclient "sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceRecovery = "Talos source: EtcdRecover; internal/app/machined/pkg/system/services/etcd.go, recoverFromSnapshot"

func storageVersion(s *subject) string {
	response, err := s.as(role.Reader).EtcdStatus(s.ctx)
	if err != nil {
		return ""
	}
	return response.GetMessages()[0].GetMemberStatus().GetStorageVersion()
}

// recoverOnNewNode replaces the control plane with one node, which rejects a corrupt copy of the snapshot and then restores the intact one.
func recoverOnNewNode(s *subject, data string) {
	for _, n := range s.nodes {
		s.Expect(n.Destroy()).To(Succeed())
	}
	s.node = s.start(talossim.NodeOptions{Name: "recovered"}, s.config(machinetype.TypeControlPlane))
	c, request := s.as(role.Admin), &machine.BootstrapRequest{RecoverEtcd: true}
	s.Expect(c.EtcdRecover(s.ctx, strings.NewReader("x"+data[1:]))).NotTo(BeNil())
	s.Expect(c.Bootstrap(s.ctx, request)).To(Succeed())
	s.Eventually(func() string { return stateOf(s, "etcd") }, wait, "5ms").Should(Equal("Failed"))
	s.Expect(c.EtcdRecover(s.ctx, strings.NewReader(data))).NotTo(BeNil())
	s.Expect(c.Bootstrap(s.ctx, request)).To(Succeed())
	s.Eventually(func() bool { return s.voter(s.node) }, wait, "50ms").Should(BeTrue())
}

// startKubernetes bootstraps a one-node cluster and returns an admin client once Talos has applied its manifests.
func startKubernetes(t *testing.T, options talossim.Options) (*subject, ctrlclient.Client) {
	t.Helper()
	s := &subject{WithT: NewWithT(t), ctx: t.Context(), world: talossim.ForTest(t, options)}
	endpoint, err := s.world.NewEndpoint("6443")
	s.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { _ = endpoint.Close() })
	s.cluster = clusterOf(t, "v1.14").At(endpoint.URL())
	s.node = s.start(talossim.NodeOptions{Name: "cp1"}, s.config(machinetype.TypeControlPlane))
	s.nodes = append(s.nodes, s.node)
	s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(Succeed())
	kubeconfig, err := s.as(role.Admin).Kubeconfig(s.ctx)
	s.Expect(err).NotTo(HaveOccurred())
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	s.Expect(err).NotTo(HaveOccurred())
	c, err := ctrlclient.New(config, ctrlclient.Options{})
	s.Expect(err).NotTo(HaveOccurred())
	s.Eventually(func() error {
		return c.Get(s.ctx, ctrlclient.ObjectKey{Namespace: "kube-system", Name: "coredns"}, &appsv1.Deployment{})
	}, wait, "200ms").Should(Succeed())
	return s, c
}

func TestRealEtcdRecoversFromASnapshot(t *testing.T) {
	tier.OnlyLong(t)

	s, c := startKubernetes(t, talossim.Options{Full: true})
	proxy := &appsv1.DaemonSet{}
	s.Eventually(func() (int32, error) {
		err := c.Get(s.ctx, ctrlclient.ObjectKey{Namespace: "kube-system", Name: "kube-proxy"}, proxy)
		return proxy.Status.NumberReady, err
	}, wait, "200ms").Should(BeEquivalentTo(1))
	marker := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "marker"}}
	s.Expect(c.Create(s.ctx, marker)).To(Succeed())
	recoverOnNewNode(s, snapshot(s, s.as(role.Admin)))
	s.Eventually(func() error { return c.Get(s.ctx, ctrlclient.ObjectKeyFromObject(marker), marker) }, wait, "200ms").Should(Succeed())
}

func TestInMemoryKubernetesAPISupportsDrains(t *testing.T) {
	t.Parallel()
	s, c := startKubernetes(t, talossim.Options{Kubernetes: true})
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

var etcdDataCases = []claim{
	{
		behavior: "the storage version rises with the last member, after which older Talos cannot run etcd", source: "Talos source: DefaultEtcdVersion; etcd source: etcdserver/version",
		options: subjectOptions{image: image113, controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			for i, want := range []string{"3.6.0", "3.6.0", "3.7.0"} {
				s.node = s.nodes[i]
				pullAndUpgrade(s, image114)
				reboot(s)
				s.Eventually(func() string { return storageVersion(s) }, wait, "5ms").Should(Equal(want))
			}
			before := s.node.BootID()
			s.Expect(s.as(role.Admin).Rollback(s.ctx)).To(Succeed())
			rebooted(s, before)
			s.Expect(stateOf(s, "etcd")).To(Equal("Waiting"))
		},
	},
	{
		behavior: "recovery verifies the checksum and starts a cluster that others join", source: sourceRecovery,
		options: subjectOptions{controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			recoverOnNewNode(s, snapshot(s, s.as(role.Admin)))
			joiner := s.start(talossim.NodeOptions{Name: "joiner"}, s.config(machinetype.TypeControlPlane))
			s.Eventually(func() bool { return s.voter(joiner) }, wait, "5ms").Should(BeTrue())
			s.Expect(members(s, joiner)).To(HaveLen(2))
		},
	},
}
