// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"context"
	"net"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/watch"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// liveCluster is a full-fidelity cluster whose configs change while it runs.
type liveCluster struct {
	*subject

	admin      *rest.Config
	kubernetes *coreclient.CoreV1Client
}

func (l *liveCluster) apply(n *talossim.Node, machineType machinetype.Type, patches ...string) {
	response, err := l.client(n, role.Admin).ApplyConfiguration(l.ctx, &machine.ApplyConfigurationRequest{
		Data: l.config(machineType, patches...), Mode: machine.ApplyConfigurationRequest_NO_REBOOT,
	})
	l.Expect(err).NotTo(HaveOccurred())
	l.Expect(response.GetMessages()[0].GetMode()).To(Equal(machine.ApplyConfigurationRequest_NO_REBOOT))
}

// provenVersion returns the version of a component's pod, if the pod is ready and matches the node's desired version.
func (l *liveCluster) provenVersion(n *talossim.Node) string {
	pod, err := l.kubernetes.Pods("kube-system").Get(l.ctx, "kube-apiserver-"+n.Name(), metav1.GetOptions{})
	if err != nil {
		return ""
	}
	static, err := safe.StateGetByID[*k8s.StaticPod](l.ctx, l.client(n, role.Admin).COSI, k8s.APIServerID)
	if err != nil || pod.Annotations["talos.dev/config-version"] != configVersion(static) {
		return ""
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue {
			return configVersion(static)
		}
	}
	return ""
}

// serverPatch gives the API server an extra argument.
func serverPatch(argument string) string {
	return "apiVersion: v1alpha1\nkind: KubeAPIServerConfig\nextraArgs: {" + argument + "}\n"
}

// pullsAlways reports whether an API server's admission plugin forces pods to always pull their images.
func (l *liveCluster) pullsAlways(n *talossim.Node) bool {
	direct, err := coreclient.NewForConfig(l.direct(n))
	l.Expect(err).NotTo(HaveOccurred())
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "never"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "example.com/c:v1"}}}}
	var created *corev1.Pod
	l.Eventually(func() error {
		created, err = direct.Pods(metav1.NamespaceDefault).Create(l.ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err // until the namespace has its service account
	}, fullWait, "200ms").Should(Succeed())
	return created.Spec.Containers[0].ImagePullPolicy == corev1.PullAlways
}

// checkAPIServer changes one API server's argument, and verifies it on the restarted process and its pod.
func (l *liveCluster) checkAPIServer() {
	n := l.nodes[0]
	l.Eventually(func() bool { return ready(l.subject) }, fullWait, "200ms").Should(BeTrue())
	var before string
	l.Eventually(func() string { before = l.provenVersion(n); return before }, fullWait, "200ms").ShouldNot(BeEmpty())
	boot := n.BootID()
	l.Expect(l.pullsAlways(n)).To(BeFalse())

	l.apply(n, machinetype.TypeControlPlane, serverPatch("no-such-flag: x"))
	l.Eventually(func() []map[string]any { return containers(l.subject, n) }, fullWait, "200ms").Should(
		ContainElement(HaveKeyWithValue("state", HaveKeyWithValue("waiting", HaveKeyWithValue("reason", "CrashLoopBackOff")))))

	l.apply(n, machinetype.TypeControlPlane, serverPatch("enable-admission-plugins: AlwaysPullImages"))
	l.Eventually(func() string { return l.provenVersion(n) }, fullWait, "200ms").ShouldNot(Or(BeEmpty(), Equal(before)))
	l.Expect(l.pullsAlways(n)).To(BeTrue())
	l.Expect(n.BootID()).To(Equal(boot))
}

// checkKubelet changes a worker's kubelet and labels, and checks that the Node reflects additions and removals.
func (l *liveCluster) checkKubelet(n *talossim.Node) {
	const label = "apiVersion: v1alpha1\nkind: KubeNodeConfig\nlabels: {example.com/rack: r1}\n"
	const image = "apiVersion: v1alpha1\nkind: KubeletConfig\nimage: ghcr.io/siderolabs/kubelet:v1.35.1\n"
	l.apply(n, machinetype.TypeWorker, label, image)
	l.Eventually(func(g Gomega) {
		node, err := l.kubernetes.Nodes().Get(l.ctx, n.Name(), metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(node.Status.NodeInfo.KubeletVersion).To(Equal("v1.35.1"))
		g.Expect(node.Labels).To(And(HaveKeyWithValue("example.com/rack", "r1"), Not(HaveKey("example.com/disk"))))
	}, fullWait, "200ms").Should(Succeed())
}

// checkLegacyUpgrade checks that a worker cordons and drains itself, and uncordons after the reboot.
func (l *liveCluster) checkLegacyUpgrade(n *talossim.Node) {
	node, err := l.kubernetes.Nodes().Get(l.ctx, n.Name(), metav1.GetOptions{})
	l.Expect(err).NotTo(HaveOccurred())
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "managed", OwnerReferences: []metav1.OwnerReference{
			// Give the pod a controller, because Talos' drain skips unmanaged pods. The Node serves as the controller, because
			// it exists and creates no replacement pod.
			{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: new(true)},
		}},
		Spec: corev1.PodSpec{NodeName: n.Name(), Containers: []corev1.Container{{Name: "c", Image: "example.com/c"}}},
	}
	l.Eventually(func() error {
		_, err := l.kubernetes.Pods("default").Create(l.ctx, pod, metav1.CreateOptions{})
		return created(err) // until the namespace has its service account
	}, fullWait, "200ms").Should(Succeed())
	l.Eventually(func(g Gomega) {
		running, err := l.kubernetes.Pods("default").Get(l.ctx, "managed", metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(running.Status.Phase).To(Equal(corev1.PodRunning))
		g.Expect(running.Status.HostIP).To(Equal(n.Address()))
		g.Expect(running.Status.Conditions).To(ContainElement(And(HaveField("Type", corev1.PodReady), HaveField("Status", corev1.ConditionTrue))))
	}, fullWait, "200ms").Should(Succeed(), "a pod that is bound to a node runs there")
	// Start from a list: the Node's own resource version may be older than the API server's watch cache.
	listed, err := l.kubernetes.Nodes().List(l.ctx, metav1.ListOptions{})
	l.Expect(err).NotTo(HaveOccurred())
	// Use a watch that resumes by itself, because the load balancer may close the connection.
	nodes, err := watch.NewRetryWatcherWithContext(l.ctx, listed.ResourceVersion, &cache.ListWatch{
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (apiwatch.Interface, error) {
			options.FieldSelector = "metadata.name=" + n.Name()
			return l.kubernetes.Nodes().Watch(ctx, options)
		},
	})
	l.Expect(err).NotTo(HaveOccurred())
	defer nodes.Stop()

	_, err = l.client(n, role.Admin).UpgradeWithOptions(l.ctx, client.WithUpgradeImage(newer114))
	l.Expect(err).NotTo(HaveOccurred())
	l.Eventually(nodes.ResultChan(), fullWait).Should(Receive(HaveField("Object.Spec.Unschedulable", BeTrue())))
	l.Eventually(func(g Gomega) {
		node, err := l.kubernetes.Nodes().Get(l.ctx, n.Name(), metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(node.Status.NodeInfo.OSImage).To(ContainSubstring("v1.14.2"))
		g.Expect(node.Spec.Unschedulable).To(BeFalse())
		_, err = l.kubernetes.Pods("default").Get(l.ctx, "managed", metav1.GetOptions{})
		g.Expect(err).To(HaveOccurred())
	}, fullWait, "200ms").Should(Succeed())
}

// checkEtcdArguments checks that new etcd arguments apply only at the next boot.
func (l *liveCluster) checkEtcdArguments(n *talossim.Node) {
	metrics := net.JoinHostPort(n.Address(), "2399")
	answers := func() error {
		conn, err := net.DialTimeout("tcp", metrics, time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	l.apply(n, machinetype.TypeControlPlane, "{cluster: {etcd: {extraArgs: {listen-metrics-urls: \"http://"+metrics+"\"}}}}")
	l.Expect(answers()).NotTo(Succeed())
	l.Expect(n.Crash(l.ctx)).To(Succeed())
	l.Eventually(answers, fullWait, "100ms").Should(Succeed())
}
