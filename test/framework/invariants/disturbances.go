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
	// election is how long a node that runs may be unhealthy before it counts as disturbed. Whoever loses the leader of etcd waits for the
	// election of another, and so do the API servers of all; Kubernetes leaves a kubelet twice that time to report.
	election = 20 * time.Second

	// departure is how long a node counts as disturbed that is told to leave etcd, whatever it shows: two that are told at the same time are both
	// well at that moment.
	departure = time.Second
)

// machine is what is remembered of a node that has been ready.
type machine struct {
	lastReady, leaves time.Time
}

// planes are the control-plane machines: how many have been well at the same time, as far as the spec still wants them, and when it was asked.
type planes struct {
	standing int
	asked    time.Time
}

// sampleDisturbances counts the nodes that have been ready and are not, those included whose member has left etcd. A machine that is destroyed is
// none any more; in a control plane its place counts until another is ready.
func (w *Watch) sampleDisturbances(ctx context.Context) {
	nodes := w.options.Nodes()

	w.mu.Lock()
	disturbed, well := w.look(nodes)
	w.planes.standing = max(w.planes.standing, len(well))

	if len(disturbed) > w.allowed || w.planes.standing-len(well) > w.allowed {
		// The nodes are looked at one after the other, and the first may have come back before the next went. Those that are disturbed
		// the second time too were so at once.
		still, back := w.look(nodes)
		maps.DeleteFunc(disturbed, func(node *talossim.Node, _ string) bool { return still[node] == "" })
		maps.Copy(well, back)
	}

	missing := w.planes.standing - len(well)
	ask := missing > w.allowed || missing > 0 && time.Since(w.planes.asked) > askPeriod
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

// look returns the nodes that are disturbed, with what is said of them, and those of the control plane that are not. The caller holds the lock.
func (w *Watch) look(nodes []*talossim.Node) (disturbed map[*talossim.Node]string, well map[*talossim.Node]bool) {
	disturbed, well = map[*talossim.Node]string{}, map[*talossim.Node]bool{}

	for _, node := range nodes {
		state := node.State()
		if state == talossim.NodeReady && w.machines[node] == nil {
			w.machines[node] = &machine{}
		}

		known := w.machines[node]
		if known == nil || state == talossim.NodeDestroyed {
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

// trouble is what disturbs a node that has been ready, or empty.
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

// judgeMissing asks how many machines the control plane is to have: those that it is to lose are not missed. Without a TalosControlPlane, or with
// one that is being deleted, none is.
func (w *Watch) judgeMissing(ctx context.Context, well int) {
	wanted := 0

	if w.options.Client != nil {
		list := &controlplanev1.TalosControlPlaneList{}
		if err := w.options.Client.List(ctx, list, client.InNamespace(w.options.Namespace)); err != nil {
			return // it is asked again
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

// leaves notes that a machine is told to leave etcd, and looks at once who else is disturbed.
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

// Most is how many nodes have been disturbed at once so far.
func (w *Watch) Most() int {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.most
}
