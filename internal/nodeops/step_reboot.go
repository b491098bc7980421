// SPDX-License-Identifier: Apache-2.0

package nodeops

// maxLostCalls is how often a reboot is requested again after a call that had no effect.
const maxLostCalls = 3

func (o *Operation) rebooted() bool {
	return o.Unreachable == "" && o.Node.BootID != o.State.Record.Before.BootID
}

func (o *Operation) armed() bool {
	return o.State.History.Armed != nil && o.State.History.Armed.BootID == o.Node.BootID
}

// stillUp reports whether the node shows no sign of a reboot.
func (o *Operation) stillUp() bool { return o.Unreachable == "" && !o.Node.GoingDown }

// install runs only if the installer's stream was lost. The call is never repeated; the reboot shows its result.
func (o *Operation) install() Decision {
	installerEnded := !o.Installing && o.Unreachable == "" && o.elapsed() > o.Timing.Grace

	switch {
	case o.rebooted():
		return store(o.booted(o.State.installed(o.Now, false)))
	case installerEnded:
		return store(o.State.installed(o.Now, false))
	case o.elapsed() > o.Settings.ReadyTimeout:
		return o.wait("the installer has not ended after %s", o.Settings.ReadyTimeout)
	default:
		return store(o.State) // a write would conflict with the manager that may still hold the stream
	}
}

func (o *Operation) recheck() Decision {
	switch {
	case o.rebooted():
		return store(o.booted(o.State))
	case o.Uncordoned:
		return store(o.State.At(StepDrain, o.Now)) // for example, the user uncordoned the node during a pause
	case o.unsafe() != "":
		return o.awaitSafety()
	default:
		return Decision{o.State.At(StepReboot, o.Now), Reboot{}}
	}
}

func (o *Operation) reboot() Decision {
	s := o.State
	callLost := o.stillUp() && o.elapsed() > o.Timing.Grace

	switch {
	case o.rebooted():
		return store(o.booted(s))
	case !callLost:
		return store(s)
	case s.Record.LostCalls == maxLostCalls:
		return store(s.fail(o.Now, "%s", joined("the node does not act on requests to reboot", ": ", s.Record.Message)))
	}

	s.Record.LostCalls++

	if s.Record.Work.Urgent {
		return store(s.At(StepRevert, o.Now))
	}

	return store(s.At(StepRecheck, o.Now))
}

func (o *Operation) booted(s State) State {
	if armed := s.History.Armed; armed != nil {
		s.Record.Unconfirmed = armed.Unconfirmed
		s.History.Armed = nil
	}

	switch work := &s.Record.Work; work.Kind {
	case KindReboot:
		s.History.Rebooted = work.Goal
	case KindConfig:
		s.History.Booted = work.Key
	case KindUpgrade:
	}

	if s.Record.Work.Urgent {
		return s.At(StepRecover, o.Now)
	}

	return s.At(StepVerify, o.Now)
}

func (o *Operation) rollback() Decision {
	if o.rebooted() {
		return store(o.State.At(StepRecover, o.Now))
	}

	return store(o.State)
}
