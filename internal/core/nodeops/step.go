// SPDX-License-Identifier: Apache-2.0

package nodeops

// Step is the part of an operation that is running. Steps are stored in annotations: never rename one.
type Step string

// The steps of an operation. Install, Reboot, RebootAgain, PowerOff, Try and Rollback are recorded before their call,
// so the call may or may not have reached the node.
const (
	StepPull         Step = "Pull"
	StepCanaryBefore Step = "CanaryBefore"
	StepBeforeHook   Step = "BeforeDrainHook"
	StepPrepare      Step = "Prepare"
	StepEvict        Step = "EvictReplicas"
	StepDrain        Step = "Drain"
	StepStopStorage  Step = "StopStorage"
	StepInstall      Step = "Install"
	StepRecheck      Step = "Recheck"
	StepReboot       Step = "Reboot"
	StepPowerOff     Step = "PowerOff"
	StepOutOfService Step = "OutOfService"
	StepApply        Step = "Apply"
	StepMoveVIP      Step = "MoveVIP"
	StepTry          Step = "Try"
	StepUndo         Step = "Undo"
	StepRevert       Step = "Revert"
	StepVerify       Step = "Verify"
	StepRollback     Step = "Rollback"
	StepRebootAgain  Step = "RebootAgain"
	StepRecover      Step = "Recover"
	StepSync         Step = "SyncManifests"
	StepRestore      Step = "Restore"
	StepAfterHook    Step = "AfterRebootHook"
	StepHeal         Step = "Heal"
	StepCanaryAfter  Step = "CanaryAfter"
	StepWorkloads    Step = "AwaitWorkloads"
	StepRetest       Step = "Retest"
	StepCompare      Step = "Compare"

	// StepEnd stands for the end of the operation in a list of steps.
	StepEnd Step = ""
)

// InService reports whether the step only observes a node that is back in service.
func (s Step) InService() bool { return s == StepHeal || s == StepCanaryAfter || s == StepWorkloads }

// BeforeDrain reports whether work with a reboot has yet to change the Node or its storage.
func (s Step) BeforeDrain() bool {
	return s == StepPull || s == StepCanaryBefore || s == StepBeforeHook || s == StepPrepare
}

// Awaits describes what a step waits for, for use when its record has no message. It returns "" for most steps.
func (s Step) Awaits() string {
	switch s {
	case StepPull:
		return "waiting for the registry to serve the images"
	case StepInstall:
		return "waiting for the installer"
	case StepReboot, StepRebootAgain, StepRollback:
		return "waiting for the node to boot"
	case StepPowerOff:
		return "waiting for the node to shut down"
	default:
		return ""
	}
}
