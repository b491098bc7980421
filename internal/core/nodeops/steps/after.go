// SPDX-License-Identifier: Apache-2.0

package steps

import "github.com/maesh-dev/ichor/internal/core/nodeops"

// Result is the outcome of an Action. The zero value means that it succeeded.
type Result struct {
	// Error is why it failed. It holds no secrets.
	Error string

	// Rejected is true if the node responded that the call failed. After any other error, it may have had its effect.
	Rejected bool

	// Permanent is true if the node would reject the call again.
	Permanent bool

	// Expired is true if the call was not made, because its facts were too old by then.
	Expired bool

	// Temporary is true if the call is known to have failed for another reason than the node's denial.
	Temporary bool

	// RevertedObjects is what SyncManifests has done about an undone change, even if it failed afterwards.
	RevertedObjects nodeops.RevertedObjects
}

// After returns the state to store once the executor has performed d.Action. d.State is the state that Next proposed.
// o.State is the one on the Machine now, which is already d.State for an action that must not be repeated. If the
// result is Expired, the call was never made, and o.State must be the state from before d.State was stored.
//
//nolint:gocritic // It changes its own copy of o.
func After(o Operation, d Decision, result Result) nodeops.State {
	previous := o.State.Record
	manifests := &d.State.History.Trial.Manifests
	manifests.RevertedObjects = manifests.RevertedObjects.Including(result.RevertedObjects)

	if result.Error == "" {
		return completeIfEnded(&o, &previous, afterSuccess(&o, d))
	}

	if result.Expired {
		return completeIfEnded(&o, &previous, afterExpiry(&o, result.Error))
	}

	return completeIfEnded(&o, &previous, afterFailure(&o, d, result))
}

// afterExpiry handles an action that was not performed because its safety check had become too old. The operation stays
// at the step that chose the action, which repeats the check until its deadline.
func afterExpiry(o *Operation, problem string) nodeops.State {
	waiting := o.wait("%s", problem)
	if overdue := enforceDeadline(o, waiting); overdue.Action == nil {
		return overdue.State
	}

	return waiting.State // the deadline calls for a rollback, which needs a new decision
}

// afterFailure returns the state after a failed action. Most actions are retried until the step's deadline.
func afterFailure(o *Operation, d Decision, result Result) nodeops.State {
	// MoveVIP and RestartKubelet may have restarted the kubelet although the call failed, so the attempt counts toward their limits.
	o.State.Record.VIPHandovers = d.State.Record.VIPHandovers
	o.State.Record.RestartsForStaticPods = d.State.Record.RestartsForStaticPods
	o.State.Record.RestartsToRegister = d.State.Record.RestartsToRegister

	switch {
	case actionIs[SyncManifests](d.Action):
		o.State = afterFailedSync(o, d.State, result.Error)
		if o.State.Record.Step != nodeops.StepSync {
			return o.State // afterFailedSync has scheduled the next attempt
		}
	case actionIs[PauseRebuilds](d.Action):
		return afterFailedPause(o, d.State, result.Error)
	case actionIs[DropFallback](d.Action):
		o.State.Record.FallbackKept = keptFallback(o, result)
	case actionIs[Pull](d.Action):
		return o.postpone("%s", result.Error)
	case actionIs[StartCanary](d.Action) && o.State.Record.Step == nodeops.StepCanaryBefore:
		return skipCanary(o, result.Error)
	case actionIs[Confirm](d.Action) && o.State.Record.Harm == (nodeops.Harm{}) && !o.State.Record.Work.Reverts():
		// Count this as harm: the confirmation needs a new connection, which the new config's firewall may block. A revert is
		// exempt, because the node accepted new connections when it last ran that config.
		o.State.Record.Harm.Problem = "the node did not accept the confirmation of the new config: " + result.Error
	}

	if state, final := afterRejection(o, d, result); final {
		return state
	}

	return retryUntilDeadline(o, result.Error)
}

// retryUntilDeadline stays at the step and reports the problem. After the deadline, it applies the step's Overdue rule.
func retryUntilDeadline(o *Operation, problem string) nodeops.State {
	if !o.State.Running() {
		return o.State // the call that would have started the operation was not recorded
	}

	// The only action that a deadline can add is Rollback. After cannot return an action, so the operation is stuck in that case.
	if overdue := enforceDeadline(o, o.wait("%s", problem)); overdue.Action == nil {
		return overdue.State
	}

	return o.State.Stuck("failed to roll the node back: %s. %s", problem, o.repairHint())
}

// afterSuccess returns the state after an action has succeeded. For most actions, that is d.State, which Next proposed.
// Reboot, RebootAgain, PowerOff, Rollback and Try stored their state before the call, so o.State already has it.
func afterSuccess(o *Operation, d Decision) nodeops.State {
	switch d.Action.(type) {
	case Pull:
		// The pull has replaced the old images, unless it skipped the installer because the upgrade is installed.
		if !o.upgradeInstalled() {
			o.State.History.MustPullAfresh = false
		}

		// The Jobs that were started during a long pull have expired, so the run gets a new name.
		if canary := &o.State.Record.Canary; canary.NeedsBaseline() && o.elapsed() > o.Settings.Canary.Timeout {
			canary.Started = nodeops.Stamp(o.Now)
		}

		return o.State.At(stepAfterPull(o, &o.State.Record), o.Now)
	case Install:
		return afterInstall(o, o.State, resultSucceeded)
	case SyncManifests:
		return afterSync(o, d.State)
	case Restore:
		return afterRestore(o)
	case StartHook:
		return o.State.At(o.State.Record.Step, o.Now) // each Job gets the whole timeout
	case Rollback:
		o.State.History.ReplacedImage = nodeops.ReplacedImage{} // Talos has swapped the default, whether or not its reboot ends.

		return o.State
	case Reboot, RebootAgain, PowerOff, Try:
		return o.State
	case PauseRebuilds:
		return afterPause(d)
	case EvictReplicas, Drain, MoveVIP, HandOver, RestartKubelet, DropFallback, Confirm, Undo, Revert, StopHook, StartCanary, StopCanary:
	}

	return d.State
}

// afterRejection postpones or fails the work if the node has rejected an install, a reboot or a config. final is false
// if the step should instead be retried.
func afterRejection(o *Operation, d Decision, result Result) (state nodeops.State, final bool) {
	// These calls store their step first. If it is not stored, the node rejected an earlier call, such as a pull.
	work := &d.State.Record.Work
	storedBeforeCall := o.State.Record.Step == d.State.Record.Step
	changesNode := actionIs[Reboot](d.Action) || actionIs[PowerOff](d.Action) || actionIs[Try](d.Action) || actionIs[Revert](d.Action)

	switch {
	case !result.Rejected: // the call may have had its effect
	case actionIs[Install](d.Action) && !storedBeforeCall:
		return o.postpone("failed to prepare the install of %s: %s", work.Installer, result.Error), true
	case actionIs[Install](d.Action): // even a failed installer may have changed the default boot entry
		o.State.History.InstalledUpgrade = &nodeops.InstalledUpgrade{BootID: o.State.Record.Before.BootID, Work: *work, Unconfirmed: true, Failed: true}

		return o.fail("failed to install %s: %s", work.Installer, result.Error), true
	case !storedBeforeCall, !changesNode: // the call can be repeated
	case work.Impact == nodeops.ImpactLegacyUpgrade && !result.Permanent:
		// Talos' legacy Upgrade call also rejects a request if etcd or the registry has a temporary problem.
		return o.postpone("Talos rejected the request: %s", result.Error), true
	default:
		return o.fail("failed to %s: %s", work.Summary, result.Error), true
	}

	return nodeops.State{}, false
}
