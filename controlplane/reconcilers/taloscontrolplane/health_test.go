// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// healthyNode returns the probe result of a fully healthy node in a single-node cluster.
func healthyNode() talos.Node {
	node := talos.Node{
		Machine: "cp-1", Host: "10.0.0.1", Stage: "running", Ready: true, PodsKnown: true, TimeSynced: new(true),
		Services: []talos.Service{{ID: "etcd", State: "Running", Healthy: new(true)}},
		Etcd: etcd.View{
			Answered: true, Data: etcd.DataPresent, Self: 1, Leader: 1, Applied: 10,
			Members: []etcd.Member{{ID: 1, Name: "cp-1", PeerURLs: []string{"https://10.0.0.1:2380"}}},
		},
	}

	for _, component := range components {
		node.StaticPods = append(node.StaticPods, talos.StaticPod{Component: component, Name: component + "-cp-1", Ready: true})
	}

	return node
}

func inWords(c metav1.Condition) string { return string(c.Status) + " " + c.Reason + ": " + c.Message }

// contract: a control-plane Machine reports the health of its API server, controller manager, scheduler and etcd
// member. Each case changes what a healthy node reports, and lists only the conditions that then differ, as "status
// reason: message".
func TestMachineConditionsReportComponentHealth(t *testing.T) {
	type messages map[string]string

	healthy := messages{
		controlplanev1.MachineAPIServerPodHealthyCondition:         "True Running: ",
		controlplanev1.MachineControllerManagerPodHealthyCondition: "True Running: ",
		controlplanev1.MachineSchedulerPodHealthyCondition:         "True Running: ",
		controlplanev1.MachineEtcdMemberHealthyCondition:           "True Healthy: ",
		controlplanev1.MachineTalosHealthyCondition:                "True Healthy: ",
	}

	const expired = "Unknown InspectionFailed: Talos cannot read static pod status, because the kubelet's serving certificate has expired: " +
		"to renew it, run 'clusterctl ichor reboot cp-1'"

	tests := map[string]struct {
		change func(*talos.Node)
		want   messages
	}{
		"healthy": {func(*talos.Node) {}, nil},
		"unreachable": {func(n *talos.Node) { *n = talos.Node{Err: errors.New("machine cp-1: connection refused")} }, messages{
			controlplanev1.MachineAPIServerPodHealthyCondition:         "Unknown NotInspected: Machine cp-1: connection refused",
			controlplanev1.MachineControllerManagerPodHealthyCondition: "Unknown NotInspected: Machine cp-1: connection refused",
			controlplanev1.MachineSchedulerPodHealthyCondition:         "Unknown NotInspected: Machine cp-1: connection refused",
			controlplanev1.MachineEtcdMemberHealthyCondition:           "Unknown NotInspected: Machine cp-1: connection refused",
			controlplanev1.MachineTalosHealthyCondition:                "Unknown NotInspected: Machine cp-1: connection refused",
		}},
		"an expired kubelet certificate": {func(n *talos.Node) {
			n.StaticPods = nil
			n.PodsKnown = false
			n.KubeletCertificateExpired = true
		}, messages{
			controlplanev1.MachineAPIServerPodHealthyCondition:         expired,
			controlplanev1.MachineControllerManagerPodHealthyCondition: expired,
			controlplanev1.MachineSchedulerPodHealthyCondition:         expired,
		}},
		"a pod that is not ready": {func(n *talos.Node) {
			for i := range n.StaticPods {
				if n.StaticPods[i].Component == "kube-scheduler" {
					n.StaticPods[i].Ready = false
					n.StaticPods[i].Problem = "crash loop"
				}
			}
		}, messages{controlplanev1.MachineSchedulerPodHealthyCondition: "False NotReady: kube-scheduler is not ready: crash loop"}},
		"no pods": {func(n *talos.Node) { n.StaticPods = nil }, messages{
			controlplanev1.MachineAPIServerPodHealthyCondition:         "False DoesNotExist: The node is not running kube-apiserver",
			controlplanev1.MachineControllerManagerPodHealthyCondition: "False DoesNotExist: The node is not running kube-controller-manager",
			controlplanev1.MachineSchedulerPodHealthyCondition:         "False DoesNotExist: The node is not running kube-scheduler",
		}},
		"pods unknown": {func(n *talos.Node) {
			n.StaticPods = nil
			n.PodsKnown = false
		}, messages{
			controlplanev1.MachineAPIServerPodHealthyCondition:         "Unknown InspectionFailed: The node did not report its static pods",
			controlplanev1.MachineControllerManagerPodHealthyCondition: "Unknown InspectionFailed: The node did not report its static pods",
			controlplanev1.MachineSchedulerPodHealthyCondition:         "Unknown InspectionFailed: The node did not report its static pods",
		}},
		"a member with an alarm": {
			func(n *talos.Node) { n.Etcd.Alarms = []etcd.Alarm{{Member: 1, Type: "NOSPACE"}} },
			messages{controlplanev1.MachineEtcdMemberHealthyCondition: "False NotHealthy: Etcd member 1 has the alarm " + etcd.Alarm{Type: "NOSPACE"}.Explain("10.0.0.1")},
		},
		"no member": {
			func(n *talos.Node) {
				n.Etcd = etcd.View{Answered: true, Data: etcd.DataAbsent, Problem: "service etcd is preparing"}
			},
			messages{controlplanev1.MachineEtcdMemberHealthyCondition: "False NoMember: The machine has no etcd member: service etcd is preparing"},
		},
		"services unknown": {func(n *talos.Node) {
			n.Services = nil
			n.Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Problem: "its node did not report the state of etcd"}
		}, messages{controlplanev1.MachineEtcdMemberHealthyCondition: "Unknown InspectionFailed: The node did not report the state of etcd"}},
		"no quorum": {func(n *talos.Node) { n.Etcd.Leader = 0 }, messages{
			controlplanev1.MachineEtcdMemberHealthyCondition: "False NotHealthy: 0 of 1 voting etcd members agree on the member list and the leader, 1 are needed",
		}},
		"not ready": {
			func(n *talos.Node) {
				n.Ready = false
				n.Unmet = []talos.Unmet{{Name: "services", Reason: "kubelet not running"}}
			},
			messages{controlplanev1.MachineTalosHealthyCondition: "False NotHealthy: Services: kubelet not running"},
		},
		"rebooting": {
			func(n *talos.Node) {
				n.Ready = false
				n.Stage = "rebooting"
			},
			messages{controlplanev1.MachineTalosHealthyCondition: "False NotHealthy: The node is rebooting"},
		},
		"time not synchronized": {
			func(n *talos.Node) { n.TimeSynced = new(false) },
			messages{controlplanev1.MachineTalosHealthyCondition: "False NotHealthy: The time is not synchronized: check that the node can reach the time servers that 'talosctl get timeservers --nodes 10.0.0.1' lists"},
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			node := healthyNode()
			test.change(&node)

			members := etcd.Assess([]etcd.Host{{Name: "cp-1", Addresses: []string{"10.0.0.1"}, NodeName: "cp-1", View: node.Etcd}})

			want := messages{}
			maps.Copy(want, healthy)
			maps.Copy(want, test.want)

			got := messages{}
			for _, c := range health("cp-1", node, members, false) {
				got[c.Type] = inWords(c)
			}

			check.Equal(t, want, got)
		})
	}
}

// A node that responds and follows a leader is healthy even if the other members are unreachable. One without a leader is not.
//
// contract: unreachable nodes do not make other machines unhealthy.
func TestUnreachablePeersDoNotMakeAMachineUnhealthy(t *testing.T) {
	const shortfall = "False NotHealthy: 1 of 3 voting etcd members agree on the member list and the leader, 2 are needed"

	list := []etcd.Member{
		{ID: 1, Name: "cp-1", PeerURLs: []string{"https://10.0.0.1:2380"}},
		{ID: 2, Name: "cp-2", PeerURLs: []string{"https://10.0.0.2:2380"}},
		{ID: 3, Name: "cp-3", PeerURLs: []string{"https://10.0.0.3:2380"}},
	}

	for name, test := range map[string]struct {
		leader etcd.MemberID
		want   string
	}{
		"follows an unreachable leader":         {2, "True Healthy: "},
		"is the leader":                         {1, "True Healthy: "},
		"has no leader":                         {0, strings.Replace(shortfall, "1 of 3", "0 of 3", 1)},
		"follows a leader that is not a member": {9, strings.Replace(shortfall, "1 of 3", "0 of 3", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			node := healthyNode()
			node.Etcd.Members = list
			node.Etcd.Leader = test.leader

			unreachable := etcd.View{Problem: "no answer"}
			members := etcd.Assess([]etcd.Host{
				{Name: "cp-1", Addresses: []string{"10.0.0.1"}, NodeName: "cp-1", View: node.Etcd},
				{Name: "cp-2", Addresses: []string{"10.0.0.2"}, NodeName: "cp-2", View: unreachable},
				{Name: "cp-3", Addresses: []string{"10.0.0.3"}, NodeName: "cp-3", View: unreachable},
			})

			if members.Agreement != etcd.NoQuorum || members.MayAdd().OK || members.MayRemove(2).OK {
				t.Errorf("the list is trusted: %v", members.Agreement)
			}

			check.Equal(t, test.want, inWords(memberHealth("cp-1", node, members)))
		})
	}
}

// A problem with an optional Talos component is reported but is not a failure. A problem with one that Kubernetes needs
// is a failure.
func TestTalosHealthFailsOnlyForEssentialProblems(t *testing.T) {
	nodeNotReady := func(n *talos.Node) {
		n.Ready = false
		n.Unmet = []talos.Unmet{{Name: "nodeReady", Reason: `node "cp-1" is not ready`}}
	}

	tests := map[string]struct {
		change      func(*talos.Node)
		othersReady bool
		want        string
	}{
		"an extension waits, and Talos has booted": {
			change: func(n *talos.Node) {
				n.Services = []talos.Service{{ID: "ext-qemu-guest-agent", State: "Waiting"}, {ID: "etcd", State: "Running", Healthy: new(true)}}
			},
			want: "True Healthy: Service ext-qemu-guest-agent is waiting",
		},
		"an extension waits and blocks the boot": {
			change: func(n *talos.Node) {
				n.Stage = "booting"
				n.Services = []talos.Service{{ID: "ext-qemu-guest-agent", State: "Waiting"}}
			},
			want: "False NotHealthy: The node is still booting and waiting for services: service ext-qemu-guest-agent is waiting. " +
				"Provide what they need or remove them; Talos reboots the node after waiting 70 minutes",
		},
		"a service that Kubernetes needs does not run": {
			change: func(n *talos.Node) { n.Services = []talos.Service{{ID: "kubelet", State: "Failed"}} },
			want:   "False NotHealthy: Service kubelet is failed",
		},
		"any service runs and is not healthy": {
			change: func(n *talos.Node) {
				n.Services = []talos.Service{{ID: "udevd", State: "Running", Healthy: new(false)}}
			},
			want: "False NotHealthy: Service udevd is not healthy",
		},
		"a service is unhealthy, and Talos reports it too": {
			change: func(n *talos.Node) {
				n.Ready = false
				n.Unmet = []talos.Unmet{{Name: "services", Reason: "etcd not healthy"}}
				n.Services = []talos.Service{{ID: "etcd", State: "Running", Healthy: new(false)}}
			},
			want: "False NotHealthy: Service etcd is not healthy",
		},
		"no Node is ready": {
			change: nodeNotReady,
			want: "True Healthy: No Node of the control plane is ready. " +
				`Install a network plugin if the cluster has none (network.cni of its TalosClusterConfig): node "cp-1" is not ready`,
		},
		"its Node is not ready, and that of another is": {
			change:      nodeNotReady,
			othersReady: true,
			want:        `False NotHealthy: NodeReady: node "cp-1" is not ready`,
		},
		"no Node is ready, plus another problem": {
			change: func(n *talos.Node) {
				n.Ready = false
				n.Unmet = []talos.Unmet{{Name: "nodeReady", Reason: "no"}, {Name: "network", Reason: "waiting on: connectivity"}}
			},
			want: "False NotHealthy: Network: waiting on: connectivity",
		},
		"not ready without a reason": {
			change: func(n *talos.Node) { n.Ready = false },
			want:   "False NotHealthy: The node is not ready",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			node := healthyNode()
			test.change(&node)

			check.Equal(t, test.want, inWords(talosHealth(node, test.othersReady)))
		})
	}
}

// contract: an unreachable node changes no condition within the grace period. Each case gives the newly observed
// condition, the stored one, how long the node has been unreachable, and the resulting status and reason.
func TestUnreachableNodeKeepsConditionsDuringTheGracePeriod(t *testing.T) {
	r := &Reconciler{GracePeriod: time.Minute}
	before := &metav1.Condition{Type: "X", Status: metav1.ConditionTrue, Reason: controlplanev1.MachineHealthyReason}
	neverInspected := &metav1.Condition{Type: "X", Status: metav1.ConditionUnknown, Reason: controlplanev1.MachineNotInspectedReason}
	now := unknownCondition("X", controlplanev1.MachineNotInspectedReason, "Machine cp-1: connection refused")
	unhealthy := falseCondition("X", controlplanev1.MachineNotHealthyReason, "it is unhealthy")

	tests := map[string]struct {
		now         metav1.Condition
		before      *metav1.Condition
		unreachable time.Duration
		want        string
	}{
		"a response counts immediately":    {unhealthy, before, 0, "False NotHealthy"},
		"briefly unreachable":              {now, before, time.Minute, "True Healthy"},
		"unreachable for too long":         {now, before, time.Minute + 1, "Unknown ConnectionDown"},
		"never responded, for a long time": {now, neverInspected, time.Hour, "Unknown NotInspected"},
		"never responded":                  {now, nil, 0, "Unknown NotInspected"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := withGracePeriod(r.GracePeriod, test.now, test.before, test.unreachable)
			check.Equal(t, test.want, string(got.Status)+" "+got.Reason)
		})
	}
}

// contract: a lost connection changes no condition within the grace period. Afterwards the conditions become Unknown,
// with the cause.
func TestLostConnectionMakesConditionsUnknownAfterTheGracePeriod(t *testing.T) {
	const why = "cluster prod: spec.acceptedCAsSecretRef has no certificates"

	begin := time.Unix(1000, 0)
	r := &Reconciler{GracePeriod: time.Minute}
	p := newMemory().of(types.NamespacedName{Name: "cp"}, "plane")

	stored := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "cp-1", UID: "one"}}
	conditions.Set(stored, trueCondition(controlplanev1.MachineTalosHealthyCondition, controlplanev1.MachineHealthyReason, ""))

	evaluated := func(after time.Duration, connection nodes, disconnected string) string {
		m := &machine{object: stored.DeepCopy(), stored: stored.DeepCopy()}
		(&observation{
			controlPlane: planeWith(nil), machines: []*machine{m}, plane: p, nodes: connection, disconnected: disconnected,
			snapshot: controlplane.Snapshot{Now: begin.Add(after), Machines: []controlplane.Machine{{Name: "cp-1", Ours: true}}},
		}).evaluateHealth(r.GracePeriod)

		return inWords(*conditions.Get(m.object, controlplanev1.MachineTalosHealthyCondition))
	}

	healthy := "True Healthy: "
	lost := "Unknown ConnectionDown: Cannot query the nodes: " + why

	for i, step := range []struct {
		after        time.Duration
		connection   nodes
		disconnected string
		want         string
	}{
		{0, nil, why, healthy},
		{time.Minute, nil, why, healthy},
		{time.Minute + 1, nil, why, lost},
		{2 * time.Minute, bootstrapStub{}, "", healthy}, // must be probed in this reconcile
		{3 * time.Minute, nil, why, healthy},
		{4*time.Minute + 1, nil, why, lost},
	} {
		check.EqualIn(t, fmt.Sprint("step ", i), step.want, evaluated(step.after, step.connection, step.disconnected))
	}
}

// If the TalosConfig asks for the Machine's name as the hostname and the node has another one, the health condition
// stays True but reports the difference. Case and the domain are ignored. An empty want means no message.
func TestUnexpectedHostnameIsReportedButHealthy(t *testing.T) {
	tests := map[string]struct {
		source              bootstrapv1.HostnameSource
		machine, node, want string
	}{
		"as requested":                     {bootstrapv1.HostnameSourceMachineName, "cp-1", "cp-1", ""},
		"in a different case":              {bootstrapv1.HostnameSourceMachineName, "cp-1", "CP-1", ""},
		"without the domain":               {bootstrapv1.HostnameSourceMachineName, "cp-1.example", "cp-1", ""},
		"unknown":                          {bootstrapv1.HostnameSourceMachineName, "cp-1", "", ""},
		"left to Talos":                    {bootstrapv1.HostnameSourceAutomatic, "cp-1", "talos-x", ""},
		"unspecified, left to Talos":       {"", "cp-1", "talos-x", ""},
		"different from the requested one": {bootstrapv1.HostnameSourceMachineName, "cp-1", "talos-x", "The hostname is talos-x, but hostname.source in the TalosConfig expects the Machine name"},
		"only its first part":              {bootstrapv1.HostnameSourceMachineName, "cp-1", "cp", "The hostname is cp, but hostname.source in the TalosConfig expects the Machine name"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			node := healthyNode()
			node.Hostname = test.node

			spec := &bootstrapv1.TalosConfigSpec{Hostname: bootstrapv1.HostnameSpec{Source: test.source}}
			all := []metav1.Condition{talosHealth(node, true)}
			appendToTalosHealthy(all, hostnameMismatch(spec, test.machine, node))

			if all[0].Status != metav1.ConditionTrue || !strings.HasPrefix(all[0].Message, test.want) || (test.want == "") != (all[0].Message == "") {
				t.Errorf("%s: %q", all[0].Status, all[0].Message)
			}
		})
	}
}

// A command that the plan or a condition suggests must work when pasted, so the control plane's namespace and Cluster
// are added to it.
func TestCommandsInAStatusNameTheirNamespaceAndCluster(t *testing.T) {
	const want = "run 'clusterctl ichor reboot cp-1 --namespace team --cluster c'"

	g := NewWithT(t)
	message := "run " + prose.Command("reboot", "cp-1")
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}}

	setPlan(tcp, controlplane.Decision{Action: controlplane.Wait{}, Message: message}, "", time.Time{})
	setCondition(tcp, falseCondition(controlplanev1.RolledOutCondition, "Reason", message), maxMessage)

	g.Expect(tcp.Status.Plan.Message).To(Equal(want))
	g.Expect(tcp.Status.Conditions).To(ConsistOf(HaveField("Message", want)))
}
