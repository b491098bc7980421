// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Reads is the set of things that a step decides from, beside the node's poll and assessment.
type Reads uint

// What a step can read.
const (
	ReadsRules        Reads = 1 << iota // the facts that safety.Rules need for the work
	ReadsControlPlane                   // etcd and the API servers, for a control-plane node
	ReadsStorage                        // Longhorn and the other storage systems
	ReadsManager                        // whether the cluster has one Node, and where the manager can run
	ReadsDrain                          // the Node's cordon, pods and volumes
	ReadsInstaller                      // whether an installer is running
	ReadsHealth                         // the node's health checks, which also need ReadsControlPlane
	ReadsVIP                            // whether the node holds a virtual IP
	ReadsHooks                          // the hooks' Jobs, or their CronJobs until the record has hooks; also read for a deleted Machine
	ReadsCanary                         // the canary pod's current run
	ReadsWorkloads                      // the available workloads that the step is about to affect
	ReadsOutages                        // which of the record's workloads are unavailable
)

// Has reports whether the set includes any of the other one's members.
func (r Reads) Has(other Reads) bool { return r&other != 0 }

// Rules are everything that defines a step.
type Rules struct {
	Step nodeops.Step

	// Purpose describes the step for the manual. run decides what the step does now.
	Purpose string
	run     func(*Operation) Decision

	Reads Reads

	// Cancelable is true if the node is unchanged so far, so that the operation ends once its work is no longer wanted or allowed.
	Cancelable bool

	// Deadline is how long the step may wait, and Overdue what follows.
	Deadline Deadline
	Overdue  Consequence

	// Next are the steps that may follow. Deleting the Machine or aborting the operation can also lead to StepRestore or StepEnd.
	// If a call was recorded but not made, because its verdict had expired, the operation returns to the step before.
	Next []nodeops.Step
}

// Deadline is a step's time limit, with its description for the manual. A negative limit means that the step is overdue at once.
type Deadline struct {
	Text string
	of   func(*Operation) time.Duration
}

// Consequence is what follows a missed deadline, with its description for the manual. The cause is what the step was waiting for.
type Consequence struct {
	Text  string
	apply func(o *Operation, cause string) nodeops.State
}

// First are the steps with which an operation can start.
var First = []nodeops.Step{nodeops.StepPull, nodeops.StepCanaryBefore, nodeops.StepBeforeHook, nodeops.StepPrepare, nodeops.StepApply, nodeops.StepTry, nodeops.StepRevert, nodeops.StepRestore}

// All is the state machine of an operation. docs/node-operations.md is generated from it.
var All = []Rules{{
	Step: nodeops.StepPull, run: pullStep,
	Purpose:    "Pull the new images, replacing the copies of a failed attempt. Before a Talos upgrade, also test the time servers. If either fails or a pull takes more than 25 minutes, the work is postponed. The canary pod's first run starts meanwhile.",
	Reads:      ReadsCanary,
	Cancelable: true,
	Deadline:   pullTimeout, Overdue: postponed("the pull did not finish; check the node's access to the registry"),
	Next: []nodeops.Step{nodeops.StepCanaryBefore, nodeops.StepBeforeHook, nodeops.StepPrepare, nodeops.StepApply, nodeops.StepEnd},
}, {
	Step: nodeops.StepCanaryBefore, run: canaryBeforeStep,
	Purpose:    "If the node is to run the [canary pod](how-to/canary.md), run it and record which of its checks pass before the change.",
	Reads:      ReadsControlPlane | ReadsCanary,
	Cancelable: true,
	Deadline:   canaryDeadline, Overdue: canarySkipped,
	Next: []nodeops.Step{nodeops.StepBeforeHook, nodeops.StepPrepare, nodeops.StepApply, nodeops.StepEnd},
}, {
	Step: nodeops.StepBeforeHook, run: beforeHookStep,
	Purpose:    "With [hooks](how-to/hooks.md), check their CronJobs, and wait until the Job of `hooks.beforeDrain` has succeeded.",
	Reads:      ReadsHooks,
	Cancelable: true,
	Deadline:   hookDeadline, Overdue: hookStuck,
	Next: []nodeops.Step{nodeops.StepPrepare, nodeops.StepAfterHook, nodeops.StepEnd},
}, {
	Step: nodeops.StepPrepare, run: prepareStep,
	Purpose:    "Check the [safety rules](kinds/taloscontrolplane.md#safety-rules) again, and record the health, workloads and storage that the node must regain after its reboot.",
	Reads:      ReadsRules | ReadsControlPlane | ReadsHealth | ReadsWorkloads,
	Cancelable: true,
	Deadline:   noWait, Overdue: postponedBriefly,
	Next: []nodeops.Step{nodeops.StepEvict, nodeops.StepDrain, nodeops.StepAfterHook, nodeops.StepEnd},
}, {
	Step: nodeops.StepEvict, run: evictStep,
	Purpose:    "With TalosStorage `reboot.strategy: Evict`, move the node's replicas.",
	Reads:      ReadsStorage | ReadsManager,
	Cancelable: true,
	Deadline:   noProgress, Overdue: stuck("Longhorn makes no progress; check its rebuilds, or abort the operation"),
	Next: []nodeops.Step{nodeops.StepDrain, nodeops.StepRestore},
}, {
	Step: nodeops.StepDrain, run: drainStep,
	Purpose:    "Cordon the Node, evict its workloads, and wait until their volumes detach. If the Node has been deleted, first restart the kubelet, which registers it again.",
	Reads:      ReadsStorage | ReadsManager | ReadsDrain,
	Cancelable: true,
	Deadline:   drainTimeout, Overdue: drainUndone,
	Next: []nodeops.Step{nodeops.StepStopStorage, nodeops.StepRestore},
}, {
	Step: nodeops.StepStopStorage, run: stopStorageStep,
	Purpose:    "Check again that the reboot is safe, then evict Longhorn's pods.",
	Reads:      ReadsRules | ReadsDrain,
	Cancelable: true,
	Deadline:   drainedWait, Overdue: drainUndone,
	Next: []nodeops.Step{nodeops.StepInstall, nodeops.StepReboot, nodeops.StepPowerOff, nodeops.StepOutOfService, nodeops.StepRollback, nodeops.StepDrain, nodeops.StepRestore},
}, {
	Step: nodeops.StepInstall, run: installStep,
	Purpose:  "Install the image for the next boot. If the installer fails, the rollout stops.",
	Reads:    ReadsInstaller,
	Deadline: readyTimeout, Overdue: stuck("Check the node's console, and power-cycle it"),
	Next: []nodeops.Step{nodeops.StepRecheck, nodeops.StepVerify, nodeops.StepRestore},
}, {
	Step: nodeops.StepRecheck, run: recheckStep,
	Purpose:    "Check again that the reboot is safe, then request it.",
	Reads:      ReadsRules | ReadsDrain,
	Cancelable: true,
	Deadline:   drainedWait, Overdue: drainUndone,
	Next: []nodeops.Step{nodeops.StepReboot, nodeops.StepPowerOff, nodeops.StepOutOfService, nodeops.StepVerify, nodeops.StepDrain, nodeops.StepRestore},
}, {
	Step: nodeops.StepReboot, run: rebootStep,
	Purpose:  "Move etcd leadership, reboot, and wait for a new boot ID.",
	Deadline: readyTimeout, Overdue: notBooted,
	Next: []nodeops.Step{nodeops.StepVerify, nodeops.StepRecheck, nodeops.StepRevert, nodeops.StepRecover, nodeops.StepRestore, nodeops.StepEnd},
}, {
	Step: nodeops.StepPowerOff, run: powerOffStep,
	Purpose:  "For a [maintenance](how-to/maintenance.md), move etcd leadership and the virtual IP, and wait until the node has shut down.",
	Deadline: readyTimeout, Overdue: stuck("The shutdown hangs; check the node's console, and cut its power"),
	Next: []nodeops.Step{nodeops.StepOutOfService, nodeops.StepRecheck, nodeops.StepRestore},
}, {
	Step: nodeops.StepOutOfService, run: outOfServiceStep,
	Purpose:  "Wait until you end the maintenance. Storage systems rebuild the node's data only once that is late, or if another node fails.",
	Reads:    ReadsStorage,
	Deadline: maintenanceDuration, Overdue: maintenanceOverdue,
	Next: []nodeops.Step{nodeops.StepVerify, nodeops.StepPowerOff},
}, {
	Step: nodeops.StepApply, run: applyStep,
	Purpose:    "Before a live change, check the safety rules again, and record the node's health and workloads.",
	Reads:      ReadsRules | ReadsControlPlane | ReadsHealth | ReadsVIP | ReadsWorkloads,
	Cancelable: true,
	Deadline:   noWait, Overdue: postponedBriefly,
	Next: []nodeops.Step{nodeops.StepMoveVIP, nodeops.StepTry, nodeops.StepVerify, nodeops.StepEnd},
}, {
	Step: nodeops.StepMoveVIP, run: moveVIPStep,
	Purpose:    "Hand the virtual IP to another control-plane node. If the node still holds it after two attempts, the change is taken back.",
	Reads:      ReadsRules | ReadsControlPlane | ReadsHealth | ReadsVIP,
	Cancelable: true,
	Deadline:   restartTimeout, Overdue: postponed("the virtual IP could not be moved off the node"),
	Next: []nodeops.Step{nodeops.StepTry, nodeops.StepVerify, nodeops.StepRetest, nodeops.StepEnd},
}, {
	Step: nodeops.StepTry, run: tryStep,
	Purpose:  "Apply the config in Talos' try mode, and confirm it once the node has stayed healthy and kept its workloads. The canary pod's second run may start meanwhile.",
	Reads:    ReadsControlPlane | ReadsHealth | ReadsOutages | ReadsCanary,
	Deadline: confirmation, Overdue: undone,
	Next: []nodeops.Step{nodeops.StepUndo, nodeops.StepVerify, nodeops.StepRecover, nodeops.StepSync, nodeops.StepRestore, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepEnd},
}, {
	Step: nodeops.StepUndo, run: undoStep,
	Purpose:  "Revert to the previous config, or wait until Talos reverts it at the end of try mode.",
	Deadline: undoTimeout, Overdue: stuck("Power-cycle the node to boot its previous config"),
	Next: []nodeops.Step{nodeops.StepRecover, nodeops.StepEnd},
}, {
	Step: nodeops.StepRevert, run: revertStep,
	Purpose:    "Revert to an earlier config, or begin a [repair](how-to/upgrade.md#repair-a-node). This needs only the Talos API. It waits while the cluster cannot do without the node.",
	Reads:      ReadsRules | ReadsControlPlane,
	Cancelable: true,
	Deadline:   tryTimeout, Overdue: postponedBriefly,
	Next: []nodeops.Step{nodeops.StepTry, nodeops.StepReboot, nodeops.StepRollback, nodeops.StepRecover, nodeops.StepRestore, nodeops.StepEnd},
}, {
	Step: nodeops.StepVerify, run: verifyStep,
	Purpose:  "Wait until the node runs the new image or config and has stayed healthy. If the previous image may not read etcd's data, keep Talos from falling back to that image.",
	Reads:    ReadsControlPlane | ReadsHealth | ReadsOutages,
	Deadline: shortenedAfterBoot(verification), Overdue: rolledBackOrStuck,
	Next: []nodeops.Step{nodeops.StepSync, nodeops.StepRestore, nodeops.StepRollback, nodeops.StepRebootAgain, nodeops.StepRevert, nodeops.StepRecover, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepEnd},
}, {
	Step: nodeops.StepRollback, run: rollbackStep,
	Purpose:  "Make the previous image the default boot entry, and boot it.",
	Deadline: rollbackTimeout, Overdue: notRolledBack,
	Next: []nodeops.Step{nodeops.StepRecover},
}, {
	Step: nodeops.StepRebootAgain, run: rebootAgainStep,
	Purpose:  "On your request, reboot a drained node that is stuck after its boot.",
	Deadline: readyTimeout, Overdue: notBooted,
	Next: []nodeops.Step{nodeops.StepVerify, nodeops.StepRecover},
}, {
	Step: nodeops.StepRecover, run: recoverStep,
	Purpose:  "Apply the previous manifests, and wait until the node has stayed healthy with its previous config or image.",
	Reads:    ReadsControlPlane | ReadsHealth,
	Deadline: shortenedAfterBoot(recovery), Overdue: notRecovered,
	Next: []nodeops.Step{nodeops.StepRevert, nodeops.StepRebootAgain, nodeops.StepRollback, nodeops.StepSync, nodeops.StepRestore, nodeops.StepRetest, nodeops.StepCompare, nodeops.StepEnd},
}, {
	Step: nodeops.StepSync, run: syncStep,
	Purpose:  "Update the objects of Talos' own manifests, and of the inline and extra manifests that have changed.",
	Reads:    ReadsWorkloads,
	Deadline: readyUnlessSuperseded, Overdue: stuckUnlessCorrected("Fix the cause, correct the change, or abort the operation"),
	Next: []nodeops.Step{nodeops.StepRestore, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepRetest, nodeops.StepCompare, nodeops.StepEnd},
}, {
	Step: nodeops.StepRestore, run: restoreStep,
	Purpose:  "Uncordon the Node unless you had cordoned it, and end the eviction of replicas. A cleanup that had to wait for the Kubernetes API starts at this step.",
	Deadline: readyTimeout, Overdue: stuck("Restore access to the workload cluster, or abort the operation"),
	Next: []nodeops.Step{nodeops.StepAfterHook, nodeops.StepHeal, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepRevert, nodeops.StepRetest, nodeops.StepCompare, nodeops.StepEnd},
}, {
	Step: nodeops.StepAfterHook, run: afterHookStep,
	Purpose:  "Stop the Job of `hooks.beforeDrain` if it still runs, and wait until the Job of `hooks.afterReboot` has succeeded.",
	Reads:    ReadsHooks,
	Deadline: hookDeadline, Overdue: hookStuck,
	Next: []nodeops.Step{nodeops.StepHeal, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepRevert, nodeops.StepRetest, nodeops.StepCompare, nodeops.StepEnd},
}, {
	Step: nodeops.StepHeal, run: healStep,
	Purpose: "Wait until Longhorn has recovered. From this step on, Cluster API may remediate the Machine again. The rollout stops if a disk has changed. " +
		"It also stops to make way for what Longhorn may need: the node's next change (after the retry delay), or a Machine's deletion (after `readyTimeoutSeconds`).",
	Reads:    ReadsStorage | ReadsManager,
	Deadline: noProgress, Overdue: stuck("Longhorn makes no progress; repair it, or abort the operation"),
	Next: []nodeops.Step{nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepRetest, nodeops.StepCompare, nodeops.StepEnd},
}, {
	Step: nodeops.StepCanaryAfter, run: canaryAfterStep,
	Purpose:  "Run the canary pod again. If a check that passed before the change fails in three runs, the rollout stops, and a config change is taken back.",
	Reads:    ReadsControlPlane | ReadsCanary,
	Deadline: canaryDeadline, Overdue: canaryUnserved,
	Next: []nodeops.Step{nodeops.StepWorkloads, nodeops.StepEnd},
}, {
	Step: nodeops.StepWorkloads, run: workloadsStep,
	Purpose:  "Wait until the [workloads](how-to/probes.md#workloads) that the operation has affected are as available as before.",
	Reads:    ReadsOutages,
	Deadline: workloadsDeadline, Overdue: workloadsLost,
	Next: []nodeops.Step{nodeops.StepEnd},
}, {
	Step: nodeops.StepCompare, run: compareStep,
	Purpose:  "Once a config change that is [under investigation](kinds/talosconfigpatch.md#when-only-an-application-fails) is off the node, see whether the workloads that failed recover without it.",
	Reads:    ReadsOutages,
	Deadline: restartTimeout, Overdue: Consequence{"The workloads that still fail do not count in the second attempt", endComparison},
	Next: []nodeops.Step{nodeops.StepEnd},
}, {
	Step: nodeops.StepRetest, run: retestStep,
	Purpose:  "Once a failed config change is off the node, repeat the check that it failed.",
	Reads:    ReadsControlPlane | ReadsHealth | ReadsOutages | ReadsCanary,
	Deadline: retestDeadline, Overdue: stillBroken,
	Next: []nodeops.Step{nodeops.StepEnd},
}}

// The deadlines count from the start of the step, or from its last progress.
var (
	noWait = Deadline{"None: the step does not wait", func(*Operation) time.Duration { return -1 }}

	pullTimeout = Deadline{"1 hour", func(*Operation) time.Duration { return time.Hour }}

	drainTimeout = Deadline{"`drain.timeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.DrainTimeout }}

	readyTimeout = Deadline{"`readyTimeoutSeconds`", func(o *Operation) time.Duration { return o.Settings.ReadyTimeout }}

	noProgress = Deadline{"`readyTimeoutSeconds` without progress", readyTimeout.of}

	restartTimeout = Deadline{"The restart timeout", func(o *Operation) time.Duration { return o.Timing.RestartTimeout }}

	tryTimeout = Deadline{"The try timeout", func(o *Operation) time.Duration { return o.Timing.TryTimeout }}

	// A confirmation that arrived after Talos' own timer would apply the config again, without a check.
	confirmation = Deadline{"The time in try mode (the try or restart timeout), minus the call grace period", func(o *Operation) time.Duration {
		return o.tryTimeout() - o.Timing.CallGrace
	}}

	undoTimeout = Deadline{"The try or restart timeout, plus `readyTimeoutSeconds`", func(o *Operation) time.Duration {
		return o.tryTimeout() + o.Settings.ReadyTimeout
	}}

	// An unsafe reboot waits briefly, for volumes to reattach. A recovery may need this node or the lease.
	drainedWait = Deadline{
		"`drain.timeoutSeconds`. While the reboot is unsafe, at most the retry delay, or the call grace period if a deletion needs the lease",
		func(o *Operation) time.Duration {
			switch {
			case o.whyUnsafe() == "":
				return o.Settings.DrainTimeout
			case o.DeletionWaits:
				return o.Timing.CallGrace
			default:
				return min(o.Settings.DrainTimeout, o.Timing.RetryDelay)
			}
		},
	}

	readyUnlessSuperseded = Deadline{"`readyTimeoutSeconds`, or the try timeout once you have changed the desired image or config", func(o *Operation) time.Duration {
		if o.superseded() {
			return min(o.Settings.ReadyTimeout, o.Timing.TryTimeout)
		}

		return o.Settings.ReadyTimeout
	}}

	verification = Deadline{
		readyUnlessSuperseded.Text + ". The restart timeout if a config change crashes a component or takes the endpoint down",
		func(o *Operation) time.Duration {
			noAPI := o.Disruption.ControlPlane && o.Verdict.EndpointFails

			if o.canTakeBack() && (noAPI || o.worstProblem().Severity == health.Crashing) {
				return min(readyUnlessSuperseded.of(o), o.Timing.RestartTimeout)
			}

			return readyUnlessSuperseded.of(o)
		},
	}

	// The next change must wait for the restarts, or it would ignore their failures as older than itself.
	recovery = Deadline{
		"`readyTimeoutSeconds`, or the restart timeout once you have changed the desired image or config. After `Revert`, the try or restart timeout",
		func(o *Operation) time.Duration {
			switch work := o.State.Record.Work; {
			case work.Urgent():
				return o.Timing.RecoveryTime(work)
			case o.superseded():
				return min(o.Settings.ReadyTimeout, o.Timing.RestartTimeout)
			default:
				return o.Settings.ReadyTimeout
			}
		},
	}

	rollbackTimeout = Deadline{"`readyTimeoutSeconds`, or the call grace period if the node does not go down", func(o *Operation) time.Duration {
		if o.stillUp() {
			return o.Timing.CallGrace
		}

		return o.Settings.ReadyTimeout
	}}
)

// The consequences of a deadline. A stuck operation keeps its lease and stops the rollout, and continues once its step succeeds.
var (
	postponedBriefly = Consequence{"Postponed for the call grace period", func(o *Operation, cause string) nodeops.State {
		return o.postponeFor(o.State, o.Timing.CallGrace, "%s", cause)
	}}

	drainUndone = Consequence{"The drain is canceled, and the work postponed. If the drain itself timed out, the delay doubles with each attempt", func(o *Operation, cause string) nodeops.State {
		checksRules := o.State.Record.Step != nodeops.StepDrain
		if o.whyUnknown() != "" || (checksRules && o.whyUnsafe() != "") {
			return o.postpone("the drain was canceled: %s", cause)
		}

		if o.NodeMissing {
			return backOff(o, "its Node has been deleted, and its kubelet has not registered it again; check %s", prose.Talosctl(o.Node.Address, "logs", "kubelet"))
		}

		return backOff(o, "the drain timed out after %s and was canceled: %s. Fix the cause, or set drain.skipSelectors or drain.timeoutSeconds",
			o.Settings.DrainTimeout, cause)
	}}

	notBooted = Consequence{"Stuck", func(o *Operation, _ string) nodeops.State {
		if o.Unreachable != "" {
			return o.State.Stuck("the node has not returned after %s. %s", o.Settings.ReadyTimeout, consoleHint(o))
		}

		return o.State.Stuck("the reboot still hangs after %s; check %s for a stuck mount, and power-cycle the node",
			o.Settings.ReadyTimeout, prose.Talosctl(o.Node.Address, "dmesg"))
	}}

	notRolledBack = Consequence{"Stuck", func(o *Operation, cause string) nodeops.State {
		// Talos switches the boot entry before it reboots, so a second rollback could select the failed image again.
		switch {
		case !o.stillUp():
			return notBooted.apply(o, cause)
		case o.State.History.ReplacedImage.NotDefault:
			return o.State.Stuck("the node did not reboot for the rollback. Open its console, power-cycle it, and choose Talos %s in the boot menu", o.Node.Version)
		default:
			return o.State.Stuck("the node did not reboot for the rollback; run %s, and %s only if it then still runs Talos %s",
				prose.Talosctl(o.Node.Address, "reboot"), prose.Talosctl(o.Node.Address, "rollback"), o.State.Record.Work.Target)
		}
	}}

	undone = Consequence{"The change is reverted. The rollout stops, unless the failure needs an investigation", undoUnconfirmed}

	rolledBackOrStuck = Consequence{
		"A config change is taken back, an upgrade is rolled back if that is safe, and the rollout stops. If neither is possible, stuck until you correct the change",
		handleNotReady,
	}

	// A reverted node may recover only once the others have reverted too, so the operation ends and releases the lease.
	notRecovered = Consequence{"Stuck until you correct the change. After `Revert`, the operation ends", func(o *Operation, cause string) nodeops.State {
		if o.State.Record.Work.Urgent() {
			return o.abandon(o.State)
		}

		return stuckUnlessCorrected(o.repairHint()).apply(o, cause)
	}}
)

// shortenedAfterBoot returns the deadline, cut short by bootTimeout if waiting cannot help a rebooted node.
func shortenedAfterBoot(deadline Deadline) Deadline {
	return Deadline{
		deadline.Text + ". After a boot, [less](kinds/taloscontrolplane.md#rollbacks) if a service has failed",
		func(o *Operation) time.Duration { return bootTimeout(o, deadline.of(o)) },
	}
}

// postponed returns the Consequence that abandons the operation, and retries its work after the retry delay.
func postponed(what string) Consequence {
	return Consequence{"Postponed for the retry delay", func(o *Operation, cause string) nodeops.State {
		return o.postpone("%s", prose.WithCause(what, cause))
	}}
}

// stuck returns the Consequence that keeps the operation waiting, and tells the user the cause and the remedy.
func stuck(remedy string) Consequence {
	return Consequence{"Stuck", func(o *Operation, cause string) nodeops.State {
		return o.State.Stuck("%s", prose.JoinNonEmpty(". ", cause, remedy))
	}}
}

// stuckUnlessCorrected is like stuck, but fails the operation if the user has made a change that may repair the node,
// so that this change can start.
func stuckUnlessCorrected(remedy string) Consequence {
	return Consequence{"Stuck until you correct the change", func(o *Operation, cause string) nodeops.State {
		if o.nextWorkMayRepair() {
			return o.fail("%s", cause)
		}

		return stuck(remedy).apply(o, cause)
	}}
}
