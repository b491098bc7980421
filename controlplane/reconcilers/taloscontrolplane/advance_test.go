// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// presetNodes is a set of fake nodes that return preset responses and count the probes.
type presetNodes struct {
	nodes

	all       []string
	responses map[string]talos.Node
	polls     map[string]int
}

func (n *presetNodes) Observe(_ context.Context, names ...string) map[string]talos.Node {
	if len(names) == 0 {
		names = n.all
	}

	out := map[string]talos.Node{}

	for _, name := range names {
		n.polls[name]++
		out[name] = n.responses[name]
		// Advance etcd's applied index on every probe, as on a real node, so that no two responses are identical.
		response := out[name]
		response.Etcd.Applied = uint64(n.polls[name])
		out[name] = response
	}

	return out
}

// startingPlane is a fake control plane of three machines, the last of which is starting.
type startingPlane struct {
	r       *Reconciler
	clock   *clocktesting.FakeClock
	nodes   *presetNodes
	plane   *plane
	created time.Time

	// deleting marks the last Machine as being deleted.
	deleting *controlplane.Machine
}

func newStartingPlane() *startingPlane {
	clock := clocktesting.NewFakeClock(time.Now())

	return &startingPlane{
		r:     &Reconciler{Clock: clock, PollInterval: pollPeriod, HealthInterval: healthPeriod},
		clock: clock, created: clock.Now(), plane: newMemory().of(planeKey, "uid"),
		nodes: &presetNodes{
			all: []string{"cp-0", "cp-1", "cp-2"}, polls: map[string]int{},
			responses: map[string]talos.Node{"cp-0": {Stage: talos.StageRunning}, "cp-1": {Stage: talos.StageRunning}, "cp-2": {Err: errors.New("connection refused")}},
		},
	}
}

// reconcile runs one reconcile and advances the fake clock by its requeue delay. It reports whether all nodes were probed.
func (w *startingPlane) reconcile(ctx context.Context, initialized bool) bool {
	seen := &observation{controlPlane: &controlplanev1.TalosControlPlane{}, plane: w.plane, nodes: w.nodes}
	seen.snapshot.Now = w.clock.Now()
	seen.snapshot.ControlPlane.Initialized = initialized

	for i, name := range w.nodes.all {
		object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}}
		object.Status.Addresses = []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: "192.0.2.1"}}

		for _, gate := range readinessGates {
			if i < 2 {
				object.Status.Conditions = append(object.Status.Conditions, metav1.Condition{Type: gate.ConditionType, Status: metav1.ConditionTrue})
			}
		}

		seen.machines = append(seen.machines, &machine{object: object, stored: object})
		seen.snapshot.Machines = append(seen.snapshot.Machines, controlplane.Machine{Name: name, Ours: true, Created: w.created})
	}

	if w.deleting != nil {
		last := &seen.snapshot.Machines[2]
		last.Deletion = &controlplane.Deletion{}
		last.Hook = w.deleting.Hook
		last.ShutdownCalled = w.deleting.ShutdownCalled
	}

	seen.record(w.r.prober().inspect(ctx, seen, false), time.Minute)

	w.clock.Step(w.r.reporter().requeueDelay(seen, controlplane.Decision{Action: controlplane.Wait{}, RetryAfter: pollPeriod}))

	return seen.fresh
}

// A starting node is noticed within two seconds, without probing healthy nodes more often. A node that never responds
// is not probed at that rate forever.
func TestStartingNodeIsProbedMoreOftenThanHealthyNodes(t *testing.T) {
	t.Parallel()

	w := newStartingPlane()

	// cp-0 is healthy, and cp-2 is starting and does not respond yet. Each reconcile advances the clock.
	for w.clock.Since(w.created) < 2*time.Minute {
		w.reconcile(t.Context(), true)
	}

	if healthy, starting := w.nodes.polls["cp-0"], w.nodes.polls["cp-2"]; healthy > 7 || starting < 60 {
		t.Errorf("in two minutes a healthy node is probed %d times, and a starting one %d times", healthy, starting)
	}

	// cp-2 begins to respond.
	w.nodes.responses["cp-2"] = talos.Node{Stage: talos.StageBooting}
	begin := w.clock.Now()

	for !w.reconcile(t.Context(), true) {
		if w.clock.Since(begin) > 2*time.Second {
			t.Fatal("the node's response went unnoticed for two seconds")
		}
	}

	check.EqualIn(t, "the observed stage", talos.StageBooting, w.plane.views["cp-2"].node.Stage)

	// After two hours without becoming healthy, cp-2 is probed only about every 20 seconds.
	w.clock.Step(2 * time.Hour)
	w.nodes.polls = map[string]int{}

	for begin := w.clock.Now(); w.clock.Since(begin) < 10*time.Minute; {
		w.reconcile(t.Context(), true)
	}

	if starting := w.nodes.polls["cp-2"]; starting > 31 {
		t.Errorf("a node that has been down for two hours is probed %d times in ten minutes", starting)
	}
}

// A node is probed frequently in two phases of its Machine's deletion. After the pre-terminate hook is removed, the
// node can still join etcd in the seconds until its infrastructure is deleted. While the node shuts down, the deletion
// is waiting for it.
func TestNodeIsProbedFrequentlyAfterHookRemovalOrDuringShutdown(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		deleting controlplane.Machine
		frequent bool
	}{
		"hook removed":  {controlplane.Machine{}, true},
		"hook held":     {controlplane.Machine{Hook: true}, false},
		"shutting down": {controlplane.Machine{Hook: true, ShutdownCalled: time.Unix(1, 0)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newStartingPlane()
			// cp-2 is the deleted Machine, and its node does not respond yet. cp-0 is healthy.
			w.deleting = &test.deleting

			for w.clock.Since(w.created) < time.Minute {
				w.reconcile(t.Context(), true)
			}

			if polls := w.nodes.polls["cp-2"]; (polls >= 30) != test.frequent {
				t.Errorf("the node is probed %d times in a minute", polls)
			}

			if alone := w.nodes.polls["cp-2"] - w.nodes.polls["cp-0"]; alone > 0 {
				t.Errorf("the unreachable node is probed %d times alone, each time until the timeout", alone)
			}

			// Once cp-2 responds, the frequent probes no longer include the healthy nodes.
			w.nodes.responses["cp-2"] = talos.Node{Stage: talos.StageRunning}
			w.reconcile(t.Context(), true)

			w.nodes.polls = map[string]int{}
			for range 10 {
				w.reconcile(t.Context(), true)
			}

			if healthy := w.nodes.polls["cp-0"]; test.frequent && healthy > 1 {
				t.Errorf("the API server responds, but healthy nodes are probed %d times in ten seconds", healthy)
			}
		})
	}
}

// Until the control plane is initialized, all nodes are probed at least every two seconds, because the same probe
// detects the first response of the workload cluster's API server.
func TestFirstAPIServerResponseIsNoticedQuickly(t *testing.T) {
	t.Parallel()

	w := newStartingPlane()

	for range 10 {
		begin := w.clock.Now()

		if !w.reconcile(t.Context(), false) || w.clock.Since(begin) > 2*time.Second {
			t.Fatalf("the API server was not probed for %s", w.clock.Since(begin))
		}
	}
}
