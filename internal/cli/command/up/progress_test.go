// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

const cp, worker = 0, 1

// healthy returns an up-to-date cluster with the hosts cp and worker.
func healthy() snapshot {
	upToDate := nodeops.Blocker{Reason: controlplanev1.PlanUpToDateReason}
	holds := func(condition string) metav1.Condition {
		return metav1.Condition{Type: condition, Status: metav1.ConditionTrue}
	}

	s := snapshot{cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "lab"}}, lease: map[string]disruption.Entry{}}
	s.plan.Summary = schedule.Summary{Reason: upToDate.Reason, UpToDate: 2, Total: 2}
	s.controlPlane.Name = "control-plane"
	s.controlPlane.Status.Plan.Reason = upToDate.Reason
	s.controlPlane.Status.ReadyReplicas = new(int32(1))

	for _, name := range []string{"cp", "worker"} {
		host := infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Name: name}}
		host.Status.Phase, host.Status.Conditions = infrastructurev1.HostProvisioned, []metav1.Condition{holds(infrastructurev1.ReadyCondition)}

		_ = hosts.Record{Phase: infrastructurev1.HostProvisioned}.Store(&host) // It always encodes.

		machine := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "on-" + name, Labels: map[string]string{infrastructurev1.HostLabel: name}}}
		machine.Status.NodeRef.Name = name
		machine.Status.Conditions = []metav1.Condition{holds(clusterv1.MachineNodeReadyCondition), holds(clusterv1.MachineUpToDateCondition)}

		s.hosts = append(s.hosts, host)
		s.machines = append(s.machines, machine)
		s.plan.Nodes = append(s.plan.Nodes, schedule.Row{Machine: machine.Name, Blocker: upToDate})
	}

	s.machines[cp].Labels[clusterv1.MachineControlPlaneLabel] = ""
	s.machines[worker].Labels[clusterv1.MachineDeploymentNameLabel] = "workers"
	s.deployments = []clusterv1.MachineDeployment{{ObjectMeta: metav1.ObjectMeta{Name: "workers"}}}

	return s
}

// up finishes when nothing is pending, and reports a blocked cluster only if no node can make progress without the
// user. Each case changes a snapshot of a healthy cluster with the Machines on-cp and on-worker. A lease entry means
// that an operation on that Machine is granted or running.
func TestUpEndsOnlyWhenTheClusterIsUpToDateOrBlocked(t *testing.T) {
	const finishes, continues, isBlocked = "finishes", "continues", "is blocked"

	fail := func(s *snapshot) {
		s.plan.Reason = controlplanev1.OperationFailedReason
		s.plan.Nodes[worker].Reason = controlplanev1.OperationFailedReason
	}
	lock := func(s *snapshot) { s.plan.Nodes[worker].Reason = controlplanev1.MachineLockedReason }

	for name, test := range map[string]struct {
		change func(*snapshot)
		want   string
	}{
		"nothing is pending":                          {func(*snapshot) {}, finishes},
		"no plan is published":                        {func(s *snapshot) { s.plan = schedule.Plan{} }, continues},
		"the control plane has a new spec":            {func(s *snapshot) { s.controlPlane.Generation++ }, continues},
		"the workers have a new version":              {func(s *snapshot) { s.deployments[0].Spec.Template.Spec.Version = "v1.36.1" }, continues},
		"a worker is missing":                         {func(s *snapshot) { s.deployments[0].Spec.Replicas = new(int32(2)) }, continues},
		"a node is unhealthy":                         {func(s *snapshot) { s.plan.Nodes[worker].Message = "unreachable" }, continues},
		"a Machine is being deleted":                  {func(s *snapshot) { s.machines[worker].DeletionTimestamp = new(metav1.Now()) }, continues},
		"a lease precedes the plan":                   {func(s *snapshot) { s.lease["on-cp"] = disruption.Entry{} }, continues},
		"a CA rotation is blocked":                    {func(s *snapshot) { s.plan.Reason = controlplanev1.CARotationBlockedReason }, isBlocked},
		"a Machine cannot be remediated":              {func(s *snapshot) { s.controlPlane.Status.Plan.Reason = controlplanev1.MachineCannotBeRemediatedReason }, isBlocked},
		"a Machine is locked":                         {lock, isBlocked},
		"another node still moves":                    {func(s *snapshot) { lock(s); s.lease["on-cp"] = disruption.Entry{} }, continues},
		"another node waits for Longhorn":             {func(s *snapshot) { lock(s); s.plan.Nodes[cp].Reason = controlplanev1.StorageUnsafeReason }, continues},
		"a change has failed":                         {fail, isBlocked},
		"a failed node is being undone":               {func(s *snapshot) { fail(s); s.lease["on-worker"] = disruption.Entry{} }, continues},
		"a change is still to be taken back":          {func(s *snapshot) { fail(s); s.plan.TakingBack = true }, continues},
		"the workers are to follow the control plane": {func(s *snapshot) { s.controlPlane.Spec.Version = "v1.36.1" }, continues},
		"the workers have followed the control plane": {func(s *snapshot) {
			s.controlPlane.Spec.Version = "v1.36.1"
			s.machines[cp].Spec.Version = "v1.36.1"
			s.machines[worker].Spec.Version = "v1.36.1"
		}, finishes},
		"an operation is stuck": {func(s *snapshot) {
			s.lease["on-cp"] = disruption.Entry{}
			s.plan.Nodes[cp].Reason = controlplanev1.OperationStuckReason
		}, isBlocked},
		"a host has lost its config": {func(s *snapshot) {
			s.hosts[worker].Status.Conditions[0].Status = metav1.ConditionFalse
			s.hosts[worker].Status.Conditions[0].Reason = infrastructurev1.ConfigLostReason
		}, isBlocked},
	} {
		t.Run(name, func(t *testing.T) {
			s := healthy()
			test.change(&s)

			current := assessProgress(s)
			got := continues
			if len(current.pending()) == 0 {
				got = finishes
			} else if len(current.blockers()) > 0 {
				got = isBlocked
			}

			NewWithT(t).Expect(got).To(Equal(test.want), "%s", current)
		})
	}
}

func TestBlockerMessageSuggestsACommandForTheFolder(t *testing.T) {
	for reason, want := range map[string]string{
		infrastructurev1.ConfigLostReason:   "run 'clusterctl-ichor replace worker --dir lab'",
		controlplanev1.OperationStuckReason: "run 'clusterctl-ichor abort worker --dir lab'",
		controlplanev1.MachineLockedReason:  "run 'clusterctl-ichor up lab --watch'",
	} {
		t.Run(reason, func(t *testing.T) {
			s := healthy()
			f := &follower{run: &run{Options: Options{Folder: &Folder{Path: "lab"}}}}
			s.plan.Nodes[worker].Reason = reason
			s.machines[worker].OwnerReferences = []metav1.OwnerReference{{Controller: new(true)}}

			NewWithT(t).Expect(f.run.forFolder(f.explain(t.Context(), assessProgress(s).blockers()))).To(ContainSubstring(want))
		})
	}
}

// A control-plane Machine that has joined may hold the only copy of etcd's data. The progress lines may suggest
// replacing it as a last resort only if it never joined.
func TestNoLineAdvisesReplacingWhatMayBeTheLastEtcdMember(t *testing.T) {
	for _, joined := range []bool{false, true} {
		tcp := &controlplanev1.TalosControlPlane{}
		m := &clusterv1.Machine{}
		tcp.Status.Plan.Reason = controlplanev1.MachineCannotBeRemediatedReason
		tcp.Status.Initialization.ControlPlaneInitialized = &joined
		m.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""}
		m.OwnerReferences = []metav1.OwnerReference{{Controller: new(true)}}

		if joined {
			m.Status.NodeRef.Name = "cp"
		}

		for _, l := range []line{controlPlaneLine(tcp, []*clusterv1.Machine{m}), lineFor("", infrastructurev1.HostLostReason, "", m)} {
			NewWithT(t).Expect(strings.Contains(l.detail, "last resort")).To(Equal(!joined))
		}
	}
}

func TestNodeOperationsAreEnabledOnlyIfTheOfferIsAccepted(t *testing.T) {
	for _, accepted := range []bool{false, true} {
		w := newWorld(t, 1, nil)
		r := &run{client: w.api, latest: healthy(), Options: Options{
			Folder: &Folder{}, State: w.state, Out: io.Discard, Offer: func(context.Context, string) bool { return accepted },
		}}

		stored := r.latest.controlPlane.DeepCopy()
		w.must(errors.Join(w.api.Create(t.Context(), stored), r.finish(t.Context(), r.latest), w.api.Get(t.Context(), client.ObjectKeyFromObject(stored), stored)))
		w.Expect(stored.NodeOperationsEnabled()).To(Equal(accepted))
	}
}

// While a storage hook holds a deleted Machine, the progress shows the message of its StorageEvacuated condition. Only
// a blocked evacuation counts as a blocker, and only while the hook exists.
func TestDeletionShowsWhyStorageHoldsIt(t *testing.T) {
	for reason, test := range map[string]struct {
		status   metav1.ConditionStatus
		blockers int
	}{
		controlplanev1.StorageEvacuationBlockedReason: {metav1.ConditionFalse, 1},
		controlplanev1.StorageEvacuatingReason:        {metav1.ConditionFalse, 0},
		controlplanev1.StorageUnknownReason:           {metav1.ConditionUnknown, 0},
	} {
		t.Run(reason, func(t *testing.T) {
			g := NewWithT(t)
			s := healthy()
			s.controlPlane.Status.Plan.Reason = controlplanev1.PlanMachineDeletingReason

			m := &s.machines[cp]
			m.DeletionTimestamp = new(metav1.Now())
			m.Annotations = map[string]string{controlplanev1.StoragePreTerminateHookAnnotation: ""}
			m.Status.Conditions = []metav1.Condition{{Type: controlplanev1.MachineStorageEvacuatedCondition, Status: test.status, Reason: reason, Message: "the cause"}}

			g.Expect(assessProgress(s).String()).To(ContainSubstring("the cause"), reason)
			g.Expect(assessProgress(s).blockers()).To(HaveLen(test.blockers), reason)

			m.Annotations = nil

			g.Expect(assessProgress(s).blockers()).To(BeEmpty(), "%s without hooks", reason)
		})
	}
}

func TestEachWarningOfThePlanIsPrintedOnce(t *testing.T) {
	out := &strings.Builder{}
	f := &follower{run: &run{Options: Options{Folder: &Folder{}, Out: out}}, printed: map[string]string{}}
	f.run.latest.plan.Warnings = []string{"local volumes", "Ceph"}

	f.show(time.Time{})
	f.show(time.Time{})

	NewWithT(t).Expect(out.String()).To(MatchRegexp(`^.*Warning: local volumes\n.*Warning: Ceph\n$`))
}

// While a control-plane Machine is deleted, the log names the phase from its Deleting condition, with the details from
// the object that knows most about it. Each object's message here names that object.
func TestRemovalNamesWhatItWaitsFor(t *testing.T) {
	for reason, want := range map[string]string{
		clusterv1.MachineDeletingWaitingForPreDrainHookReason:           "its deletion hooks: of the Machine",
		clusterv1.MachineDeletingDrainingNodeReason:                     "its Node to be drained: of the Machine",
		clusterv1.MachineDeletingWaitingForVolumeDetachReason:           "its volumes to detach: of the Machine",
		clusterv1.MachineDeletingWaitingForPreTerminateHookReason:       "its member to leave etcd: of the control plane",
		clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason: "its host to be released: of the host",
		clusterv1.MachineDeletingInternalErrorReason:                    "Cluster API",
	} {
		t.Run(reason, func(t *testing.T) {
			s := healthy()
			c := newClock()
			s.controlPlane.Status.Plan.Message = "of the control plane"
			s.hosts[cp].Status.Conditions[0].Message = "of the host"
			s.machines[cp].DeletionTimestamp = new(metav1.Now())
			s.machines[cp].Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineDeletingCondition, Reason: reason, Message: "of the Machine"}}
			c.pass(s, 30*time.Second)

			NewWithT(t).Expect(c.log.String()).To(HaveSuffix("cp: Removing, waiting for " + want))
		})
	}
}

// Each key is the reason for which the worker's operation waits in the plan, and its value is how the log describes
// that after 30 seconds.
func TestPendingWorkNamesWhatItWaitsFor(t *testing.T) {
	for reason, want := range map[string]string{
		controlplanev1.OperationQueuedReason:  "to be updated: the cause",
		controlplanev1.StorageUnsafeReason:    "to be updated: the cause",
		controlplanev1.NodesUnavailableReason: "to be updated, once the other nodes are available",
		controlplanev1.VolumePendingReason:    "for a volume: the cause",
		controlplanev1.VolumeFailedReason:     "for a volume", // The run ends with the cause.
	} {
		t.Run(reason, func(t *testing.T) {
			s := healthy()
			c := newClock()
			s.plan.Nodes[worker].Blocker = nodeops.Blocked(reason, "the cause")
			c.pass(s, 30*time.Second)

			NewWithT(t).Expect(c.log.String()).To(HaveSuffix("worker: Waiting " + want))
		})
	}
}

// newWarnings returns the plan's warnings that this run has not printed yet. A warning about the canary pod is not
// repeated when it spreads to another Machine. A warning about a node's own state is printed for each Machine.
func TestCanaryWarningIsPrintedOnceAndANodesWarningForEachNode(t *testing.T) {
	g := NewWithT(t)
	r := &run{}

	r.latest.plan.Warnings = []string{"Machine a: the canary pod ignores DNS", "Machine a: its next boot may start Talos v1.14.1"}
	g.Expect(r.newWarnings()).To(Equal(r.latest.plan.Warnings))

	r.latest.plan.Warnings = []string{"Machine a, b: the canary pod ignores DNS", "Machine b: its next boot may start Talos v1.14.1"}
	g.Expect(r.newWarnings()).To(ConsistOf("Machine b: its next boot may start Talos v1.14.1"))
}

// Each case changes a healthy cluster, and its key must appear in the progress lines: a running step with its timeout,
// an unreachable host with its remedy, and a lost quorum even while a failed operation is also reported.
func TestLinesSayWhatANodeWaitsForAndWhatEndsThat(t *testing.T) {
	for want, change := range map[string]func(*snapshot){
		"(Pull): waiting for the registry to serve the images (step Pull times out at ": func(s *snapshot) {
			row := &s.plan.Nodes[worker]
			row.Step = nodeops.StepPull
			row.Description = "upgrade"
			row.Until = time.Now()
		},
		"If it is lost for good, run 'clusterctl ichor replace worker'": func(s *snapshot) {
			s.machines[worker].OwnerReferences = []metav1.OwnerReference{{Controller: new(true)}}
			s.hosts[worker].Status.Conditions[0].Status = metav1.ConditionFalse
			s.hosts[worker].Status.Conditions[0].Reason = infrastructurev1.UnreachableReason
		},
		"control-plane: Etcd has lost its quorum": func(s *snapshot) {
			s.plan.Reason = controlplanev1.OperationFailedReason
			s.controlPlane.Status.Plan.Reason = controlplanev1.PlanEtcdQuorumLostReason
			s.controlPlane.Status.Plan.Message = "Etcd has lost its quorum"
		},
	} {
		t.Run(want, func(t *testing.T) {
			s := healthy()
			change(&s)
			NewWithT(t).Expect(assessProgress(s).String()).To(ContainSubstring(want))
		})
	}
}

// If the control plane finds that a second cluster serves its endpoint, the run is blocked. The line is marked factual,
// which shows its details without the delay that hides transient advice.
func TestSecondClusterIsShownAtOnce(t *testing.T) {
	s := healthy()
	s.controlPlane.Status.Plan.Reason = controlplanev1.PlanSecondClusterReason
	s.controlPlane.Status.Plan.Message = "A second cluster serves"

	NewWithT(t).Expect(s.controlPlaneStatus()).To(Equal(line{step: "Found a second cluster", detail: "A second cluster serves", factual: true, activity: blocked}))
}

// Two Machines have a warning about the canary pod, which differs only in the Node. Only the first is printed, with the
// host's name, cp, instead of the Machine's, on-cp.
func TestWarningAboutTheCanaryPodIsPrintedOnceWithTheNameOfAHost(t *testing.T) {
	r := &run{latest: healthy()}
	r.latest.plan.Warnings = []string{"Machine on-cp: the canary pod cannot reach Node worker", "Machine on-worker: the canary pod cannot reach Node cp"}

	NewWithT(t).Expect(r.newWarnings()).To(Equal([]string{"cp: the canary pod cannot reach Node worker"}))
}
