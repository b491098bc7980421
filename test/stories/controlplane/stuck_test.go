// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/golden"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// virtual is a virtual IP address at which no node responds.
	virtual = "127.255.255.1"

	talosHealthy  = controlplanev1.MachineTalosHealthyCondition
	memberHealthy = controlplanev1.MachineEtcdMemberHealthyCondition
)

// situation describes the third machine of a control plane. The other two are healthy.
type situation struct {
	template bubble.Template

	// then is called once the machine has joined.
	then func(*talossim.Node)

	// condition is the Machine's condition that reports the problem. message and plan are parts of its text and of the plan's.
	condition     string
	status        metav1.ConditionStatus
	message, plan []string
}

func faulty(faults talossim.Faults) bubble.Template { return bubble.Template{Faults: faults} }

var situations = map[string]situation{
	"another host name than the Machine": {
		template:  faulty(talossim.Faults{Hostname: "talos-x1y-z2"}),
		condition: talosHealthy, status: metav1.ConditionTrue,
		message: []string{"hostname is talos-x1y-z2", "hostname.source", "does not block any operation"},
	},
	"a virtual address among the addresses": {
		template:  bubble.Template{SharedAddress: virtual},
		condition: memberHealthy, status: metav1.ConditionTrue,
	},
	"no address but a virtual one": {
		template:  bubble.Template{SharedAddress: virtual, NoAddress: true},
		condition: talosHealthy, status: metav1.ConditionUnknown,
		message: []string{"no address of its own", virtual + " is the address of Machine"},
		plan:    []string{"no address of its own"},
	},
	"no address": {
		template:  bubble.Template{NoAddress: true},
		condition: talosHealthy, status: metav1.ConditionUnknown,
		message: []string{"no address yet", "status.addresses", "guest agent"},
		plan:    []string{"no address yet"},
	},
	"a node with a foreign CA": {
		template:  faulty(talossim.Faults{WrongCA: true}),
		condition: talosHealthy, status: metav1.ConditionUnknown,
		message: []string{"a different Talos CA than the one in the cluster's secrets bundle", "delete the Machine"},
		plan:    []string{"a different Talos CA"},
	},
	"a clock that is behind": {
		template:  faulty(talossim.Faults{ClockSkew: -2 * time.Hour}),
		condition: talosHealthy, status: metav1.ConditionUnknown,
		message: []string{"node and controller clocks differ", "NTP"},
		plan:    []string{"node and controller clocks differ", "NTP"},
	},
	"a node that is slow": {
		template:  faulty(talossim.Faults{Delay: 2 * time.Minute}),
		condition: talosHealthy, status: metav1.ConditionUnknown,
		message: []string{"did not respond in time", "overloaded"},
		plan:    []string{"did not respond in time"},
	},
	"a learner": {
		template:  faulty(talossim.Faults{EtcdNeverCatchesUp: true}),
		condition: memberHealthy, status: metav1.ConditionFalse,
		message: []string{"learner", "cannot vote", "etcd logs", "delete the Machine"},
		plan:    []string{"is a learner"},
	},
	"a member that has not started": {
		template:  faulty(talossim.Faults{EtcdNeverStarts: true}),
		condition: memberHealthy, status: metav1.ConditionFalse,
		message: []string{"has not started", "service etcd", "etcd logs", "delete the Machine"},
		plan:    []string{"has not started"},
	},
	"an alarm": {
		then:      func(node *talossim.Node) { bubble.Must(node.RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE)) },
		condition: memberHealthy, status: metav1.ConditionFalse,
		message: []string{"NOSPACE", "quota", "talosctl etcd alarm disarm --nodes "},
	},
	"a clock that nobody sets": {
		then:      func(node *talossim.Node) { node.SetFaults(talossim.Faults{TimeUnsynced: true}) }, // it would prevent the join
		condition: talosHealthy, status: metav1.ConditionFalse,
		message: []string{"time is not synchronized", "time servers"},
	},
}

// addThird scales a control plane of one to three, and returns the name of the last Machine, which alone has the
// template's faults.
func addThird(p *bubble.ControlPlane, template bubble.Template) string {
	p.UseTemplate(bubble.FirstTemplate, bubble.Template{SharedAddress: template.SharedAddress})
	p.Scale(3)
	p.Added(1)
	p.UseTemplate(bubble.FirstTemplate, template)

	return p.Added(2)
}

// Each entry of situations breaks the third Machine of a control plane, from its creation or later (then). The Machine,
// the TalosControlPlane and the plan must each report the cause and the remedy. The golden files have the full text.
func TestEveryStuckControlPlaneReportsItsCause(t *testing.T) {
	t.Parallel()

	for name, each := range situations {
		t.Run(name, func(t *testing.T) {
			bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
				odd := addThird(p, each.template)

				if each.then != nil {
					p.Settled(3)
					each.then(p.Node(odd))
				}

				p.Shows(odd, each.condition, each.status, each.message...)
				p.Plans("", each.plan...)
				p.RunFor(30 * time.Second)
				golden.Compare(p.T, filepath.Join("testdata", strings.ReplaceAll(name, " ", "-")+".golden"), healthReport(p))
			})
		})
	}
}

var healthLine = regexp.MustCompile(`(?m)^(\S.*|  (\w+PodHealthy|EtcdMemberHealthy|TalosHealthy|\w+ClusterHealthy|\w+ComponentsHealthy|plan) .*|  Available .*)\n`)

// healthReport returns the conditions that Ichor derives from the nodes, and the plan, with stable names.
func healthReport(p *bubble.ControlPlane) string {
	var pairs []string

	for i, machine := range p.Names() {
		name := []string{"first", "second", "odd"}[i]
		node := p.Node(machine)
		pairs = append(pairs, machine, name, node.Address()+":50000", "ADDRESS-"+name, node.Address(), "ADDRESS-"+name)

		for _, member := range p.Etcd().Members {
			if strings.Contains(member.GetPeerUrls()[0], node.Address()) {
				pairs = append(pairs, strconv.FormatUint(member.GetId(), 16), "MEMBER-"+name)
			}
		}
	}

	machines, controlPlane, _ := strings.Cut(strings.Join(healthLine.FindAllString(p.Describe(), -1), ""), "TalosControlPlane\n")
	machines = regexp.MustCompile(`  Available .*\n`).ReplaceAllString(machines, "") // Cluster API's

	return strings.NewReplacer(pairs...).Replace(machines + "TalosControlPlane\n" + controlPlane)
}

// Calls to the third node hang without a response. The conditions of the others must still be updated, here with an
// etcd alarm on cp1. TestUnresponsiveNodesDoNotDelayTheOthers in internal/adapter/talos measures the delay.
func TestUnresponsiveNodeDoesNotBlockStatusUpdatesOfOtherMachines(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		odd := addThird(p, faulty(talossim.Faults{BlackHole: true}))
		p.Shows(odd, talosHealthy, metav1.ConditionUnknown, "no response", "Talos API can be reached")
		p.Plans("", "no response")

		bubble.Must(p.Node("cp1").RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE))
		p.Shows("cp1", memberHealthy, metav1.ConditionFalse, "NOSPACE")
	})
}
