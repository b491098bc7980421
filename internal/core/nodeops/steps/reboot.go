// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxIgnoredReboots is how often a reboot is requested again after a call that had no effect.
const maxIgnoredReboots = 3

func (o *Operation) rebooted() bool {
	return o.Unreachable == "" && o.Node.BootID != o.State.Record.Before.BootID
}

func (o *Operation) upgradeInstalled() bool {
	return o.State.History.InstalledUpgrade.AwaitsReboot(o.Node.BootID)
}

// stillUp reports whether the node shows no sign of a reboot.
func (o *Operation) stillUp() bool { return o.Unreachable == "" && !o.Node.GoingDown }

// installStep waits for an installer whose output stream was lost, as after a restart of the manager. It never repeats
// the install, which could delete the image to roll back to. The version after the reboot shows whether it succeeded.
func installStep(o *Operation) Decision {
	installerEnded := !o.Installing && o.Unreachable == "" && o.elapsed() > o.Timing.CallGrace

	switch {
	case o.rebooted():
		return storeOnly(afterBooting(o, afterInstall(o, o.State, resultUnknown)))
	case installerEnded:
		return storeOnly(afterInstall(o, o.State, resultUnknown))
	case o.elapsed() > o.Settings.ReadyTimeout:
		return o.wait("the installer has not ended after %s", o.Settings.ReadyTimeout)
	default:
		return storeOnly(o.State) // no message: a write would conflict with the call that may still be running
	}
}

// recheckStep reboots the node once that is still safe. It follows the install, or a request to reboot that had no effect.
func recheckStep(o *Operation) Decision {
	switch {
	case o.rebooted():
		return storeOnly(afterBooting(o, o.State))
	case o.Uncordoned:
		return storeOnly(o.State.At(nodeops.StepDrain, o.Now)) // for example, the user uncordoned the node during a pause
	case o.whyUnsafe() != "":
		return awaitSafety(o)
	default:
		return takeDown(o, o.State)
	}
}

// rebootStep waits for a new boot ID. If the node shows no sign of a reboot, it has the reboot requested again, a few times.
func rebootStep(o *Operation) Decision {
	s := o.State
	callLost := o.stillUp() && o.elapsed() > o.Timing.CallGrace

	switch {
	case o.rebooted():
		return storeOnly(afterBooting(o, s))
	case !callLost:
		return storeOnly(s)
	case s.Record.IgnoredReboots == maxIgnoredReboots:
		return storeOnly(o.fail("%s", prose.WithCause("the node ignored repeated requests to reboot", s.Record.Message)))
	}

	s.Record.IgnoredReboots++

	if s.Record.Work.Urgent() { // urgent work requests its reboot in StepRevert
		return storeOnly(s.At(nodeops.StepRevert, o.Now))
	}

	return storeOnly(s.At(nodeops.StepRecheck, o.Now))
}

// afterBooting records that the node has rebooted, and goes on to check it.
func afterBooting(o *Operation, s nodeops.State) nodeops.State {
	if installed := s.History.InstalledUpgrade; installed != nil {
		s.Record.InstallUnconfirmed = installed.Unconfirmed
		s.History.InstalledUpgrade = nil

		// After a failed install, this boot may be the one that the user has requested, so that request is handled.
		if installed.Failed && o.rebootRequested() {
			s.History.HandledRebootRequest = o.Assessment.Goals[nodeops.KindReboot]
		}
	}

	switch work := &s.Record.Work; work.Kind {
	case nodeops.KindReboot:
		s.History.HandledRebootRequest = work.Goal
	case nodeops.KindConfig:
		s.History.LastConfigReboot = work.Key
	case nodeops.KindMaintenance:
		return s.At(nodeops.StepOutOfService, o.Now)
	case nodeops.KindUpgrade:
	}

	if s.Record.Work.Urgent() {
		return s.At(nodeops.StepRecover, o.Now)
	}

	return s.At(nodeops.StepVerify, o.Now)
}

// afterInstall records that the next boot starts the new image, and goes on to StepRecheck.
func afterInstall(o *Operation, s nodeops.State, result installResult) nodeops.State {
	s.History.InstalledUpgrade = &nodeops.InstalledUpgrade{BootID: s.Record.Before.BootID, Work: s.Record.Work, Unconfirmed: result == resultUnknown}

	return s.At(nodeops.StepRecheck, o.Now)
}

// installResult is what is known of an installer's run.
type installResult int

const (
	resultSucceeded installResult = iota
	resultUnknown
)
