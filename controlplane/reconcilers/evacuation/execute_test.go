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
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

func parse[T any](t *testing.T, text string) *T {
	t.Helper()

	parsed := new(T)
	NewWithT(t).Expect(yaml.Unmarshal([]byte(text), parsed)).To(Succeed())

	return parsed
}

// longhornWithNodesUp returns a state in which the given nodes are up and run longhorn-manager.
func longhornWithNodesUp(t *testing.T, up ...string) *longhorn.State {
	t.Helper()

	const ready = `status: {conditions: [{type: Ready, status: "True"}]}`

	objects := &longhorn.Objects{Namespace: "longhorn"}

	for _, name := range up {
		objects.KubernetesNodes = append(objects.KubernetesNodes, *parse[longhorn.KubernetesNode](t, "{metadata: {name: "+name+"}, "+ready+"}"))
		objects.ManagerPods = append(objects.ManagerPods, *parse[longhorn.ManagerPod](t, "{spec: {nodeName: "+name+"}, "+ready+"}"))
	}

	return longhorn.NewState(objects)
}

func schedulableLonghornNodeW1(t *testing.T) *unstructured.Unstructured {
	t.Helper()

	return parse[unstructured.Unstructured](t,
		"{apiVersion: longhorn.io/v1beta2, kind: Node, metadata: {namespace: longhorn, name: w1}, spec: {allowScheduling: true, evictionRequested: false}}")
}

// Each action of a Machine's deletion sets two flags on its Longhorn node. Waiting changes nothing, evicting disables
// scheduling and requests eviction, yielding undoes both, and allowing the drain only disables scheduling.
func TestEvacuationStepsSetSchedulingAndEvictionOnTheLonghornNode(t *testing.T) {
	g := NewWithT(t)
	node := schedulableLonghornNodeW1(t)
	p := pass{remote: newClient(node), state: longhornWithNodesUp(t, "w1")}

	for _, step := range []struct {
		action           storage.DeletionAction
		schedules, evict bool
	}{
		{action: storage.ActionWait, schedules: true, evict: false},
		{action: storage.ActionEvict, schedules: false, evict: true},
		{action: storage.ActionYield, schedules: true, evict: false},
		{action: storage.ActionAllowDrain, schedules: false, evict: false},
	} {
		g.Expect(p.updateLonghorn(t.Context(), storage.Request{Node: "w1"}, storage.DeletionDecision{Action: step.action})).To(Succeed())
		g.Expect(p.remote.Get(t.Context(), client.ObjectKeyFromObject(node), node)).To(Succeed())
		g.Expect(node.Object["spec"]).To(Equal(map[string]any{"allowScheduling": step.schedules, "evictionRequested": step.evict}), "%v", step.action)
	}
}

// Before node w1 is deleted, scheduling is disabled on its Longhorn node, and here that update fails with err. The
// failure holds the deletion if w1 is up and could get new replicas, or if running Longhorn managers time out, which
// leaves the state uncertain. With the strategy None it is ignored.
func TestFailureToDisableSchedulingHoldsADeletionUnlessItIsHarmless(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "w1", errors.New("down"))
	invalid := apierrors.NewInvalid(schema.GroupKind{}, "w1", nil)
	timeout := apierrors.NewInternalError(errors.New("the webhook timed out"))

	for name, test := range map[string]struct {
		state    *longhorn.State
		err      error
		strategy bootstrapv1.StorageStrategy
		holds    bool
	}{
		"the node is up":                      {state: longhornWithNodesUp(t, "w1"), err: forbidden, holds: true},
		"the node is up, with strategy None":  {state: longhornWithNodesUp(t, "w1"), err: forbidden, strategy: bootstrapv1.StorageStrategyNone, holds: false},
		"Longhorn forbids it for a dead node": {state: longhornWithNodesUp(t, "another"), err: forbidden, holds: false},
		"Longhorn rejects it for a dead node": {state: longhornWithNodesUp(t, "another"), err: invalid, holds: false},
		"the managers do not respond":         {state: longhornWithNodesUp(t, "another"), err: timeout, holds: true},
		"no manager is left":                  {state: longhornWithNodesUp(t), err: timeout, holds: false},
		"Longhorn is not installed":           {state: longhorn.NotInstalled(), err: timeout, holds: false},
	} {
		t.Run(name, func(t *testing.T) {
			p := pass{state: test.state, remote: interceptor.NewClient(newClient(schedulableLonghornNodeW1(t)), interceptor.Funcs{
				Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
					return test.err
				},
			})}

			request := storage.Request{Node: "w1"}
			request.Policy.Delete.Strategy = cmp.Or(test.strategy, bootstrapv1.StorageStrategyEvict)

			err := p.updateLonghorn(t.Context(), request, storage.DeletionDecision{Action: storage.ActionAllowTermination})
			NewWithT(t).Expect(err != nil).To(Equal(test.holds), "%s: %v", name, err)
		})
	}
}

// A deletion acquires a lease entry, with the control-plane slot if it disrupts etcd. If the Machine already has an
// entry, the deletion takes it over and leaves the slot as it was. Executing the decision twice with the same reason
// records one event.
func TestDeletionTakesOverALeaseEntryAndKeepsItsRole(t *testing.T) {
	for name, test := range map[string]struct {
		held                           *disruption.Entry // the Machine's earlier lease entry, if any
		controlPlane, wantControlPlane bool              // whether the deletion disrupts etcd, and whether its entry has the control-plane slot
	}{
		"a worker":             {controlPlane: false, wantControlPlane: false},
		"a control-plane node": {controlPlane: true, wantControlPlane: true},
		"a member that died during its operation": {held: &disruption.Entry{Operation: "upgrade", ControlPlane: true}, wantControlPlane: true},
		"an entry without the control-plane slot": {held: &disruption.Entry{Operation: "upgrade"}, controlPlane: true, wantControlPlane: false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			machine := newMachine()
			cluster := &clusterv1.Cluster{ObjectMeta: metaWatchedBy(unlabeled)}
			c := newClient(machine)
			recorder := events.NewFakeRecorder(2)

			lease, err := disruption.Read(t.Context(), c, cluster)
			g.Expect(err).NotTo(HaveOccurred())

			if test.held != nil {
				g.Expect(lease.Acquire(t.Context(), c, map[string]disruption.Entry{commonName: *test.held})).To(Succeed())
			}

			p := pass{client: c, recorder: recorder, lease: lease, state: longhorn.NotInstalled()}

			for _, message := range []string{"10%", "20%"} {
				decision := storage.DeletionDecision{Action: storage.ActionEvict, Acquire: true, Reason: controlplanev1.StorageEvacuatingReason, Message: message}
				g.Expect(p.execute(t.Context(), machine, storage.Deletion{Machine: commonName, ControlPlane: test.controlPlane}, decision)).To(Succeed())
			}

			want := disruption.Entry{Operation: disruption.Deletion, ControlPlane: test.wantControlPlane}
			g.Expect(disruption.Read(t.Context(), c, cluster)).To(HaveField("Entries", HaveKeyWithValue(commonName, want)), name)
			g.Expect(recorder.Events).To(Receive(HaveSuffix("10%")))
			g.Expect(recorder.Events).NotTo(Receive(), "only a new reason is an event")
		})
	}
}

// Lease entries that count as Evacuating use up the limit on concurrent storage evacuations. A worker's deletion always
// counts and an upgrade never does. A control-plane deletion counts only while its Machine has a storage hook.
func TestControlPlaneDeletionUsesTheStorageBudgetOnlyWhileItHasAHook(t *testing.T) {
	// deleted lists the deleting Machines that still have a storage hook. Evacuating entries use the budget.
	seen := &observation{deleted: []*clusterv1.Machine{{ObjectMeta: metav1.ObjectMeta{Name: "at-hook"}}}}

	NewWithT(t).Expect(seen.leaseEntries(&disruption.Lease{Entries: map[string]disruption.Entry{
		"at-hook":   {Operation: disruption.Deletion, ControlPlane: true},
		"past-hook": {Operation: disruption.Deletion, ControlPlane: true},
		"worker":    {Operation: disruption.Deletion},
		"upgrading": {Operation: "upgrade"},
	}})).To(Equal(map[string]storage.LeaseEntry{
		"at-hook": {ControlPlane: true, Evacuating: true}, "past-hook": {ControlPlane: true, Evacuating: false}, "worker": {Evacuating: true}, "upgrading": {Evacuating: false},
	}))
}

// A deletion derives three facts from its Machine. It may have a Node if it was provisioned or has bootstrap data, and
// the Cluster is initialized. It disrupts etcd if it is a control-plane Machine whose member is not already unhealthy.
// It is terminating once it waits for a pre-terminate hook.
func TestMachineShowsWhetherItsDeletionMayHaveANodeDisruptsEtcdOrIsTerminating(t *testing.T) {
	const controlPlane = "metadata: {labels: {" + clusterv1.MachineControlPlaneLabel + `: ""}}`

	type facts struct{ mayHaveNode, disruptsEtcd, terminating bool }

	for name, test := range map[string]struct {
		machine     string
		initialized bool // the Cluster
		want        facts
	}{
		"provisioned": {machine: "spec: {providerID: a}", initialized: true, want: facts{mayHaveNode: true}},
		"provisioned, with no API server to join": {machine: "spec: {providerID: a}", initialized: false, want: facts{mayHaveNode: false}},
		"has bootstrap data":                      {machine: "spec: {bootstrap: {dataSecretName: a}}", initialized: true, want: facts{mayHaveNode: true}},
		"never configured":                        {machine: "spec: {}", initialized: true, want: facts{mayHaveNode: false}},
		"control plane":                           {machine: controlPlane, want: facts{disruptsEtcd: true}},
		"its etcd member is dead already":         {machine: controlPlane + "\nstatus: {conditions: [{type: " + controlplanev1.MachineEtcdMemberHealthyCondition + `, status: "False"}]}`, want: facts{disruptsEtcd: false}},
		"drained":                                 {machine: "status: {conditions: [{type: Deleting, reason: WaitingForPreTerminateHook}]}", want: facts{terminating: true}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			seen := &observation{cluster: &clusterv1.Cluster{}, initialized: test.initialized}

			machine := parse[clusterv1.Machine](t, test.machine)

			d, err := seen.deletionOf(machine, nodelookup.Of(machine, nil, nil))
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(facts{mayHaveNode: d.MayHaveNode, disruptsEtcd: d.ControlPlane, terminating: d.Terminating}).To(Equal(test.want), name)
		})
	}
}

func TestDeletionWithoutANodeChangesNothingInLonghorn(t *testing.T) {
	p := pass{state: longhornWithNodesUp(t, "w1"), remote: unreachableAPI()}

	NewWithT(t).Expect(p.updateLonghorn(t.Context(), storage.Request{Node: ""}, storage.DeletionDecision{Action: storage.ActionEvict})).To(Succeed(), "the unreachable API is not called")
	NewWithT(t).Expect(p.updateLonghorn(t.Context(), storage.Request{Node: "w1"}, storage.DeletionDecision{Action: storage.ActionEvict})).NotTo(Succeed(), "with a Node, it is called")
}

func TestWaitingDeletionDoesNotTakeTheLease(t *testing.T) {
	g := NewWithT(t)
	machine := newMachine()
	r := reconcilerForClusterWatchedBy(unlabeled, machine)
	cluster := &clusterv1.Cluster{ObjectMeta: metaWatchedBy(unlabeled)}

	lease, err := disruption.Read(t.Context(), r.Client, cluster)
	g.Expect(err).NotTo(HaveOccurred())

	p := pass{client: r.Client, recorder: r.Recorder, lease: lease, state: longhorn.NotInstalled()}
	decision := storage.DeletionDecision{Action: storage.ActionWait, Reason: controlplanev1.StorageWaitingForLeaseReason}
	g.Expect(p.execute(t.Context(), machine, storage.Deletion{Machine: commonName}, decision)).To(Succeed())
	g.Expect(disruption.Read(t.Context(), r.Client, cluster)).To(HaveField("Entries", BeEmpty()))
}

// The disruption lease is read from the cache, unless a Machine is being deleted, which must not proceed on a stale
// lease. The APIReader always fails here, so an error shows a live read.
func TestLeaseIsReadLiveOnlyForADeletion(t *testing.T) {
	g := NewWithT(t)
	r := &Reconciler{Client: newClient(), APIReader: unreachableAPI()}

	seen := &observation{cluster: &clusterv1.Cluster{ObjectMeta: metaWatchedBy(unlabeled)}}
	g.Expect(r.readLease(t.Context(), seen)).Error().NotTo(HaveOccurred(), "the cached Client is used")

	seen.deleted = []*clusterv1.Machine{{}}
	g.Expect(r.readLease(t.Context(), seen)).Error().To(MatchError(errUnreachable), "the live APIReader is used")
}

// A stopped machine fails its health check, is not ready, and may lose its Node. Only its provider can say that it is gone.
func TestMachineIsGoneOnlyIfItsProviderShowsIt(t *testing.T) {
	const remediated, nodeDeleted = `{type: HealthCheckSucceeded, status: "False"}`, "{type: NodeReady, reason: " + clusterv1.MachineNodeDeletedReason + "}"

	for list, gone := range map[string]bool{
		remediated: false, nodeDeleted: false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: "False"}`:           false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, reason: InstanceStopped}`:   false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, reason: InstanceNotFound}`:  false,
		"{type: InfrastructureReady, reason: InstanceTerminated}":                                   true,
		"{type: InfrastructureReady, reason: InstanceDeleted}":                                      true,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: Unknown}`:           false,
		remediated + "," + nodeDeleted + `, {type: InfrastructureReady, status: "True"}`:            false,
		"{type: InfrastructureReady, reason: " + clusterv1.MachineInfrastructureDeletedReason + "}": true,
	} {
		t.Run(list, func(t *testing.T) {
			machine := parse[clusterv1.Machine](t, "status: {conditions: ["+list+"]}")
			NewWithT(t).Expect(storageguard.RequestFor(&clusterv1.Cluster{}, nil, machine)).To(HaveField("Gone", gone), list)
		})
	}
}
