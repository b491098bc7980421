// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// second is the name of a healthy Machine, and odd that of the faulty one. The control plane creates the first Machine itself.
	second, odd = "second", "odd"

	// virtual is a virtual IP address at which no node responds.
	virtual = "127.255.255.1"
)

// situation describes a stuck control plane of three machines, two of them healthy.
type situation struct {
	// faults are injected into the faulty machine from its first boot. everyones holds the faults for all three machines.
	faults, everyones infrav1.Faults

	// alone is true if the control plane's first machine is the faulty one, in which case no other machines are added.
	alone bool

	// brief marks a situation that the control plane resolves by itself within minutes. Its plan changes over time, so the
	// plan is not compared with a golden file.
	brief bool

	// then is called once all three machines exist.
	then func(s *scenario)

	// condition is the faulty Machine's condition that reports the problem. message and plan are the expected text of that condition and of
	// the plan.
	condition string
	status    metav1.ConditionStatus
	message   []string
	plan      []string
}

// situations are common reasons for a stuck control plane, with the expected messages. The golden files have the full text.
var situations = map[string]situation{
	"another host name than the Machine": {
		faults:    infrav1.Faults{Hostname: "talos-x1y-z2"},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionTrue,
		message: []string{"hostname is talos-x1y-z2", "hostname.source", "does not block any operation"},
	},
	"a virtual address among the addresses": {
		everyones: infrav1.Faults{VirtualAddress: virtual},
		condition: controlplanev1.MachineEtcdMemberHealthyCondition, status: metav1.ConditionTrue,
	},
	"no address but a virtual one": {
		everyones: infrav1.Faults{VirtualAddress: virtual}, faults: infrav1.Faults{VirtualAddress: virtual, NoAddress: true},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"no address of its own", virtual + " is the address of Machine"},
		plan:    []string{"no address of its own"},
	},
	"no address": {
		faults:    infrav1.Faults{NoAddress: true},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"no address yet", "status.addresses", "guest agent"},
		plan:    []string{"no address yet"},
	},
	"a node with a foreign CA": {
		faults:    infrav1.Faults{WrongCA: true},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"a different Talos CA than the one in the cluster's secrets bundle", "delete the Machine"},
		plan:    []string{"a different Talos CA"},
	},
	"a foreign CA on the first machine": {
		faults: infrav1.Faults{WrongCA: true}, alone: true,
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"a different Talos CA than the one in the cluster's secrets bundle"},
		plan:    []string{"to start", "a different Talos CA", "delete the Machine"},
	},
	"a clock that is behind": {
		faults:    infrav1.Faults{ClockSkewSeconds: -7200},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"node and controller clocks differ", "NTP"},
		plan:    []string{"node and controller clocks differ", "NTP"},
	},
	"a node that is slow": {
		faults:    infrav1.Faults{DelayMilliseconds: 120_000},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"did not respond in time", "overloaded"},
		plan:    []string{"did not respond in time"},
	},
	"a learner": {
		faults:    infrav1.Faults{EtcdNeverCatchesUp: true},
		condition: controlplanev1.MachineEtcdMemberHealthyCondition, status: metav1.ConditionFalse,
		message: []string{"learner", "cannot vote", "etcd logs", "delete the Machine"},
		plan:    []string{"is a learner"},
	},
	"a member that has not started": {
		faults: infrav1.Faults{EtcdNeverStarts: true}, brief: true,
		condition: controlplanev1.MachineEtcdMemberHealthyCondition, status: metav1.ConditionFalse,
		message: []string{"has not started", "service etcd", "etcd logs", "delete the Machine"},
		plan:    []string{"has not started"},
	},
	"an alarm": {
		then: func(s *scenario) {
			s.Expect(s.Node(odd).RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE)).To(Succeed())
		},
		condition: controlplanev1.MachineEtcdMemberHealthyCondition, status: metav1.ConditionFalse,
		message: []string{"NOSPACE", "quota", "talosctl etcd alarm disarm"},
	},
	"a clock that nobody sets": {
		then:      func(s *scenario) { s.Node(odd).SetFaults(talossim.Faults{TimeUnsynced: true}) }, // before joining, this fault would prevent the join
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionFalse,
		message: []string{"time is not synchronized", "time servers"},
	},
}

// For each stuck control plane, the Machine, the TalosControlPlane and the plan each report the cause and the remedy. The simulated
// machines run no Kubernetes, so the endpoint is down. The Available condition names it only if nothing else makes it false.
//
// contract: Machines without an owner are adopted.
func TestEveryStuckControlPlaneReportsItsCause(t *testing.T) {
	t.Parallel()

	for name, each := range situations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newScenario(t)
			s.play(each)
			s.Eventually(s.ControlPlaneMachines).Should(HaveLen(1))

			if !each.alone {
				s.bootstrappedOnce()
				s.add(second, each.everyones)
				s.hasVote(second)
				s.add(odd, merged(each))
				s.initialized()
			}

			if each.then != nil {
				s.hasVote(odd)
				each.then(s)
			}

			s.awaitReport(each)
			s.golden(filepath.Join("testdata", "words", strings.ReplaceAll(name, " ", "-")+".golden"), !each.brief)
			s.goes()
		})
	}
}

// A node that accepts connections but never responds does not block status for other nodes or control planes. TestUnresponsiveNodesDoNotDelayTheOthers
// in internal/talos measures the delay.
func TestUnresponsiveNodeDoesNotBlockStatusUpdatesOfOtherMachines(t *testing.T) {
	t.Parallel()

	s, other := newScenario(t), newScenario(t)
	hole := situation{
		faults:    infrav1.Faults{BlackHole: true},
		condition: controlplanev1.MachineTalosHealthyCondition, status: metav1.ConditionUnknown,
		message: []string{"no response", "Talos API can be reached"},
		plan:    []string{"no response"},
	}

	s.play(hole)
	s.bootstrappedOnce()
	s.add(second, infrav1.Faults{})
	s.hasVote(second)
	s.add(odd, hole.faults)
	s.initialized()
	s.awaitReport(hole)

	s.Expect(s.Node(second).RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE)).To(Succeed())

	s.Eventually(func() string { return s.machineCondition(second, controlplanev1.MachineEtcdMemberHealthyCondition) }).Should(ContainSubstring("NOSPACE"))

	other.Create(clusterOf(infrav1.FidelityLight, 1))
	other.bootstrappedOnce()

	s.goes()
	other.goes()
}

func merged(of situation) infrav1.Faults {
	if of.faults != (infrav1.Faults{}) {
		return of.faults
	}

	return of.everyones
}

// play creates a TalosControlPlane with three replicas, which creates its first Machine.
func (s *scenario) play(of situation) {
	s.t.Helper()

	faults := of.everyones
	if of.alone {
		faults = of.faults
	}

	s.Create(clusterOn(infrav1.FidelityLight, infrav1.SimMachineSpec{Faults: faults}, 3))
}

// first returns the name of the Machine that the control plane created itself, as opposed to the two that the test adds.
func (s *scenario) first() string {
	for _, machine := range s.ControlPlaneMachines() {
		if machine.Name != second && machine.Name != odd {
			return machine.Name
		}
	}

	return ""
}

// initialized waits until the control plane owns all three machines. It then simulates a responding API server, and Cluster API linking the
// healthy machines to their Nodes.
func (s *scenario) initialized() {
	s.t.Helper()

	s.Eventually(func() string { return s.machineCondition(odd, controlplanev1.MachineTalosHealthyCondition) }).ShouldNot(Equal("is not there"), "Machine odd is not adopted")

	tcp := s.ControlPlane()
	before := tcp.DeepCopy()
	tcp.Status.Initialization.ControlPlaneInitialized = new(true)
	s.Expect(s.Client.Status().Patch(s.Ctx, tcp, client.MergeFrom(before))).To(Succeed())
	s.link(s.first())
	s.link(second)
}

// link sets a Machine's nodeRef, as Cluster API would.
func (s *scenario) link(name string) {
	s.t.Helper()

	machine := play.Get(s, name, &clusterv1.Machine{})

	before := machine.DeepCopy()
	machine.Status.NodeRef = clusterv1.MachineNodeReference{Name: name}
	s.Expect(s.Client.Status().Patch(s.Ctx, machine, client.MergeFrom(before))).To(Succeed())
}

// add creates an unowned control-plane Machine, which the control plane adopts.
func (s *scenario) add(name string, faults infrav1.Faults) {
	s.t.Helper()
	s.Create(builder.ControlPlaneMachine(play.Cluster, name).Sim(infrav1.SimMachineSpec{Faults: faults}))
}

// hasVote waits until a machine's etcd member is healthy.
func (s *scenario) hasVote(name string) {
	s.t.Helper()

	s.Eventually(func() string { return s.machineCondition(name, controlplanev1.MachineEtcdMemberHealthyCondition) }).Should(HavePrefix("True"), name)
}

// goes starts deleting the cluster, without waiting.
func (s *scenario) goes() {
	s.t.Helper()
	s.StartDeletion(&clusterv1.Cluster{}, play.Cluster)
}
