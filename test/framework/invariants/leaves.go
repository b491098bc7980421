// SPDX-License-Identifier: Apache-2.0

package invariants

import (
	"context"
	"slices"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// sampleMembers records which node each etcd member ID belongs to, so that a member removed after its node is gone can
// still be identified. It also starts observing the Talos API calls to new nodes.
func (w *Watch) sampleMembers() {
	for _, node := range w.options.Nodes() {
		member := node.EtcdMemberID()

		w.mu.Lock()

		if member != 0 {
			w.members[member] = node.Name()
		}

		observed := w.observed[node]
		w.observed[node] = true

		w.mu.Unlock()

		if !observed {
			node.OnCall(func(ctx context.Context, method string, request any) {
				w.seeConfigCall(node, method)
				w.seeCall(ctx, node, method, request)
			})
		}
	}
}

// seeCall checks that a Talos API call removes an etcd member only after its Machine was drained. The call waits for
// this check, so the Machine is read as it was at that moment. The check ignores cancellation, because the node
// completes the call even if the manager is killed.
func (w *Watch) seeCall(ctx context.Context, node *talossim.Node, method string, request any) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
	defer cancel()

	name := node.Name()
	neverStarted := false

	switch method {
	case "EtcdLeaveCluster":
	case "EtcdRemoveMemberByID":
		removal, ok := request.(*machineapi.EtcdRemoveMemberByIDRequest)
		if !ok {
			return
		}

		w.mu.Lock()
		name = w.members[removal.GetMemberId()]
		w.mu.Unlock()

		neverStarted = hasNeverStarted(ctx, w.options.Nodes(), removal.GetMemberId())
	default:
		return
	}

	if name == "" {
		return // never observed on any machine
	}

	w.leaves(ctx, name)

	if w.options.Client == nil {
		return
	}

	machine := &clusterv1.Machine{}
	err := w.management().Get(ctx, client.ObjectKey{Namespace: w.options.Namespace, Name: name}, machine)

	// A node that is down cannot be drained while storage holds it, and its member would keep any other from joining.
	heldAndDown := storage.Hold(machine) != nil && !slices.ContainsFunc(w.options.Nodes(), func(node *talossim.Node) bool {
		return node.Name() == name && node.State() == talossim.NodeReady && !node.Faults().Unreachable
	})

	w.mu.Lock()
	defer w.mu.Unlock()

	switch reason := conditions.GetReason(machine, clusterv1.MachineDeletingCondition); {
	case apierrors.IsNotFound(err): // orphaned member
	case err != nil:
		w.fault(Leaves, "Machine %s: %s", name, err)
	case machine.DeletionTimestamp.IsZero() && neverStarted: // its node never needed it
	case machine.DeletionTimestamp.IsZero():
		w.fault(Leaves, "%s takes the etcd member of Machine %s out, which is not being deleted", method, name)
	case reason != clusterv1.MachineDeletingWaitingForPreTerminateHookReason && !heldAndDown:
		w.fault(Leaves, "%s takes the etcd member of Machine %s out before it is drained: Deleting has the reason %s", method, name, reason)
	default:
		w.left[name] = true
	}
}

// hasNeverStarted reports whether a member has no name, which means that it was added but never started. Removing it is
// harmless, because its node joins again.
func hasNeverStarted(ctx context.Context, nodes []*talossim.Node, id uint64) bool {
	view, _ := askEtcd(ctx, nodes)

	return slices.ContainsFunc(view.Members, func(member *machineapi.EtcdMember) bool {
		return member.GetId() == id && member.GetHostname() == ""
	})
}

// Left reports whether a Machine's etcd member was removed after the Machine was drained.
func (w *Watch) Left(machine string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.left[machine]
}
