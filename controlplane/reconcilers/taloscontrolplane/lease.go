// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// operation returns the operation for which another controller holds the Machine's entry in the lease, or "".
func (m *machine) operation(lease *disruption.Lease) string {
	if lease == nil {
		return ""
	}

	switch operation := lease.Entries[m.object.Name].Operation; {
	case operation != disruption.Deletion && operation != disruption.Defragmentation:
		return operation
	case operation == disruption.Deletion && m.hasStorageHook() && !m.object.DeletionTimestamp.IsZero():
		return "storage evacuation"
	default:
		return ""
	}
}

func (m *machine) hasStorageHook() bool {
	return metav1.HasAnnotation(m.object.ObjectMeta, controlplanev1.StoragePreTerminateHookAnnotation)
}

// acquireLease takes the Deletion entry of the disruption lease for the Machine that the action disrupts, if any. It
// returns a conflict if the lease changed since the plan was made.
func (r actor) acquireLease(ctx context.Context, seen *observation, action controlplane.Action) error {
	name := controlplane.Disrupts(seen.snapshot, action)
	if name == "" || seen.lease == nil {
		return nil
	}

	// The evacuation controller takes the entry of a Machine with storage hooks, once the storage budget allows it.
	m := seen.machine(name)
	if m.hasStorageHook() {
		return nil
	}

	// During an operation the plan deletes only a Machine whose etcd member is dead, which needs no entry.
	if slices.ContainsFunc(seen.snapshot.Machines, func(other controlplane.Machine) bool { return other.Name != name && other.Operation != "" }) {
		return nil
	}

	// The lease allows one control-plane entry. The plan orders concurrent deletions itself, so take that entry over.
	var previous []string

	for holder, entry := range seen.lease.Entries {
		if entry.ControlPlane {
			previous = append(previous, holder)
		}
	}

	return seen.lease.Replace(ctx, r.client, previous, map[string]disruption.Entry{
		name: {Operation: disruption.Deletion, Node: m.object.Status.NodeRef.Name, ControlPlane: true},
	})
}

// releaseUnusedEntry releases the entry of a defragmentation, and a Deletion entry whose Machine was not deleted after all.
func releaseUnusedEntry(ctx context.Context, c client.Client, live client.Reader, seen *observation) error {
	if seen.lease == nil {
		return nil
	}

	for _, m := range seen.machines {
		operation := seen.lease.Entries[m.object.Name].Operation
		if operation == disruption.Defragmentation {
			return seen.lease.Release(ctx, c, m.object.Name)
		}

		if operation != disruption.Deletion || !m.object.DeletionTimestamp.IsZero() {
			continue
		}

		current := &clusterv1.Machine{}
		if err := live.Get(ctx, client.ObjectKeyFromObject(m.object), current); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("read Machine %s: %w", m.object.Name, err)
		}

		if current.DeletionTimestamp.IsZero() {
			return seen.lease.Release(ctx, c, m.object.Name)
		}
	}

	return nil
}

// checkStorage plans again with the storage verdict if a rollout or scale-down would delete a Machine. Reading Longhorn
// is too expensive for every reconcile.
func (r *Reconciler) checkStorage(ctx context.Context, seen *observation, decision controlplane.Decision) controlplane.Decision {
	action, deletes := decision.Action.(controlplane.DeleteMachine)
	if !deletes || decision.Reason == controlplanev1.PlanRemediatingReason {
		return decision
	}

	began := r.Clock.Now()

	for i, m := range seen.machines {
		if m.object.Name == action.Machine && m.hasStorageHook() {
			blocked := &seen.snapshot.Machines[i]
			blocked.StorageBlocker, blocked.StorageNeedsUser = storageguard.Obstacle(ctx, r.Client, r.ClusterCache, seen.cluster, m.object)
		}
	}

	// A large Longhorn takes long to read, and the verdict on etcd must not expire because of that.
	if expiry.Age(began, r.Clock.Now()) > expiry.Recent {
		seen.record(r.prober().inspect(ctx, seen, true), r.GracePeriod)
	}

	return controlplane.Plan(seen.snapshot)
}
