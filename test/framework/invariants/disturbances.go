// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// election is how long a running node may be unhealthy before it counts as disrupted. Losing the etcd leader stalls
	// all members and API servers until the next election. Kubernetes gives a kubelet twice this long to report.
	election = 20 * time.Second

	// departure is how long a node counts as disrupted after a request to leave etcd, regardless of its state. Two nodes
	// that receive the request simultaneously would otherwise both appear healthy.
	departure = time.Second
)

// machine tracks the disruptions of a node that has been ready at least once.
type machine struct {
	lastReady, leaves time.Time

	// resets is how often the node had been reset when it became ready.
	resets int
}

// planes is the state for detecting control-plane machines that are down or gone without a replacement. standing is the
// highest number of healthy machines seen, capped at the desired replicas. asked is when the desired replicas were last
// read.
type planes struct {
	standing int
	asked    time.Time
}

// sampleDisturbances counts the nodes that are no longer ready or have left etcd. Destroyed or reset machines are not
// counted, but a control-plane vacancy counts until a replacement is ready.
func (w *Watch) sampleDisturbances(ctx context.Context) {
	nodes := w.options.Nodes()

	w.mu.Lock()
	disturbed, well := w.classify(nodes)
	w.planes.standing = max(w.planes.standing, len(well))

	if len(disturbed) > w.allowed || w.planes.standing-len(well) > w.allowed {
		// Sample again, and keep only the nodes that are disrupted both times. A single pass reads the nodes one by one, so
		// it could count two nodes that were never down together.
		still, back := w.classify(nodes)
		maps.DeleteFunc(disturbed, func(node *talossim.Node, _ string) bool { return still[node] == "" })
		maps.Copy(well, back)
	}

	missing := w.planes.standing - len(well)
	ask := missing > w.allowed || (missing > 0 && time.Since(w.planes.asked) > askPeriod)
	w.most = max(w.most, len(disturbed))

	if len(disturbed) > w.allowed {
		names := strings.Join(slices.Sorted(maps.Values(disturbed)), ", ")
		w.fault(Disturbances, "%d nodes at once, where %d may be: %s", len(disturbed), w.allowed, names)
	}

	w.mu.Unlock()

	if ask {
		w.judgeMissing(ctx, len(well))
	}
}

// classify returns the disrupted nodes with their reasons, and the healthy control-plane nodes. The caller holds the lock.
func (w *Watch) classify(nodes []*talossim.Node) (disturbed map[*talossim.Node]string, well map[*talossim.Node]bool) {
	disturbed = map[*talossim.Node]string{}
	well = map[*talossim.Node]bool{}

	for _, node := range nodes {
		state := node.State()
		if state == talossim.NodeReady && w.machines[node] == nil {
			w.machines[node] = &machine{resets: node.CallCount("Reset")}
		}

		known := w.machines[node]
		if known == nil || state == talossim.NodeDestroyed {
			continue
		}

		// A reset ends the machine. Its host starts another one when it is ready again.
		if state != talossim.NodeReady && node.CallCount("Reset") > known.resets {
			delete(w.machines, node)

			continue
		}

		if trouble := known.trouble(node, state); trouble != "" {
			disturbed[node] = node.Name() + " (" + trouble + ")"
		} else if node.ControlPlane() {
			well[node] = true
		}
	}

	maps.DeleteFunc(w.machines, func(node *talossim.Node, _ *machine) bool { return !slices.Contains(nodes, node) })

	return disturbed, well
}

// trouble returns why a previously ready node is disrupted, or an empty string.
func (m *machine) trouble(node *talossim.Node, state talossim.NodeState) string {
	if state == talossim.NodeReady {
		m.lastReady = time.Now()
	}

	switch {
	case time.Since(m.leaves) < departure, state == talossim.NodeUnhealthy && node.ControlPlane() && !node.EtcdRuns():
		return "leaves etcd"
	case state == talossim.NodeReady, state == talossim.NodeUnhealthy && time.Since(m.lastReady) < election:
		return ""
	default:
		return string(state)
	}
}

// judgeMissing records a violation if too many control-plane machines are unhealthy or gone; well is the number of
// healthy ones. Machines above the desired replicas do not count, nor do any if the TalosControlPlane is absent or
// being deleted.
func (w *Watch) judgeMissing(ctx context.Context, well int) {
	wanted := 0

	if w.options.Client != nil {
		list := &controlplanev1.TalosControlPlaneList{}
		if err := w.management().List(ctx, list, client.InNamespace(w.options.Namespace)); err != nil {
			return // retried at the next sample
		}

		for i := range list.Items {
			if list.Items[i].DeletionTimestamp.IsZero() {
				wanted += int(ptr.Deref(list.Items[i].Spec.Replicas, 1))
			}
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.planes = planes{standing: max(well, min(w.planes.standing, wanted)), asked: time.Now()}
	missing := w.planes.standing - well
	w.most = max(w.most, missing)

	if missing > w.allowed {
		w.fault(Disturbances, "of %d control-plane machines %d are not ready or gone without another in their place, where %d may be", w.planes.standing, missing, w.allowed)
	}
}

// leaves records a request for a machine to leave etcd and immediately samples disruptions.
func (w *Watch) leaves(ctx context.Context, name string) {
	w.mu.Lock()

	for node, known := range w.machines {
		if node.Name() == name {
			known.leaves = time.Now()
		}
	}

	w.mu.Unlock()
	w.sampleDisturbances(ctx)
}

// Most returns the peak number of simultaneously disrupted nodes.
func (w *Watch) Most() int {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.most
}
