// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"bytes"
	"context"
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

type actor struct {
	scope    *scope.Scope
	inputs   *inputs.Reader
	tasks    *scope.Tasks
	store    *stateStore
	observed *observation

	// reverted is what SyncManifests has done about an undone change.
	reverted nodeops.RevertedObjects
}

// execute performs a decision's action, in the background if that can take minutes. Without an action, it only stores
// the decision's state.
func (a *actor) execute(ctx context.Context, decision *steps.Decision) error {
	switch decision.Action.(type) {
	case nil:
		return a.storeState(ctx, decision)
	case steps.Pull, steps.Install, steps.Reboot, steps.DropFallback:
		a.inBackground(ctx, decision)

		return nil
	case steps.Confirm:
		err := a.act(ctx, decision)
		// For light work, confirm has already updated the poll to show the config as persistent. The next decision can then
		// follow in this reconcile, which saves a poll on every node.
		if node := &a.observed.poll.Node; err != nil || !bytes.Equal(node.Persistent, node.Active) {
			return err
		}

		a.observed.setPoll(a.assessor().reassess(ctx, &a.observed.poll))

		return a.execute(ctx, new(steps.Next(a.observed.facts)))
	case steps.Rollback, steps.RebootAgain, steps.MoveVIP, steps.RestartKubelet, steps.Try, steps.Undo, steps.Revert,
		steps.EvictReplicas, steps.Drain, steps.SyncManifests, steps.Restore, steps.StartHook, steps.StopHook,
		steps.StartCanary, steps.StopCanary, steps.HandOver, steps.PowerOff, steps.PauseRebuilds:
	}

	return a.act(ctx, decision)
}

// storeState stores the state of a decision that has no action. If the Machine is then idle, it also updates the specs
// after an in-place update, and removes a leftover cordon.
func (a *actor) storeState(ctx context.Context, decision *steps.Decision) error {
	wasRunning := a.observed.facts.State.Running()

	// A change that would leave workloads without a Node is rejected unapplied. The CLI then needs the active config to
	// name the patch at fault.
	if len(a.observed.facts.Stranded) > 0 {
		if err := a.keepActiveConfig(ctx); err != nil {
			return err
		}
	}

	// If the node's volume has been replaced with another, Longhorn must give up the disk that was on the old one.
	if a.observed.facts.GivesUpVolumes(*decision) {
		giveUp := func(live client.Client) error { return longhornapi.GiveUpChangedDisks(ctx, live, a.nodeName()) }
		if err := a.inWorkloadCluster(ctx, giveUp); err != nil {
			return err
		}
	}

	if err := a.save(ctx, decision.State); err != nil || decision.State.Running() {
		return err
	}

	if wasRunning {
		a.observed.setPoll(a.assessor().keepFinalPoll(ctx, &a.observed.poll))
	}

	return errors.Join(completeUpdate(ctx, a.scope, a.store.machine, &a.observed.poll), uncordonLeftover(ctx, a.scope, a.store.storedOperation))
}

// inBackground runs the action as a task, which then owns the actor. The caller must not use it afterwards.
func (a *actor) inBackground(ctx context.Context, decision *steps.Decision) {
	key := client.ObjectKeyFromObject(a.store.machine)

	a.tasks.Run(ctx, key, func(ctx context.Context) error { return a.act(ctx, decision) }, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to run a step of the node operation; retrying", "step", a.store.state.Record.Step)

			return
		}

		a.scope.WakeExecutor(key.Name, 0)
	})
}

// act performs the decision's action, and stores the state that steps.After derives from the result.
func (a *actor) act(ctx context.Context, decision *steps.Decision) error {
	err := a.perform(ctx, decision)

	// The task was canceled, or storing the state before the call failed. Either way, the state must not be written.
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

	result.RevertedObjects = a.reverted
	a.observed.facts.Now = a.scope.Clock.Now()

	// A call that must not be repeated has already stored the next state, so continue from what is stored. But if its
	// safety check expired, the call was never made: keep the earlier state, which the save below restores.
	if result.Expired {
		ctrl.LoggerFrom(ctx).Info("The safety check expired before its call; checking again", "step", a.observed.facts.State.Record.Step)
	} else {
		a.observed.facts.State = a.store.state
	}

	if saveErr := a.save(ctx, steps.After(a.observed.facts, *decision, result)); saveErr != nil {
		return saveErr
	}

	// The stored state already reports the error. Return it only if a call to the node failed for an unknown reason, so
	// that the work queue delays the next attempt.
	if _, fromTalos := errors.AsType[*talos.Error](err); fromTalos && !result.Rejected && !errors.Is(err, talos.ErrAlreadyExists) {
		return err
	}

	return nil
}

// perform carries out the action. Before a config change, it first saves the active config, for a later take-back.
func (a *actor) perform(ctx context.Context, decision *steps.Decision) error {
	if a.observed.facts.MustKeepActiveConfig(*decision) {
		if err := a.keepActiveConfig(ctx); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to store the node's active config before changing it; retrying")

			return err
		}
	}

	return a.dispatch(ctx, decision)
}

// dispatch makes the Talos or Kubernetes call for the decision's action. A call that must not be repeated gets the
// guard named once, which stores the decision's state first.
//
//nolint:gocyclo // One case for each action.
func (a *actor) dispatch(ctx context.Context, decision *steps.Decision) (err error) {
	machine := a.store.machine
	facts := &a.observed.facts
	record := &facts.State.Record
	nodes := a.scope.Talos
	once := a.store.onceGuard(a.observed, &decision.State)

	switch action := decision.Action.(type) {
	case steps.Pull:
		return a.pull(ctx, action)
	case steps.Install:
		return install(ctx, a.scope, machine.Name, facts, once)
	case steps.Reboot:
		return a.reboot(ctx, &decision.State.Record.Work, once)
	case steps.PowerOff:
		return a.powerOff(ctx, once)
	case steps.HandOver:
		a.handOver(ctx)
	case steps.PauseRebuilds:
		return a.pauseRebuilds(ctx, action.Wait)
	case steps.Rollback:
		a.forwardLeadership(ctx)

		return nodes.Rollback(ctx, machine.Name, facts.Settings.PowerCycle, once)
	case steps.RebootAgain:
		a.forwardLeadership(ctx)

		return nodes.Reboot(ctx, machine.Name, talos.RebootOptions{PowerCycle: facts.Settings.PowerCycle}, once)
	case steps.MoveVIP:
		if action.WithLeadership {
			a.forwardLeadership(ctx)
		}

		return nodes.MoveVIP(ctx, machine.Name, a.observed.safetyCheckTime())
	case steps.RestartKubelet:
		return nodes.RestartKubelet(ctx, machine.Name)
	case steps.DropFallback:
		return dropFallback(ctx, nodes, machine.Name, &record.Work, facts.Node.BootID)
	case steps.Try:
		return nodes.Try(ctx, machine.Name, facts.Assessment.Config, unpersistedConfig(&facts.Node), action.Timeout, once)
	case steps.Confirm:
		return a.confirm(ctx)
	case steps.Undo:
		return nodes.Apply(ctx, machine.Name, facts.Node.Persistent)
	case steps.Revert:
		return nodes.Revert(ctx, machine.Name, facts.Assessment.Config, a.observed.safetyCheckTime())
	case steps.EvictReplicas:
		return a.inWorkloadCluster(ctx, func(live client.Client) error {
			return longhornapi.RequestEviction(ctx, live, record.StorageNamespace, a.nodeName())
		})
	case steps.Drain:
		return a.inWorkloadCluster(ctx, func(live client.Client) error {
			return a.observed.drain.advance(ctx, live, a.scope.Clock, a.observed.safetyCheckTime())
		})
	case steps.SyncManifests:
		a.reverted, err = syncManifests(ctx, a.scope, machine.Name, facts, decision.State.History.Sync)
	case steps.Restore:
		return a.inWorkloadCluster(ctx, func(live client.Client) error { return restoreNode(ctx, live, machine, a.nodeName(), record) })
	case steps.StartHook, steps.StopHook:
		return changeHookJob(ctx, a.scope, machine, record, action)
	case steps.StartCanary:
		return startCanary(ctx, a.scope, a.observed.canary, action)
	case steps.StopCanary:
		return a.observed.canary.Stop(ctx)
	}

	return err
}

// pull pulls the images of the work, and starts the canary pod meanwhile if the action says so.
func (a *actor) pull(ctx context.Context, action steps.Pull) error {
	pullImages := func() error { return pull(ctx, a.scope, a.store.machine, &a.observed.facts, action.Afresh) }
	if !action.WithCanary {
		return pullImages()
	}

	stop := startCanaryMeanwhile(ctx, a.scope, a.observed.canary)
	err := pullImages()

	stop()

	if err != nil {
		_ = a.observed.canary.Stop(ctx) // The work is postponed. Jobs that remain expire.
	}

	return err
}

func (a *actor) nodeName() string { return a.scope.NodeName(a.store.machine) }

func (a *actor) assessor() *assessor {
	return newAssessor(a.scope, a.inputs, a.store.storedOperation, &a.observed.facts)
}

// save writes the next state to the Machine, and updates the observed facts to what is stored.
func (a *actor) save(ctx context.Context, next nodeops.State) error {
	err := a.store.save(ctx, a.observed, next)
	a.observed.facts.State = a.store.state

	return err
}

func (a *actor) keepActiveConfig(ctx context.Context) error {
	facts := &a.observed.facts

	return keeperOf(a.scope).saveLastGoodConfig(ctx, a.store.machine, facts.Node.Active, facts.Verdict.StillWatched(facts.State.History.Trial))
}

// inWorkloadCluster calls change with a client for the workload cluster, unless none of its API servers has ever responded.
func (a *actor) inWorkloadCluster(ctx context.Context, change func(client.Client) error) error {
	if a.observed.facts.Disruption.NeverServed {
		return nil
	}

	live, err := a.scope.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	return change(live)
}

// unpersistedConfig returns the active config if the node reports no persistent one, as after a boot, and otherwise
// nil. Try persists it before the change, so that Ichor can read it back for an undo.
func unpersistedConfig(node *nodeops.Node) []byte {
	if node.Persistent != nil {
		return nil
	}

	return node.Active
}

// confirm persists the config that is in try mode. That changes no Kubernetes object, so nothing would trigger the next
// reconcile. For light work, confirm therefore updates the last poll, which lets this reconcile continue. For other
// work, it requeues the Machine.
func (a *actor) confirm(ctx context.Context) error {
	polled := a.observed.poll
	if err := a.scope.Talos.Confirm(ctx, a.store.machine.Name, polled.Node.Active); err != nil {
		return err
	}

	if a.observed.facts.State.Record.Work.Light() {
		polled.Node.Persistent = polled.Node.Active
		a.observed.setPoll(&polled)
	} else {
		a.scope.WakeExecutor(a.store.machine.Name, scope.BatchDelay)
	}

	return nil
}

// reboot moves etcd leadership off the node, and reboots it with the config, erasures or legacy upgrade of the work.
func (a *actor) reboot(ctx context.Context, work *nodeops.Work, once talos.Once) error {
	facts := &a.observed.facts
	options := talos.RebootOptions{PowerCycle: facts.Settings.PowerCycle, Config: facts.Assessment.Config}

	for _, volume := range work.Erases.Remaining(facts.Node.Volumes) {
		options.Erase = append(options.Erase, volume.ID)
	}

	if work.Impact == nodeops.ImpactLegacyUpgrade {
		options.Installer = work.Installer
	}

	a.forwardLeadership(ctx)

	if err := a.letManagerReturn(ctx); err != nil {
		return err
	}

	return a.scope.Talos.Reboot(ctx, a.store.machine.Name, options, once)
}

// letManagerReturn uncordons the only node that can run the manager. Otherwise, no manager could start to uncordon it.
func (a *actor) letManagerReturn(ctx context.Context) error {
	if !a.observed.facts.Disruption.IsManagersOnlyHost() {
		return nil
	}

	return uncordon(ctx, a.scope, a.store.machine)
}

// forwardLeadership moves etcd leadership off the node if it leads, to spare etcd an election. A failure is only
// logged, because the other members can still elect a leader.
func (a *actor) forwardLeadership(ctx context.Context) {
	members := a.observed.safety.Etcd

	if leader, ok := members.Member(members.Leader); ok && leader.Host == a.store.machine.Name && members.Voters() > 1 {
		if _, err := a.scope.Talos.ForwardLeadership(ctx, leader.Host, leader.ID); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to move etcd leadership off the node; continuing, because the other members can elect a leader")
		}
	}
}
