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

func cp03UnreachableWith(problem string) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[cp03].Etcd = etcd.View{Problem: problem}
		s.Machines[cp03].Conditions = allUnknown
	}
}

// cp03Unprovisioned leaves cp03 unprovisioned, with a reason from Cluster API and no node address.
func cp03Unprovisioned(condition, message string) edit {
	return func(s *controlplane.Snapshot) {
		s.Machines[cp03] = controlplane.Machine{
			Name: "cp03", Ours: true, Hook: true, Created: s.Now, Etcd: etcd.View{Problem: "it has no address yet (does the guest agent run?)"},
			Conditions: []metav1.Condition{{Type: condition, Status: metav1.ConditionFalse, Message: message}},
		}
		etcdListsOnly(cp01Member, cp02Member)(s)
	}
}

var cp03NotJoined = with(reportsNoEtcdData(cp03), healthUnknown(cp03), withoutNode(cp03), onlyAddressRecorded(cp03))

var cp03UnreachableAndMatchedOnlyByAddress = with(
	cp03UnreachableWith("no answer within 10s"), withMember(cp03Member, named("talos-w9x-yz1")), onlyAddressRecorded(cp03), withoutNode(cp03))

func everyNodeReportsAlarmOfCP03(s *controlplane.Snapshot) {
	for i := range s.Machines {
		s.Machines[i].Etcd.Alarms = []etcd.Alarm{{Member: cp03Member, Type: "NOSPACE"}}
		s.Machines[i].Etcd.Errors = []string{"memberID:3 alarm:NOSPACE "}
	}
}

// For each situation, the test checks the assessment of cp03's etcd member, and the decision in three cases: no change,
// scaling up by two, and deleting cp03. Every decision must requeue. It must not depend on the order of the machines,
// nor on the workload cluster's Nodes unless NeedsNodes asks for them.
func TestDecisionsAboutAFailingMachineMatchTheGoldenFileInAnyMachineOrder(t *testing.T) {
	t.Parallel()

	// situations are the control plane states under test. Each concerns cp03, one of three machines.
	situations := map[string]edit{
		"all are healthy": unchanged,
		"its node has another hostname": func(s *controlplane.Snapshot) {
			withMember(cp03Member, named("talos-w9x-yz1"))(s)
			s.Machines[cp03].NodeName = "talos-w9x-yz1"
		},
		"its node has another hostname, is unreachable, and its member was never recorded": with(
			cp03UnreachableAndMatchedOnlyByAddress, func(s *controlplane.Snapshot) { s.Machines[cp03].NodeName = "kube-3" }),
		"a VIP is among its addresses, and among those of another": func(s *controlplane.Snapshot) {
			s.Machines[cp01].Addresses = append(s.Machines[cp01].Addresses, "10.0.0.100")
			s.Machines[cp03].Addresses = append(s.Machines[cp03].Addresses, "10.0.0.100")
		},
		"another machine's node responds at its address": cp03UnreachableWith("the node that answers at 10.0.0.3 is that of another machine"),
		"its node has a certificate from another CA": cp03UnreachableWith(
			"the node that answers has a certificate of another authority: it is not a node of this cluster"),
		"it is unreachable, and its member matches only by address": cp03UnreachableAndMatchedOnlyByAddress,
		"it has no address any more": func(s *controlplane.Snapshot) {
			s.Machines[cp03].Etcd = etcd.View{Problem: "the Machine has no address"}
			s.Machines[cp03].Conditions = allUnknown
			s.Machines[cp03].Addresses = nil
		},
		"it never had an address": func(s *controlplane.Snapshot) {
			s.Machines[cp03] = controlplane.Machine{Name: "cp03", Ours: true, Hook: true, Created: s.Now}
			etcdListsOnly(cp01Member, cp02Member)(s)
		},
		"its config does not render": cp03Unprovisioned(clusterv1.MachineBootstrapConfigReadyCondition, `* TalosConfigPatch registry: Secret "pull"
  does not exist`),
		"its infrastructure cannot be created": cp03Unprovisioned(clusterv1.MachineInfrastructureReadyCondition, "the quota of virtual machines is used up"),
		"its member is a learner": with(withMember(cp03Member, asLearner), healthUnknown(cp03), withoutNode(cp03), func(s *controlplane.Snapshot) {
			s.Machines[cp03].Etcd.Members = nil // a learner cannot list members
		}),
		"its member has not started": with(withMember(cp03Member, func(m *etcd.Member) {
			m.Learner = true
			m.Name = ""
		}), cp03NotJoined),
		"its member has an alarm, which every node repeats": everyNodeReportsAlarmOfCP03,
		"its etcd reports an error that is no alarm": func(s *controlplane.Snapshot) {
			s.Machines[cp03].Etcd.Errors = []string{"etcdserver: some day's new error"}
		},
		"its Talos waits for what it does not have":                                 talosUnhealthy(cp03),
		"its Talos waits for what it does not have, and the spec is another by now": with(talosUnhealthy(cp03), outdated(cp03)),
		"its clock is wrong": cp03UnreachableWith("the node takes our certificate for not valid yet or expired: its clock and ours differ"),
		"its node is slow":   cp03UnreachableWith("connected, and no answer within 10s"),
		"its member is far behind": func(s *controlplane.Snapshot) {
			s.Machines[cp01].Etcd.Applied = farAheadIndex
			s.Machines[cp02].Etcd.Applied = farAheadIndex
		},
		"its member is cut off from the others": func(s *controlplane.Snapshot) {
			s.Machines[cp03].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Self: cp03Member, Applied: 100, Errors: []string{"etcdserver: no leader"}}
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

			s.Machines[cp03].Etcd.Self = 4
			s.Machines[cp03].Addresses = []string{"10.0.1.3"}
			s.Machines[cp03].RecordedMembers = []etcd.MemberID{3, 4}
		},
		"it is new and has the address of a member that no machine has": with(withMember(cp03Member, named("gone")), cp03NotJoined),
	}

	wanted := map[string]edit{
		"1. nothing is wanted":       unchanged,
		"2. two more machines":       wantReplicas(5),
		"3. a user has deleted cp03": deletingAtEtcdHook(cp03),
	}

	var b strings.Builder

	for _, name := range slices.Sorted(maps.Keys(situations)) {
		fmt.Fprintf(&b, "## %s\n", name)

		cluster := controlplane.EtcdOf(edited(healthyReplicas(3), situations[name]))
		for _, m := range cluster.Members {
			if m.ID >= cp03Member || !m.Healthy() {
				fmt.Fprintf(&b, "etcd member %s %s\n", m, describeHealth(m))
			}
		}

		for _, want := range slices.Sorted(maps.Keys(wanted)) {
			s := edited(healthyReplicas(3), situations[name], wanted[want])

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

// An address is weak evidence that an etcd member belongs to a deleting Machine, because another node may have it. The
// plan therefore requests the workload cluster's Nodes (NeedsNodes), and removes the member only once it has read them.
func TestRemovingAnEtcdMemberMatchedOnlyByAddressRequiresReadingNodes(t *testing.T) {
	t.Parallel()

	s := healthyReplicas(3)
	if controlplane.NeedsNodes(s) {
		t.Error("the Nodes are read although all machines are healthy")
	}

	s = edited(s, cp03UnreachableAndMatchedOnlyByAddress, deletingAtEtcdHook(cp03))

	if orphans := controlplane.Orphans(s); len(orphans) > 0 {
		t.Fatalf("members %v are orphans: they match no Machine", orphans)
	}

	if !controlplane.NeedsNodes(s) {
		t.Error("the Nodes are not read")
	}

	plansAction(t, s, controlplane.RemoveEtcdMember{Machine: "cp03", Member: cp03Member, Through: "cp02"})

	// If the Nodes cannot be read, the plan waits instead.
	s.Nodes = controlplane.Nodes{Known: false}

	plansReason(t, s, controlplanev1.PlanEtcdUnaccountedReason)
}

// Every etcd member's status lists the alarms of all members. Only the member that raised the alarm must count as unhealthy.
func TestEtcdAlarmReportedByAllMembersMarksOnlyItsOwnMemberUnhealthy(t *testing.T) {
	t.Parallel()

	s := edited(healthyReplicas(3), everyNodeReportsAlarmOfCP03)

	if cluster := controlplane.EtcdOf(s); cluster.Healthy() != 2 || !cluster.HasQuorum().OK {
		t.Errorf("%d members are healthy, want 2: %s", cluster.Healthy(), cluster.HasQuorum().Message)
	}

	// The two healthy members are a quorum, so cp03 may leave.
	plansReason(t, edited(s, deletingAtEtcdHook(cp03)), controlplanev1.PlanLeavingEtcdReason)
}
