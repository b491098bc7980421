// SPDX-License-Identifier: Apache-2.0

package nodeops

import "bytes"

// applied reports whether the node runs the work's config and keeps it at the next boot.
func (o *Operation) applied() bool {
	persisted := bytes.Equal(o.Node.Active, o.Node.Persistent) || o.Node.Persistent == nil && o.State.Record.Step != StepTry

	return persisted && Hash(o.Node.Active) == o.State.Record.Work.ConfigHash
}

func (o *Operation) apply() Decision {
	switch unsafe := o.unsafe(); {
	case o.applied():
		return store(o.State.At(StepVerify, o.Now))
	case unsafe != "":
		return store(o.State.Postpone(o.Now, o.Timing.Grace, "%s", unsafe))
	case o.State.Record.Work.Try:
		return Decision{o.State.At(StepTry, o.Now), Try{}}
	default:
		return Decision{o.State.At(StepVerify, o.Now), Apply{}}
	}
}

// try confirms the config once the node has proved healthy over a new connection. Otherwise it waits for Talos to undo it.
func (o *Operation) try() Decision {
	trying := Hash(o.Node.Active) == o.State.Record.Work.ConfigHash

	switch {
	case o.applied():
		return store(o.State.At(StepVerify, o.Now))
	case o.Unreachable != "" && o.elapsed() > o.Timing.TryTimeout+o.Settings.ReadyTimeout:
		return o.stuck("the node is still unreachable after try mode ended; power-cycle it to boot its previous config")
	case o.Unreachable != "", trying && o.State.Record.Before.Ready && o.Unhealthy+o.Unverifiable != "":
		o.State.Record.Harmed = true

		return o.wait("the node is unreachable or unhealthy with the new config, which Talos undoes after %s", o.Timing.TryTimeout)
	case !trying:
		return o.tried()
	case o.elapsed() < o.Timing.Settle || o.superseded():
		return store(o.State)
	default:
		return Decision{o.State.At(StepVerify, o.Now), Apply{}}
	}
}

// tried handles a node that runs its previous config during StepTry.
func (o *Operation) tried() Decision {
	switch {
	case o.elapsed() <= o.Timing.Grace:
		return store(o.State)
	case o.State.Record.Harmed:
		return store(o.State.Fail(o.Now, "failed to %s: the node became unreachable or unhealthy, and Talos undid the change", o.State.Record.Work.Summary))
	default:
		return store(o.State.undo(o.Now)) // the manager was down when it should have called or confirmed
	}
}
