// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"reflect"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	"github.com/maesh-dev/ichor/internal/talos"
)

const (
	// minProbeInterval is the shortest probe interval for a starting node.
	minProbeInterval = time.Second

	// share divides a Machine's age to give its probe interval: two seconds after five minutes, and the poll interval after
	// fifty.
	share = 150
)

// pace returns the fast probe interval of a node, or zero. It applies until the Machine is healthy and the API server has
// responded, and to deleted Machines that are shutting down or released, which could still join etcd.
func (r *Reconciler) pace(seen *observation, i int) time.Duration {
	m, known := seen.machines[i].object, &seen.snapshot.Machines[i]

	kept := known.Deletion != nil && known.Hook && known.ShutdownCalled.IsZero()

	// A Machine without an address cannot be probed; a watch reports the address.
	if seen.nodes == nil || seen.snapshot.ControlPlane.Deleting || !known.Ours || kept || len(m.Status.Addresses) == 0 ||
		(seen.initialized() && well(m)) {
		return 0
	}

	return min(r.PollInterval, max(minProbeInterval, seen.snapshot.Now.Sub(known.Created)/share))
}

// well reports whether all of Ichor's readiness gates are true.
func well(machine *clusterv1.Machine) bool {
	return !slices.ContainsFunc(readinessGates, func(gate clusterv1.MachineReadinessGate) bool { return !conditions.IsTrue(machine, gate.ConditionType) })
}

// advanced probes only the starting nodes that are due, and reports whether any changed.
func (r *Reconciler) advanced(ctx context.Context, seen *observation) bool {
	var (
		coming []*machine
		off    bool
	)

	for i, m := range seen.machines {
		last := seen.plane.views[m.object.UID]
		if pace := r.pace(seen, i); pace > 0 && !seen.snapshot.Now.Before(last.at.Add(pace)) {
			coming = append(coming, m)
			off = off || (seen.snapshot.Machines[i].Deletion != nil && last.node.Err != nil)
		}
	}

	// Use a full probe to check the API server, or when a deleted node is unreachable: it only times out early when probed
	// together with others.
	if len(coming) == 0 || len(coming) == len(seen.machines) || !seen.initialized() || off {
		return len(coming) > 0
	}

	names := make([]string, len(coming))
	for i, m := range coming {
		names[i] = m.object.Name
	}

	said := seen.nodes.Observe(ctx, names...)
	now := r.Clock.Now()

	for _, m := range coming {
		last, node := seen.plane.views[m.object.UID], said[m.object.Name]
		if !same(last.node, node) {
			return true
		}

		last.at = now
		if node.Err == nil {
			last.heard = now
		}

		seen.plane.views[m.object.UID] = last
	}

	return false
}

// same compares two observations, ignoring etcd's applied index.
func same(one, other talos.Node) bool {
	one.Etcd.Applied, other.Etcd.Applied = 0, 0

	return reflect.DeepEqual(one, other)
}
