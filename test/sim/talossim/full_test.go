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
	"google.golang.org/grpc/codes"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// fullWait bounds a wait for real components, which share two cores with other tests.
const fullWait = 3 * time.Minute

// The cluster has three control-plane nodes and two workers, with real etcd members and API servers.
func TestFullClusterComesUpFromMachineConfigs(t *testing.T) {
	tier.OnlyLong(t)

	ctx, cancel := context.WithTimeout(t.Context(), 4*fullWait)
	defer cancel()
	world := talossim.ForTest(t, talossim.Options{Full: true, DrainTimeout: fullWait})
	s := &subject{WithT: NewWithT(t), ctx: ctx, world: world}
	endpoint, err := world.NewEndpoint("6443")
	s.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { _ = endpoint.Close() })
	s.cluster = clusterOf(t, "v1.14").At(endpoint.URL())

	begin := time.Now()
	controlPlane := s.config(machinetype.TypeControlPlane, extraPatch)
	worker := s.config(machinetype.TypeWorker, "apiVersion: v1alpha1\nkind: KubeNodeConfig\nlabels: {example.com/disk: fast}\n")
	for i := range 3 {
		s.nodes = append(s.nodes, s.start(talossim.NodeOptions{Name: fmt.Sprintf("cp%d", i+1)}, controlPlane))
	}
	for i := range 2 {
		s.start(talossim.NodeOptions{Name: fmt.Sprintf("w%d", i+1)}, worker)
	}
	s.node = s.nodes[0]
	s.Expect(s.as(role.Admin).Bootstrap(ctx, &machine.BootstrapRequest{})).To(Succeed())

	kubeconfig, err := s.as(role.Admin).Kubeconfig(ctx)
	s.Expect(err).NotTo(HaveOccurred())
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	s.Expect(err).NotTo(HaveOccurred())
	kubernetes, err := coreclient.NewForConfig(config)
	s.Expect(err).NotTo(HaveOccurred())
	readyNodes := func() map[string]corev1.Node {
		nodes := map[string]corev1.Node{}
		list, err := kubernetes.Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return nodes
		}
		for _, node := range list.Items {
			for _, condition := range node.Status.Conditions {
				if condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue {
					nodes[node.Name] = node
				}
			}
		}
		return nodes
	}
	var nodes map[string]corev1.Node
	s.Eventually(func(g Gomega) {
		for _, n := range world.Nodes() {
			g.Expect(n.Failure()).NotTo(HaveOccurred())
		}
		nodes = readyNodes()
		g.Expect(nodes).To(HaveLen(5))
		// Check the labels while still polling, because a Node can be ready before Talos has set them.
		g.Expect(nodes["cp1"].Labels).To(HaveKey("node-role.kubernetes.io/control-plane"))
		g.Expect(nodes["w1"].Labels).To(HaveKeyWithValue("example.com/disk", "fast"))
	}, fullWait, "200ms").Should(Succeed())
	t.Logf("five nodes ready after %s", time.Since(begin).Round(100*time.Millisecond))

	s.Expect(nodes["cp1"].Spec.Taints).To(ContainElement(HaveField("Key", "node-role.kubernetes.io/control-plane")))
	s.Expect(nodes["w1"].Status.NodeInfo.KubeletVersion).To(Equal("v1.35.0"))
	s.Expect(nodes["w1"].Status.NodeInfo.BootID).To(Equal(world.Nodes()[3].BootID()))
	live := &liveCluster{subject: s, kubeconfig: kubeconfig, kubernetes: kubernetes}
	// Wait for each node's own API server, because a control-plane Node can become ready through the other API servers before its own is
	// running.
	for _, n := range s.nodes {
		s.Eventually(func() string { return live.provenVersion(n) }, fullWait, "200ms").ShouldNot(BeEmpty())
	}
	live.checkFrontProxy(s.nodes[1])
	live.checkEncryption()
	live.checkAPIServer()
	live.checkNodeRestriction(s.nodes[0], "w1", "w2")
	live.checkKubelet(world.Nodes()[3])
	live.checkLegacyUpgrade(world.Nodes()[4])
	s.checkRealEtcd()
	live.checkEtcdArguments(s.nodes[0])
}

// checkForfeit makes the leader transfer leadership. Leadership may move while the test looks for the leader, and a non-leader returns no
// name.
func (s *subject) checkForfeit() {
	s.Eventually(func() string {
		for _, n := range s.nodes {
			response, err := s.client(n, role.Admin).EtcdForfeitLeadership(s.ctx, &machine.EtcdForfeitLeadershipRequest{})
			if err == nil && response.GetMessages()[0].GetMember() != "" {
				return response.GetMessages()[0].GetMember()
			}
		}
		return ""
	}, fullWait, "100ms").Should(MatchRegexp("^cp[123]$"))
}

// checkAlarm raises an alarm on one member, checks that all list it, and disarms it through another. Each step needs a leader, which may be
// changing.
func (s *subject) checkAlarm() {
	s.Eventually(func() error { return s.nodes[1].RaiseEtcdAlarm(machine.EtcdMemberAlarm_NOSPACE) }, fullWait, "100ms").Should(Succeed())
	alarms := func() ([]*machine.EtcdMemberAlarm, error) {
		response, err := s.as(role.Reader).EtcdAlarmList(s.ctx)
		if err != nil {
			return nil, err
		}
		return response.GetMessages()[0].GetMemberAlarms(), nil
	}
	s.Eventually(alarms, fullWait, "100ms").Should(ConsistOf(And(
		HaveField("MemberId", s.nodes[1].EtcdMemberID()), HaveField("Alarm", machine.EtcdMemberAlarm_NOSPACE),
	)))
	s.Eventually(func() ([]*machine.EtcdMemberAlarm, error) {
		response, err := s.client(s.nodes[2], role.Operator).EtcdAlarmDisarm(s.ctx)
		if err != nil {
			return nil, err
		}
		return response.GetMessages()[0].GetMemberAlarms(), nil
	}, fullWait, "100ms").Should(HaveLen(1))
	s.Eventually(alarms, fullWait, "100ms").Should(BeEmpty())
}

// checkRestart kills a member's process. Its service is down until Talos restarts it, within the same boot.
func (s *subject) checkRestart() {
	n := s.nodes[1]
	boot, of := n.BootID(), s.asOf(n)
	s.Expect(n.CrashEtcd()).To(Succeed())
	s.Expect(n.EtcdRuns()).To(BeFalse())
	s.Expect(stateOf(of, "etcd")).To(Equal("Waiting"))
	s.Eventually(func() string { return stateOf(of, "etcd") }, fullWait, "100ms").Should(Equal("Running"))
	s.Eventually(func() bool { return s.voter(n) }, fullWait, "100ms").Should(BeTrue())
	s.Expect(n.BootID()).To(Equal(boot))
}

// checkRealEtcd runs Ichor's etcd operations against a three-member cluster.
func (s *subject) checkRealEtcd() {
	voting := func() int {
		response, err := s.as(role.Reader).EtcdMemberList(s.ctx, &machine.EtcdMemberListRequest{})
		if err != nil {
			return 0
		}
		voters := 0
		for _, member := range response.GetMessages()[0].GetMembers() {
			if !member.GetIsLearner() {
				voters++
			}
		}
		return voters
	}
	s.Eventually(voting, fullWait, "100ms").Should(Equal(3))
	s.Expect(len(snapshot(s, s.as(role.EtcdBackup)))).To(BeNumerically(">", 10000))

	s.checkForfeit()
	s.checkAlarm()
	s.checkRestart()
	gone := s.nodes[2].EtcdMemberID()
	s.Eventually(func() error { return leave(s, s.nodes[2]) }, fullWait, "100ms").Should(Succeed())
	s.Eventually(voting, fullWait, "100ms").Should(Equal(2))
	s.Expect(s.nodes[2].Crash(s.ctx)).To(Succeed())
	s.Eventually(voting, fullWait, "100ms").Should(Equal(3))
	s.Expect(s.nodes[2].EtcdMemberID()).NotTo(Equal(gone))

	lost := s.nodes[1].EtcdMemberID()
	s.nodes[1].PowerOff()
	// Retry the removal, because etcd rejects it until the remaining members have elected a leader.
	s.Eventually(func() error { return remove(s, s.node, lost) }, fullWait, "100ms").Should(Or(Succeed(), code(codes.NotFound)))
	s.Eventually(voting, fullWait, "100ms").Should(Equal(2))
}
