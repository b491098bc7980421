// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

// unreachableWith makes the node of cp03 unresponsive.
func unreachableWith(problem string) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd, s.Machines[cp03].Conditions = etcd.View{Problem: problem}, allUnknown
	}
}

// unprovisioned leaves cp03 unprovisioned, with a reason from Cluster API and no node address.
func unprovisioned(condition, message string) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[cp03] = controlplane.Machine{
			Name: "cp03", Ours: true, Hook: true, Created: s.Now, Etcd: etcd.View{Problem: "it has no address yet (does the guest agent run?)"},
			Conditions: []metav1.Condition{{Type: condition, Status: metav1.ConditionFalse, Message: message}},
		}
		listingMembers(1, 2)(s)
	}
}

var notJoined = with(reportsNoEtcdData(cp03), healthUnknown(cp03), withoutNode(cp03), onlyAddressRecorded(cp03))

// situations are the control plane states under test. Each concerns cp03, one of three machines.
var situations = map[string]edit{
	"all are healthy": unchanged,
	"its node has another hostname": func(s *controlplane.Snapshot) {
		withMember(3, named("talos-w9x-yz1"))(s)
		s.Machines[cp03].NodeName = "talos-w9x-yz1"
	},
	"its node has another hostname, is unreachable, and its member was never recorded": func(s *controlplane.Snapshot) {
		unreachableWith("no answer within 10s")(s)
		withMember(3, named("talos-w9x-yz1"))(s)
		s.Machines[cp03].RecordedMembers, s.Machines[cp03].AddressRecorded, s.Machines[cp03].NodeName = nil, true, "kube-3"
	},
	"a VIP is among its addresses, and among those of another": func(s *controlplane.Snapshot) {
		s.Machines[cp01].Addresses = append(s.Machines[cp01].Addresses, "10.0.0.100")
		s.Machines[cp03].Addresses = append(s.Machines[cp03].Addresses, "10.0.0.100")
	},
	"another machine's node responds at its address": unreachableWith("the node that answers at 10.0.0.3 is that of another machine"),
	"its node has a certificate from another CA": unreachableWith(
		"the node that answers has a certificate of another authority: it is not a node of this cluster"),
	"it is unreachable, and its member matches only by address": func(s *controlplane.Snapshot) {
		unreachableWith("no answer within 10s")(s)
		withMember(3, named("talos-w9x-yz1"))(s)
		s.Machines[cp03].RecordedMembers, s.Machines[cp03].AddressRecorded, s.Machines[cp03].NodeName = nil, true, ""
	},
	"it has no address any more": func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd, s.Machines[cp03].Conditions, s.Machines[cp03].Addresses = etcd.View{Problem: "the Machine has no address"}, allUnknown, nil
	},
	"it never had an address": func(s *controlplane.Snapshot) {
		s.Machines[cp03] = controlplane.Machine{Name: "cp03", Ours: true, Hook: true, Created: s.Now}
		listingMembers(1, 2)(s)
	},
	"its config does not render": unprovisioned(clusterv1.MachineBootstrapConfigReadyCondition, `* TalosConfigPatch registry: Secret "pull"
  does not exist`),
	"its infrastructure cannot be created": unprovisioned(clusterv1.MachineInfrastructureReadyCondition, "the quota of virtual machines is used up"),
	"its member is a learner": func(s *controlplane.Snapshot) {
		withMember(3, asLearner)(s)
		s.Machines[cp03].Etcd.Members, s.Machines[cp03].Conditions, s.Machines[cp03].NodeName = nil, allUnknown, ""
	},
	"its member has not started": with(withMember(3, func(m *etcd.Member) { m.Learner, m.Name = true, "" }), notJoined),
	"its member has an alarm, which every node repeats": func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			s.Machines[i].Etcd.Alarms = []etcd.Alarm{{Member: 3, Type: "NOSPACE"}}
			s.Machines[i].Etcd.Errors = []string{"memberID:3 alarm:NOSPACE "}
		}
	},
	"its etcd reports an error that is no alarm": func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd.Errors = []string{"etcdserver: some day's new error"}
	},
	"its Talos waits for what it does not have":                                 talosUnhealthy(cp03),
	"its Talos waits for what it does not have, and the spec is another by now": with(talosUnhealthy(cp03), outdated(cp03)),
	"its clock is wrong": unreachableWith("the node takes our certificate for not valid yet or expired: its clock and ours differ"),
	"its node is slow":   unreachableWith("connected, and no answer within 10s"),
	"its member is far behind": func(s *controlplane.Snapshot) {
		for i := range 2 {
			s.Machines[i].Etcd.Applied = 250_000
		}
	},
	"its member is cut off from the others": func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Self: 3, Applied: 100, Errors: []string{"etcdserver: no leader"}}
		s.Machines[cp03].Conditions = allUnknown
	},
	"its etcd does not run": func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Problem: "service etcd is Failed"}
		s.Machines[cp03].Conditions = allUnknown
	},
	"it lost its data and runs another member": func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			s.Machines[i].Etcd.Members = append(slices.Clone(s.Machines[i].Etcd.Members), etcd.Member{ID: 4, Name: "cp03", PeerURLs: []string{"https://10.0.1.3:2380"}})
		}

		s.Machines[cp03].Etcd.Self, s.Machines[cp03].Addresses, s.Machines[cp03].RecordedMembers = 4, []string{"10.0.1.3"}, []etcd.MemberID{3, 4}
	},
	"it is new and has the address of a member that no machine has": with(withMember(3, named("gone")), notJoined),
}

// For each situation, the test checks the assessment of cp03's etcd member, and the decision in three cases: no change, scaling up by two,
// and deleting cp03. The assessment must not depend on the order of the machines.
func TestDecisionsAboutAFailingMachineMatchTheGoldenFileInAnyMachineOrder(t *testing.T) {
	t.Parallel()

	wanted := map[string]edit{
		"1. nothing is wanted":       unchanged,
		"2. two more machines":       wantReplicas(5),
		"3. a user has deleted cp03": atItsHook(cp03),
	}

	var b strings.Builder

	for _, name := range slices.Sorted(maps.Keys(situations)) {
		fmt.Fprintf(&b, "## %s\n", name)

		cluster := controlplane.EtcdOf(edited(settled(3), situations[name]))
		for _, m := range cluster.Members {
			if m.ID >= 3 || !m.Healthy() {
				fmt.Fprintf(&b, "etcd member %s %s\n", m, describeHealth(m))
			}
		}

		for _, want := range slices.Sorted(maps.Keys(wanted)) {
			s := edited(settled(3), situations[name], wanted[want])

			d := controlplane.Plan(s)
			fmt.Fprintf(&b, "%s: %s %s: %s\n", want, controlplane.Name(d.Action), d.Reason, d.Message)

			if d.RetryAfter <= 0 {
				t.Errorf("%s: %s: no requeue", name, want)
			}

			withoutNodes := s
			withoutNodes.Nodes = controlplane.Nodes{}

			if again := controlplane.Plan(withoutNodes); again.Message != d.Message && !controlplane.NeedsNodes(s) {
				t.Errorf("%s: %s: %q, but %q without the Nodes, which would not be read", name, want, d.Message, again.Message)
			}

			slices.Reverse(s.Machines)

			if again := controlplane.Plan(s); again.Message != d.Message {
				t.Errorf("%s: %s: %q, and in another order %q", name, want, d.Message, again.Message)
			}
		}

		b.WriteString("\n")
	}

	golden.Compare(t, filepath.Join("testdata", "situations.golden"), b.String())
}

func describeHealth(m etcd.MemberState) string {
	if m.Healthy() {
		return "is healthy"
	}

	return m.Problem
}

// An etcd member that matches the deleting Machine only by address is removed. Only the workload cluster's Nodes can show which Machine it
// belongs to.
func TestRemovingAnEtcdMemberMatchedOnlyByAddressRequiresReadingNodes(t *testing.T) {
	t.Parallel()

	s := settled(3)
	if controlplane.NeedsNodes(s) {
		t.Error("the Nodes are read although all machines are healthy")
	}

	situations["it is unreachable, and its member matches only by address"](&s)
	markDeleting(&s, cp03, atHook)

	if orphans := controlplane.Orphans(s); len(orphans) > 0 {
		t.Fatalf("members %v are orphans: they match no Machine", orphans)
	}

	if !controlplane.NeedsNodes(s) {
		t.Error("the Nodes are not read")
	}

	plansAction(t, s, controlplane.RemoveEtcdMember{Machine: "cp03", Member: 3, Through: "cp02"})

	s.Nodes = controlplane.Nodes{}

	plansReason(t, s, controlplanev1.PlanEtcdUnaccountedReason)
}

// Every etcd member's status lists the alarms of all members. Only the member that raised the alarm must count as unhealthy.
func TestEtcdAlarmReportedByAllMembersMarksOnlyItsOwnMemberUnhealthy(t *testing.T) {
	t.Parallel()

	s := settled(3)
	situations["its member has an alarm, which every node repeats"](&s)

	if cluster := controlplane.EtcdOf(s); cluster.Healthy() != 2 || !cluster.HasQuorum().OK {
		t.Errorf("%d members are healthy, want 2: %s", cluster.Healthy(), cluster.HasQuorum().Message)
	}

	markDeleting(&s, cp03, atHook)

	plansReason(t, s, controlplanev1.PlanLeavingEtcdReason)
}
