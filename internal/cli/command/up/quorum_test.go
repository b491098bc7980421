// SPDX-License-Identifier: Apache-2.0

package up

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func followerOf(s snapshot, out *strings.Builder) *follower {
	f := &follower{printed: map[string]string{}, noted: map[string]time.Time{}, started: time.Now().Add(-time.Hour)}
	f.run = &run{latest: s, Options: Options{Folder: &Folder{Path: "lab", Cluster: s.cluster}, Out: out}}
	f.board.logged = map[string]line{}

	return f
}

// withFailedWorker returns a cluster whose rollout has stopped at its worker.
func withFailedWorker(g Gomega) snapshot {
	s := healthy()
	state := nodeops.State{Failure: nodeops.Failure{Kind: nodeops.KindConfig, Goal: "goal", Message: "its kubelet is down"}}

	s.machines[worker].Annotations = map[string]string{}
	g.Expect(state.Store(s.machines[worker].Annotations)).To(Succeed())

	s.plan.Nodes[worker].Reason = controlplanev1.OperationFailedReason
	s.plan.Nodes[worker].Failure = state.Failure.Message
	s.plan.Reason = controlplanev1.OperationFailedReason
	s.plan.InsistID = "1f"

	return s
}

// withLostMembers adds control-plane Machines whose hosts are unreachable.
func withLostMembers(s snapshot, names ...string) snapshot {
	for _, name := range names {
		host := s.hosts[cp].DeepCopy()
		host.Name = name
		host.Status.Conditions[0].Status = metav1.ConditionFalse
		host.Status.Conditions[0].Reason = infrastructurev1.UnreachableReason

		machine := s.machines[cp].DeepCopy()
		machine.Name = "on-" + name
		machine.Labels[infrastructurev1.HostLabel] = name

		s.hosts = append(s.hosts, *host)
		s.machines = append(s.machines, *machine)
	}

	return s
}

// The control plane's plan has not noticed the outage yet.
func TestLostQuorumIsTheFirstAndTheLastThingPrinted(t *testing.T) {
	g := NewWithT(t)
	s := withLostMembers(withFailedWorker(g), "cp2", "cp3")
	out := &strings.Builder{}
	f := followerOf(s, out)
	f.last = assessProgress(s)

	for _, age := range []time.Duration{time.Hour, time.Minute} {
		f.board.update(f.last, time.Now().Add(-age))
		f.printLostQuorum(s)
		f.show(time.Time{})
	}

	_, err := f.checkFinished(t.Context(), s)
	first, _, _ := strings.Cut(out.String(), "\n")

	g.Expect(first).To(And(ContainSubstring("lost its quorum"), ContainSubstring("cp2, cp3"), ContainSubstring("etcd snapshot")))
	g.Expect(strings.Count(out.String(), "lost its quorum")).To(Equal(1))
	g.Expect(err).To(MatchError(MatchRegexp(`Begin with 'clusterctl.ichor etcd snapshot [^\n]*'$`)))
	g.Expect(out.String() + err.Error()).NotTo(MatchRegexp("kubelet|retry|accept|revert"))
}

func TestHalfOfTheHostsUnreachableIsALostQuorum(t *testing.T) {
	NewWithT(t).Expect(withLostMembers(healthy(), "cp2").lostQuorum()).To(ContainSubstring("lost its quorum"))
}

func TestUnreachableHostsAreNoLostQuorumIfAnotherCauseIsPossible(t *testing.T) {
	for name, change := range map[string]func(*snapshot){
		"a minority":  func(s *snapshot) { s.hosts[len(s.hosts)-1].Status = s.hosts[cp].Status },
		"no survivor": func(s *snapshot) { s.hosts[cp].Status = s.hosts[len(s.hosts)-1].Status },
		"new Machines": func(s *snapshot) {
			s.machines[len(s.machines)-1].Status.NodeRef.Name = ""
			s.machines[len(s.machines)-2].Status.NodeRef.Name = ""
		},
		"a restore": func(s *snapshot) {
			s.controlPlane.Annotations = map[string]string{controlplanev1.EtcdRestoreAnnotation: "sum"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withLostMembers(healthy(), "cp2", "cp3")
			change(&s)
			NewWithT(t).Expect(s.lostQuorum()).To(BeEmpty())
		})
	}
}

func TestWatchPrintsRemediesOnceAndWithTheirCause(t *testing.T) {
	g := NewWithT(t)
	out := &strings.Builder{}
	f := followerOf(withFailedWorker(g), out)
	f.forever = true

	for _, id := range []string{"1f", "2e"} {
		f.run.latest.plan.InsistID = id
		f.printRemedies(f.run.latest)
	}

	g.Expect(strings.Count(out.String(), "Do one of")).To(Equal(1))
	g.Expect(out.String()).To(And(ContainSubstring("worker: its kubelet is down. Do one of"), Not(ContainSubstring("1f"))))
}

func TestWatchPrintsWhatIchorDoesUnasked(t *testing.T) {
	g := NewWithT(t)
	event := func(name, reason, note string, age time.Duration) *eventsv1.Event {
		return &eventsv1.Event{ObjectMeta: metav1.ObjectMeta{Name: name}, Reason: reason, Note: note, EventTime: metav1.NewMicroTime(time.Now().Add(-age))}
	}

	s := healthy()
	s.controlPlane.Spec.Replicas = new(int32(3))
	s.controlPlane.Status.Plan.Reason = controlplanev1.PlanEtcdAlarmReason
	s.controlPlane.Status.Plan.Message = "Waiting for etcd"
	g.Expect(s.memberWait()).To(BeEmpty(), "a new cluster's first waits need no advice")

	s.controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	s.controlPlane.Status.Conditions = []metav1.Condition{{Type: controlplanev1.EtcdClusterHealthyCondition, Message: "Member cp has the alarm NOSPACE"}}

	out := &strings.Builder{}
	f := followerOf(s, out)
	f.run.client = fake.NewClientBuilder().WithObjects(
		event("a", controlplanev1.PlanDefragmentingReason, "Defragmenting Machine on-cp", time.Second),
		event("b", "FormerMemberStopped", "Shut down cp2", time.Minute),
		event("c", "FormerMemberStopped", "Shut down in an earlier run", 2*time.Hour),
		event("late", "FormerMemberStopped", "Shut down what has been reinstalled since", 6*time.Minute),
		event("d", "KubeconfigCreated", "Created", time.Second),
	).Build()

	f.printUnasked(t.Context(), s)
	f.printUnasked(t.Context(), s)

	waiting := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "new", Labels: map[string]string{clusterv1.MachineControlPlaneLabel: ""}}}
	waiting.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineInfrastructureReadyCondition, Message: "No TalosHost is available"}}
	s.machines = append(s.machines, waiting)
	f.printUnasked(t.Context(), s)

	g.Expect(strings.Split(strings.TrimSpace(out.String()), "\n")).To(HaveExactElements(
		HaveSuffix("Alarm: Member cp has the alarm NOSPACE"), HaveSuffix("etcd: Shut down cp2"), HaveSuffix("etcd: Defragmenting cp"),
		HaveSuffix("New member: Waiting for etcd"), HaveSuffix("New member: No TalosHost is available")))
}
