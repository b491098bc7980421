// SPDX-License-Identifier: Apache-2.0

package steps

import "github.com/maesh-dev/ichor/internal/core/nodeops"

// Result is the outcome of an Action. The zero value means that it succeeded.
type Result struct {
	// Error is why it failed. It holds no secrets.
	Error string

	// Rejected is true if the node responded that the call failed. After any other error, the call may or may not have had its effect.
	Rejected bool

	// Permanent is true if the node would reject the call again.
	Permanent bool

	// RevertedObjects is what SyncManifests has done about an undone change, even if it failed afterwards.
	RevertedObjects nodeops.RevertedObjects
}

// After returns the state that follows a decision's action. The Operation has the current time and the stored state, which is the
// decision's if the action was recorded.
func After(o Operation, d Decision, result Result) nodeops.State {
	previous := o.State.Record
	manifests := &d.State.History.Trial.Manifests
	manifests.RevertedObjects = manifests.RevertedObjects.Including(result.RevertedObjects)

	if result.Error == "" {
		return completeIfEnded(&o, &previous, afterSuccess(&o, d))
	}

	return completeIfEnded(&o, &previous, afterFailure(&o, d, result))
}

// afterFailure returns the state that follows an action that has failed.
func afterFailure(o *Operation, d Decision, result Result) nodeops.State {
	// An attempt that timed out has restarted the kubelet all the same.
	o.State.Record.Handovers, o.State.Record.Readmissions = d.State.Record.Handovers, d.State.Record.Readmissions

	if actionIs[SyncManifests](d.Action) {
		o.State = afterFailedSync(o, d.State, result.Error)
		if o.State.Record.Step != nodeops.StepSync {
			return o.State
		}
	}

	if actionIs[Pull](d.Action) {
		return o.postpone("%s", result.Error)
	}

	if actionIs[StartCanary](d.Action) && o.State.Record.Step == nodeops.StepCanaryBefore {
		return skipCanary(o, result.Error)
	}

	// The confirmation needs a new connection, which a firewall may block although probes still pass. A kept config has accepted one
	// before, and gets another attempt.
	if actionIs[Confirm](d.Action) && o.State.Record.Harm == (nodeops.Harm{}) && !o.State.Record.Work.Reverts() {
		o.State.Record.Harm.Problem = "the node did not accept the confirmation of the new config: " + result.Error
	}

	if state, final := afterRejection(o, d, result); final {
		return state
	}

	if !o.State.Running() {
		return o.State // the call that would have started the operation was not recorded
	}

	// A rollback is the consequence of a deadline, and only Next may decide on its call.
	if overdue := enforceDeadline(o, o.wait("%s", result.Error)); overdue.Action == nil {
		return overdue.State
	}

	return o.State.Stuck("failed to roll the node back: %s. %s", result.Error, o.repairHint())
}

// afterSuccess returns the state that follows an action that has succeeded.
func afterSuccess(o *Operation, d Decision) nodeops.State {
	switch d.Action.(type) {
	case Pull:
		// The installer is not among the images of a node that has yet to boot what it installed.
		if !o.upgradeInstalled() {
			o.State.History.Repull = false
		}

		return o.State.At(stepAfterPull(o, &o.State.Record), o.Now)
	case Install:
		return afterInstall(o, o.State, true)
	case SyncManifests:
		return afterSync(o, d.State)
	case Restore:
		return afterRestore(o)
	case StartHook:
		return o.State.At(o.State.Record.Step, o.Now) // each Job gets the whole timeout
	case Rollback:
		o.State.History.Replaced = nodeops.Replaced{} // Talos has swapped the default, whether or not its reboot ends.

		return o.State
	case Reboot, RebootAgain, Try:
		return o.State
	case EvictReplicas, Drain, MoveVIP, RestartKubelet, DropFallback, Confirm, Undo, Revert, StopHook, StartCanary, StopCanary:
	}

	return d.State
}

// afterRejection ends the operation if the node has rejected the call, and repeating it at once would not help.
func afterRejection(o *Operation, d Decision, result Result) (state nodeops.State, final bool) {
	work := &d.State.Record.Work
	recorded := o.State.Record.Step == d.State.Record.Step
	changesNode := actionIs[Reboot](d.Action) || actionIs[Try](d.Action) || actionIs[Revert](d.Action)

	switch {
	case !result.Rejected: // the call may have had its effect
	case actionIs[Install](d.Action) && !recorded:
		return o.postpone("failed to prepare the install of %s: %s", work.Installer, result.Error), true
	case actionIs[Install](d.Action):
		o.State.History.InstalledUpgrade = &nodeops.InstalledUpgrade{BootID: o.State.Record.Before.BootID, Work: *work, Unconfirmed: true, Failed: true}

		return o.fail("failed to install %s: %s", work.Installer, result.Error), true
	case !recorded, !changesNode: // the call can be repeated
	case work.Impact == nodeops.ImpactLegacyUpgrade && !result.Permanent:
		// Talos' legacy Upgrade call also rejects a request if etcd or the registry has a passing problem.
		return o.postpone("Talos rejected the request: %s", result.Error), true
	default:
		return o.fail("failed to %s: %s", work.Summary, result.Error), true
	}

	return nodeops.State{}, false
}
