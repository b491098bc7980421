// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"bytes"
	"context"
	"errors"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// actor performs the action of a decision.
type actor struct{ *operation }

// execute stores a decision's state if it has no action. Otherwise it performs the action, in the background if that can take minutes.
func (o actor) execute(ctx context.Context, decision steps.Decision) error {
	switch decision.Action.(type) {
	case nil:
		wasRunning := o.facts.State.Running()

		// The change is rejected, because it would leave workloads without a Node. The CLI needs the active config to name the patch at fault.
		if len(o.facts.Stranded) > 0 {
			if err := o.keeper.saveLastGoodConfig(ctx); err != nil {
				return err
			}
		}

		if o.facts.GivesUpVolumes(decision) {
			if err := o.inWorkload(ctx, o.giveUpLonghornDisks); err != nil {
				return err
			}
		}

		if err := o.store.save(ctx, decision.State); err != nil {
			return err
		}

		if decision.State.Running() {
			return nil
		}

		if wasRunning {
			o.assessor.keepFinalPoll(ctx)
		}

		return errors.Join(o.store.completeUpdate(ctx), o.uncordonLeftover(ctx))
	case steps.Pull, steps.Install, steps.Reboot, steps.DropFallback:
		o.inBackground(ctx, decision)

		return nil
	case steps.Confirm:
		if err := o.act(ctx, decision); err != nil || !bytes.Equal(o.facts.Node.Persistent, o.facts.Node.Active) {
			return err
		}

		o.assessor.evaluate(ctx, nil)

		return o.execute(ctx, steps.Next(*o.facts))
	case steps.Rollback, steps.RebootAgain, steps.MoveVIP, steps.RestartKubelet, steps.Try, steps.Undo, steps.Revert,
		steps.EvictReplicas, steps.Drain, steps.SyncManifests, steps.Restore, steps.StartHook, steps.StopHook,
		steps.StartCanary, steps.StopCanary:
	}

	return o.act(ctx, decision)
}

// inBackground runs the action as a task, which then owns the operation. The caller must not use it afterwards.
func (o actor) inBackground(ctx context.Context, decision steps.Decision) {
	key := client.ObjectKeyFromObject(o.machine)

	o.executor.tasks.Run(ctx, key, func(ctx context.Context) error { return o.act(ctx, decision) }, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to run a step of the node operation; retrying", "step", o.facts.State.Record.Step)

			return
		}

		o.scope.WakeExecutor(key.Name, 0)
	})
}

// act performs a decision's action, and stores the state that follows its result.
func (o actor) act(ctx context.Context, decision steps.Decision) error {
	decided := o.facts.State
	err := o.perform(ctx, decision)

	// The task was canceled, or storing the state before the call failed. Either way, this reconcile must not write the state.
	if errors.Is(err, talos.ErrStopped) {
		return err
	}

	var result steps.Result
	if err != nil {
		result = steps.Result{
			Error: talos.Message(err), Rejected: talos.Rejected(err), Permanent: talos.Permanent(err),
			Expired: errors.Is(err, expiry.ErrExpired), Temporary: !errors.Is(err, talos.ErrRefused),
		}
	}

	o.facts.Now, result.RevertedObjects = o.scope.Clock.Now(), o.revertedObjects

	facts := *o.facts
	if result.Expired { // the call was not made, so its record is withdrawn
		facts.State = decided

		ctrl.LoggerFrom(ctx).Info("The safety check expired before its call; checking again", "step", decided.Record.Step)
	}

	if saveErr := o.store.save(ctx, steps.After(facts, decision, result)); saveErr != nil {
		return saveErr
	}

	// steps.After has handled the error. A call to the node that failed without a rejection is also returned, to delay the next attempt.
	if _, ofNode := errors.AsType[*talos.Error](err); ofNode && !result.Rejected && !errors.Is(err, talos.ErrAlreadyExists) {
		return err
	}

	return nil
}

// perform carries out the action. Before a config change, it first stores the active config, so that the change can be taken back.
func (o actor) perform(ctx context.Context, decision steps.Decision) error {
	if o.facts.MustKeepActiveConfig(decision) {
		if err := o.keeper.saveLastGoodConfig(ctx); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to store the node's active config before changing it; retrying")

			return err
		}
	}

	return o.dispatch(ctx, decision)
}

// dispatch calls the adapter for the decision's action.
//
//nolint:gocyclo // One case for each action.
func (o actor) dispatch(ctx context.Context, decision steps.Decision) error {
	name := o.machine.Name
	next := decision.State

	switch action := decision.Action.(type) {
	case steps.Pull:
		return o.images.pull(ctx, action.Afresh)
	case steps.Install:
		return o.images.install(ctx, next)
	case steps.Reboot:
		return o.reboot(ctx, next)
	case steps.Rollback:
		o.forwardLeadership(ctx)

		return o.scope.Talos.Rollback(ctx, name, o.facts.Settings.PowerCycle, o.store.once(next))
	case steps.RebootAgain:
		o.forwardLeadership(ctx)

		return o.scope.Talos.Reboot(ctx, name, talos.RebootOptions{PowerCycle: o.facts.Settings.PowerCycle}, o.store.once(next))
	case steps.MoveVIP:
		return o.moveVIP(ctx, action)
	case steps.RestartKubelet:
		return o.scope.Talos.RestartKubelet(ctx, name)
	case steps.DropFallback:
		return o.dropFallback(ctx)
	case steps.Try:
		return o.try(ctx, next, action.Timeout)
	case steps.Confirm:
		return o.confirm(ctx)
	case steps.Undo:
		return o.scope.Talos.Apply(ctx, name, o.facts.Node.Persistent)
	case steps.Revert:
		return o.scope.Talos.Revert(ctx, name, o.facts.Assessment.Config, o.checked())
	case steps.EvictReplicas:
		return o.inWorkload(ctx, o.evictReplicas)
	case steps.Drain:
		return o.inWorkload(ctx, o.evictPods)
	case steps.SyncManifests:
		return o.manifests.syncManifests(ctx, &next.History.Sync)
	case steps.Restore:
		return o.inWorkload(ctx, o.restore)
	case steps.StartHook, steps.StopHook:
		return o.hooks.changeJob(ctx, action)
	case steps.StartCanary:
		return o.canary.startCanary(ctx, action)
	case steps.StopCanary:
		return o.canaryRun.Stop(ctx)
	}

	return nil
}

// inWorkload calls change with a client for the workload cluster. It does nothing if no API server of that cluster has ever responded.
func (o actor) inWorkload(ctx context.Context, change func(context.Context, client.Client) error) error {
	if o.facts.Disruption.Unused {
		return nil
	}

	live, err := o.scope.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	return change(ctx, live)
}

func (o actor) giveUpLonghornDisks(ctx context.Context, live client.Client) error {
	return longhornapi.GiveUpChangedDisks(ctx, live, o.nodeName())
}

func (o actor) moveVIP(ctx context.Context, action steps.MoveVIP) error {
	if action.WithLeadership {
		o.forwardLeadership(ctx)
	}

	return o.scope.Talos.MoveVIP(ctx, o.machine.Name, o.checked())
}

func (o actor) try(ctx context.Context, next nodeops.State, timeout time.Duration) error {
	var previous []byte
	if o.facts.Node.Persistent == nil { // Try then persists the active config first, so that any manager can undo the change
		previous = o.facts.Node.Active
	}

	return o.scope.Talos.Try(ctx, o.machine.Name, o.facts.Assessment.Config, previous, timeout, o.store.once(next))
}

// confirm persists the config that is in try mode. No watch event follows. So it updates the last poll if the change interrupts nothing, which lets
// this reconcile continue, and otherwise requeues the Machine.
func (o actor) confirm(ctx context.Context) error {
	if err := o.scope.Talos.Confirm(ctx, o.machine.Name, o.facts.Node.Active); err != nil {
		return err
	}

	if o.facts.State.Record.Work.Light() {
		o.facts.Node.Persistent = o.facts.Node.Active
	} else {
		o.scope.WakeExecutor(o.machine.Name, scope.BatchDelay)
	}

	return nil
}

func (o actor) evictReplicas(ctx context.Context, live client.Client) error {
	return longhornapi.RequestEviction(ctx, live, o.facts.State.Record.StorageNamespace, o.nodeName())
}

func (o actor) evictPods(ctx context.Context, live client.Client) error {
	switch {
	case o.drain == nil: // observeDrain has failed, and Undrained holds its error
		return errors.New(o.facts.Undrained)
	case o.facts.Uncordoned:
		return workload.Cordon(ctx, live, o.drain.Node.Name)
	case o.drain.Storage && o.pending.Evicts(): // this takes the node's replicas offline
		return objects.UnlessExpired(ctx, o.scope.Clock, o.checked(), func(ctx context.Context) error { return o.drain.Evict(ctx, o.pending) })
	default:
		return o.drain.Evict(ctx, o.pending)
	}
}

// restore uncordons the Node and ends Longhorn's replica eviction. For a deleted Machine, it only uncordons, and only before its drain.
func (o actor) restore(ctx context.Context, live client.Client) error {
	node := o.nodeName()

	if node == "" && !o.facts.Deleting {
		return errors.New("the name of the Machine's Node is unknown")
	}

	if o.facts.Deleting && !heldBeforeDrain(o.machine) {
		return nil
	}

	if err := workload.Uncordon(ctx, live, node); err != nil {
		return err
	}

	if o.facts.Deleting || !o.facts.State.Record.Evicting {
		return nil
	}

	return longhornapi.Restore(ctx, live, o.facts.State.Record.StorageNamespace, node)
}

// heldBeforeDrain reports whether a deletion hook keeps Cluster API from draining a deleted Machine.
func heldBeforeDrain(machine *clusterv1.Machine) bool {
	return machine.Status.NodeRef.IsDefined() && annotations.HasWithPrefix(clusterv1.PreDrainDeleteHookAnnotationPrefix, machine.Annotations)
}

// uncordonLeftover uncordons a Node that Ichor left cordoned without an operation: its record was removed by hand, or a second manager was late.
func (o actor) uncordonLeftover(ctx context.Context) error {
	if o.facts.Deleting || o.facts.State.History.DeferredCleanup != nil {
		return nil
	}

	node, _ := o.scope.CachedNode(ctx, o.nodeName()) // After an error, the next poll checks again.
	if node.Annotations[controlplanev1.NodeChangesAnnotation] == "" {
		return nil
	}

	if err := o.readState(ctx, o.scope.APIReader); err != nil || o.facts.Granted != "" {
		return err
	}

	return o.uncordon(ctx)
}

func (o actor) uncordon(ctx context.Context) error {
	live, err := o.scope.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	return workload.Uncordon(ctx, live, o.nodeName())
}

func (o actor) reboot(ctx context.Context, next nodeops.State) error {
	work := &next.Record.Work
	options := talos.RebootOptions{PowerCycle: o.facts.Settings.PowerCycle, Config: o.facts.Assessment.Config}

	for _, volume := range work.Erases.Remaining(o.facts.Node.Volumes) {
		options.Erase = append(options.Erase, volume.ID)
	}

	if work.Impact == nodeops.ImpactLegacyUpgrade {
		options.Installer = work.Installer
	}

	o.forwardLeadership(ctx)

	// This is the only node that can run the manager. If it stayed cordoned, the manager could not start after the reboot to uncordon it.
	if o.facts.Disruption.SoleHost() {
		if err := o.uncordon(ctx); err != nil {
			return err
		}
	}

	return o.scope.Talos.Reboot(ctx, o.machine.Name, options, o.store.once(next))
}

// forwardLeadership moves etcd leadership off the node, to spare etcd an election. A failure is only logged, because the others have a quorum.
func (o actor) forwardLeadership(ctx context.Context) {
	members := o.safety.Etcd

	if leader, ok := members.Member(members.Leader); ok && leader.Host == o.machine.Name && members.Voters() > 1 {
		if _, err := o.scope.Talos.ForwardLeadership(ctx, o.machine.Name, leader.ID); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to move etcd leadership off the node; continuing, because the other members can elect a leader")
		}
	}
}
