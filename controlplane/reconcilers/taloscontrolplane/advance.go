// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"reflect"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
)

const (
	// minProbeInterval is the shortest probe interval for a starting node.
	minProbeInterval = time.Second

	// ageToIntervalRatio divides a Machine's age to give its probe interval: two seconds after five minutes, and the poll interval after
	// fifty.
	ageToIntervalRatio = 150
)

// fastProbeInterval returns the fast probe interval of a node, or zero. It applies until the Machine is healthy and the API server has
// responded, and to deleted Machines that are shutting down or released, which could still join etcd.
func (r *Reconciler) fastProbeInterval(seen *observation, i int) time.Duration {
	m, known := seen.machines[i].object, &seen.snapshot.Machines[i]

	kept := known.Deletion != nil && known.Hook && known.ShutdownCalled.IsZero()

	// A Machine without an address cannot be probed; a watch reports the address.
	if seen.nodes == nil || seen.snapshot.ControlPlane.Deleting || !known.Ours || kept || len(m.Status.Addresses) == 0 ||
		(seen.initialized() && passesReadinessGates(m)) {
		return 0
	}

	return min(r.PollInterval, max(minProbeInterval, seen.snapshot.Now.Sub(known.Created)/ageToIntervalRatio))
}

// passesReadinessGates reports whether all of Ichor's readiness gates are true.
func passesReadinessGates(machine *clusterv1.Machine) bool {
	return !slices.ContainsFunc(readinessGates, func(gate clusterv1.MachineReadinessGate) bool { return !conditions.IsTrue(machine, gate.ConditionType) })
}

// startingNodeChanged probes only the starting nodes that are due, and reports whether any changed.
func (r observer) startingNodeChanged(ctx context.Context, seen *observation) bool {
	var (
		coming []*machine
		off    bool
	)

	for i, m := range seen.machines {
		last := seen.plane.views[m.object.UID]
		if pace := r.fastProbeInterval(seen, i); pace > 0 && !seen.snapshot.Now.Before(last.at.Add(pace)) {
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

	observed := seen.nodes.Observe(ctx, names...)
	now := r.Clock.Now()

	for _, m := range coming {
		last, node := seen.plane.views[m.object.UID], observed[m.object.Name]
		if !sameObservation(last.node, node) {
			return true
		}

		last.at = now
		if node.Err == nil {
			last.lastResponse = now
		}

		seen.plane.views[m.object.UID] = last
	}

	return false
}

// sameObservation compares two observations, ignoring etcd's applied index.
func sameObservation(one, other talos.Node) bool {
	one.Etcd.Applied, other.Etcd.Applied = 0, 0

	return reflect.DeepEqual(one, other)
}
