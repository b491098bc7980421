// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// pass holds the reads from which all deletions of one reconcile are decided. remote is nil only if the state is unreadable.
type pass struct {
	client   client.Client
	recorder events.EventRecorder
	clock    clock.PassiveClock

	lease  *disruption.Lease
	remote client.Client
	state  *longhorn.State

	// cluster is the storage that the decisions are based on.
	cluster storage.Cluster

	// checked is the time of the oldest fact.
	checked time.Time
}

// evacuate decides and executes the next step for each deleted Machine that waits at a storage hook.
func (r *Reconciler) evacuate(ctx context.Context, seen *observation) error {
	// Set before the read, so that no later change of the lease is missed.
	r.evacuating.Store(seen.key, true)

	lease, err := r.readLease(ctx, seen)
	if err != nil || len(seen.deleted) == 0 {
		r.evacuating.Delete(seen.key)

		return err
	}

	deletions := make([]storage.Deletion, len(seen.deleted))
	identities := make([]nodelookup.Identity, len(seen.deleted))

	for i, machine := range seen.deleted {
		identities[i], err = nodelookup.Read(ctx, r.Client, r.APIReader, machine)
		if err == nil {
			deletions[i], err = seen.deletionOf(machine, identities[i])
		}

		if err != nil {
			message := err.Error() + ". " + storage.UncheckedWayOut(machine)

			return report(ctx, r.Client, r.Recorder, machine, storage.DeletionDecision{Reason: controlplanev1.StorageUnknownReason, Message: message})
		}
	}

	p, decisions := r.plan(ctx, seen, lease, deletions, identities)
	seen.memo.markStalled(r.Clock.Now(), deletions, decisions)

	var errs []error
	for i, decision := range decisions {
		decision.Message = prose.JoinNonEmpty(". ", decision.Message, p.wayOut(seen.deleted[i], deletions[i].Request, decision.Reason))
		errs = append(errs, p.execute(ctx, seen.deleted[i], deletions[i], decision))
	}

	return errors.Join(errs...)
}

// plan returns a decision for each deletion. It uses Longhorn's cached state, and rereads it before one may advance.
func (r *Reconciler) plan(
	ctx context.Context, seen *observation, lease *disruption.Lease, deletions []storage.Deletion, identities []nodelookup.Identity,
) (*pass, []storage.DeletionDecision) {
	p := &pass{client: r.Client, recorder: r.Recorder, clock: r.Clock, lease: lease}
	reader := workload.Storage{Management: r.Client, Clients: r.ClusterCache, Cluster: seen.key}

	decide := func(state *longhorn.State) []storage.DeletionDecision {
		now := r.Clock.Now()
		p.state = state
		p.checked = now.Add(-state.Age())

		cluster := seen.enforced.Cluster(checks.Inputs{Longhorn: state, Source: reader.Source(ctx), Now: now, RollCall: r.rollCall(ctx, seen.cluster)})
		p.cluster = cluster

		for i, identity := range identities {
			deletions[i].Request.Node = identity.Find(cluster.Nodes)
		}

		return cluster.PlanDeletions(deletions, seen.leaseEntries(p.lease))
	}

	var err error

	p.remote, err = workload.Connect(ctx, r.Client, r.ClusterCache, seen.key)
	if err != nil {
		return p, decide(longhorn.Unreachable(err))
	}

	namespace := deletions[0].Request.Policy.Namespace

	decisions := decide(reader.Cached(ctx, namespace))
	if slices.ContainsFunc(decisions, func(decision storage.DeletionDecision) bool { return decision.NeedsFreshState }) {
		return p, decide(reader.Fresh(ctx, namespace))
	}

	return p, decisions
}

// wayOut returns how the user can end a hold with this reason, or "" if the deletion advances by itself.
func (p *pass) wayOut(machine *clusterv1.Machine, request storage.Request, reason string) string {
	switch reason {
	case controlplanev1.StorageUnknownReason:
		return cmp.Or(storage.OfferDeletion(machine, p.cluster.Guards(request.Policy), request), storage.UncheckedWayOut(machine))
	case controlplanev1.StorageEvacuationBlockedReason, controlplanev1.StorageEvacuationStalledReason,
		controlplanev1.StorageWaitingForCapacityReason, controlplanev1.StorageUnsafeReason:
		return storage.WayOut(machine, p.cluster.Guards(request.Policy), request)
	default:
		return ""
	}
}

// readLease returns the lease without the entries of Machines that no longer exist. It reads live if a deletion depends on it.
func (r *Reconciler) readLease(ctx context.Context, seen *observation) (*disruption.Lease, error) {
	var reader client.Reader = r.Client
	if len(seen.deleted) > 0 {
		reader = r.APIReader
	}

	lease, err := disruption.Read(ctx, reader, seen.cluster)
	if err != nil {
		return nil, err
	}

	return lease, lease.Prune(ctx, r.Client, r.APIReader)
}

// deletionOf describes a deleted Machine for the storage planner.
func (o *observation) deletionOf(machine *clusterv1.Machine, identity nodelookup.Identity) (storage.Deletion, error) {
	request, err := storageguard.RequestFor(o.cluster, o.storages, machine)
	request.Drained = !metav1.HasAnnotation(machine.ObjectMeta, preDrainHook)

	return storage.Deletion{
		Machine: machine.Name, Request: request, MayHaveNode: o.initialized && identity.Configured,
		// The Machine with the control-plane entry may be waiting for the removal of this Machine's dead etcd member.
		ControlPlane: util.IsControlPlaneMachine(machine) && !conditions.IsFalse(machine, controlplanev1.MachineEtcdMemberHealthyCondition),
		Terminating:  deletionStage(machine) == clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
	}, err
}

func deletionStage(machine *clusterv1.Machine) string {
	return conditions.GetReason(machine, clusterv1.MachineDeletingCondition)
}

func (o *observation) leaseEntries(lease *disruption.Lease) map[string]storage.LeaseEntry {
	entries := make(map[string]storage.LeaseEntry, len(lease.Entries))

	for name, entry := range lease.Entries {
		// A control-plane Machine without hooks may wait long for etcd, and must not use up the storage budget meanwhile.
		counts := !entry.ControlPlane || slices.ContainsFunc(o.deleted, func(m *clusterv1.Machine) bool { return m.Name == name })
		entries[name] = storage.LeaseEntry{Node: entry.Node, ControlPlane: entry.ControlPlane, Evacuating: entry.Operation == disruption.Deletion && counts}
	}

	return entries
}

// execute carries out one decision: it acquires the lease, updates Longhorn, reports, and only then removes hooks.
func (p *pass) execute(ctx context.Context, machine *clusterv1.Machine, d storage.Deletion, decision storage.DeletionDecision) error {
	if current, held := p.lease.Entries[d.Machine]; decision.Acquire && current.Operation != disruption.Deletion {
		entry := disruption.Entry{Operation: disruption.Deletion, Node: d.Request.Node, ControlPlane: current.ControlPlane || (!held && d.ControlPlane)}
		if err := p.lease.Acquire(ctx, p.client, map[string]disruption.Entry{d.Machine: entry}); err != nil {
			return err
		}
	}

	if err := p.updateLonghorn(ctx, d.Request, decision); apierrors.IsConflict(err) {
		return err
	} else if err != nil {
		decision = storage.DeletionDecision{Reason: controlplanev1.StorageEvacuationBlockedReason, Message: "Retrying after an error; if it persists, check longhorn-manager: " + err.Error()}
		decision.Message += ". " + storage.UncheckedWayOut(machine)

		return errors.Join(err, report(ctx, p.client, p.recorder, machine, decision))
	}

	if err := report(ctx, p.client, p.recorder, machine, decision); err != nil {
		return err
	}

	switch decision.Action {
	case storage.ActionYield:
		return p.lease.Release(ctx, p.client, d.Machine)
	case storage.ActionAllowDrain:
		return p.release(ctx, machine, preDrainHook)
	case storage.ActionAllowTermination:
		return p.release(ctx, machine, preDrainHook, preTerminateHook)
	default:
		return nil
	}
}

// release removes the hooks. If the storage check is too old by now, it returns an error so that the check is repeated.
func (p *pass) release(ctx context.Context, machine *clusterv1.Machine, hooks ...string) error {
	return objects.UnlessExpired(ctx, p.clock, p.checked, func(ctx context.Context) error { return setHooks(ctx, p.client, machine, false, hooks...) })
}

// updateLonghorn applies a decision to the Longhorn node: it evicts, restores, or disables replica scheduling.
func (p *pass) updateLonghorn(ctx context.Context, request storage.Request, decision storage.DeletionDecision) error {
	switch action := decision.Action; {
	case !p.state.Installed() || request.Node == "" || action == storage.ActionWait:
		return nil
	case action == storage.ActionEvict:
		return longhornapi.RequestEviction(ctx, p.remote, p.state.Namespace(), request.Node)
	case action == storage.ActionYield:
		return longhornapi.Restore(ctx, p.remote, p.state.Namespace(), request.Node)
	case decision.SkipInstanceManagers:
		if err := longhornapi.SkipInstanceManagers(ctx, p.remote, p.state.Namespace(), request.Node); err != nil {
			return err
		}
	}

	err := longhornapi.DisableScheduling(ctx, p.remote, p.state.Namespace(), request.Node)
	if err == nil {
		return nil
	}

	// Longhorn can reject every update of a node that is down (longhorn#13494), and schedules no replica there anyway. Any
	// other error suggests that Longhorn's managers are down, so the status behind the decision may be stale.
	rejected := apierrors.IsForbidden(err) || apierrors.IsInvalid(err)
	harmless := !p.state.Reachable(request.Node) && (rejected || !p.state.Managed())

	if !harmless && request.Policy.Delete.Strategy != bootstrapv1.StorageStrategyNone {
		return err
	}

	ctrl.LoggerFrom(ctx).Error(err, "Failed to disable scheduling; remove the Longhorn node manually", "Node", request.Node)

	return nil
}
