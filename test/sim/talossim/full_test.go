// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// fullWait bounds a wait for real components, which share two cores with other tests.
const fullWait = 3 * time.Minute

// At full fidelity, the simulator runs real etcd members and API servers, and must configure them from the machine
// configs as Talos does. Starting those is slow, so one cluster with two workers serves all checks. It has three
// control-plane nodes in the long tier, and otherwise one.
func TestFullClusterComesUpFromMachineConfigsAndRecoversFromASnapshot(t *testing.T) {
	const vip = "apiVersion: v1alpha1\nkind: Layer2VIPConfig\nlink: eth0\nname: 127.0.0.2\n"

	s, config := startKubernetes(t, talossim.Options{Full: true, DrainTimeout: fullWait}, tier.Pick(1, 3), extraPatch, vip)
	w1, w2 := s.startLabeledWorker("w1"), s.startLabeledWorker("w2")
	live := &liveCluster{subject: s, admin: config, kubernetes: coreclient.NewForConfigOrDie(config)}
	s.awaitNodes(live.kubernetes.Nodes())
	s.Expect(s.node.HoldsVIP()).To(BeTrue(), "the bootstrapped node is the first to campaign for the virtual IP")

	// The Nodes get the labels, taints and versions of their configs, possibly only after they are ready, and Talos'
	// manifests are applied.
	s.Eventually(live.kubernetes.Nodes().Get, fullWait, "200ms").WithArguments(s.ctx, "cp1", metav1.GetOptions{}).Should(And(
		HaveField("Labels", HaveKey("node-role.kubernetes.io/control-plane")),
		HaveField("Spec.Taints", ContainElement(HaveField("Key", "node-role.kubernetes.io/control-plane")))))
	s.Eventually(live.kubernetes.Nodes().Get, fullWait, "200ms").WithArguments(s.ctx, "w1", metav1.GetOptions{}).Should(And(
		HaveField("Labels", HaveKeyWithValue("example.com/disk", "fast")),
		HaveField("Status.NodeInfo.KubeletVersion", "v1.35.0"), HaveField("Status.NodeInfo.BootID", w1.BootID())))
	s.Eventually(appsclient.NewForConfigOrDie(config).DaemonSets("kube-system").Get, fullWait, "200ms").
		WithArguments(s.ctx, "kube-proxy", metav1.GetOptions{}).Should(HaveField("Status.NumberReady", BeEquivalentTo(len(s.world.Nodes()))))

	// Wait for each node's own API server, because a control-plane Node can become ready through the other API servers
	// before its own is running.
	for _, n := range s.nodes {
		s.Eventually(func() string { return live.provenVersion(n) }, fullWait, "200ms").ShouldNot(BeEmpty())
	}

	// The API servers have Talos' security settings: trusted identity headers only from the aggregator, encrypted Secrets,
	// and kubelets that can change only their own Node. Config changes and a legacy upgrade take effect.
	live.checkFrontProxy(s.nodes[len(s.nodes)/2])
	etcdSnapshot := live.checkEncryption()
	live.checkAPIServer()
	live.checkNodeRestriction(s.node, "w1", "w2")
	live.checkKubelet(w1)
	live.checkLegacyUpgrade(w2)

	if tier.Long {
		s.checkRealEtcd()
	}

	// New etcd arguments apply only at the next boot.
	live.checkEtcdArguments(s.node)

	// A new node replaces the control plane and restores the snapshot, which has the ConfigMap storedName.
	recoverOnNewNode(s, etcdSnapshot)
	s.Eventually(live.kubernetes.ConfigMaps(metav1.NamespaceDefault).Get, fullWait, "200ms").
		WithArguments(s.ctx, storedName, metav1.GetOptions{}).ShouldNot(BeNil())
}

// checkForfeit makes the leader transfer leadership. Leadership may move while the test looks for the leader, and a
// non-leader returns no name.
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

// checkAlarm raises an alarm on one member, checks that all list it, and disarms it through another. Each step needs a
// leader, which may be changing.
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
