// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"cmp"
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/events"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

func parse[T any](t *testing.T, text string) *T {
	t.Helper()

	parsed := new(T)
	NewWithT(t).Expect(yaml.Unmarshal([]byte(text), parsed)).To(Succeed())

	return parsed
}

// withNodesUp returns a state in which the given nodes are up and run longhorn-manager.
func withNodesUp(t *testing.T, up ...string) *longhorn.State {
	t.Helper()

	const ready = `status: {conditions: [{type: Ready, status: "True"}]}`

	objects := &longhorn.Objects{Namespace: "longhorn"}

	for _, name := range up {
		objects.KubernetesNodes = append(objects.KubernetesNodes, *parse[longhorn.KubernetesNode](t, "{metadata: {name: "+name+"}, "+ready+"}"))
		objects.ManagerPods = append(objects.ManagerPods, *parse[longhorn.ManagerPod](t, "{spec: {nodeName: "+name+"}, "+ready+"}"))
	}

	return longhorn.NewState(objects)
}

func longhornNode(t *testing.T) *unstructured.Unstructured {
	t.Helper()

	return parse[unstructured.Unstructured](t,
		"{apiVersion: longhorn.io/v1beta2, kind: Node, metadata: {namespace: longhorn, name: w1}, spec: {allowScheduling: true, evictionRequested: false}}")
}

func TestEvacuationStepsSetSchedulingAndEvictionOnTheLonghornNode(t *testing.T) {
	g, node := NewWithT(t), longhornNode(t)
	p := pass{remote: newClient(node), state: withNodesUp(t, "w1")}

	for _, step := range []struct {
		action           storage.StepAction
		schedules, evict bool
	}{
		{action: storage.StepWait, schedules: true, evict: false},
		{action: storage.StepEvict, schedules: false, evict: true},
		{action: storage.StepYield, schedules: true, evict: false},
		{action: storage.StepAllowDrain, schedules: false, evict: false},
	} {
		g.Expect(p.updateLonghorn(t.Context(), storage.Request{Node: "w1"}, storage.Step{Action: step.action})).To(Succeed())
		g.Expect(p.remote.Get(t.Context(), client.ObjectKeyFromObject(node), node)).To(Succeed())
		g.Expect(node.Object["spec"]).To(Equal(map[string]any{"allowScheduling": step.schedules, "evictionRequested": step.evict}), "%v", step.action)
	}
}

func TestFailureToDisableSchedulingHoldsADeletionUnlessItIsHarmless(t *testing.T) {
	forbidden, invalid := apierrors.NewForbidden(schema.GroupResource{}, "w1", errors.New("down")), apierrors.NewInvalid(schema.GroupKind{}, "w1", nil)
	timeout := apierrors.NewInternalError(errors.New("the webhook timed out"))

	for name, test := range map[string]struct {
		state    *longhorn.State
		err      error
		strategy bootstrapv1.StorageStrategy
		holds    bool
	}{
		"the node is up":                      {state: withNodesUp(t, "w1"), err: forbidden, holds: true},
		"the node is up, with strategy None":  {state: withNodesUp(t, "w1"), err: forbidden, strategy: bootstrapv1.StorageStrategyNone},
		"Longhorn forbids it for a dead node": {state: withNodesUp(t, "w2"), err: forbidden},
		"Longhorn rejects it for a dead node": {state: withNodesUp(t, "w2"), err: invalid},
		"the managers do not respond":         {state: withNodesUp(t, "w2"), err: timeout, holds: true},
		"no manager is left":                  {state: withNodesUp(t), err: timeout},
		"Longhorn is not installed":           {state: longhorn.NotInstalled(), err: timeout},
	} {
		p := pass{state: test.state, remote: interceptor.NewClient(newClient(longhornNode(t)), interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				return test.err
			},
		})}

		request := storage.Request{Node: "w1"}
		request.Policy.Delete.Strategy = cmp.Or(test.strategy, bootstrapv1.StorageStrategyEvict)

		err := p.updateLonghorn(t.Context(), request, storage.Step{Action: storage.StepAllowTermination})
		NewWithT(t).Expect(err != nil).To(Equal(test.holds), "%s: %v", name, err)
	}
}

func TestDeletionTakesOverALeaseEntryAndKeepsItsRole(t *testing.T) {
	for name, test := range map[string]struct {
		held                           *disruption.Entry
		controlPlane, wantControlPlane bool
	}{
		"a worker":             {},
		"a control-plane node": {controlPlane: true, wantControlPlane: true},
		"a member that died during its operation": {held: &disruption.Entry{Operation: "upgrade", ControlPlane: true}, wantControlPlane: true},
		"an entry without the control-plane slot": {held: &disruption.Entry{Operation: "upgrade"}, controlPlane: true},
	} {
		g, machine, cluster := NewWithT(t), &clusterv1.Machine{ObjectMeta: watchedBy("")}, &clusterv1.Cluster{ObjectMeta: watchedBy("")}
		c, recorder := newClient(machine), events.NewFakeRecorder(2)

		lease, err := disruption.Read(t.Context(), c, cluster)
		g.Expect(err).NotTo(HaveOccurred())

		if test.held != nil {
			g.Expect(lease.Acquire(t.Context(), c, map[string]disruption.Entry{"c": *test.held})).To(Succeed())
		}

		p := pass{Reconciler: &Reconciler{Client: c, Recorder: recorder}, lease: lease, state: longhorn.NotInstalled()}

		for _, message := range []string{"10%", "20%"} {
			step := storage.Step{Action: storage.StepEvict, Acquire: true, Reason: controlplanev1.StorageEvacuatingReason, Message: message}
			g.Expect(p.execute(t.Context(), machine, storage.Deletion{Machine: "c", ControlPlane: test.controlPlane}, step)).To(Succeed())
		}

		want := disruption.Entry{Operation: disruption.Deletion, ControlPlane: test.wantControlPlane}
		g.Expect(disruption.Read(t.Context(), c, cluster)).To(HaveField("Entries", HaveKeyWithValue("c", want)), name)
		g.Expect(recorder.Events).To(Receive(HaveSuffix("10%")))
		g.Expect(recorder.Events).NotTo(Receive(), "only a new reason is an event")
	}
}

func TestControlPlaneDeletionUsesTheStorageBudgetOnlyWhileItHasAHook(t *testing.T) {
	seen := &observation{deleted: []*clusterv1.Machine{{ObjectMeta: metav1.ObjectMeta{Name: "at-hook"}}}}

	NewWithT(t).Expect(seen.holders(&disruption.Lease{Entries: map[string]disruption.Entry{
		"at-hook":   {Operation: disruption.Deletion, ControlPlane: true},
		"past-hook": {Operation: disruption.Deletion, ControlPlane: true},
		"worker":    {Operation: disruption.Deletion},
		"upgrading": {Operation: "upgrade"},
	}})).To(Equal(map[string]storage.Holder{
		"at-hook": {ControlPlane: true, Evacuating: true}, "past-hook": {ControlPlane: true}, "worker": {Evacuating: true}, "upgrading": {},
	}))
}

func TestMachineShowsWhetherItsDeletionMayHaveANodeDisruptsEtcdOrIsTerminating(t *testing.T) {
	const controlPlane = "metadata: {labels: {" + clusterv1.MachineControlPlaneLabel + `: ""}}`

	type facts struct{ mayHaveNode, controlPlane, terminating bool }

	for _, test := range []struct {
		machine     string
		initialized bool
		want        facts
	}{
		{machine: "spec: {providerID: a}", initialized: true, want: facts{mayHaveNode: true}},
		{machine: "spec: {providerID: a}", want: facts{}},
		{machine: "spec: {bootstrap: {dataSecretName: a}}", initialized: true, want: facts{mayHaveNode: true}},
		{machine: "spec: {}", initialized: true, want: facts{}},
		{machine: controlPlane, want: facts{controlPlane: true}},
		{machine: controlPlane + "\nstatus: {conditions: [{type: " + controlplanev1.MachineEtcdMemberHealthyCondition + `, status: "False"}]}`, want: facts{}},
		{machine: "status: {conditions: [{type: Deleting, reason: WaitingForPreTerminateHook}]}", want: facts{terminating: true}},
	} {
		g, seen := NewWithT(t), &observation{cluster: &clusterv1.Cluster{}, initialized: test.initialized}

		machine := parse[clusterv1.Machine](t, test.machine)

		d, err := seen.deletionOf(machine, nodelookup.Of(machine, nil, nil))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(facts{mayHaveNode: d.MayHaveNode, controlPlane: d.ControlPlane, terminating: d.Terminating}).To(Equal(test.want), test.machine)
	}
}

func TestDeletionWithoutANodeChangesNothingInLonghorn(t *testing.T) {
	p := pass{state: withNodesUp(t, "w1"), remote: unreachableAPI()}

	NewWithT(t).Expect(p.updateLonghorn(t.Context(), storage.Request{}, storage.Step{Action: storage.StepEvict})).To(Succeed())
	NewWithT(t).Expect(p.updateLonghorn(t.Context(), storage.Request{Node: "w1"}, storage.Step{Action: storage.StepEvict})).NotTo(Succeed())
}

func TestWaitingDeletionDoesNotTakeTheLease(t *testing.T) {
	g, machine := NewWithT(t), &clusterv1.Machine{ObjectMeta: watchedBy("")}
	r, cluster := newReconciler("", machine), &clusterv1.Cluster{ObjectMeta: watchedBy("")}

	lease, err := disruption.Read(t.Context(), r.Client, cluster)
	g.Expect(err).NotTo(HaveOccurred())

	p := pass{Reconciler: r, lease: lease, state: longhorn.NotInstalled()}
	step := storage.Step{Action: storage.StepWait, Reason: controlplanev1.StorageWaitingForLeaseReason}
	g.Expect(p.execute(t.Context(), machine, storage.Deletion{Machine: "c"}, step)).To(Succeed())
	g.Expect(disruption.Read(t.Context(), r.Client, cluster)).To(HaveField("Entries", BeEmpty()))
}

func TestLeaseIsReadLiveOnlyForADeletion(t *testing.T) {
	g, r := NewWithT(t), &Reconciler{Client: newClient(), APIReader: unreachableAPI()}

	seen := &observation{cluster: &clusterv1.Cluster{ObjectMeta: watchedBy("")}}
	g.Expect(r.readLease(t.Context(), seen)).Error().NotTo(HaveOccurred())

	seen.deleted = []*clusterv1.Machine{{}}
	g.Expect(r.readLease(t.Context(), seen)).Error().To(MatchError(errUnreachable))
}

func TestMachineIsGoneOnlyIfItsProviderShowsIt(t *testing.T) {
	const remediated, nodeDeleted = `{type: HealthCheckSucceeded, status: "False"}`, "{type: NodeReady, reason: " + clusterv1.MachineNodeDeletedReason + "}"

	for list, want := range map[string]bool{
		remediated: false, nodeDeleted: false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: "False"}`:           true,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: Unknown}`:           false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: "True"}`:            false,
		"{type: InfrastructureReady, reason: " + clusterv1.MachineInfrastructureDeletedReason + "}": true,
	} {
		machine := parse[clusterv1.Machine](t, "status: {conditions: ["+list+"]}")
		NewWithT(t).Expect(requestFor(&clusterv1.Cluster{}, nil, machine)).To(HaveField("Gone", want), list)
	}
}
